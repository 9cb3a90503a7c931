/**
 * Spreads a record between the leaders of datacenters. The charter, the expulsions, the secrets
 * and the withdrawals all travel this way. Each of them can be merged in any order, so any datacenter may pass it on, and
 * one that was offline catches up with its first exchange.
 *
 * In each round the record names its partners. The chart exchanges the record with those that have
 * not confirmed its present version, and pauses longer for a partner that keeps failing. If no partner
 * has answered, it tries the record's substitutes.
 */

import { type AnyEventObject, fromCallback, fromPromise, setup } from 'xstate';
import { doubledPauseMs } from '../../src/base/time.ts';
import { outputOf, type Settled } from '../invoked.ts';

export interface ExchangeTimes {
  readonly intervalMs: number;
  /** The longest pause for a failing partner. With 0, it is tried in every round. */
  readonly pauseMostMs: number;
}

/** What a record wants of one round. */
export interface Partners {
  /** Changes with the local record. `null` if the partners must be asked for news in every round. */
  readonly version: number | null;
  readonly partners: readonly string[];
  readonly substitutes: readonly string[];
}

export interface Round extends Partners {
  /** The monotonic time at which the round began. */
  readonly nowMs: number;
}

export interface Outcome {
  readonly datacenter: string;
  readonly answered: boolean;
  /** The monotonic time at which the exchange ended. */
  readonly atMs: number;
}

type Peer =
  | { readonly failures: 0; readonly confirmed: number | null }
  | { readonly failures: number; readonly retryAtMs: number };

interface ExchangeContext extends ExchangeTimes {
  readonly round: Round;
  /** How the latest exchange with each datacenter ended. */
  readonly peers: ReadonlyMap<string, Peer>;
}

function due({ version, nowMs }: Round, peers: ExchangeContext['peers'], names: readonly string[]) {
  return names.filter((name) => {
    const peer = peers.get(name);
    if (peer === undefined) return true;
    if ('retryAtMs' in peer) return nowMs >= peer.retryAtMs;
    return version === null || peer.confirmed !== version;
  });
}

const duePartners = ({ round, peers }: ExchangeContext) => due(round, peers, round.partners);

function dueSubstitutes({ round, peers }: ExchangeContext): readonly string[] {
  const isServed = round.partners.some((name) => peers.get(name)?.failures === 0);
  return isServed ? [] : due(round, peers, round.substitutes);
}

const s = setup({
  types: {
    context: {} as ExchangeContext,
    input: {} as ExchangeTimes,
    events: {} as { readonly type: 'record.changed' } | Settled,
  },
  actors: {
    /** For an urgent record: reports as soon as it has another version than the given one. */
    watch: fromCallback<AnyEventObject, number | null>(() => {}),
    plan: fromPromise<Round>(async () => NO_ROUND),
    /** Exchanges the record with all these datacenters at once. It never rejects. */
    exchange: fromPromise<readonly Outcome[], readonly string[]>(async () => []),
  },
  actions: { announceFailure: (_, _params: { readonly error: unknown }) => {} },
  guards: {
    partnerIsDue: ({ context }) => duePartners(context).length > 0,
    substituteIsDue: ({ context }) => dueSubstitutes(context).length > 0,
  },
  delays: { interval: ({ context }) => context.intervalMs },
});

const NO_ROUND: Round = { version: null, partners: [], substitutes: [], nowMs: 0 };

const noteOutcomes = s.assign(({ context, event }) => {
  const { round, intervalMs, pauseMostMs } = context;
  const peers = new Map(context.peers);
  for (const { datacenter, answered, atMs } of outputOf<readonly Outcome[]>(event)) {
    const failures = (peers.get(datacenter)?.failures ?? 0) + 1;
    const retryAtMs = atMs + doubledPauseMs(failures, intervalMs, pauseMostMs);
    peers.set(
      datacenter,
      answered ? { failures: 0, confirmed: round.version } : { failures, retryAtMs },
    );
  }
  return { peers };
});

export const recordExchangeMachine = s.createMachine({
  id: 'record-exchange',
  description: 'Exchanges one shared record with the leaders of other datacenters, in rounds.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({ ...input, round: NO_ROUND, peers: new Map() }),
  initial: 'planning',
  states: {
    planning: {
      description: 'The leader reads the version of the record, and which datacenters to ask.',
      tags: 'routine',
      invoke: {
        src: 'plan',
        onDone: {
          target: 'choosingPartners',
          actions: s.assign(({ event }) => ({ round: outputOf<Round>(event) })),
        },
        onError: {
          target: 'waiting',
          actions: { type: 'announceFailure', params: ({ event }) => ({ error: event.error }) },
        },
      },
    },
    choosingPartners: {
      description: 'A partner is skipped if it has confirmed this version, or has just failed.',
      tags: 'routine',
      always: [{ guard: 'partnerIsDue', target: 'askingPartners' }, 'choosingSubstitutes'],
    },
    askingPartners: {
      description: 'The record is being exchanged with the partners.',
      tags: 'routine',
      invoke: {
        src: 'exchange',
        input: ({ context }) => duePartners(context),
        onDone: { target: 'choosingSubstitutes', actions: noteOutcomes },
      },
    },
    choosingSubstitutes: {
      description: 'Substitutes are needed only if no partner has answered.',
      tags: 'routine',
      always: [{ guard: 'substituteIsDue', target: 'askingSubstitutes' }, 'waiting'],
    },
    askingSubstitutes: {
      description: 'No partner has answered, so the record is being exchanged with substitutes.',
      invoke: {
        src: 'exchange',
        input: ({ context }) => dueSubstitutes(context),
        onDone: { target: 'waiting', actions: noteOutcomes },
      },
    },
    waiting: {
      description: 'The leader waits for the next round.',
      tags: 'routine',
      invoke: { src: 'watch', input: ({ context }) => context.round.version },
      on: { 'record.changed': 'planning' },
      after: { interval: 'planning' },
    },
  },
});
