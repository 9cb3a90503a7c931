import { it } from 'vitest';
import { vaultTokenMachine } from '../../../machines/leader/vault-token.ts';
import { modelTest } from '../../support/model-test.ts';

it('reaches every state and transition', () => {
  const id = '0.vault-token.renewing';
  const changes = [true, false].map((isVault) => ({ type: 'provider.changed', isVault }));
  const outcomes = [
    ...[
      { leftMs: 0, isEnding: false },
      { leftMs: 60_000, isEnding: false },
      { leftMs: 60_000, isEnding: true },
    ].map((output) => ({ type: `xstate.done.actor.${id}`, output })),
    { type: `xstate.error.actor.${id}`, error: new Error('Vault is sealed') },
  ];
  modelTest(vaultTokenMachine, {
    events: ({ value }) => (value === 'renewing' ? [...changes, ...outcomes] : changes),
  });
});
