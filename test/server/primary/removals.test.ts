import { expect, test } from 'vitest';
import { createActor } from 'xstate';
import { createBus } from '../../../actors/bus.ts';
import { changeRequester, recordOwnerSpec } from '../../../actors/server/record-owner.ts';
import { charterIn, writeCharter } from '../../../src/federation/charter/charter.ts';
import { charterChanges } from '../../../src/server/primary/owner.ts';
import { Succession, type SuccessionDeps } from '../../../src/server/primary/succession.ts';
import type { RaftApply } from '../../../src/state/fsm/raft-apply.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { StoreHarness } from '../../support/store/store-harness.ts';

test('admitting a removed name changes the charter once', async () => {
  const harness = new StoreHarness();
  const raftApply: RaftApply = async (type, codec, request) => {
    await Promise.resolve();
    harness.apply(type, codec, request);
    return true;
  };
  const deps = { store: harness.fsm.store, raftApply } as unknown as SuccessionDeps;
  const { clock } = createSimulation({ seed: 1 }).host({ name: 'east', addresses: [] }).world;
  const bus = createBus({ clock, log: silentLog });
  const { id, logic } = recordOwnerSpec(
    'charter-record',
    charterChanges(deps, new Succession(deps), {
      leads: async () => {},
      settle: async () => {},
      renew: async () => {},
      choose: async () => {},
    }),
  );
  const owner = createActor(logic, { systemId: id }).start();
  bus.attach(owner.system);
  const changeCharter = changeRequester(bus, 'rpc-endpoints', 'charter-record');
  const charter = { Revision: 2, Moves: [], Removed: ['north', 'west'] };
  await writeCharter(raftApply, { charter });
  const admitted = ['West', 'west', 'south'].map((name) => changeCharter('admit', { name }));
  expect(await Promise.all(admitted)).toEqual([true, false, false]);
  expect(charterIn(deps.store.view())).toEqual({ Revision: 3, Moves: [], Removed: ['north'] });
  owner.stop();
});
