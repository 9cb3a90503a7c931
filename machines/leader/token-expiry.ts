/**
 * Removes expired tokens while this server leads. Most datacenters have no token that expires, so
 * the leader repeats its search only while the store has one.
 */

import { fromCallback, fromPromise, setup } from 'xstate';
import { SECOND_MS } from '../../src/base/time.ts';
import { outputOf } from '../invoked.ts';

export type TokenExpiryEvent = { readonly type: 'token.expiring' };

const s = setup({
  types: { events: {} as TokenExpiryEvent },
  actors: {
    /** Resolves with whether it has found any token that expires, now or later. */
    remove: fromPromise<boolean>(async () => false),
    /** Reports such a token, also one that is in the store already. */
    watch: fromCallback(() => {}),
  },
  actions: { announceFailure: (_, _params: { readonly error: unknown }) => {} },
  guards: { hasFoundTokens: ({ event }) => outputOf<boolean>(event) },
  // Consul's interval.
  delays: { interval: SECOND_MS },
});

export const tokenExpiryMachine = s.createMachine({
  id: 'token-expiry',
  description: 'Removes expired tokens from the store, while this server leads.',
  options: { maxIterations: 1000 },
  initial: 'removing',
  states: {
    removing: {
      description: 'The leader removes the tokens that have expired.',
      tags: 'routine',
      invoke: {
        src: 'remove',
        onDone: [{ guard: 'hasFoundTokens', target: 'waiting' }, { target: 'watching' }],
        onError: {
          target: 'waiting',
          actions: { type: 'announceFailure', params: ({ event }) => ({ error: event.error }) },
        },
      },
    },
    waiting: {
      description: 'Some tokens expire, so the leader searches again after a second.',
      tags: 'routine',
      after: { interval: 'removing' },
    },
    watching: {
      description: 'No token expires, and the leader waits until the store has one that does.',
      invoke: { src: 'watch' },
      on: { 'token.expiring': 'removing' },
    },
  },
});
