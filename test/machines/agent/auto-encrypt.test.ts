import { expect, test } from 'vitest';
import { createActor, fromPromise, SimulatedClock } from 'xstate';
import {
  autoEncryptMachine,
  EarlyCertificateError,
  type PolledRoots,
  ROUND_PAUSE_MS,
  SPREAD_MS,
} from '../../../machines/agent/auto-encrypt.ts';
import { REST_MS } from '../../../machines/agent/certificate-renewal.ts';
import { outputIn, succeeded } from '../../support/invariants.ts';
import { modelTest } from '../../support/model-test.ts';

test('the model reaches every state and transition', () => {
  const done = (place: string, output: unknown) => ({
    type: `xstate.done.actor.0.auto-encrypt.${place}`,
    output,
  });
  const failed = (place: string) => ({
    type: `xstate.error.actor.0.auto-encrypt.${place}`,
    error: new Error('No known Consul servers'),
  });
  const refused = { ...failed('roots.polling'), error: new EarlyCertificateError('EOF') };
  const polled = (signer: string) => done('roots.polling', { index: 7, signer });
  modelTest(autoEncryptMachine, {
    inputs: [{ renewInMs: 1000 }],
    key: ({ renewFailures, pollFailures, refusals }) => [
      Math.min(refusals, 1),
      Math.min(renewFailures, 2),
      Math.min(pollFailures, 2),
    ],
    situationsMax: 2000,
    events: (snapshot) => [
      { type: 'clock.advanced' },
      ...(snapshot.matches({ roots: 'polling' })
        ? [polled('same'), polled('other'), failed('roots.polling'), refused]
        : []),
      ...(snapshot.matches({ certificate: 'renewing' })
        ? [done('certificate.renewing', { renewInMs: 1000 }), failed('certificate.renewing')]
        : []),
    ],
    invariant: (step) => {
      // The agent keeps a certificate only if the renewal has succeeded and its signer is current.
      const { before, snapshot } = step;
      const holds = snapshot.matches({ certificate: 'holding' });
      if (holds && !before.matches({ certificate: 'holding' }))
        expect(succeeded(step, 'renewing')).toBe(true);
      if (outputIn<PolledRoots>(step)?.signer === 'other') expect(holds).toBe(false);
    },
  });
});

test('a certificate is renewed when it is due, and soon after its CA was replaced', async () => {
  const clock = new SimulatedClock();
  const asked: string[] = [];
  const answers: ((roots: PolledRoots) => void)[] = [];
  const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
  const actor = createActor(
    autoEncryptMachine.provide({
      actors: {
        renew: fromPromise(async () => {
          asked.push('renew');
          return { renewInMs: 60_000 };
        }),
        poll: fromPromise<PolledRoots, { readonly minIndex: number }>(({ input }) => {
          asked.push(`poll ${input.minIndex}`);
          return new Promise((resolve) => answers.push(resolve));
        }),
      },
    }),
    { clock, input: { renewInMs: 5_000 } },
  ).start();
  answers[0]?.({ index: 4, signer: 'same' });
  await settled();
  clock.increment(ROUND_PAUSE_MS);
  expect(asked).toEqual(['poll 0', 'poll 4']);
  clock.increment(4_000);
  await settled();
  expect(asked).toEqual(['poll 0', 'poll 4', 'renew']);
  answers[1]?.({ index: 5, signer: 'other' });
  await settled();
  expect(asked).toEqual(['poll 0', 'poll 4', 'renew']);
  clock.increment(SPREAD_MS);
  await settled();
  expect(asked.filter((what) => what === 'renew')).toHaveLength(2);
  clock.increment(60_000);
  await settled();
  expect(asked.filter((what) => what === 'renew')).toHaveLength(3);
  actor.stop();
});

test('a new certificate that is already overdue is renewed only after a rest', async () => {
  const clock = new SimulatedClock();
  let renewals = 0;
  const renew = fromPromise(async () => {
    renewals += 1;
    return { renewInMs: 0 };
  });
  const logic = autoEncryptMachine.provide({ actors: { renew } });
  const actor = createActor(logic, { clock, input: { renewInMs: 0 } }).start();
  for (let ms = 0; ms < 2 * REST_MS; ms += 100) {
    clock.increment(100);
    await new Promise((resolve) => setImmediate(resolve));
  }
  expect(renewals).toBe(2);
  actor.stop();
});
