/** The ACL objects of one kind in all datacenters. */

import { useMemo } from 'preact/hooks';
import type { CommandFlags } from '../../../../../base/shell/command.ts';
import { counted } from '../../../../../base/text/counted.ts';
import { type Part, useEverywhere } from '../../data/live.ts';
import { login } from '../../data/login.ts';
import { settings } from '../../data/settings.ts';
import { byText, span } from '../../data/words.ts';
import { command } from '../../editor/command.ts';
import { type Copied, Copies, gathered, hasAnswer, isWaiting } from '../../editor/copies.tsx';
import { Button, DatacenterFilter, TextFilter } from '../../parts/controls.tsx';
import { Badge } from '../../parts/marks.tsx';
import { Page } from '../../parts/page.tsx';
import { Empty, Gaps, Loading } from '../../parts/states.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { href, parameter } from '../../shell/address.ts';
import {
  type AclKind,
  type AclObject,
  idOf,
  isLocal,
  settingsIn,
  settingsText,
  titleOf,
} from './objects.ts';
import { AccessTabs, MAY_WRITE, pluralOf, Rights } from './parts.tsx';

type Row = Copied<AclObject>;

const EXAMPLES: Readonly<Record<AclKind['one'], CommandFlags>> = {
  token: { 'service-identity': 'web' },
  policy: { name: 'deploy', rules: '@deploy.hcl' },
  role: { name: 'developers', 'policy-name': 'deploy' },
  'auth-method': { name: 'ci', type: 'jwt', config: '@ci.json' },
  'binding-rule': { method: 'ci', 'bind-name': 'web' },
};

const muted = (text: string | undefined) => <span class="muted">{text}</span>;
const DESCRIPTION: Column<Row> = {
  title: 'Description',
  width: '2fr',
  wide: true,
  cell: ({ row }) => muted(row.Description),
};
const RIGHTS: Column<Row> = {
  title: 'Rights',
  width: '2fr',
  cell: ({ row }) => <Rights of={row} />,
};

const COLUMNS: Readonly<Record<AclKind['one'], readonly Column<Row>[]>> = {
  token: [
    {
      title: 'Accessor',
      width: '72px',
      wide: true,
      cell: ({ row }) => <code class="muted">{row.AccessorID?.slice(0, 8)}</code>,
    },
    RIGHTS,
    {
      title: 'Expires',
      width: '72px',
      wide: true,
      cell: ({ row }) =>
        row.ExpirationTime
          ? `in ${span(Date.parse(row.ExpirationTime) - Date.now())}`
          : muted('never'),
    },
  ],
  policy: [
    DESCRIPTION,
    { title: 'Valid in', cell: ({ row }) => row.Datacenters?.join(', ') || muted('all') },
  ],
  role: [DESCRIPTION, RIGHTS],
  'auth-method': [{ title: 'Type', cell: ({ row }) => row.Type }, DESCRIPTION],
  'binding-rule': [DESCRIPTION],
};

function columnsOf(kind: AclKind, parts: readonly Part<unknown>[]): readonly Column<Row>[] {
  const own = login.value.context.identity?.AccessorID;
  const title = ({ row }: Row) => (
    <>
      {titleOf(kind, row)} {own && row.AccessorID === own && <Badge tone="passing">yours</Badge>}
    </>
  );
  const places = ({ row, copies }: Row) =>
    isLocal(kind, row) ? (
      <Badge>only {[...copies.keys()].join(', ')}</Badge>
    ) : (
      <Copies parts={parts} copies={copies} digest={({ Hash = '' }) => Hash} />
    );
  return [
    { title: kind.one === 'token' ? 'Description' : 'Name', width: '2fr', cell: title },
    ...COLUMNS[kind.one],
    { title: 'Datacenters', width: '1.5fr', wide: true, cell: places },
  ];
}

export function List({ kind }: { readonly kind: AclKind }) {
  const parts = useEverywhere<readonly AclObject[]>(`/v1/acl/${kind.many}`);
  const all = useMemo(
    () =>
      gathered(parts, (row, dc) => idOf(kind, row) + (kind.id === 'Name' ? ` ${dc}` : ''))
        .map((one) => ({
          ...one,
          text: `${one.id} ${settingsText(kind, settingsIn(kind, one.row))}`.toLowerCase(),
        }))
        .sort(
          (a, b) =>
            byText(titleOf(kind, a.row).toLowerCase(), titleOf(kind, b.row).toLowerCase()) ||
            byText(a.id, b.id),
        ),
    [parts],
  );
  const [filter, dc] = [parameter('q').toLowerCase(), parameter('dc')];
  const rows = all.filter(
    ({ text, copies }) => text.includes(filter) && (dc === '' || copies.has(dc)),
  );
  const plural = pluralOf(kind.many).toLowerCase();
  const placeOf = ({ copies }: Row) =>
    copies.has(settings.primary) ? settings.primary : [...copies.keys()][0];
  return (
    <Page
      title="Access"
      layout="list"
      note={hasAnswer(parts) && counted(rows.length, kind.noun, plural)}
      actions={
        <Button
          kind="primary"
          icon="plus"
          needs={MAY_WRITE}
          href={href(['access', kind.many, 'create'], { dc })}
        >
          New {kind.noun}
        </Button>
      }
      tools={
        <>
          <AccessTabs current={kind.many} />
          <span class="push" />
          <TextFilter label={`Filter ${plural}`} />
          <DatacenterFilter />
        </>
      }
    >
      <Gaps parts={parts} />
      {isWaiting(parts) && <Loading />}
      {hasAnswer(parts) && (
        <Table<Row>
          label={pluralOf(kind.many)}
          rows={rows}
          columns={columnsOf(kind, parts)}
          rowKey={({ id }) => id}
          href={(one) => href(['access', kind.many, idOf(kind, one.row)], { dc: placeOf(one) })}
          empty={
            all.length > 0 ? (
              <Empty title={`No ${kind.noun} matches`} />
            ) : (
              <Empty
                icon="access"
                title={`No ${plural}`}
                command={command(`acl ${kind.one} create`, EXAMPLES[kind.one])}
              />
            )
          }
        />
      )}
    </Page>
  );
}
