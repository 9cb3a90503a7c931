/** Goal: the cases of the check of answers that depend on the exact order of calls. */

import { describe, expect, test } from 'vitest';
import { LogView } from '../../../machines/raft/log-view.ts';
import { CheckedCalls, EpochTracker } from '../../../src/federation/replication/checked-calls.ts';
import { followedIn } from '../../../src/federation/replication/identity.ts';
import { DCSpecificRequest } from '../../../src/model/blocks.ts';
import { CAConfiguration, CARequest } from '../../../src/model/ca/connect-ca.ts';
import { PrimaryStamp } from '../../../src/model/federation/primary-stamp.ts';
import type { RpcCaller } from '../../../src/rpc/method.ts';
import { FEDERATION_STATE_LIST } from '../../../src/rpc/methods/federation-state.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import { Fsm } from '../../../src/state/fsm/fsm.ts';
import { createRaftApply, encodeCommand } from '../../../src/state/fsm/raft-apply.ts';
import type { LogEntry } from '../../../src/wire/raft/log-entry.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';

type Answer = (method: string, request: DCSpecificRequest) => object;

function secondary(meshIsOptional = false) {
  const { clock, random } = createSimulation({ seed: 1 }).host({ name: 'a', addresses: [] }).world;
  const fsm = new Fsm({ log: silentLog });
  let index = 0;
  const apply = async (data: Uint8Array) => {
    index += 1;
    return fsm.apply([{ index, term: 1, data, extensions: null }], index).responses[0];
  };
  const primary = { answer: (() => ({})) as Answer, server: 'one' };
  const call = async ({ name }: { name: string }, request: DCSpecificRequest) =>
    primary.answer(name, request);
  const deps = { store: fsm.store, primaryDatacenter: 'east' };
  const checked = new CheckedCalls({
    ...deps,
    rpc: { call } as RpcCaller,
    raftApply: createRaftApply({ consensus: { apply }, random, log: silentLog }),
    clock,
    server: () => primary.server,
    meshIsOptional,
  });
  const list = async (answer: Answer): Promise<number> => {
    primary.answer = answer;
    const request = DCSpecificRequest.of({ Datacenter: 'east', AllowStale: true });
    return (await checked.call(FEDERATION_STATE_LIST, request)).Index;
  };
  const refused = () => followedIn(fsm.store.view())?.refused?.why;
  /** Stores the primary's cluster ID as that of the local CA. */
  const adoptAuthority = (ClusterID: string) => {
    const Config = CAConfiguration.of({ ClusterID, Provider: 'consul' });
    return apply(
      encodeCommand(COMMAND_TYPES.ConnectCA, CARequest, CARequest.of({ Op: 'set-config', Config })),
    );
  };
  return { primary, list, refused, adoptAuthority, epochs: new EpochTracker(deps) };
}

function stamped(Index: number, stamp: Partial<PrimaryStamp> = {}) {
  const usual = { ClusterID: 'a', Epoch: 'e1', AppliedIndex: Index, AtMs: 1000 };
  return { Index, TrustDomain: 'a.consul', PrimaryStamp: PrimaryStamp.of({ ...usual, ...stamp }) };
}

