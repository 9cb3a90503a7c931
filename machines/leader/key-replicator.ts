/**
 * Replicates the prefixes that one other datacenter shares with this one, while this server leads.
 * A round begins with the source's offers, and decides about one prefix after the other. A prefix that
 * must wait for an operator, or that fails, does not hold up the others.
 */

import { fromCallback, fromPromise, setup } from 'xstate';
import { doubledPauseMs, MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import type { Hold, ShareOffer } from '../../src/model/kv/key-share.ts';
import type {
  Fetched,
  Offers,
  Outcome,
  Standing,
  Watching,
} from '../../src/server/shares/replica.ts';
import { consentText } from '../../src/server/shares/view.ts';
import { failureOf, outputOf } from '../invoked.ts';

/** How long a call waits for news. What holds a prefix up may end without any news of the source. */
const WAIT_MS = { following: 30 * MINUTE_MS, held: 5 * SECOND_MS };
/** A prefix that changes all the time is replicated at most twenty times a second. */
const PACE_MS = 50;
/** Short, because a call fails at no cost while the link to the source is down. */
const PAUSE = { firstMs: 500, mostMs: 8 * SECOND_MS };

export interface KeyReplicatorInput {
  readonly source: string;
  /** The local datacenter. */
  readonly replica: string;
}

export interface KeyReplicatorContext extends KeyReplicatorInput {
  /** The version of the latest offers; empty if the next call must not wait. */
  readonly seen: string;
  readonly offered: readonly string[];
  /** The prefixes that this round has not finished. The first is the one at work. */
  readonly queue: readonly Standing[];
  readonly outcomes: readonly Outcome[];
  /** Whether a claim may be left that is tentative, or no longer offered. */
  readonly hasStaleClaims: boolean;
  /** Whether the round has begun with a claim that is no longer offered. A gap may keep it from ending. */
  readonly hasFormerClaims: boolean;
  readonly failures: number;
  readonly error: string;
}

interface WithContext {
  readonly context: KeyReplicatorContext;
}

function atWork({ context }: WithContext): Standing {
  const [first] = context.queue;
  if (first === undefined) throw new Error('no prefix is at work');
  return first;
}

function wouldEmpty({ offer, localKeys }: Standing, sourceKeys: number): boolean {
  return sourceKeys === 0 && localKeys > 0 && !offer.MayEmpty;
}

const never = () => new Promise<never>(() => {});

const s = setup({
  types: { context: {} as KeyReplicatorContext, input: {} as KeyReplicatorInput },
  actors: {
    /** Holds the memory of the transfers, and lists the source in the status, while the chart runs. */
    published: fromCallback<{ type: string }, KeyReplicatorInput>(() => {}),
    watch: fromPromise<Offers, Watching & KeyReplicatorInput>(never),
    claim: fromPromise<Standing, { readonly source: string; readonly offer: ShareOffer }>(never),
    settle: fromPromise<Standing, { readonly source: string; readonly offer: ShareOffer }>(never),
    fetch: fromPromise<Fetched, { readonly source: string; readonly prefix: string }>(never),
    apply: fromPromise<void, { readonly source: string; readonly prefix: string }>(never),
    release: fromPromise<void, Pick<KeyReplicatorContext, 'source' | 'offered'>>(never),
  },
  actions: { reportBehind: () => {}, reportRound: () => {}, reportFailure: () => {} },
  guards: {
    isRoundOver: ({ context }) => context.queue.length === 0,
    hasStaleClaims: ({ context }) => context.hasStaleClaims,
    hasPrefixFailed: ({ context }) => context.outcomes.some(({ hold }) => hold === 'failing'),
    hasObstacle: (args) => atWork(args).obstacle !== '',
    lacksConsent: (args) => atWork(args).ownKeys > 0 && !atWork(args).offer.Overwrite,
    isUnclaimed: (args) => atWork(args).claim === 'none',
    isTentative: (args) => atWork(args).claim === 'tentative',
    isEqual: (args) => atWork(args).isEqual,
    isSourceEmpty: (args) => wouldEmpty(atWork(args), atWork(args).offer.Keys),
    hasMorePages: ({ event }) => !outputOf<Fetched>(event).isLast,
    hasBecomeEmpty: (args) => {
      const fetched = outputOf<Fetched>(args.event);
      return fetched.isLast && wouldEmpty(atWork(args), fetched.keys);
    },
  },
  delays: {
    pace: PACE_MS,
    /** The actor adds a random part. */
    backoff: ({ context }) => keyBackoffMs(context),
  },
});

export function keyBackoffMs({ failures }: KeyReplicatorContext): number {
  return doubledPauseMs(failures, PAUSE.firstMs, PAUSE.mostMs);
}

const beginRound = s.assign(({ event }) => {
  const { version, standings, claims } = outputOf<Offers>(event);
  const offered = standings.map(({ offer }) => offer.Prefix);
  const hasStaleClaims =
    offered.length === 0 || claims.some((one) => !one.isSettled || !offered.includes(one.prefix));
  const hasFormerClaims = claims.some(({ prefix }) => !offered.includes(prefix));
  const round = { seen: version, offered, queue: standings, outcomes: [], error: '' };
  return { hasStaleClaims, hasFormerClaims, ...round };
});

const lookAgain = s.assign(({ context, event }) => ({
  queue: [outputOf<Standing>(event), ...context.queue.slice(1)],
}));

/** Ends the work on a prefix for this round. */
function conclude(hold: Hold | '') {
  return s.assign(({ context, event }) => {
    const standing = atWork({ context });
    const problem =
      hold === 'own-keys' || hold === 'empty-source'
        ? consentText(hold, standing, context)
        : hold === 'failing'
          ? failureOf(event)
          : standing.obstacle;
    const outcomes = [...context.outcomes, { prefix: standing.offer.Prefix, hold, problem }];
    return { queue: context.queue.slice(1), outcomes };
  });
}

const noteFailure = s.assign(({ context, event }) => ({
  seen: '',
  failures: context.failures + 1,
  error: failureOf(event),
}));

const offerAtWork = (args: WithContext) => ({
  source: args.context.source,
  offer: atWork(args).offer,
});
const prefixAtWork = (args: WithContext) => ({
  source: args.context.source,
  prefix: atWork(args).offer.Prefix,
});
const next = (hold: Hold | '') => ({ target: 'choosing', reenter: true, actions: conclude(hold) });

export const keyReplicatorMachine = s.createMachine({
  id: 'key-replicator',
  description: 'Replicates the prefixes of keys that one other datacenter shares with this one.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({
    ...input,
    seen: '',
    offered: [],
    queue: [],
    outcomes: [],
    hasStaleClaims: false,
    hasFormerClaims: false,
    failures: 0,
    error: '',
  }),
  invoke: { src: 'published', input: ({ context: { source, replica } }) => ({ source, replica }) },
  initial: 'watching',
  states: {
    watching: {
      description: 'The replica reports its state, and waits until the source has something new.',
      tags: 'routine',
      invoke: {
        src: 'watch',
        input: ({ context: { source, replica, seen, outcomes, hasFormerClaims } }) => ({
          ...{ source, replica, seen, outcomes },
          waitMs:
            WAIT_MS[
              hasFormerClaims || outcomes.some(({ hold }) => hold !== '') ? 'held' : 'following'
            ],
        }),
        onDone: { target: 'choosing', actions: beginRound },
        onError: { target: 'backingOff', actions: [noteFailure, 'reportFailure'] },
      },
    },
    choosing: {
      description: 'The next prefix is compared with its offer, to decide what it needs.',
      tags: 'routine',
      always: [
        { guard: 'isRoundOver', target: 'ending' },
        { guard: 'hasObstacle', ...next('refused') },
        { guard: 'lacksConsent', ...next('own-keys') },
        { guard: 'isUnclaimed', target: 'claiming' },
        { guard: 'isTentative', target: 'settling' },
        { guard: 'isEqual', ...next('') },
        { guard: 'isSourceEmpty', ...next('empty-source') },
        { target: 'fetching', actions: 'reportBehind' },
      ],
    },
    claiming: {
      description: 'The prefix is made read-only, and is then searched again for local keys.',
      entry: s.assign({ hasStaleClaims: true }),
      invoke: {
        src: 'claim',
        input: offerAtWork,
        onDone: { target: 'choosing', actions: lookAgain },
        onError: next('failing'),
      },
    },
    settling: {
      description: 'No local key would be lost without consent, so the prefix becomes a replica.',
      invoke: {
        src: 'settle',
        input: offerAtWork,
        onDone: { target: 'choosing', actions: lookAgain },
        onError: next('failing'),
      },
    },
    fetching: {
      description: 'The keys that differ are collected page by page, and no reader sees them yet.',
      invoke: {
        src: 'fetch',
        input: prefixAtWork,
        onDone: [
          { guard: 'hasMorePages', target: 'fetching', reenter: true },
          { guard: 'hasBecomeEmpty', ...next('empty-source') },
          { target: 'applying' },
        ],
        onError: next('failing'),
      },
    },
    applying: {
      description: 'All collected changes are written in one transaction.',
      invoke: { src: 'apply', input: prefixAtWork, onDone: next(''), onError: next('failing') },
    },
    ending: {
      description: 'The round is over, and the claims are checked against the offers.',
      tags: 'routine',
      entry: 'reportRound',
      always: [{ guard: 'hasStaleClaims', target: 'releasing' }, { target: 'resting' }],
    },
    releasing: {
      description: 'Prefixes that are no longer shared become writable again, and keep their keys.',
      invoke: {
        src: 'release',
        input: ({ context: { source, offered } }) => ({ source, offered }),
        onDone: 'resting',
        onError: { target: 'backingOff', actions: [noteFailure, 'reportFailure'] },
      },
    },
    resting: {
      description: 'A round in which a prefix has failed is followed by a longer pause.',
      tags: 'routine',
      always: [
        {
          guard: 'hasPrefixFailed',
          target: 'backingOff',
          actions: s.assign(({ context }) => ({ seen: '', failures: context.failures + 1 })),
        },
        { target: 'pacing', actions: s.assign({ failures: 0 }) },
      ],
    },
    pacing: {
      description: 'The replica pauses between two rounds, to limit the load on the source.',
      tags: 'routine',
      after: { pace: 'watching' },
    },
    backingOff: {
      description: 'Something has failed, and the replica keeps its keys until the next attempt.',
      tags: 'trouble',
      after: { backoff: 'watching' },
    },
  },
});
