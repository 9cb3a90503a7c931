import { expect, test } from 'vitest';
import type { AnyMachineSnapshot, EventObject } from 'xstate';
import { expulsionMachine } from '../../../machines/leader/expulsion.ts';
import { modelTest } from '../../support/model-test.ts';
import { createStepper } from '../../support/step.ts';

const stored = (phase: string, id = 'a') => ({ type: 'expelling.stored', id, phase });
const overdue = (phase: string) => ({ type: `xstate.after.${phase}.expulsion.${phase}.inTime` });

function stateAfter(events: readonly EventObject[]) {
  const stepper = createStepper(expulsionMachine);
  let { snapshot } = stepper.start(undefined);
  for (const event of events) snapshot = stepper.next(snapshot, event).snapshot;
  return snapshot.value;
}

test('every state and transition is reachable', () => {
  modelTest(expulsionMachine, {
    events: ({ children }: AnyMachineSnapshot) => [
      ...Object.keys(expulsionMachine.states).map((next) => stored(next)),
      ...Object.keys(children)
        .filter((id) => id.endsWith('.trying'))
        .map((id) => ({ type: `xstate.error.actor.${id}`, error: new Error('no majority') })),
    ],
  });
});

test('a new leader begins in the stored phase, and never gives up a seal', () => {
  expect(stateAfter([stored('sealing'), overdue('sealing')])).toEqual({ sealing: 'trying' });
});

test('only another expulsion or phase starts the time anew', () => {
  const late = [stored('unseating'), overdue('unseating')];
  expect(stateAfter([...late, stored('unseating')])).toEqual({ unseating: { overdue: 'trying' } });
  expect(stateAfter([...late, stored('unseating', 'b')])).toEqual({
    unseating: { inTime: 'trying' },
  });
});
