/** Goal: the leader hears of a trouble for as long as it lasts, and of nothing while all is well. */

import { expect, test } from 'vitest';
import { createActor, fromPromise, SimulatedClock } from 'xstate';
import {
  type Delivery,
  type LeaderReportContext,
  leaderReportMachine,
} from '../../../machines/agent/leader-report.ts';
import { inputsOf, outputIn } from '../../support/invariants.ts';
import { modelTest } from '../../support/model-test.ts';

const PORT = {
  Source: 'till',
  Service: 'stock',
  Place: '',
  Port: '127.0.0.1:1',
  IsTaken: true,
  LacksAddress: false,
};
const ABSENCE = { Kind: 'service', ID: 'web', Service: 'web', Cause: 'invalid', Text: '' };
const UNMET = { What: 'follow shops', Services: [], Reason: 'no list' };
const UNSAVED = { What: 'registrations', Error: 'ENOSPC' };

test('the model reaches every state and transition of a report', () => {
  modelTest(leaderReportMachine, {
    inputs: [{ everyMs: 10_000 }],
    events: [
      { type: 'leader.reported' },
      ...[[], [PORT]].map((items) => ({ type: 'closed-ports.changed', items })),
      ...[[], [ABSENCE]].map((items) => ({ type: 'absences.changed', items })),
      ...[[], [UNSAVED]].map((items) => ({ type: 'unsaved.changed', items })),
      ...[[], [UNMET]].map((items) => ({ type: 'unmet-ports.changed', items })),
      ...['delivered', 'failed', 'unknown'].map((output) => ({
        type: 'xstate.done.actor.0.leader-report.sending',
        output,
      })),
    ],
    key: ({ items, isReported }) => [items, isReported],
    invariant(step) {
      const [before, now]: LeaderReportContext[] = [step.before.context, step.snapshot.context];
      // A trouble is never forgotten, and only what the leader may hold is taken back.
      if (step.snapshot.value === 'silent') expect(now?.items).toEqual([]);
      for (const { items } of inputsOf<{ items: readonly object[] }>(step, 'send')) {
        expect(items).toEqual(now?.items);
        expect(items.length > 0 || before?.isReported).toBe(true);
      }
      if (step.before.value === 'sending' && outputIn(step) === 'unknown')
        expect(step.snapshot.value).toBe('unsupported');
    },
  });
});

function reporter(delivery: Delivery) {
  const clock = new SimulatedClock();
  const sent: number[] = [];
  const send = fromPromise<Delivery, { readonly items: readonly object[] }>(async ({ input }) => {
    sent.push(input.items.length);
    return delivery;
  });
  const machine = leaderReportMachine.provide({ actors: { send } });
  const actor = createActor(machine, { clock, input: { everyMs: 10_000 } }).start();
  return {
    elect: () => actor.send({ type: 'leader.reported', node: 'east-2' }),
    close: (...items: (typeof PORT)[]) => actor.send({ type: 'closed-ports.changed', items }),
    /** The sizes of the reports that are sent in this time. */
    async during(seconds: number): Promise<readonly number[]> {
      for (let second = 0; second < seconds; second += 1) {
        clock.increment(1_000);
        await new Promise((resolve) => setImmediate(resolve));
      }
      return sent.splice(0);
    },
  };
}

test('repeats a report while the trouble lasts, and takes it back once', async () => {
  const { close, during } = reporter('delivered');
  close(PORT);
  close();
  expect(await during(30)).toEqual([]);
  close(PORT);
  close(PORT, PORT);
  expect(await during(25)).toEqual([2, 2, 2]);
  close();
  expect(await during(60)).toEqual([0]);
});

test('asks a server that does not know the report only every ten minutes', async () => {
  const { close, during } = reporter('unknown');
  close(PORT);
  expect(await during(300)).toEqual([1]);
  close(PORT, PORT);
  expect(await during(300)).toEqual([]);
  expect(await during(10)).toEqual([2]);
});

test('tells a new leader of a trouble at once, and of nothing else', async () => {
  const { close, elect, during } = reporter('delivered');
  elect();
  close(PORT);
  expect(await during(3)).toEqual([1]);
  elect();
  expect(await during(1)).toEqual([1]);
});
