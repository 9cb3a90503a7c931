/**
 * Renews the certificate of a node that `start` has set up, at two thirds of its life. The time is
 * read again from the wall clock at intervals, since a host may be suspended, or its clock set.
 */

import { fromPromise, setup } from 'xstate';
import { doubledPauseMs, MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';

export const LOOK_MOST_MS = MINUTE_MS;
/** Pause after a renewal. It prevents a busy loop if the clock of the signer is wrong. */
export const REST_MS = 5 * SECOND_MS;
const PAUSE_MOST_MS = 30 * SECOND_MS;

interface RenewalContext {
  readonly failures: number;
}

const s = setup({
  types: { context: {} as RenewalContext },
  actors: {
    /** Gets a certificate, stores it and puts it to use. */
    renew: fromPromise<void>(() => Promise.reject(new Error('no CA to ask'))),
  },
  guards: { isDue: () => false },
  actions: {
    announceFailure: (_, _params: { readonly error: unknown; readonly failures: number }) => {},
  },
  delays: {
    /** The actor shortens it to the time until the renewal. */
    look: LOOK_MOST_MS,
    rest: REST_MS,
    backoff: ({ context }) => doubledPauseMs(context.failures, SECOND_MS, PAUSE_MOST_MS),
  },
});

export const certificateRenewalMachine = s.createMachine({
  id: 'certificate-renewal',
  options: { maxIterations: 1000 },
  context: { failures: 0 },
  initial: 'looking',
  states: {
    looking: { always: [{ guard: 'isDue', target: 'renewing' }, { target: 'holding' }] },
    holding: { tags: 'routine', after: { look: 'looking' } },
    renewing: {
      invoke: {
        src: 'renew',
        onDone: { target: 'resting', actions: s.assign({ failures: 0 }) },
        onError: {
          target: 'backingOff',
          actions: [
            s.assign({ failures: ({ context }) => context.failures + 1 }),
            {
              type: 'announceFailure',
              params: ({ context, event }) => ({ error: event.error, failures: context.failures }),
            },
          ],
        },
      },
    },
    resting: { after: { rest: 'looking' } },
    backingOff: { after: { backoff: 'renewing' } },
  },
});
