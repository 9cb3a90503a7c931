/**
 * Goal: a state machine that fails while it restores a snapshot does not leave raft waiting. Both
 * are started again at once, and if the failure repeats, the process ends with its cause.
 */

import { expect, it } from 'vitest';
import { createBus } from '../../../actors/bus.ts';
import { createFsmActor } from '../../../actors/fsm.ts';
import { createRaft } from '../../../actors/raft/raft.ts';
import { createSupervisorActor, startRoot } from '../../../actors/supervisor.ts';
import { consulSettings } from '../../../machines/raft/limits.ts';
import type { ChildSpec } from '../../../machines/supervisor.types.ts';
import { Fsm } from '../../../src/state/fsm/fsm.ts';
import { LockDelays } from '../../../src/state/store/lock-delays.ts';
import { kvGet } from '../../../src/state/store/read/kv.ts';
import { createMemoryLog, silentLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import type { World } from '../../../src/world/world.ts';
import { vector } from '../../support/vectors.ts';

const SELF = { id: 'a', address: '127.0.0.1:8300' };
const SET_FOO = Buffer.from(vector('raft.json', 'fsm_kv_set').hex, 'hex');

class FailingFsm extends Fsm {
  failures = 0;

  override restore(...restore: Parameters<Fsm['restore']>): Promise<void> {
    if (this.failures === 0) return super.restore(...restore);
    this.failures -= 1;
    throw new Error('a fault of the state machine');
  }
}

function start(world: World) {
  const log = createMemoryLog();
  const bus = createBus({ clock: world.clock, log, houses: () => false });
  const fsm = new FailingFsm({ log: silentLog });
  const { logic, consensus } = createRaft({
    world,
    post: bus.postFor('raft'),
    consensusPost: bus.postFor('consensus'),
    log,
    directory: '/raft',
    self: SELF,
    dial: () => Promise.reject(new Error('there are no other servers')),
  });
  const lockDelays = new LockDelays(world.clock);
  const deps = { post: bus.postFor('fsm'), fsm, lockDelays, clock: world.clock };
  const child = { restart: 'permanent', shutdownMs: 5_000 } as const;
  const children: readonly ChildSpec[] = [
    { ...child, id: 'fsm', logic: createFsmActor(deps) },
    { ...child, id: 'raft', logic, input: { self: SELF, settings: consulSettings(1), seed: 1 } },
  ];
  const root = startRoot({
    logic: createSupervisorActor({ log, bus }),
    input: {
      strategy: 'one-for-all',
      intensity: 3,
      periodMs: 60_000,
      backoffMs: [100, 1_000],
      children,
    },
    name: 'root',
    clock: world.clock,
    bus,
  });
  return { root, fsm, consensus, log };
}

/** The world of a server that has stopped, and has a snapshot. */
async function snapshotted() {
  const simulation = createSimulation({ seed: 1 });
  const { world } = simulation.host({ name: 'a', addresses: [] });
  const { root, consensus } = start(world);
  await simulation.run(1_000);
  await simulation.settle(consensus.bootstrap({ servers: [{ suffrage: 'voter', ...SELF }] }));
  await simulation.run(1_000);
  await simulation.settle(consensus.apply(SET_FOO));
  await simulation.settle(consensus.snapshot());
  await simulation.settle(root.shutdown());
  return { simulation, world };
}

it('starts again when it fails once, with the state of the snapshot', async () => {
  const { simulation, world } = await snapshotted();
  const { root, fsm, consensus, log } = start(world);
  fsm.failures = 1;
  await simulation.run(3_000);
  expect(consensus.view().role).toBe('leader');
  expect(kvGet(fsm.store.view(), 'foo').result).not.toBeNull();
  const failures = log.lines.filter(({ level }) => level === 'error');
  expect(failures).toMatchObject([
    {
      text: 'child failed',
      fields: { child: 'fsm', error: { message: 'a fault of the state machine' } },
    },
  ]);
  await simulation.settle(root.shutdown());
});

it('ends with the cause when it fails each time', async () => {
  const { simulation, world } = await snapshotted();
  const { root, fsm } = start(world);
  fsm.failures = 100;
  const ended = expect(root.ended).rejects.toThrow(/fsm ended 4 times .*: a fault of the state/);
  await simulation.run(3_000);
  await ended;
});
