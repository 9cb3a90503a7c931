/**
 * Keeps the leader's token for Vault alive while Vault is the mesh's CA. Certificates are signed
 * days apart, and a token without renewals would have expired by then.
 */

import { assign, fromCallback, fromPromise, setup } from 'xstate';
import { textOf } from '../../src/base/errors/text.ts';
import { DAY_MS, doubledPauseMs } from '../../src/base/time.ts';
import type { TokenLease } from '../../src/model/ca/vault-auth.ts';
import { outputOf } from '../invoked.ts';

/** Pause after a failure: doubled each time, up to the maximum. */
const PAUSE_FIRST_MS = 1000;
const PAUSE_MOST_MS = 30_000;
/** Also how often a token that is ending is reported. */
const HOLD_MOST_MS = DAY_MS;

export type VaultTokenEvent = { readonly type: 'provider.changed'; readonly isVault: boolean };

export interface VaultTokenContext {
  readonly leftMs: number;
  readonly failures: number;
}

const s = setup({
  types: { context: {} as VaultTokenContext, events: {} as VaultTokenEvent },
  actors: {
    /** Sends `provider.changed` at once, and when the address or the credentials change. */
    provider: fromCallback(() => {}),
    renew: fromPromise<TokenLease>(() => Promise.reject(new Error('no Vault to ask'))),
  },
  guards: {
    usesVault: ({ event }) => event.isVault,
    leaseNeverEnds: ({ event }) => outputOf<TokenLease>(event).leftMs === 0,
    leaseIsEnding: ({ event }) => outputOf<TokenLease>(event).isEnding,
  },
  actions: {
    noteLease: assign((_, { leftMs }: TokenLease) => ({ leftMs, failures: 0 })),
    noteFailure: assign(({ context }) => ({ failures: context.failures + 1 })),
    reportRenewed: () => {},
    announceEnd: (_, _params: { readonly leftMs: number }) => {},
    announceRetry: (_, _params: { readonly error: string }) => {},
  },
  delays: {
    halfOfLease: ({ context }) => Math.min(context.leftMs / 2, HOLD_MOST_MS),
    backoff: ({ context }) => doubledPauseMs(context.failures, PAUSE_FIRST_MS, PAUSE_MOST_MS),
  },
});

export const vaultTokenMachine = s.createMachine({
  id: 'vault-token',
  description:
    'Renews the token with which the leader reaches Vault, while Vault is the certificate authority of the mesh.',
  options: { maxIterations: 1000 },
  context: { leftMs: 0, failures: 0 },
  invoke: { src: 'provider' },
  on: {
    'provider.changed': [{ guard: 'usesVault', target: '.renewing' }, { target: '.unused' }],
  },
  initial: 'unused',
  states: {
    unused: {
      description: 'Vault is not the certificate authority, so there is no token to renew.',
    },
    renewing: {
      description: 'Asks Vault to extend the lease of the token.',
      invoke: {
        src: 'renew',
        onDone: [
          { guard: 'leaseNeverEnds', target: 'lasting' },
          {
            guard: 'leaseIsEnding',
            target: 'ending',
            actions: { type: 'noteLease', params: ({ event }) => event.output },
          },
          {
            target: 'held',
            actions: { type: 'noteLease', params: ({ event }) => event.output },
          },
        ],
        onError: {
          target: 'backingOff',
          actions: [
            'noteFailure',
            { type: 'announceRetry', params: ({ event }) => ({ error: textOf(event.error) }) },
          ],
        },
      },
    },
    lasting: {
      description: 'The token never expires, and needs no renewal.',
      entry: 'reportRenewed',
    },
    held: {
      description: 'The token is valid, and is renewed at half of its lease.',
      entry: 'reportRenewed',
      after: { halfOfLease: 'renewing' },
    },
    ending: {
      description:
        'Vault does not extend the token any further, so the operator is warned of its end.',
      entry: { type: 'announceEnd', params: ({ context }) => ({ leftMs: context.leftMs }) },
      after: { halfOfLease: 'renewing' },
    },
    backingOff: {
      description: 'The renewal has failed, and is tried again after a pause.',
      tags: 'trouble',
      after: { backoff: 'renewing' },
    },
  },
});
