import { expect, test } from 'vitest';
import { createActor, SimulatedClock } from 'xstate';
import {
  ASK_ATTEMPTS_MAX,
  type BootstrapContext,
  type BootstrapEvent,
  bootstrapMachine,
  type Candidate,
  candidatesOf,
  objection,
} from '../../../machines/server/bootstrap.ts';
import type { Member } from '../../../src/model/cluster/member.ts';
import type { RaftView } from '../../../src/state/consensus.ts';
import { MEMBER_VERSIONS } from '../../support/gossip/member-versions.ts';
import { paramsOf } from '../../support/invariants.ts';
import { modelTest } from '../../support/model-test.ts';

function candidate(n: number, changes: Partial<Candidate> = {}): Candidate {
  return {
    id: `id-${n}`,
    node: `s${n}`,
    address: `10.0.0.${n}:8300`,
    expect: 3,
    bootstrap: false,
    voter: true,
    ...changes,
  };
}

/** A LAN view as gossip publishes it, of servers of dc1. */
function lan(...candidates: readonly Candidate[]): BootstrapEvent {
  const members = candidates.map((one): [string, Member] => [
    one.node,
    {
      name: one.node,
      address: one.address.split(':')[0] ?? '',
      port: 8301,
      status: 'alive',
      tags: {
        role: 'consul',
        dc: 'dc1',
        id: one.id,
        port: '8300',
        vsn: '2',
        build: '1.9.1:',
        expect: String(one.expect),
      },
      versions: MEMBER_VERSIONS,
    },
  ]);
  return {
    type: 'lan-members.changed',
    view: { pool: 'lan', self: 's1', version: 1, members: new Map(members), changes: [] },
  };
}

const NO_STATE: RaftView = {
  role: 'follower',
  term: 0,
  leader: undefined,
  lastContactMs: undefined,
  configuration: { servers: [] },
  configurationIndex: 0,
  lastIndex: 0,
  lastTerm: 0,
  commitIndex: 0,
  appliedIndex: 0,
  snapshotIndex: 0,
  snapshotTerm: 0,
  obstacle: undefined,
};

function raft(count: number): BootstrapEvent {
  const servers = three
    .slice(0, count)
    .map(({ id, address }) => ({ id, address, suffrage: 'voter' as const }));
  return { type: 'raft.changed', view: { ...NO_STATE, configuration: { servers } } };
}

const three = [candidate(1), candidate(2), candidate(3)];

test('the model reaches every state and transition of the bootstrap', () => {
  const events: readonly BootstrapEvent[] = [
    lan(...three.slice(0, 2)),
    lan(candidate(1), candidate(2, { expect: 5 })),
    lan(...three),
    { type: 'candidates.answered', existing: [] },
    { type: 'candidates.answered', existing: [{ node: 's2', peers: ['10.0.0.2:8300'] }] },
    { type: 'candidates.unreachable', text: 'connection refused' },
    raft(0),
    { type: 'raft.changed', view: { ...NO_STATE, term: 4 } },
    raft(3),
  ];
  const self = candidate(1);
  modelTest(bootstrapMachine, {
    inputs: [
      { alone: false, expect: 3, self, datacenter: 'dc1' },
      { alone: true, expect: 0, self, datacenter: 'dc1' },
      { alone: false, expect: 0, self, datacenter: 'dc1' },
    ],
    events,
    key: ({ input, attempts, candidates }: BootstrapContext) => [
      input.alone,
      input.expect,
      attempts,
      candidates.length,
    ],
    invariant: (step) => {
      // A second cluster beside an existing one would split the data of the datacenter.
      const { before, snapshot, event } = step;
      for (const { servers } of paramsOf<{ servers: Candidate[] }>(step, 'bootstrapCluster')) {
        if (snapshot.context.input.alone) {
          expect(event).toMatchObject({ view: { term: 0, lastIndex: 0, snapshotIndex: 0 } });
        } else {
          expect(event).toEqual({ type: 'candidates.answered', existing: [] });
          expect([servers, servers.length]).toEqual([before.context.asked, 3]);
        }
      }
      if (before.matches('settled')) expect(snapshot.value).toBe('settled');
    },
  });
});

test('reports missing servers, another bootstrap_expect and bootstrap mode differently', () => {
  expect(objection(3, three)).toBeUndefined();
  expect(objection(3, three.slice(1))?.kind).toBe('incomplete');
  const other = candidate(4, { expect: 5 });
  const text = 'Member has a conflicting expect value. All nodes should expect the same number.';
  expect(objection(3, [...three, other])).toEqual({ kind: 'conflict', text, member: other.node });
  expect(objection(3, [...three, candidate(4, { bootstrap: true })])?.kind).toBe('conflict');
});

