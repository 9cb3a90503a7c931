/**
 * Keeps the session of a person alive in one process of a laptop, by renewing its short-lived certificate.
 *
 * Only the hub ends a session. The chart knows no date, only the spans that the hub has named, so a wrong
 * clock neither extends a session nor ends it. Timers stand still while a laptop sleeps, so the chart also
 * renews when the clock has jumped, and when a call finds the certificate too old.
 */

import { fromCallback, fromPromise, setup } from 'xstate';
import { doubledPauseMs, SECOND_MS } from '../../src/base/time.ts';
import { outputOf, type Settled } from '../invoked.ts';

export const RETRY_FIRST_MS = SECOND_MS;
export const RETRY_MAX_MS = 30 * SECOND_MS;
/** Near the end of a session each certificate is shorter than the last. Renewals are at least this far apart. */
export const RENEWAL_MIN_MS = 5 * SECOND_MS;
/** A rotation leaves half a minute for all renewals. Those of laptops end earlier, so that one may be repeated. */
const REPLACEMENT_MAX_MS = 20 * SECOND_MS;

/** What the hub has answered. A renewal that has got no answer rejects. */
export type Renewal =
  { readonly outcome: 'renewed'; readonly lifeMs: number } | { readonly outcome: 'over' };

export type LaptopSessionEvent =
  /** The wall clock has jumped, as after a sleep. */
  | { readonly type: 'clock.set' }
  /** A call waits, because the certificate may have expired. */
  | { readonly type: 'call.waiting' }
  /** The hub has refused the token, or has given the person other groups. */
  | { readonly type: 'session.doubted' }
  /** The hub now signs under another root or intermediate. */
  | { readonly type: 'certificate.superseded' }
  /** The connection over which it follows the session has failed. */
  | { readonly type: 'watch.failed' }
  | { readonly type: 'shutdown' };

interface LaptopSessionInput {
  /** From 0 to 1. It keeps the laptops of a hub from all returning at the same moment. */
  readonly spread: number;
}

export interface LaptopSessionContext extends LaptopSessionInput {
  /** The life that the latest certificate had when it arrived. */
  readonly lifeMs: number;
  /** The renewals in a row that have got no answer. */
  readonly failures: number;
}

const s = setup({
  types: {
    context: {} as LaptopSessionContext,
    events: {} as LaptopSessionEvent | Settled,
    input: {} as LaptopSessionInput,
  },
  actors: {
    /** Gets a certificate, and the hub's present CA and addresses. */
    renew: fromPromise<Renewal>(async () => ({ outcome: 'over' })),
    /** Sends `clock.set`. */
    clock: fromCallback(() => {}),
    /** Follows the session, the roots and the withdrawn certificates, and sends what has changed or failed. */
    follow: fromCallback(() => {}),
  },
  actions: {
    /** Makes new calls with the certificate that has just arrived. */
    useCertificate: () => {},
    /** Lets the waiting calls go on. Without a valid certificate they fail, and say why. */
    releaseCalls: () => {},
    announceOutage: (_, _params: { readonly error: unknown }) => {},
    announceReturn: () => {},
    /** Closes the ports and all calls. */
    close: () => {},
  },
  guards: {
    isOver: ({ event }) => outputOf<Renewal>(event).outcome === 'over',
  },
  delays: {
    renewal: ({ context }) => Math.max(RENEWAL_MIN_MS, context.lifeMs / 2),
    retry: ({ context }) =>
      doubledPauseMs(context.failures, RETRY_FIRST_MS, RETRY_MAX_MS) * (1 - context.spread / 2),
    recheck: ({ context }) => RENEWAL_MIN_MS * (1 + context.spread),
    replacement: ({ context }) =>
      RENEWAL_MIN_MS + (REPLACEMENT_MAX_MS - RENEWAL_MIN_MS) * context.spread,
  },
});

const noteRenewal = s.enqueueActions(({ context, event, enqueue }) => {
  const renewal = outputOf<Renewal>(event);
  enqueue.assign({ lifeMs: renewal.outcome === 'renewed' ? renewal.lifeMs : 0, failures: 0 });
  enqueue('useCertificate');
  if (context.failures > 0) enqueue('announceReturn');
});

const noteFailure = s.enqueueActions(({ context, event, enqueue }) => {
  enqueue.assign({ failures: context.failures + 1 });
  const { error } = event as { readonly error?: unknown };
  if (context.failures === 0) enqueue({ type: 'announceOutage', params: { error } });
});

/** An answer that is under way may be older than the event, so the question is asked again. */
const askAgain = '.renewing';

export const laptopSessionMachine = s.createMachine({
  id: 'laptop-session',
  description: "Renews the certificate of a person's laptop until the hub ends the session.",
  options: { maxIterations: 1000 },
  context: ({ input }) => ({ spread: input.spread, lifeMs: 0, failures: 0 }),
  invoke: { id: 'clock', src: 'clock' },
  initial: 'renewing',
  on: { shutdown: '.stopped', 'clock.set': askAgain, 'session.doubted': askAgain },
  states: {
    renewing: {
      description: 'It asks the hub for a certificate.',
      invoke: {
        id: 'renew',
        src: 'renew',
        onDone: [
          { guard: 'isOver', target: 'over' },
          { target: 'current', actions: noteRenewal },
        ],
        onError: { target: 'offline', actions: noteFailure },
      },
    },
    current: {
      description: 'The certificate has more than half of its life left.',
      entry: 'releaseCalls',
      invoke: { id: 'follow', src: 'follow' },
      after: { renewal: 'renewing' },
      on: { 'call.waiting': 'renewing', 'watch.failed': 'unsure' },
      initial: 'trusted',
      states: {
        trusted: {
          description: 'The hub still signs with the key that has signed the certificate.',
          tags: 'routine',
          on: { 'certificate.superseded': 'superseded' },
        },
        superseded: {
          description: 'The hub signs with a new key, so the certificate is replaced in a moment.',
          after: { replacement: '#laptop-session.renewing' },
        },
      },
    },
    unsure: {
      description: 'It has lost its connection to the hub, and asks again in a moment.',
      after: { recheck: 'renewing' },
      on: { 'call.waiting': 'renewing' },
    },
    offline: {
      description:
        'The hub has not answered. The ports stay open, and it asks again after a pause.',
      tags: 'trouble',
      entry: 'releaseCalls',
      after: { retry: 'renewing' },
      on: { 'call.waiting': 'renewing' },
    },
    over: {
      description: 'The hub has ended the session, so the person must log in again.',
      type: 'final',
      entry: 'close',
    },
    stopped: {
      description: 'The process was told to stop, and the session goes on at the hub.',
      type: 'final',
      entry: 'close',
    },
  },
});
