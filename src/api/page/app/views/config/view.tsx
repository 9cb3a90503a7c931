/** `config` lists, `config/KIND/NAME` shows an entry, `config/KIND` creates one. */

import { useMemo } from 'preact/hooks';
import { counted } from '../../../../../base/text/counted.ts';
import { api, type Target } from '../../../../../wire/http/api.ts';
import { type Part, useEverywhere } from '../../data/live.ts';
import { byText } from '../../data/words.ts';
import { type Copied, Copies, gathered, hasAnswer, isWaiting } from '../../editor/copies.tsx';
import { Button, ChoiceFilter, DatacenterFilter, TextFilter } from '../../parts/controls.tsx';
import { Page } from '../../parts/page.tsx';
import { Empty, Gaps, Loading, NoRows } from '../../parts/states.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { href, parameter, place } from '../../shell/address.ts';
import { digestOf, Entry, NewEntry } from './entry.tsx';
import { type ConfigEntry, nameOf, ownersText, summaryOf } from './entry-text.ts';
import { KINDS } from './kinds.ts';

export function View() {
  const [kind = '', name = ''] = place.value.rest;
  if (kind === '') return <List />;
  return name === '' ? (
    <NewEntry kind={kind} />
  ) : (
    <Entry key={`${kind}/${name}`} kind={kind} name={name} />
  );
}

function columnsOf(parts: readonly Part<unknown>[]): readonly Column<Copied<ConfigEntry>>[] {
  return [
    { title: 'Name', cell: ({ row }) => nameOf(row) },
    { title: 'Kind', cell: ({ row }) => row.Kind },
    {
      title: 'Settings',
      width: '2fr',
      wide: true,
      cell: ({ row }) => <span class="muted">{summaryOf(row)}</span>,
    },
    {
      title: 'Datacenters',
      width: '1.5fr',
      wide: true,
      cell: ({ row, copies }) =>
        ownersText(row, copies.keys()) ?? (
          <Copies parts={parts} copies={copies} digest={digestOf} />
        ),
    },
  ];
}

function List() {
  const parts = useEverywhere(
    api('GET /v1/config/{kind}', { kind: '' }) as Target<readonly ConfigEntry[]>,
  );
  const all = useMemo(
    () =>
      gathered(parts, (entry) => `${nameOf(entry)} ${entry.Kind}`).toSorted((a, b) =>
        byText(a.id, b.id),
      ),
    [parts],
  );
  const [text, kind, dc] = [parameter('q').toLowerCase(), parameter('kind'), parameter('dc')];
  const rows = all.filter(
    ({ id, row, copies }) =>
      id.toLowerCase().includes(text) &&
      ['', row.Kind].includes(kind) &&
      (dc === '' || copies.has(dc)),
  );
  const kinds = [...new Set([...Object.keys(KINDS), ...all.map(({ row }) => row.Kind)])];
  return (
    <Page
      title="Config entries"
      layout="list"
      note={all.length > 0 && counted(rows.length, 'entry', 'entries')}
      actions={
        <Button
          kind="primary"
          icon="plus"
          href={href(['config', kind in KINDS ? kind : 'service-defaults'])}
        >
          New entry
        </Button>
      }
      tools={
        <>
          <TextFilter label="Filter entries" />
          <ChoiceFilter
            label="Kind"
            name="kind"
            choices={[['', 'All kinds'], ...kinds.map((one) => [one, one] as const)]}
          />
          <DatacenterFilter />
        </>
      }
    >
      <Gaps parts={parts} />
      {isWaiting(parts) && <Loading />}
      {hasAnswer(parts) && (
        <Table
          label="Config entries"
          rows={rows}
          columns={columnsOf(parts)}
          rowKey={({ id }) => id}
          href={({ row }) => href(['config', row.Kind, nameOf(row)])}
          empty={
            <NoRows parts={parts} all={all.length}>
              <Empty
                icon="config"
                title="No config entries"
                command="mobius config write web-defaults.hcl"
              >
                They set protocols, routes, failover and gateways for all datacenters.
              </Empty>
            </NoRows>
          }
        />
      )}
    </Page>
  );
}
