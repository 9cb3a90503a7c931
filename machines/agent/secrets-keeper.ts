/**
 * Keeps the secrets of a node that `start` has set up current. It waits at the leader for new ones.
 * If it cannot, it may have missed some: it then asks the servers that it has known, without gossip
 * and without showing a certificate.
 */

import { fromPromise, setup } from 'xstate';
import { doubledPauseMs, SECOND_MS } from '../../src/base/time.ts';

const PAUSE_FIRST_MS = 250;
const PAUSE_MOST_MS = 5 * SECOND_MS;

interface KeeperContext {
  /** Rounds since the leader has last answered in the usual way. */
  readonly failures: number;
}

const s = setup({
  types: { context: {} as KeeperContext },
  actors: {
    /** Each resolves when what it has got is in use. Secrets never pass through the chart. */
    follow: fromPromise<void>(async () => {}),
    recover: fromPromise<void>(async () => {}),
  },
  guards: { knowsServers: () => true },
  actions: { announceFailure: (_, _params: { readonly error: unknown }) => {} },
  delays: {
    backoff: ({ context }) => doubledPauseMs(context.failures, PAUSE_FIRST_MS, PAUSE_MOST_MS),
  },
});

export const secretsKeeperMachine = s.createMachine({
  id: 'secrets-keeper',
  options: { maxIterations: 1000 },
  context: { failures: 0 },
  initial: 'choosing',
  states: {
    choosing: { always: [{ guard: 'knowsServers', target: 'following' }, 'recovering'] },
    following: {
      tags: 'routine',
      invoke: {
        src: 'follow',
        onDone: { target: 'choosing', actions: s.assign({ failures: 0 }) },
        onError: {
          target: 'recovering',
          actions: { type: 'announceFailure', params: ({ event }) => ({ error: event.error }) },
        },
      },
    },
    recovering: {
      invoke: {
        src: 'recover',
        onDone: 'pausing',
        onError: {
          target: 'pausing',
          actions: { type: 'announceFailure', params: ({ event }) => ({ error: event.error }) },
        },
      },
    },
    pausing: {
      entry: s.assign({ failures: ({ context }) => context.failures + 1 }),
      after: { backoff: 'choosing' },
    },
  },
});