describe('with stamps', () => {
  test('a follower that lags is neither copied nor a conflict', async () => {
    const { list, refused } = secondary();
    await list(() => stamped(50));
    expect(await list((_, { AllowStale }) => stamped(AllowStale ? 40 : 55))).toBe(55);
    expect(await list((_, { AllowStale }) => stamped(60, AllowStale ? { Epoch: '' } : {}))).toBe(
      60,
    );
    expect(refused()).toBeUndefined();
  });

  test('one lost write is noticed, and a server without stamps does not end that', async () => {
    const { list, refused } = secondary();
    await list(() => stamped(50));
    const later = (end: number) => () => stamped(900, { Epoch: 'e2', Earlier: { e1: end } });
    await expect(list(later(49))).rejects.toThrow('not from the known primary');
    await expect(list(() => ({ Index: 900, TrustDomain: 'a.consul' }))).rejects.toThrow();
    expect(refused()).toBe('rolled-back');
    expect([await list(later(50)), refused()]).toEqual([900, undefined]);
  });

  test('copying goes on while a server without stamps leads the one that is asked', async () => {
    const { list } = secondary();
    await list(() => stamped(50));
    const mixed: Answer = (_, { AllowStale }) =>
      AllowStale ? stamped(60, { Epoch: '' }) : { Index: 61, TrustDomain: 'a.consul' };
    expect([await list(mixed), await list(mixed)]).toEqual([61, 61]);
  });

  test('a restore counts only if it came after the last copy', async () => {
    const { list } = secondary();
    await list(() => stamped(50));
    await expect(list(() => stamped(9, { Epoch: 'e2', RestoredAtMs: 999 }))).rejects.toThrow();
    expect(await list(() => stamped(9, { Epoch: 'e2', RestoredAtMs: 1001 }))).toBe(9);
  });

  test('after a new epoch, a replicator compares everything once', async () => {
    const { list, epochs } = secondary();
    const used: number[] = [];
    for (const Epoch of ['e1', 'e1', 'e2', 'e2']) {
      await epochs.fetch(50, () => list(() => stamped(50, { Epoch, Earlier: { e1: 50 } })));
      await epochs.apply(50, async (lastIndex) => void used.push(lastIndex));
    }
    expect(used).toEqual([0, 50, 0, 50]);
  });
});

describe('without stamps', () => {
  const cluster = (id: string, Index: number) => ({ Index, TrustDomain: `${id}.consul` });

  test('a list is refused if the cluster is replaced while it is read', async () => {
    const { list } = secondary();
    await list(() => cluster('a', 5));
    let id = 'a';
    const replaced: Answer = (method) => {
      if (method === FEDERATION_STATE_LIST.name) id = 'b';
      return cluster(id, 6);
    };
    await expect(list(replaced)).rejects.toThrow('not from the known primary');
  });

  test('a list is refused if another server has sent it than the cluster ID', async () => {
    const { primary, list } = secondary();
    await list(() => cluster('a', 5));
    const moving: Answer = (method) => {
      if (method === FEDERATION_STATE_LIST.name) primary.server += ' more';
      return cluster('a', 6);
    };
    await expect(list(moving)).rejects.toThrow();
  });

  test.each([
    [true, undefined],
    [false, 'other-cluster'],
  ])('a server whose mesh is off, with an optional mesh: %s', async (meshIsOptional, why) => {
    const { list, refused, adoptAuthority } = secondary(meshIsOptional);
    await list(() => stamped(5));
    await adoptAuthority('a');
    const withoutMesh: Answer = (method) => {
      if (method === FEDERATION_STATE_LIST.name) return { Index: 6 };
      throw new Error('Connect must be enabled in order to use this endpoint');
    };
    expect(await list(withoutMesh).catch(() => 'refused')).toBe(why === undefined ? 6 : 'refused');
    expect(refused()).toBe(why);
  });

  test('nothing is copied from a primary whose CA is not initialized yet', async () => {
    const { list } = secondary();
    await list(() => cluster('a', 5));
    await expect(list(() => ({ Index: 6, TrustDomain: '' }))).rejects.toThrow('its identity yet');
  });
});

test('an epoch ends with the last entry of its term', () => {
  const entries = [2, 2, 4, 5, 5].map((Term, at) => ({
    Index: 11 + at,
    Term,
    Data: null,
    Extensions: null,
  }));
  const log = LogView.from({ index: 10, term: 2 }, entries as unknown as LogEntry[]);
  expect([1, 2, 3, 4, 9].map((term) => log.lastIndexUpTo(term))).toEqual([10, 12, 12, 13, 15]);
});
