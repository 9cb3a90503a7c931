import { expect, test } from 'vitest';
import { type Round, recordExchangeMachine } from '../../../machines/leader/record-exchange.ts';
import { modelTest } from '../../support/model-test.ts';
import { createStepper, type Step } from '../../support/step.ts';

const input = { intervalMs: 2000, pauseMostMs: 16_000 };
const done = (state: string, output: unknown) => ({
  type: `xstate.done.actor.0.record-exchange.${state}`,
  output,
});
const UNREADABLE = { type: 'xstate.error.actor.0.record-exchange.planning', error: 'damaged' };
const round = (more: Partial<Round>): Round => ({
  version: 1,
  partners: ['west'],
  substitutes: [],
  nowMs: 0,
  ...more,
});

function askedIn({ effects }: Step): readonly string[] {
  const inputs = effects.map(({ params }) => (params as { input?: unknown })?.input);
  return inputs.find(Array.isArray) ?? [];
}

/** Plays the rounds, in which only `answering` answer, and returns who was asked in each. */
function play(rounds: readonly Round[], answering: readonly string[]): readonly string[] {
  const stepper = createStepper(recordExchangeMachine);
  let step = stepper.start(input);
  return rounds.map((one) => {
    const asked: string[] = [];
    step = stepper.next(step.snapshot, done('planning', one));
    while (!step.snapshot.matches('waiting')) {
      const outcomes = askedIn(step).map((datacenter) => {
        asked.push(datacenter);
        return { datacenter, answered: answering.includes(datacenter), atMs: one.nowMs };
      });
      step = stepper.next(step.snapshot, done(step.snapshot.value, outcomes));
    }
    step = stepper.next(step.snapshot, { type: 'xstate.after.interval.record-exchange.waiting' });
    return asked.join();
  });
}

test('a partner is left out only if it has confirmed this version, or has just failed', () => {
  const outcomes = (datacenter: string) =>
    [true, false].map((answered) => [{ datacenter, answered, atMs: 0 }]);
  const rounds = [1, 2, null].flatMap((version) =>
    [0, 20_000].map((nowMs) => round({ version, nowMs, substitutes: ['north'] })),
  );
  modelTest(recordExchangeMachine, {
    inputs: [input],
    key: ({ round: latest, peers }) => [latest, [...peers.values()].map((one) => one.confirmed)],
    events: (snapshot) => [
      ...rounds.map((one) => done('planning', one)),
      ...(snapshot.matches('planning') ? [UNREADABLE] : []),
      { type: 'record.changed' },
      ...outcomes('west').map((one) => done('askingPartners', one)),
      ...outcomes('north').map((one) => done('askingSubstitutes', one)),
    ],
    invariant: (step) => {
      const { before, event, snapshot } = step;
      const { version, nowMs } = snapshot.context.round;
      const west = snapshot.context.peers.get('west');
      if (askedIn(step).includes('north')) expect(west.failures).toBeGreaterThan(0);
      if (!before.matches('planning') || event.type !== done('planning', null).type) return;
      const isExcused =
        (version !== null && west?.confirmed === version) || nowMs < west?.retryAtMs;
      expect(askedIn(step).includes('west')).toBe(!isExcused);
    },
  });
});

test('each version is sent once, and a record without versions in every round', () => {
  const versions = [1, 1, 2, 2, null, null].map((version) => round({ version }));
  expect(play(versions, ['west'])).toEqual(['west', '', 'west', '', 'west', 'west']);
});

test('the pause for a failing partner doubles up to its limit', () => {
  const rounds = Array.from({ length: 24 }, (_, at) => round({ nowMs: at * 2000 }));
  const tried = play(rounds, []).flatMap((asked, at) => (asked === '' ? [] : at * 2));
  expect(tried).toEqual([0, 2, 6, 14, 30, 46]);
});

test('substitutes are asked only if no partner answers', () => {
  const asking = round({ version: null, substitutes: ['north'] });
  expect(play([asking], ['west'])).toEqual(['west']);
  expect(play([asking], [])).toEqual(['west,north']);
  expect(play([{ ...asking, partners: [] }], [])).toEqual(['north']);
});
