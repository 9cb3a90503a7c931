import { expect, test } from 'vitest';
import { secretsUpkeepMachine } from '../../../machines/leader/secrets-upkeep.ts';
import { modelTest } from '../../support/model-test.ts';

test('every state and transition is reachable, and only time ends the wait for nodes', () => {
  modelTest(secretsUpkeepMachine, {
    events: ({ children }) =>
      Object.keys(children).flatMap((id) => [
        { type: `xstate.done.actor.${id}` },
        ...(id.endsWith('trying') ? [{ type: `xstate.error.actor.${id}`, error: 'slow' }] : []),
      ]),
    invariant: ({ before, event, snapshot }) => {
      if (snapshot.matches('overdue') && !before.matches('overdue'))
        expect(event.type).toContain('xstate.after.patience');
    },
  });
});
