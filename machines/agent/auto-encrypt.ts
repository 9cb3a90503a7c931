/**
 * Renews the certificate that a client agent gets from its servers: before it expires, and soon
 * after the servers begin to sign with another key, which a long poll of the roots shows. The first
 * certificate is fetched before the agent starts. Servers that do not answer only cause a retry.
 */

import { fromCallback, fromPromise, setup } from 'xstate';
import { textOf } from '../../src/base/errors/text.ts';
import { DAY_MS, doubledPauseMs } from '../../src/base/time.ts';
import { outputOf, type Settled } from '../invoked.ts';
import { REST_MS } from './certificate-renewal.ts';

/** Pause after a failure: doubled each time, up to the maximum. */
export const PAUSE_FIRST_MS = 1000;
export const PAUSE_MOST_MS = 30_000;
/** After a change of the signing key the certificate is replaced within this time. */
export const SPREAD_MS = 30_000;
/** Pause between polls of the roots. */
export const ROUND_PAUSE_MS = 1000;
/**
 * How long the first replacement of a refused certificate is kept. The time doubles with each one: a
 * leader whose clock stays ahead dates all of them ahead, and one must be kept until it is valid.
 */
const PATIENCE_FIRST_MS = 30_000;

export interface AutoEncryptInput {
  /** Milliseconds until the current certificate should be renewed. */
  readonly renewInMs: number;
}

/** Result of one poll of the roots. */
export interface PolledRoots {
  readonly index: number;
  /** Whether the servers still sign with the key that signed the current certificate. */
  readonly signer: 'same' | 'other';
}

export interface AutoEncryptContext extends AutoEncryptInput {
  readonly rootsIndex: number;
  readonly renewFailures: number;
  readonly pollFailures: number;
  /** Certificates that were replaced as not valid yet since a server has last answered a poll. */
  readonly refusals: number;
  readonly error: string;
}

export type AutoEncryptEvent = {
  readonly type: 'signer.replaced' | 'clock.advanced' | 'certificate.refused';
};

/**
 * A poll has failed while the certificate is not valid yet, so servers probably refuse it. The date
 * alone is no reason to renew: on a host whose clock is behind, each new certificate looks like that.
 */
export class EarlyCertificateError extends Error {}

const pauseMs = (failures: number): number =>
  doubledPauseMs(failures, PAUSE_FIRST_MS, PAUSE_MOST_MS);

const s = setup({
  types: {
    context: {} as AutoEncryptContext,
    events: {} as AutoEncryptEvent | Settled,
    input: {} as AutoEncryptInput,
  },
  actors: {
    /** Gets a certificate and puts it to use. Resolves with the time until the next renewal. */
    renew: fromPromise<AutoEncryptInput>(() => Promise.reject(new Error('no server to ask'))),
    /** Sends `clock.advanced` when the wall clock was set ahead, or the host has been suspended. */
    clockSteps: fromCallback(() => {}),
    /** Long poll of the roots for a change after `minIndex`. */
    poll: fromPromise<PolledRoots, { readonly minIndex: number }>(() =>
      Promise.reject(new Error('no server to ask')),
    ),
  },
  actions: {
    announceRenewed: () => {},
    announceRetry: (_, _params: { readonly error: string }) => {},
  },
  delays: {
    /** The upper limit. All agents renew after such a change, so the actor picks a random delay. */
    spread: SPREAD_MS,
    renewal: ({ context }) => context.renewInMs,
    patience: ({ context: { refusals } }) =>
      refusals === 0 ? 0 : doubledPauseMs(refusals, PATIENCE_FIRST_MS, DAY_MS),
    renewBackoff: ({ context }) => pauseMs(context.renewFailures),
    pollBackoff: ({ context }) => pauseMs(context.pollFailures),
    roundPause: ROUND_PAUSE_MS,
  },
});

const noteRenewed = s.assign(({ event }) => {
  const { renewInMs } = outputOf<AutoEncryptInput>(event);
  return { renewInMs: Math.max(renewInMs, REST_MS), renewFailures: 0 };
});

