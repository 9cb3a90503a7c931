import { expect, it } from 'vitest';
import {
  type PositionAnnouncerContext,
  positionAnnouncerMachine,
} from '../../../machines/server/position-announcer.ts';
import { membersView } from '../../support/federation/federation-fixture.ts';
import { inputsOf } from '../../support/invariants.ts';
import { modelTest, possibleIn } from '../../support/model-test.ts';

it('sets the tag that is due, and never twice without a pause', () => {
  const failure = { type: 'xstate.error.actor.0.position-announcer.announcing', error: 'timeout' };
  modelTest(positionAnnouncerMachine, {
    inputs: [{ pauseMs: 3000 }],
    key: ({ due }: PositionAnnouncerContext) => due,
    events: (snapshot) => [
      { type: 'lan-members.changed', view: membersView('lan', []) },
      { type: 'wan-members.changed', view: membersView('wan', []) },
      { type: 'leadership.gained', term: 2 },
      { type: 'position.changed', index: 7 },
      ...['', '7', '9'].map((due) => ({ type: 'tag.compared', due })),
      ...possibleIn(snapshot, [failure]),
    ],
    invariant: (step) => {
      const { due } = step.snapshot.context;
      for (const { text } of inputsOf<{ text: string }>(step, 'setTag')) {
        expect(text).toBe(due);
        if (step.before.matches('announcing')) expect(step.event.type).toContain('after.pause');
      }
      if (step.snapshot.matches('current')) expect(due).toBe('');
    },
  });
});
