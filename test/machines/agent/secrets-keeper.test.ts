import { expect, test } from 'vitest';
import { secretsKeeperMachine } from '../../../machines/agent/secrets-keeper.ts';
import { modelTest } from '../../support/model-test.ts';

test('every state and transition is reachable, and only an answer of the leader ends the pauses', () => {
  let looks = 0;
  const machine = secretsKeeperMachine.provide({
    guards: { knowsServers: () => looks++ % 3 !== 1 },
  });
  modelTest(machine, {
    key: ({ failures }) => Math.min(failures, 3),
    events: ({ value }) =>
      value === 'pausing'
        ? []
        : [
            { type: `xstate.done.actor.0.secrets-keeper.${value}` },
            { type: `xstate.error.actor.0.secrets-keeper.${value}`, error: new Error('refused') },
          ],
    invariant: ({ before, snapshot }) => {
      if (before.matches('recovering')) expect(snapshot.value).toBe('pausing');
    },
  });
});
