/** Goal: only a claim that can be believed stops a server, and only a withdrawal moves the position. */

import { describe, expect, test } from 'vitest';
import { ACLPolicy, ACLToken } from '../../../src/model/acl/acl.ts';
import type { Member } from '../../../src/model/cluster/member.ts';
import { configEntryRow } from '../../../src/model/config-entry/config-entry.ts';
import { PrimaryStamp } from '../../../src/model/federation/primary-stamp.ts';
import { ServiceIntentions, SourceIntention } from '../../../src/model/intention/intention.ts';
import { RightsDifference } from '../../../src/model/withdrawals/position.ts';
import type { RouterView } from '../../../src/rpc/router-view.ts';
import { type CatchUpDeps, OWN_GROUP, PRIMARY } from '../../../src/server/withdrawals/catch-up.ts';
import {
  findDifference,
  joinFingerprints,
  listRules,
  toAmendments,
} from '../../../src/server/withdrawals/comparison.ts';
import { followWithdrawals } from '../../../src/server/withdrawals/latest.ts';
import type { RaftView } from '../../../src/state/consensus.ts';
import { ROWS } from '../../../src/state/rows/table.ts';
import { AmendedStore } from '../../../src/state/store/amended-store.ts';
import { Store } from '../../../src/state/store/store.ts';
import {
  aclPoliciesTable,
  aclTokensTable,
  configEntriesTable,
  systemMetadataTable,
} from '../../../src/state/store/tables.ts';
import type { Transaction } from '../../../src/state/store/transaction.ts';
import { encode } from '../../../src/wire/msgpack/schema.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { atOnce } from '../../../src/world/turns.ts';
import { membersView, server } from '../../support/federation/federation-fixture.ts';

const { clock } = createSimulation({ seed: 1 }).host({ name: 'a', addresses: [] }).world;

type Write = (tx: Transaction) => unknown;

function write(store: Store, ...writes: readonly Write[]): Store {
  for (const one of writes) store.apply(store.view().appliedIndex + 1, one);
  store.publish();
  return store;
}

const token =
  (name: string, hash: number, Local = false): Write =>
  (tx) =>
    tx.put(
      aclTokensTable,
      ACLToken.of({ AccessorID: name, SecretID: `secret ${name}`, Hash: Buffer.of(hash), Local }),
    );
const noToken =
  (name: string): Write =>
  (tx) =>
    tx.remove(aclTokensTable, `secret ${name}`);
const policy =
  (hash: number): Write =>
  (tx) =>
    tx.put(aclPoliciesTable, ACLPolicy.of({ ID: 'p', Name: 'p', Hash: Buffer.of(hash) }));
const callers =
  (actions: Readonly<Record<string, string>>): Write =>
  (tx) => {
    const Sources = Object.entries(actions).map(([Name, Action]) =>
      SourceIntention.of({ Name, Action }),
    );
    const entry = ServiceIntentions.of({ Kind: 'service-intentions', Name: 'db', Sources });
    tx.put(configEntriesTable, configEntryRow(encode(ServiceIntentions, entry)));
  };
const row =
  (Key: string, Value: string): Write =>
  (tx) =>
    tx.put(systemMetadataTable, { Key, Value, CreateIndex: 1, ModifyIndex: 1 });

const FIRST = [
  token('a', 1),
  token('own', 1, true),
  policy(1),
  callers({ web: 'allow', x: 'deny' }),
];

test.each<[string, Write, 'none' | 'local' | 'shared']>([
  ['a new token', token('b', 1), 'none'],
  ['an equal policy', policy(1), 'none'],
  ['another allowed caller', callers({ web: 'allow', x: 'deny', pay: 'allow' }), 'none'],
  ['a lifted denial', callers({ web: 'allow' }), 'none'],
  ['any other record', row('upkeep-backup-life', '{}'), 'none'],
  ['a deleted local token', noToken('own'), 'local'],
  ['a deleted token', noToken('a'), 'shared'],
  ['a changed token', token('a', 2), 'shared'],
  ['a changed policy', policy(2), 'shared'],
  ['a caller that is left out', callers({ x: 'deny' }), 'shared'],
  ['a new denial', callers({ web: 'allow', x: 'deny', y: 'deny' }), 'shared'],
  ['an expulsion', row(`${ROWS.expulsions.prefix}k`, '{}'), 'shared'],
  ['a charter that cannot be read', row(ROWS.charter.name, 'damaged'), 'shared'],
])('the position after %s', (_, change, scope) => {
  const store = write(new Store(), ...FIRST);
  let latest = {};
  followWithdrawals({ store, clock, isLeading: () => true }, (next) => (latest = next));
  const { appliedIndex } = write(store, change).view();
  const moved = { any: scope === 'none' ? 0 : appliedIndex };
  expect(latest).toEqual({ ...moved, shared: scope === 'shared' ? appliedIndex : 0 });
});

