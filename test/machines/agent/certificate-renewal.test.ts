import { expect, test } from 'vitest';
import { createActor, fromPromise, SimulatedClock } from 'xstate';
import {
  certificateRenewalMachine,
  LOOK_MOST_MS,
  REST_MS,
} from '../../../machines/agent/certificate-renewal.ts';
import { modelTest } from '../../support/model-test.ts';

test('the model reaches every state and transition', () => {
  // Due again after each failure, and at the start of every second run.
  let looks = 0;
  const machine = certificateRenewalMachine.provide({ guards: { isDue: () => looks++ % 2 === 1 } });
  modelTest(machine, {
    key: ({ failures }) => Math.min(failures, 2),
    events: (snapshot) =>
      snapshot.matches('renewing')
        ? [
            { type: 'xstate.done.actor.0.certificate-renewal.renewing' },
            { type: 'xstate.error.actor.0.certificate-renewal.renewing', error: new Error('full') },
          ]
        : [],
  });
});

test('it renews when the wall clock says so, retries, and rests after a success', async () => {
  const clock = new SimulatedClock();
  const tries: number[] = [];
  let isDue = false;
  const renew = fromPromise(async () => {
    if (tries.push(clock.now()) < 3) throw new Error('no server is known');
  });
  const machine = certificateRenewalMachine.provide({
    guards: { isDue: () => isDue },
    actors: { renew },
  });
  createActor(machine, { clock }).start();
  const pass = async (ms: number): Promise<void> => {
    clock.increment(ms);
    await new Promise((resolve) => setImmediate(resolve));
  };
  await pass(LOOK_MOST_MS);
  expect(tries).toEqual([]);
  isDue = true;
  for (const ms of [LOOK_MOST_MS, 1000, 2000, REST_MS - 1, 1]) await pass(ms);
  expect(tries.map((at) => at - 2 * LOOK_MOST_MS)).toEqual([0, 1000, 3000, 3000 + REST_MS]);
});