const noteRenewFailure = s.assign(({ context, event }) => {
  // The machine's event types do not include errors of invoked promises.
  const { error } = event as { readonly error?: unknown };
  return { renewFailures: context.renewFailures + 1, error: textOf(error) };
});

const notePollFailure = s.assign(({ context }) => ({
  rootsIndex: 0,
  pollFailures: context.pollFailures + 1,
}));

const countRefusal = s.assign(({ context }) => ({ refusals: context.refusals + 1 }));

const polledOf = (event: unknown): PolledRoots =>
  (event as { readonly output: PolledRoots }).output;

const noteRoots = s.assign(({ event }) => ({
  rootsIndex: polledOf(event).index,
  pollFailures: 0,
  refusals: 0,
}));

const isReplaced = ({ event }: { event: unknown }): boolean => polledOf(event).signer === 'other';

export const autoEncryptMachine = s.createMachine({
  id: 'auto-encrypt',
  description:
    'Renews the TLS certificate that a client agent gets from its servers, before it expires and when the signing key changes.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({
    ...input,
    rootsIndex: 0,
    renewFailures: 0,
    pollFailures: 0,
    refusals: 0,
    error: '',
  }),
  type: 'parallel',
  states: {
    certificate: {
      description: 'Decides when the certificate of this agent is renewed.',
      initial: 'holding',
      on: { 'signer.replaced': '.spreading' },
      states: {
        holding: {
          description: 'Uses the current certificate until its time for renewal has come.',
          invoke: { src: 'clockSteps' },
          on: { 'clock.advanced': 'renewing' },
          after: { renewal: 'renewing' },
          initial: 'patient',
          states: {
            patient: {
              description: 'Gives a certificate that is dated ahead some time to become valid.',
              after: { patience: 'watchful' },
            },
            watchful: {
              description: 'Replaces the certificate if servers refuse it as not valid yet.',
              on: {
                'certificate.refused': {
                  target: '#auto-encrypt.certificate.renewing',
                  actions: countRefusal,
                },
              },
            },
          },
        },
        spreading: {
          description:
            'The servers sign with a new key, and a random wait keeps all agents from renewing at once.',
          after: { spread: 'renewing' },
        },
        renewing: {
          description: 'Asks a server to sign a new certificate, and puts it to use.',
          invoke: {
            src: 'renew',
            onDone: {
              target: 'holding',
              actions: [noteRenewed, 'announceRenewed'],
            },
            onError: { target: 'backingOff', actions: noteRenewFailure },
          },
        },
        backingOff: {
          description: 'The renewal has failed, and is tried again after a pause.',
          tags: 'trouble',
          entry: { type: 'announceRetry', params: ({ context }) => ({ error: context.error }) },
          after: { renewBackoff: 'renewing' },
        },
      },
    },
    roots: {
      description:
        'Watches the root certificates to notice when the servers sign with another key.',
      initial: 'polling',
      states: {
        polling: {
          description: 'Waits in a blocking query for a change of the root certificates.',
          invoke: {
            src: 'poll',
            input: ({ context }) => ({ minIndex: context.rootsIndex }),
            onDone: [
              {
                guard: isReplaced,
                target: 'pacing',
                actions: [noteRoots, s.raise({ type: 'signer.replaced' })],
              },
              { target: 'pacing', actions: noteRoots },
            ],
            onError: [
              {
                guard: ({ event }) => event.error instanceof EarlyCertificateError,
                target: 'backingOff',
                actions: [notePollFailure, s.raise({ type: 'certificate.refused' })],
              },
              { target: 'backingOff', actions: notePollFailure },
            ],
          },
        },
        pacing: {
          description: 'Pauses for a second between two queries.',
          after: { roundPause: 'polling' },
        },
        backingOff: {
          description: 'The query has failed, and is tried again after a pause.',
          tags: 'trouble',
          after: { pollBackoff: 'polling' },
        },
      },
    },
  },
});
