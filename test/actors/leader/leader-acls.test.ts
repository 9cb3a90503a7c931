/** Goal: a new leader finds or creates the first ACL objects, and removes expired tokens. */

import { describe, expect, onTestFinished, test } from 'vitest';
import { createActor } from 'xstate';
import { tokenExpiryDuty } from '../../../actors/leader/expiry.ts';
import { leaderBarrier } from '../../../actors/leader/initial-acls.ts';
import { writeInitialAcls } from '../../../src/acl/initial.ts';
import { ACLToken, ACLTokenBatchSetRequest } from '../../../src/model/acl/acl.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import { Fsm } from '../../../src/state/fsm/fsm.ts';
import { createRaftApply } from '../../../src/state/fsm/raft-apply.ts';
import { policies, tokens } from '../../../src/state/store/index.ts';
import { goTimeFromUnixMs } from '../../../src/wire/msgpack/time.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';

function setUp() {
  const simulation = createSimulation({ seed: 1 });
  const { world } = simulation.host({ name: 'a', addresses: ['10.0.0.1'] });
  const log = createMemoryLog();
  const fsm = new Fsm({ log });
  let index = 0;
  const consensus = {
    apply: async (data: Uint8Array) => {
      index += 1;
      return fsm.apply([{ index, term: 1, data, extensions: null }], index).responses[0];
    },
  };
  const raftApply = createRaftApply({ consensus, random: world.random, log });
  const secrets = () =>
    tokens(fsm.store.view(), {
      ...{ local: true, global: true },
      ...{ policy: '', role: '', method: '' },
    }).result.map(({ SecretID }) => SecretID);
  return { simulation, world, log, fsm, raftApply, secrets };
}

describe('the barrier of a new leader', () => {
  test('is passed when the first objects exist, written once for all waiting callers', async () => {
    const { world, fsm, raftApply, secrets } = setUp();
    const { barrier } = leaderBarrier({ barrier: async () => {} }, () =>
      writeInitialAcls({
        ...{ store: fsm.store, raftApply, clock: world.clock, random: world.random },
        initialManagement: 'root',
      }),
    );
    await Promise.all([barrier(), barrier()]);
    expect(secrets()).toEqual(['anonymous', 'root']);
    expect(policies(fsm.store.view()).result.map(({ Name }) => Name)).toEqual([
      'global-management',
      'builtin/global-read-only',
    ]);
  });

  test('fails with the write, and is passed by the next successful one', async () => {
    const outcomes = [new Error('leadership lost'), undefined];
    const { barrier } = leaderBarrier({ barrier: async () => {} }, async () => {
      const error = outcomes.shift();
      if (error !== undefined) throw error;
    });
    await expect(barrier()).rejects.toThrow('leadership lost');
    await barrier();
  });
});

function withExpiry() {
  const { simulation, world, log, fsm, raftApply, secrets } = setUp();
  const { clock } = world;
  const token = (SecretID: string, lastsMs: number | null, Local = false) =>
    ACLToken.of({
      SecretID,
      AccessorID: SecretID,
      Local,
      ExpirationTime: lastsMs === null ? null : goTimeFromUnixMs(clock.now() + lastsMs),
    });
  const store = (...Tokens: ACLToken[]) =>
    raftApply(
      COMMAND_TYPES.ACLTokenSet,
      ACLTokenBatchSetRequest,
      ACLTokenBatchSetRequest.of({ Tokens }),
    );
  const start = (agreedNow = async () => clock.now()) => {
    const clockCheck = { agreedNow, isWrong: async () => false };
    const scopes = ['local', 'global'] as const;
    const duty = tokenExpiryDuty({ log, clock, store: fsm.store, raftApply, scopes, clockCheck });
    const actor = createActor(duty.logic, { clock, input: duty.input } as never).start();
    onTestFinished(() => void actor.stop());
    return actor;
  };
  return { simulation, secrets, token, store, start, clock };
}

test('a leader removes expired tokens within a second, and one without its secret at once', async () => {
  const { simulation, secrets, token, store, start } = withExpiry();
  await store(token('a', 5_000), token('b', 5_000, true), token('c', 90_000), token('d', null));
  await store(token('<hidden>', null));
  start();
  await simulation.run(4_900);
  expect(secrets()).toEqual(['a', 'b', 'c', 'd']);
  await simulation.run(1_200);
  expect(secrets()).toEqual(['c', 'd']);
});

test('a leader removes no token until most voters have reached its end', async () => {
  const { simulation, secrets, token, store, start, clock } = withExpiry();
  await store(token('a', 5_000));
  let leadMs = 60_000;
  start(async () => clock.now() - leadMs);
  await simulation.run(20_000);
  expect(secrets()).toEqual(['a']);
  leadMs = 0;
  await simulation.run(1_200);
  expect(secrets()).toEqual([]);
});

test('a leader without expiring tokens does nothing, until the store gets one', async () => {
  const { simulation, secrets, token, store, start } = withExpiry();
  const actor = start();
  // The first of them arrives between the search and the begin of the watch.
  for (const next of [
    () => token('a', 5_000),
    () => token('b', 5_000, true),
    () => token('<hidden>', null),
  ]) {
    await store(next());
    await simulation.run(6_100);
    expect(secrets()).toEqual([]);
    await simulation.run(2_000);
  }
  const resting = actor.getSnapshot();
  await store(token('lasting', null));
  await simulation.run(60_000);
  expect(actor.getSnapshot()).toBe(resting);
});
