import { expect, it } from 'vitest';
import { serverCertificateMachine } from '../../../machines/server/server-certificate.ts';
import { Concealed } from '../../../src/base/concealed.ts';
import { modelTest } from '../../support/model-test.ts';

it('reaches every state and transition, and publishes exactly what was signed', () => {
  const id = '0.server-certificate.signing';
  const signed = (certPem: string) => ({
    type: `xstate.done.actor.${id}`,
    output: new Concealed({ certPem, keyPem: 'key' }),
  });
  const failed = { type: `xstate.error.actor.${id}`, error: new Error('Vault is sealed') };
  const machine = serverCertificateMachine.provide({
    guards: { isDue: ({ context }) => context.certPem === 'old' },
  });
  modelTest(machine, {
    events: ({ value }) => [
      { type: 'signer.changed' },
      ...(value === 'signing' ? [signed('old'), signed('new'), failed] : []),
    ],
    key: ({ certPem }) => certPem,
    invariant: ({ event, effects }) =>
      expect(effects.some(({ type }) => type === 'publish')).toBe('output' in event),
  });
});