test('servers without a vote do not count, servers without bootstrap_expect do', () => {
  expect(objection(3, [candidate(1), candidate(2), candidate(3, { voter: false })])?.kind).toBe(
    'incomplete',
  );
  expect(objection(3, [candidate(1), candidate(2), candidate(3, { expect: 0 })])).toBeUndefined();
});

test('only alive servers of the local datacenter are candidates', () => {
  const event = lan(...three);
  if (event.type !== 'lan-members.changed') throw new Error('no view');
  expect(candidatesOf(event.view, 'dc1').map(({ id }) => id)).toEqual(['id-1', 'id-2', 'id-3']);
  expect(candidatesOf(event.view, 'dc2')).toEqual([]);
});

test('a server with bootstrap_expect logs when it already belongs to a cluster', () => {
  const said: string[] = [];
  const actor = createActor(
    bootstrapMachine.provide({ actions: { announceState: () => void said.push('found') } }),
    { input: { alone: false, expect: 3, self: candidate(1), datacenter: 'dc1' } },
  ).start();
  actor.send({ type: 'raft.changed', view: { ...NO_STATE, lastIndex: 7 } });
  expect(actor.getSnapshot().value).toBe('settled');
  expect(said).toEqual(['found']);
  actor.stop();
});

test('servers that are found before the disk is read count after that', () => {
  const asked: number[] = [];
  const actor = createActor(
    bootstrapMachine.provide({
      actions: { askCandidates: (_, { candidates }) => void asked.push(candidates.length) },
    }),
    { input: { alone: false, expect: 3, self: candidate(1), datacenter: 'dc1' } },
  ).start();
  actor.send(lan(...three));
  expect(asked).toEqual([]);
  actor.send(raft(0));
  expect(asked).toEqual([3]);
  actor.stop();
});

/** A server that has seen three others, and the calls that it makes. */
function bootstrapping() {
  const seen: string[] = [];
  const clock = new SimulatedClock();
  const names = (candidates: readonly Candidate[]) => candidates.map(({ node }) => node).join();
  const actor = createActor(
    bootstrapMachine.provide({
      actions: {
        askCandidates: (_, { candidates }) => void seen.push(`ask ${names(candidates)}`),
        bootstrapCluster: (_, { servers }) => void seen.push(`bootstrap ${names(servers)}`),
      },
    }),
    { clock, input: { alone: false, expect: 3, self: candidate(1), datacenter: 'dc1' } },
  ).start();
  actor.send(raft(0));
  actor.send(lan(...three));
  return { actor, clock, seen };
}

test('servers that could not be reached are called again, though the pool is unchanged', () => {
  const { actor, clock, seen } = bootstrapping();
  for (let attempt = 0; attempt < ASK_ATTEMPTS_MAX; attempt++) {
    actor.send({ type: 'candidates.unreachable', text: 'i/o timeout' });
    clock.increment(60_000);
  }
  expect(seen.length).toBeGreaterThan(ASK_ATTEMPTS_MAX);
  actor.send({ type: 'candidates.answered', existing: [] });
  expect(seen.at(-1)).toBe('bootstrap s1,s2,s3');
  actor.stop();
});

test('no cluster is bootstrapped with too few servers if one fails between two attempts', () => {
  const { actor, clock, seen } = bootstrapping();
  actor.send({ type: 'candidates.unreachable', text: 'i/o timeout' });
  actor.send(lan(...three.slice(0, 2)));
  clock.increment(60_000);
  actor.send({ type: 'candidates.answered', existing: [] });
  expect(seen).toEqual(['ask s1,s2,s3']);
  actor.stop();
});

test('no cluster is bootstrapped with a server that has not answered', () => {
  const { actor, seen } = bootstrapping();
  actor.send(lan(...three, candidate(4)));
  actor.send({ type: 'candidates.answered', existing: [] });
  expect(seen).toEqual(['ask s1,s2,s3', 'ask s1,s2,s3,s4']);
  actor.send({ type: 'candidates.answered', existing: [{ node: 's4', peers: ['10.0.0.5:8300'] }] });
  expect(actor.getSnapshot().value).toBe('awaitingCluster');
  actor.stop();
});

test.each([
  [1, 'bootstrappingAlone'],
  [2, 'settled'],
])('a crash in the bootstrap leaves term 1; with term %i and no log: %s', (term, state) => {
  const input = { alone: true, expect: 0, self: candidate(1), datacenter: 'dc1' };
  const actor = createActor(bootstrapMachine, { input }).start();
  actor.send({ type: 'raft.changed', view: { ...NO_STATE, term } });
  expect(actor.getSnapshot().value).toBe(state);
  actor.stop();
});
