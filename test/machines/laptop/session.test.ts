import { expect, test } from 'vitest';
import { createActor, fromPromise, SimulatedClock } from 'xstate';
import {
  laptopSessionMachine,
  RENEWAL_MIN_MS,
  RETRY_FIRST_MS,
  RETRY_MAX_MS,
  type Renewal,
} from '../../../machines/laptop/session.ts';
import { did, outputIn, started } from '../../support/invariants.ts';
import { resultsOf } from '../../support/invoked-events.ts';
import { modelTest } from '../../support/model-test.ts';

const RESULTS = {
  renew: [{ outcome: 'renewed', lifeMs: 900_000 }, { outcome: 'over' }, new Error('no route')],
};
const EVENTS = [
  'clock.set',
  'call.waiting',
  'session.doubted',
  'certificate.superseded',
  'watch.failed',
  'shutdown',
];

test('only the hub ends a session, and no call waits unless a renewal is under way', () => {
  modelTest(laptopSessionMachine, {
    inputs: [{ spread: 0 }],
    key: ({ failures }) => Math.min(failures, 2),
    events: (snapshot) => [...resultsOf(snapshot, RESULTS), ...EVENTS.map((type) => ({ type }))],
    invariant: (step) => {
      const { before, snapshot, event } = step;
      if (before.status !== 'active') return;
      const outcome = outputIn<Renewal>(step)?.outcome;
      expect(snapshot.matches('over')).toBe(outcome === 'over');
      expect(did(step, 'close')).toBe(snapshot.status === 'done');
      expect(did(step, 'useCertificate')).toBe(outcome === 'renewed');
      if (event.type === 'call.waiting') expect(snapshot.value).toBe('renewing');
      if (before.matches('renewing') && !snapshot.matches('renewing'))
        expect(did(step, 'releaseCalls') || did(step, 'close')).toBe(true);
      // An answer that was asked for before the event may be out of date.
      if (['clock.set', 'session.doubted'].includes(event.type))
        expect(started(step, 'renew')).toBe(true);
      if (did(step, 'announceOutage')) expect(before.context.failures).toBe(0);
    },
  });
});

test('it renews at half of the life, and pauses longer while the hub is silent', async () => {
  const clock = new SimulatedClock();
  const askedAtMs: number[] = [];
  const lives = [60_000, 1];
  const renew = fromPromise(async (): Promise<Renewal> => {
    const lifeMs = lives[askedAtMs.push(clock.now()) - 1];
    if (lifeMs === undefined) throw new Error('no route');
    return { outcome: 'renewed', lifeMs };
  });
  const machine = laptopSessionMachine.provide({ actors: { renew } });
  createActor(machine, { clock, input: { spread: 0 } }).start();
  for (let second = 0; second < 130; second += 1) {
    await new Promise((resolve) => setImmediate(resolve));
    clock.increment(1_000);
  }
  const pauses = askedAtMs.slice(1).map((atMs, at) => atMs - (askedAtMs[at] ?? 0));
  const growing = [1, 2, 4, 8, 16].map((times) => times * RETRY_FIRST_MS);
  expect(pauses).toEqual([30_000, RENEWAL_MIN_MS, ...growing, RETRY_MAX_MS, RETRY_MAX_MS]);
});
