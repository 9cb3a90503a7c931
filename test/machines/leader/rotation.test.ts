import { expect, test } from 'vitest';
import type { EventObject } from 'xstate';
import { rotationMachine } from '../../../machines/leader/rotation.ts';
import { modelTest } from '../../support/model-test.ts';
import { createStepper } from '../../support/step.ts';

const stored = (phase: string, id = 'a') => ({ type: 'rotation.stored', id, phase });

function stateAfter(events: readonly EventObject[]) {
  const stepper = createStepper(rotationMachine);
  let { snapshot } = stepper.start(undefined);
  for (const event of events) snapshot = stepper.next(snapshot, event).snapshot;
  return snapshot.value;
}

test('every state and transition is reachable', () => {
  modelTest(rotationMachine, {
    events: ({ children }) => [
      ...Object.keys(rotationMachine.states).map((phase) => stored(phase)),
      ...Object.keys(children)
        .filter((id) => id.endsWith('.trying'))
        .map((id) => ({ type: `xstate.error.actor.${id}`, error: new Error('west is silent') })),
    ],
  });
});

test('a new leader begins in the stored phase, and gives services their whole time', () => {
  expect(stateAfter([stored('retiring')])).toEqual({ retiring: { inTime: 'trying' } });
  expect(stateAfter([stored('distrusting')])).toEqual({ distrusting: 'spreading' });
});

test('only another rotation or phase starts the time again', () => {
  const late = [
    stored('switching'),
    { type: 'xstate.after.confirmation.rotation.switching.inTime' },
  ];
  expect(stateAfter([...late, stored('switching')])).toEqual({ switching: { overdue: 'trying' } });
  expect(stateAfter([...late, stored('switching', 'b')])).toEqual({
    switching: { inTime: 'trying' },
  });
});
