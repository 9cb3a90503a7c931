/** The keys of each gossip pool. Asking all members is costly, so this is read once, not followed. */

import { useState } from 'preact/hooks';
import { api } from '../../../../../wire/http/api.ts';
import { useRead } from '../../data/live.ts';
import { byText } from '../../data/words.ts';
import { Button } from '../../parts/controls.tsx';
import { Badge, Command, Status } from '../../parts/marks.tsx';
import { Section } from '../../parts/page.tsx';
import { Empty, Loaded } from '../../parts/states.tsx';
import { type Column, Table } from '../../parts/table.tsx';

interface Pool {
  readonly WAN: boolean;
  readonly Datacenter: string;
  /** For each key, the number of members that have it. */
  readonly Keys: Readonly<Record<string, number>> | null;
  readonly PrimaryKeys: Readonly<Record<string, number>> | null;
  readonly NumNodes: number;
}

interface Row {
  readonly pool: string;
  readonly key: string;
  readonly members: number;
  readonly installed: number;
  readonly used: number;
}

const ROTATION = [
  'NEW_KEY=$(mobius keygen)',
  'mobius keyring -install="$NEW_KEY"',
  'mobius keyring -use="$NEW_KEY"',
  'mobius keyring -remove="$OLD_KEY"',
].join(' &&\n  ');

function rowsOf(pools: readonly Pool[]): readonly Row[] {
  return pools
    .flatMap(({ WAN, Datacenter, Keys, PrimaryKeys, NumNodes }) =>
      Object.entries(Keys ?? {}).map(([key, installed]) => ({
        pool: WAN ? 'WAN' : `${Datacenter} (LAN)`,
        key,
        members: NumNodes,
        installed,
        used: PrimaryKeys?.[key] ?? 0,
      })),
    )
    .sort((a, b) => byText(a.pool, b.pool) || b.used - a.used);
}

export function GossipKeys() {
  const read = useRead<readonly Pool[]>(api('GET /v1/operator/keyring'));
  if (/encryption not enabled/i.test(read.error?.message ?? '')) {
    return (
      <Empty icon="lock" title="Gossip is not encrypted" command="mobius keygen">
        Make a key, and give it to all agents as <code>encrypt</code>.
      </Empty>
    );
  }
  return (
    <Loaded live={read}>{(pools) => <Keys rows={rowsOf(pools)} onReload={read.reload} />}</Loaded>
  );
}

function Keys({
  rows,
  onReload,
}: {
  readonly rows: readonly Row[];
  readonly onReload: () => void;
}) {
  const [isShown, setShown] = useState(false);
  const keys = [...new Set(rows.map(({ key }) => key))];
  const columns: readonly Column<Row>[] = [
    { title: 'Pool', cell: ({ pool }) => pool },
    {
      title: 'Key',
      width: isShown ? '3fr' : '1fr',
      cell: ({ key }) =>
        isShown ? <code title={key}>{key}</code> : `Key ${keys.indexOf(key) + 1}`,
    },
    {
      title: 'Installed on',
      cell: ({ installed, members }) => (
        <Status health={installed === members ? 'passing' : 'warning'}>
          {installed} of {members}
        </Status>
      ),
    },
    {
      title: 'Encrypts on',
      cell: ({ used, members }) =>
        used === 0 ? (
          <span class="muted">none</span>
        ) : (
          <Badge tone={used === members ? 'accent' : 'warning'}>
            {used === members ? 'all' : `${used} of ${members}`}
          </Badge>
        ),
    },
  ];
  return (
    <>
      <Section
        title="Keys of each pool"
        note="Equal numbers are equal keys."
        actions={
          <>
            <Button onClick={() => setShown(!isShown)}>
              {isShown ? 'Hide the keys' : 'Show the keys'}
            </Button>
            <Button icon="refresh" label="Ask all members again" onClick={onReload} />
          </>
        }
      >
        <Table
          label="Gossip keys"
          rows={rows}
          columns={columns}
          rowKey={({ pool, key }) => `${pool} ${key}`}
        />
      </Section>
      <Section
        title="Replace a key"
        note="Set OLD_KEY to the key in use. Each step reaches all datacenters."
      >
        <Command text={ROTATION} />
      </Section>
    </>
  );
}