test('amendments give a secondary the rules of its primary, carry no secret, and end with the rows', () => {
  const secondary = write(new Store(), ...FIRST, token('b', 1));
  const primary = write(new Store(), token('b', 2), token('new', 1), policy(2), callers({}));
  const [own, theirs] = [secondary, primary].map((one) => atOnce(listRules(one.view(), 'shared')));
  if (!own || !theirs) return expect.unreachable();
  const difference = atOnce(findDifference(theirs, joinFingerprints(own)));
  expect(encode(RightsDifference, RightsDifference.of(difference)).includes('secret')).toBe(false);

  const rights = new AmendedStore(secondary);
  rights.amend(atOnce(toAmendments(own, difference, 'shared')));
  const tokensIn = ({ view }: { view: () => ReturnType<Store['view']> }) =>
    Array.from(view().rows(aclTokensTable), ({ SecretID, Hash }) => `${SecretID} ${Hash?.[0]}`);
  expect(tokensIn({ view: () => rights.view() })).toEqual(['secret b 2', 'secret own 1']);
  expect(tokensIn({ view: () => secondary.view() })).toHaveLength(3);
  expect(rights.view().first(aclPoliciesTable, 'p')?.Hash).toEqual(Buffer.of(2));
  write(secondary, policy(3));
  expect(rights.view().first(aclPoliciesTable, 'p')?.Hash).toEqual(Buffer.of(3));
});

interface Circumstances {
  readonly members: readonly Member[];
  readonly raft?: Partial<RaftView>;
  readonly down?: readonly string[];
  readonly answer?: RightsDifference;
}

/** A server of `west`, which has copied `east` up to the index 50 of the epoch `aaaaaaaa`. */
function catchUp(source: typeof PRIMARY, { members, raft, down = [], answer }: Circumstances) {
  const followed = { name: 'east', clusterId: 'c', generation: 1, index: 50, atMs: 5 };
  const store = write(
    new Store(),
    row(ROWS.joined.name, 'east'),
    row(ROWS.followed.name, JSON.stringify({ ...followed, epoch: 'aaaaaaaa-1' })),
  );
  const datacenters = ['west', 'east', 'north'].map((name) => ({
    name,
    servers: [{ node: 'b', datacenter: name, address: { address: '10.0.0.2', port: 8300 } }],
    unavailable: [],
  }));
  const router = { datacenter: 'west', datacenters, down: new Map(down.map((one) => [one, 'x'])) };
  const configuration = { servers: [{ id: 'b' }, { id: 'c' }] };
  const deps: CatchUpDeps = {
    role: { datacenter: 'west', primaryDatacenter: 'east' },
    rights: new AmendedStore(store),
    clock,
    pool: { call: async () => (answer ?? Promise.reject(new Error('no path'))) as never },
    views: { lan: undefined, wan: membersView('wan', [server('a.west', 'west'), ...members]) },
    raft: () => ({ role: 'follower', configuration, ...raft }) as RaftView,
    router: () => router as unknown as RouterView,
    token: () => '',
  };
  return source.catchUp(deps, new AbortController().signal).catch(() => 'behind');
}

describe('a secondary that cannot reach its primary', () => {
  const east = (withdrawn: string, status: Member['status'] = 'alive') => [
    server('b.east', 'east', status, { withdrawn }),
  ];
  test.each<[string, Circumstances, string]>([
    ['hears of a later position', { members: east('60/aaaaaaaa//0') }, 'behind'],
    ['hears of it after an election', { members: east('60/bbbbbbbb/aaaaaaaa/55') }, 'behind'],
    ['has copied that position', { members: east('50/aaaaaaaa//0') }, 'alone'],
    ['hears a primary on an old image', { members: east('60/bbbbbbbb/aaaaaaaa/40') }, 'alone'],
    ['no longer hears the primary', { members: east('60/aaaaaaaa//0', 'failed') }, 'alone'],
    ['has no line at all', { members: east('60/aaaaaaaa//0'), down: ['east', 'north'] }, 'alone'],
    ['hears nonsense', { members: east('soon') }, 'alone'],
    [
      'hears another secondary',
      { members: [server('b.north', 'north', 'alive', { withdrawn: '60/aaaaaaaa//0' })] },
      'alone',
    ],
  ])('and %s', async (_, circumstances, outcome) => {
    expect(await catchUp(PRIMARY, circumstances)).toBe(outcome);
  });

  test('takes nothing from an old image that answers', async () => {
    const stamp = { ClusterID: 'c', Epoch: 'b', AppliedIndex: 70 };
    const outcomes = [40, 55].map((end) => {
      const Stamp = PrimaryStamp.of({ ...stamp, Earlier: { 'aaaaaaaa-1': end } });
      const answer = RightsDifference.of({ Index: 70, Stamp });
      return catchUp(PRIMARY, { members: east('60/b/aaaaaaaa/40'), answer });
    });
    expect(await Promise.all(outcomes)).toEqual(['alone', 'stored']);
  });
});

describe('a server that cannot reach its neighbour', () => {
  const neighbour = (withdrawn: string, id = 'b') => [
    server('b.west', 'west', 'failed', { withdrawn, id }),
  ];
  const leader = { id: 'c', address: '10.0.0.3:8300' };
  test.each<[string, Circumstances, string]>([
    ['and lacks its position', { members: neighbour('60') }, 'behind'],
    ['and has its position', { members: neighbour('1') }, 'stored'],
    ['and leads', { members: neighbour('60'), raft: { role: 'leader' } }, 'stored'],
    ['and follows another one', { members: neighbour('60'), raft: { leader } }, 'alone'],
    ['which is of a replaced group', { members: neighbour('60', 'lost') }, 'alone'],
  ])('%s', async (_, circumstances, outcome) => {
    expect(await catchUp(OWN_GROUP, circumstances)).toBe(outcome);
  });
});
