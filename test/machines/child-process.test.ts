/** Goal: a child process is replaced when it is lost or frozen, and never because it is slow. */

import { expect, test } from 'vitest';
import type { EventObject } from 'xstate';
import { childProcessMachine } from '../../machines/child-process.ts';
import type { ProcessLook } from '../../src/world/child-processes.ts';
import { did } from '../support/invariants.ts';
import { modelTest } from '../support/model-test.ts';
import { createStepper } from '../support/step.ts';

const INPUT = { pingMs: 1_000, memoryBytesMax: 100, unusedPingsMax: 2, stopLimitMs: 1_000 };
const NEEDED = { type: 'process.needed' };
const ENDED = { type: 'process.ended', reason: 'was ended by SIGKILL' };
const answered = (memoryBytes = 1, isUnused = false) => ({
  type: 'process.answered',
  ...{ memoryBytes, isUnused },
});
const seen = (state: ProcessLook['state'], cpuMs = 0, memoryBytes = 1) => ({
  type: 'process.seen',
  look: { state, cpuMs, memoryBytes },
});
const after = (delay: string, state: string) => ({
  type: `xstate.after.${delay}.child-process.${state}`,
});
const STARTING = [NEEDED];
const SILENT = [
  ...[NEEDED, answered()],
  ...[after('pingInterval', 'running.answering'), after('lookInterval', 'running.pinged')],
];

test('every process that is launched is discarded before the next', () => {
  modelTest(childProcessMachine, {
    inputs: [INPUT],
    events: [
      ...[NEEDED, answered(), answered(101), answered(1, true)],
      ...[seen('stopped'), seen('runnable'), seen('runnable', 0, 101)],
      { type: 'shutdown' },
      { type: 'budget.exceeded' },
      ENDED,
    ],
    key: (context) => [
      ...[context.silence?.stillLooks, context.unusedPings],
      ...[context.hasAnswered, context.isNeeded],
    ],
    invariant: (step) => {
      if (step.snapshot.matches('stopped')) return expect(did(step, 'discard')).toBe(true);
      const [had, has] = [step.before, step.snapshot].map(
        (snapshot) => !snapshot.matches('notStarted') && !snapshot.matches('replaced'),
      );
      expect(did(step, 'launch')).toBe(!had && has);
      expect(did(step, 'discard')).toBe(had && !has);
    },
  });
});

/** The number of the look at which the process counts as frozen, with the reason. */
function verdict(before: readonly EventObject[], look: (at: number) => EventObject) {
  const stepper = createStepper(childProcessMachine);
  let { snapshot } = stepper.start(INPUT);
  for (const event of before) ({ snapshot } = stepper.next(snapshot, event));
  for (let at = 1; at <= 200; at++) {
    ({ snapshot } = stepper.next(snapshot, look(at)));
    if (snapshot.matches('frozen')) return `${at}: ${snapshot.context.reason}`;
  }
  return 'never';
}

test.each([
  ['gets no core', () => seen('runnable'), 'never'],
  ['waits for a slow disk, but gets on', (at: number) => seen('waiting', 10 * at), 'never'],
  ['is stopped', () => seen('stopped'), '2: was stopped by a signal or a debugger'],
  ['hangs', () => seen('waiting'), '10: hung in a system call'],
  ['loops', (at: number) => seen('runnable', 500 * at), '21: computed without answering'],
  ['cannot be looked at', () => seen('unknown'), '60: did not answer'],
])('the verdict on a silent process that %s', (_, look, expected) => {
  expect(verdict(SILENT, look)).toBe(expected);
});

test('a start may take a minute, unless the process is stopped', () => {
  expect(verdict(STARTING, () => seen('waiting'))).toBe('120: did not start in time');
  expect(verdict(STARTING, () => seen('stopped'))).toMatch(/^2: was stopped/);
});
