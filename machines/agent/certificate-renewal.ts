/**
 * Renews the certificate of a node that `start` has set up, at two thirds of its life. The time is
 * read again from the wall clock at intervals, since a host may be suspended, or its clock set. A
 * node that knows of its own expulsion does not renew.
 */

import { fromPromise, setup } from 'xstate';
import { doubledPauseMs, MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import { outputOf } from '../invoked.ts';
import type { NewCertificate } from './node-directory.ts';

export const LOOK_MOST_MS = MINUTE_MS;
/** Pause after a renewal. It prevents a busy loop if the clock of the signer is wrong. */
export const REST_MS = 5 * SECOND_MS;
const PAUSE_MOST_MS = 30 * SECOND_MS;

export interface Standing {
  /** The time until the certificate in use must be renewed; 0 if that is now. */
  readonly dueInMs: number;
  /** Whether the node's directory has an expulsion of the node's own key. */
  readonly isExpelled: boolean;
}

interface RenewalContext {
  readonly dueInMs: number;
  readonly failures: number;
}

const s = setup({
  types: { context: {} as RenewalContext },
  actors: {
    readStanding: fromPromise<Standing>(async () => ({ dueInMs: LOOK_MOST_MS, isExpelled: false })),
    sign: fromPromise<NewCertificate>(() => Promise.reject(new Error('no CA to ask'))),
    /** Resolves when the certificate is on disk and in use, or a rotation has brought a newer one. */
    store: fromPromise<void, NewCertificate>(async () => {}),
  },
  guards: {
    isExpelled: ({ event }) => outputOf<Standing>(event).isExpelled,
    isDue: ({ event }) => outputOf<Standing>(event).dueInMs === 0,
  },
  actions: {
    announceFailure: (_, _params: { readonly error: unknown; readonly failures: number }) => {},
  },
  delays: {
    look: ({ context }) => Math.min(context.dueInMs, LOOK_MOST_MS),
    rest: REST_MS,
    backoff: ({ context }) => doubledPauseMs(context.failures, SECOND_MS, PAUSE_MOST_MS),
  },
});

const noteNotDue = s.assign(({ event }) => ({
  dueInMs: outputOf<Standing>(event).dueInMs,
  failures: 0,
}));

const noteFailure = s.enqueueActions(({ context, event, enqueue }) => {
  const failures = context.failures + 1;
  enqueue.assign({ failures });
  const { error } = event as { readonly error?: unknown };
  enqueue({ type: 'announceFailure', params: { error, failures } });
});

const failed = { target: 'backingOff', actions: noteFailure } as const;

export const certificateRenewalMachine = s.createMachine({
  id: 'certificate-renewal',
  description: "Renews this node's certificate when two thirds of its life have passed.",
  options: { maxIterations: 1000 },
  context: { dueInMs: 0, failures: 0 },
  initial: 'looking',
  states: {
    looking: {
      description: 'The node compares its certificate with the clock.',
      tags: 'routine',
      invoke: {
        id: 'readStanding',
        src: 'readStanding',
        onDone: [
          { guard: 'isExpelled', target: 'expelled' },
          { guard: 'isDue', target: 'signing' },
          { target: 'holding', actions: noteNotDue },
        ],
        onError: failed,
      },
    },
    holding: {
      description: 'The certificate is not due for renewal yet.',
      tags: 'routine',
      after: { look: 'looking' },
    },
    signing: {
      description:
        'A server signs its own new certificate, and a client agent asks a server for one.',
      invoke: { id: 'sign', src: 'sign', onDone: 'storing', onError: failed },
    },
    storing: {
      description: "The node's directory stores the new certificate, and then puts it to use.",
      invoke: {
        id: 'store',
        src: 'store',
        input: ({ event }) => outputOf(event),
        onDone: { target: 'resting', actions: s.assign({ failures: 0 }) },
        onError: failed,
      },
    },
    resting: {
      description: 'The certificate has just been renewed.',
      after: { rest: 'looking' },
    },
    backingOff: {
      description: 'The renewal has failed, and is tried again after a pause.',
      tags: 'trouble',
      after: { backoff: 'looking' },
    },
    expelled: {
      description: 'This node is expelled, and never renews its certificate again.',
      tags: 'trouble',
    },
  },
});
