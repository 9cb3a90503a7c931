import { expect, test } from 'vitest';
import type { AnyMachineSnapshot, EventObject } from 'xstate';
import { federationChangeMachine } from '../../../machines/leader/federation-change.ts';
import { modelTest } from '../../support/model-test.ts';
import { createStepper } from '../../support/step.ts';

const PHASES = Object.keys(federationChangeMachine.states);
const stored = (phase: string, id = 'a') => ({ type: 'change.stored', id, phase });
const refused = (state: string) => ({
  type: `xstate.error.actor.0.federation-change.${state}.trying`,
  error: new Error('west does not answer'),
});
const overdue = (phase: string) => ({
  type: `xstate.after.${phase}.federation-change.${phase}.inTime`,
});

function run(events: readonly EventObject[]) {
  const stepper = createStepper(federationChangeMachine);
  let { snapshot } = stepper.start(undefined);
  for (const event of events) snapshot = stepper.next(snapshot, event).snapshot;
  return snapshot;
}

test('every state and transition is reachable', () => {
  modelTest(federationChangeMachine, {
    events: ({ children }: AnyMachineSnapshot) => [
      ...PHASES.map((next) => stored(next)),
      ...Object.keys(children).flatMap((id) => {
        const state = /change\.(.+)\.trying$/.exec(id)?.[1];
        return state === undefined ? [] : [refused(state)];
      }),
    ],
  });
});

test('a new leader begins in the stored phase', () => {
  expect(run([stored('released')]).value).toEqual({ released: 'trying' });
});

test('the last attempt of a phase knows what the others have waited for', () => {
  const { value, context } = run([
    stored('draining'),
    refused('draining.inTime'),
    overdue('draining'),
  ]);
  expect(value).toEqual({ draining: { overdue: 'trying' } });
  expect(context.waiting).toBe('west does not answer');
});

test('a move that was released is never called off', () => {
  expect(run([stored('released'), overdue('released')]).value).toEqual({ released: 'trying' });
});

test('only another change or phase starts the time anew', () => {
  const late = [stored('preparing'), overdue('preparing')];
  expect(run([...late, stored('preparing')]).value).toEqual({ preparing: { overdue: 'trying' } });
  expect(run([...late, stored('preparing', 'b')]).value).toEqual({
    preparing: { inTime: 'trying' },
  });
});
