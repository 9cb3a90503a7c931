import { expect, test } from 'vitest';
import { type LinkTrialsContext, linkTrialsMachine } from '../../../machines/server/link-trials.ts';
import { Problem } from '../../../src/model/federation/overview.ts';
import { modelTest } from '../../support/model-test.ts';
import { UNHEARD } from '../../support/replies.ts';
import { createStepper } from '../../support/step.ts';

const FOUND = Problem.of({ Kind: 'token.rules' });

const look = (nowMs: number, links: Record<string, boolean>, aclIndex = 1) => ({
  look: { links: new Map(Object.entries(links)), aclIndex, nowMs },
});
const ended = (atMs: number, found?: Problem) => ({
  type: 'xstate.done.actor.0.link-trials.trying',
  output: { atMs, found },
});

test('tries only links that are up, and leaves no caller waiting', () => {
  const looks = [look(0, { a: true, b: true, c: false }), look(60_000, { a: true })];
  modelTest(linkTrialsMachine, {
    events: [
      ...looks.flatMap((one) => [
        { type: 'trials.wanted', ...one },
        { type: 'trials.await', ...one, reply: UNHEARD },
      ]),
      ended(0),
      ended(0, FOUND),
    ],
    key: ({ trials, due, callers }: LinkTrialsContext) => [
      [...trials].map(([name, { found }]) => [name, found !== undefined]),
      due,
      callers.length > 0,
    ],
    invariant: ({ before, event, snapshot, effects }) => {
      const { due, callers }: LinkTrialsContext = snapshot.context;
      expect(due).not.toContain('c');
      expect(due.length > 0).toBe(snapshot.matches('trying'));
      const answers = effects.filter(({ type }) => type === 'answer');
      const answered = answers.flatMap(({ params }) => (params as LinkTrialsContext).callers);
      const asked = before.context.callers.length + Number(event.type === 'trials.await');
      expect(answered.length + callers.length).toBe(asked);
      if (snapshot.matches('resting')) expect(callers).toEqual([]);
    },
  });
});

/** The seconds at which a link is tried while the status is read once a second. */
function trialTimes(
  untilS: number,
  found: (s: number) => Problem | undefined,
  aclIndex = (_: number) => 1,
) {
  const stepper = createStepper(linkTrialsMachine);
  let { snapshot } = stepper.start();
  const times: number[] = [];
  for (let s = 0; s <= untilS; s++) {
    ({ snapshot } = stepper.next(snapshot, {
      type: 'trials.wanted',
      ...look(s * 1000, { a: true }, aclIndex(s)),
    }));
    if (!snapshot.matches('trying')) continue;
    times.push(s);
    ({ snapshot } = stepper.next(snapshot, ended(s * 1000, found(s))));
  }
  return times;
}

test('the pauses double up to five minutes while nothing is found', () => {
  expect(trialTimes(1000, () => undefined)).toEqual([0, 10, 30, 70, 150, 310, 610, 910]);
});

test('a fault, or a changed policy, brings the short pause back', () => {
  expect(trialTimes(90, (s) => (s >= 70 ? FOUND : undefined))).toEqual([0, 10, 30, 70, 80, 90]);
  expect(
    trialTimes(
      100,
      () => undefined,
      (s) => (s < 85 ? 1 : 2),
    ),
  ).toEqual([0, 10, 30, 70, 85]);
});
