// The leader skips the write of a config entry that would change nothing, and no other write.

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { configEntryFields, configEntryRow } from '../../../src/model/config-entry/config-entry.ts';
import { OwnCall } from '../../../src/rpc/method.ts';
import { CONFIG_ENTRY_APPLY } from '../../../src/rpc/methods/config-entry.ts';
import { configEntryEndpoints } from '../../../src/server/endpoints/config-entry.ts';
import { configEntry } from '../../../src/state/store/index.ts';
import { any, encode } from '../../../src/wire/msgpack/schema.ts';
import { committingTo, simulatedServer } from '../../support/store/simulated-server.ts';
import { StoreHarness } from '../../support/store/store-harness.ts';

const Kind = 'proxy-defaults';

function createLeader() {
  const state = new StoreHarness();
  const raft = { leads: true };
  const deps = simulatedServer({
    state,
    raftApply: async (type, codec, request) => {
      await new Promise((resolve) => setImmediate(resolve));
      return committingTo(state)(type, codec, request);
    },
    consensus: {
      holdsLease: () => raft.leads,
      verifyLeader: () => Promise.reject(new Error('node is not the leader')),
    },
  });
  const served = configEntryEndpoints(deps).find(
    ({ method }) => method.name === CONFIG_ENTRY_APPLY.name,
  );
  const write = (Config: Readonly<Record<string, string>>, cas?: number) => {
    const Entry = configEntryRow(
      encode(any, { Kind, Name: 'global', Config, ModifyIndex: cas ?? 0 }),
    );
    const Op = cas === undefined ? 'upsert' : 'upsert-cas';
    return served?.handle({ Kind, Datacenter: 'dc1', Op, Token: '', Entry }, new OwnCall());
  };
  const read = () => {
    const { result } = configEntry(state.store.view(), Kind, 'global');
    return result && configEntryFields(result);
  };
  return { state, raft, write, read };
}

it('writes to the log exactly the changes and the check-and-sets', async () => {
  const step = fc.tuple(
    fc.constantFrom('http', 'grpc'),
    fc.constantFrom('plain', 'plain', 'current', 'stale'),
  );
  const property = fc.property(fc.array(step), async (steps) => {
    const { state, write, read } = createLeader();
    await write({ protocol: 'http' });
    let stored = { Config: { protocol: 'http' }, ModifyIndex: state.index };
    for (const [protocol, kind] of steps) {
      const cas = { plain: undefined, current: stored.ModifyIndex, stale: stored.ModifyIndex - 1 }[
        kind
      ];
      const isSkipped = kind === 'plain' && protocol === stored.Config.protocol;
      const before = state.index;
      expect(await write({ protocol }, cas)).toBe(kind !== 'stale');
      expect(state.index === before).toBe(isSkipped);
      if (!isSkipped && kind !== 'stale')
        stored = { Config: { protocol }, ModifyIndex: state.index };
      expect(read()).toMatchObject(stored);
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 20 });
});

it('takes another order of keys for no change', async () => {
  const { state, write } = createLeader();
  await write({ a: '1', b: '2' });
  const before = state.index;
  await write({ b: '2', a: '1' });
  expect(state.index).toBe(before);
});

it('does not skip a write that takes back one that is still in the log', async () => {
  const { write, read } = createLeader();
  await write({ protocol: 'http' });
  await Promise.all([write({ protocol: 'grpc' }), write({ protocol: 'http' })]);
  expect(read()).toMatchObject({ Config: { protocol: 'http' } });
});

it('reports no success from the store of a deposed leader', async () => {
  const { raft, write } = createLeader();
  await write({ protocol: 'http' });
  raft.leads = false;
  await expect(write({ protocol: 'http' })).rejects.toThrow('not the leader');
});
