/** The raft peers of each datacenter, with what autopilot knows of them. */

import { counted } from '../../../../../base/text/counted.ts';
import { api, type Target } from '../../../../../wire/http/api.ts';
import { send } from '../../data/client.ts';
import { type Part, useEverywhere } from '../../data/live.ts';
import { byText } from '../../data/words.ts';
import { command } from '../../editor/command.ts';
import { isWaiting } from '../../editor/copies.tsx';
import { Button } from '../../parts/controls.tsx';
import { proposeChange } from '../../parts/dialog.tsx';
import { Badge, Status } from '../../parts/marks.tsx';
import { Section } from '../../parts/page.tsx';
import { Gaps, Loading } from '../../parts/states.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { href, parameter } from '../../shell/address.ts';

interface Peer {
  readonly ID: string;
  readonly Node: string;
  readonly Address: string;
  readonly Leader: boolean;
  readonly Voter: boolean;
}

interface Health {
  readonly Healthy: boolean;
  readonly LastTerm: number;
  readonly LastIndex: number;
}

interface Autopilot {
  readonly FailureTolerance: number;
  readonly Servers: Readonly<Record<string, Health>>;
}

type Row = Peer & Partial<Health> & { readonly dc: string };

function proposeTransfer({ ID, Node, dc }: Row): void {
  void proposeChange({
    name: 'transfer-leader',
    title: `Make ${Node} the leader of ${dc}`,
    shown: (
      <p>
        The leader steps down. Writes in {dc} wait until {Node} has been elected.
      </p>
    ),
    command: command('operator raft transfer-leader', { datacenter: dc, id: ID }),
    verb: 'Transfer',
    done: `Transferred the leadership of ${dc}`,
    run: () => send('POST /v1/operator/raft/transfer-leader', { dc, id: ID }),
  });
}

function proposeRemoval({ ID, Node, Address, dc }: Row): void {
  void proposeChange({
    name: 'remove-raft-peer',
    title: `Remove ${Node} from the raft group of ${dc}`,
    shown: (
      <p>
        The server at {Address} no longer counts for the quorum. If it is still a member of the
        gossip pool, the leader adds it again.
      </p>
    ),
    command: command('operator raft remove-peer', { datacenter: dc, id: ID }),
    verb: 'Remove',
    danger: true,
    done: `Removed ${Node}`,
    run: () => send('DELETE /v1/operator/raft/peer', { dc, id: ID }),
  });
}

function action(row: Row) {
  const needs = { resource: 'operator', access: 'write', dc: row.dc } as const;
  if (row.Leader) return null;
  if (row.Healthy === false)
    return (
      <Button kind="quiet" needs={needs} onClick={() => proposeRemoval(row)}>
        Remove
      </Button>
    );
  return (
    row.Voter && (
      <Button kind="quiet" needs={needs} onClick={() => proposeTransfer(row)}>
        Make leader
      </Button>
    )
  );
}

const COLUMNS: readonly Column<Row>[] = [
  {
    title: 'Server',
    width: '1.5fr',
    cell: ({ Node, Healthy }) => (
      <Status health={Healthy === undefined ? 'unknown' : Healthy ? 'passing' : 'critical'}>
        {Node}
      </Status>
    ),
  },
  {
    title: 'Role',
    width: '84px',
    cell: ({ Leader, Voter }) => (
      <Badge tone={Leader ? 'accent' : 'plain'}>
        {Leader ? 'leader' : Voter ? 'voter' : 'non-voter'}
      </Badge>
    ),
  },
  { title: 'Address', width: '1.5fr', wide: true, cell: ({ Address }) => <code>{Address}</code> },
  { title: 'Term', wide: true, align: 'end', cell: ({ LastTerm }) => LastTerm },
  { title: 'Last index', wide: true, align: 'end', cell: ({ LastIndex }) => LastIndex },
  { title: '', width: '108px', align: 'end', cell: action },
];

export function Servers() {
  const dc = parameter('dc');
  // Any server answers a stale read, so the peers show also without a leader.
  const parts = useEverywhere(
    api('GET /v1/operator/raft/configuration', { stale: true }) as Target<{
      Servers: readonly Peer[];
    }>,
    dc,
  );
  const states = useEverywhere(api('GET /v1/operator/autopilot/state') as Target<Autopilot>, dc);
  return (
    <>
      <Gaps parts={parts} />
      {isWaiting(parts) && <Loading />}
      {parts.map((part, at) => (
        <Group
          key={part.dc}
          part={part}
          state={states[at]?.error ? undefined : states[at]?.value}
        />
      ))}
    </>
  );
}

function Group({
  part: { dc, value, error },
  state,
}: {
  readonly part: Part<{ Servers: readonly Peer[] }>;
  readonly state: Autopilot | undefined;
}) {
  if (value === undefined) return null;
  const rows = value.Servers.map((peer): Row => ({ ...state?.Servers[peer.ID], ...peer, dc }));
  rows.sort((a, b) => byText(a.Node, b.Node));
  const tolerance = state && `; ${state.FailureTolerance || 'none'} may fail`;
  return (
    <Section title={dc} note={`${counted(rows.length, 'server')}${tolerance ?? ''}`}>
      <Table<Row>
        label={`Servers of ${dc}`}
        rows={rows}
        columns={COLUMNS}
        rowKey={({ ID }) => ID}
        href={({ Node }) => href(['nodes', Node], { dc })}
        isOld={() => error !== undefined}
      />
    </Section>
  );
}
