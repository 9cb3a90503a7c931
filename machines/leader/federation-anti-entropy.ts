/**
 * Keeps the federation state of the local datacenter up to date while this server leads it. Watches
 * the local mesh gateways and the stored record. When they differ, it writes the gateways of the
 * catalog: in the primary to the local store, in a secondary to the primary, from where the record
 * comes back by replication.
 */

import { fromPromise, setup } from 'xstate';
import { doubledPauseMs } from '../../src/base/time.ts';
import { sameGateways } from '../../src/federation/same-gateways.ts';
import type { CheckServiceNode } from '../../src/model/catalog/catalog.ts';
import type { FederationState } from '../../src/model/federation/federation-state.ts';
import { type Bucket, fullBucket, takeToken } from '../../src/world/token-bucket.ts';
import { failureOf, outputOf, type Settled } from '../invoked.ts';
import type { Message } from '../messages.ts';
import { onRetry, type RetryEvent } from './retry.ts';

/** Writes: one in five seconds after a burst of five; fixed, as in Consul 1.8. */
const WRITE_RULES = { rate: 0.2, burst: 5 };
const PAUSE_FIRST_MS = 2000;
const PAUSE_MOST_MS = 256_000;

/** One consistent read of the local store. */
export interface OwnState {
  readonly index: number;
  readonly record: FederationState | null;
  readonly gateways: readonly CheckServiceNode[];
  /** Monotonic time of the read. */
  readonly nowMs: number;
}

export interface AntiEntropyContext {
  readonly index: number;
  readonly gateways: readonly CheckServiceNode[];
  readonly failures: number;
  readonly bucket: Bucket;
  readonly waitMs: number;
  readonly error: string;
  readonly retryDue: boolean;
}

/** Whether the stored record must be replaced. */
function mustWrite(state: OwnState): boolean {
  return state.record === null || !sameGateways(state.record.MeshGateways, state.gateways);
}

const s = setup({
  types: {
    context: {} as AntiEntropyContext,
    events: {} as RetryEvent | Message<'federation-states.supported'> | Settled,
  },
  actors: {
    /**
     * Waits until the local record or the local gateways change after `minIndex`; 0 = reads at once.
     * Never resolves if it was started before all servers supported federation states.
     */
    read: fromPromise<OwnState, { readonly minIndex: number }>(() => new Promise(() => {})),
    write: fromPromise<void, { readonly gateways: readonly CheckServiceNode[] }>(async () => {}),
  },
  actions: {
    announceSkipped: () => {},
    announceSynced: () => {},
    announceFailure: (_, _params: { readonly error: string }) => {},
  },
  guards: {
    isRetryDue: ({ context }) => context.retryDue,
    mustWrite: (_, params: { readonly state: OwnState }) => mustWrite(params.state),
  },
  delays: {
    pace: ({ context }) => context.waitMs,
    backoff: ({ context }) => doubledPauseMs(context.failures, PAUSE_FIRST_MS, PAUSE_MOST_MS),
  },
});

const noteRead = s.assign(({ event }) => ({
  index: outputOf<OwnState>(event).index,
  failures: 0,
}));

const noteDifference = s.assign(({ context, event }) => {
  const state = outputOf<OwnState>(event);
  const { bucket, waitMs } = takeToken(context.bucket, WRITE_RULES, state.nowMs);
  return { index: state.index, gateways: state.gateways, bucket, waitMs };
});

const noteFailure = s.assign(({ context, event }) => ({
  index: 0,
  gateways: [],
  failures: context.failures + 1,
  error: failureOf(event),
}));

export const federationAntiEntropyMachine = s.createMachine({
  id: 'federation-anti-entropy',
  description:
    'Keeps the federation state of this datacenter, the record that lists its mesh gateways, equal to the catalog.',
  options: { maxIterations: 1000 },
  context: {
    index: 0,
    gateways: [],
    failures: 0,
    bucket: fullBucket(WRITE_RULES),
    waitMs: 0,
    error: '',
    retryDue: false,
  },
  on: onRetry({ actions: s.assign({ retryDue: true }) }),
  initial: 'reading',
  states: {
    reading: {
      description: 'Waits until the local mesh gateways or their stored record change.',
      on: { 'federation-states.supported': { target: 'reading', reenter: true } },
      invoke: {
        src: 'read',
        input: ({ context }) => ({ minIndex: context.index }),
        onDone: [
          {
            guard: { type: 'mustWrite', params: ({ event }) => ({ state: event.output }) },
            target: 'writing',
            actions: noteDifference,
          },
          { target: 'reading', reenter: true, actions: [noteRead, 'announceSkipped'] },
        ],
        onError: { target: 'backingOff', actions: noteFailure },
      },
    },
    /** A pause after each write, so that the next read includes it. */
    pacing: {
      description: 'Pauses after a write, to limit the rate of writes.',
      after: { pace: 'reading' },
    },
    writing: {
      description: 'Writes the current mesh gateways to the primary datacenter.',
      invoke: {
        src: 'write',
        input: ({ context }) => ({ gateways: context.gateways }),
        onDone: {
          target: 'pacing',
          actions: [s.assign({ gateways: [], failures: 0, error: '' }), 'announceSynced'],
        },
        onError: { target: 'backingOff', actions: noteFailure },
      },
    },
    backingOff: {
      description:
        'A read or write has failed, and is tried again after a pause or when the primary is back.',
      tags: 'trouble',
      entry: { type: 'announceFailure', params: ({ context }) => ({ error: context.error }) },
      exit: s.assign({ retryDue: false }),
      always: { guard: 'isRetryDue', target: 'reading' },
      after: { backoff: 'reading' },
    },
  },
});
