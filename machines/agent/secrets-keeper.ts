/**
 * Keeps the secrets of a node that `start` has set up current: its gossip keys, its tokens and the CA
 * of its certificate. It waits at the leader for new ones. If it cannot, it may have missed some: it
 * then asks the servers that it has known, without gossip and without showing a certificate.
 *
 * If all of those were replaced or expelled meanwhile, a new server calls this node with the new
 * gossip key. So it also asks the hosts whose gossip it cannot decrypt. They must prove to be servers,
 * like the others.
 */

import { fromPromise, setup } from 'xstate';
import type { Concealed } from '../../src/base/concealed.ts';
import { doubledPauseMs, SECOND_MS } from '../../src/base/time.ts';
import { failureOf, outputOf, type Settled } from '../invoked.ts';
import type { Message } from '../messages.ts';

const PAUSE_FIRST_MS = 250;
const PAUSE_MOST_MS = 5 * SECOND_MS;
/** Beside older servers, a node notices only after this time that it has lost its leader. */
const UNSUPPORTED_MS = 15 * SECOND_MS;
/** Enough for the servers of a large datacenter. Beyond that, the earliest caller is dropped. */
export const CALLERS_MAX = 7;

export interface Servers {
  /** A server knows a leader, or a client agent sees a server in gossip. */
  readonly areKnown: boolean;
  /** Whether all of them hand out secrets. Consul logs an error for each call that it lacks. */
  readonly takePart: boolean;
}

/** What one round of fetching passes on to the next. */
export interface Progress {
  /** The stamp of the delivery in use, with which the node confirms it; `null` before the first. */
  readonly stamp: Concealed<string> | null;
  /** Since when the node's gossip keys have differed from the federation's, and a digest of how. */
  readonly ownRing: { readonly difference: string; readonly sinceMs: number } | null;
}

/** A round that fails may still have adopted the answer of a server without a leader. */
export interface Round {
  readonly progress: Progress;
  readonly error: Error | null;
}

/** What a round needs that does without a leader. */
export interface Recovery {
  readonly progress: Progress;
  /** The addresses of hosts that have used an unknown gossip key since this node has lost its leader. */
  readonly callers: readonly string[];
}

export interface KeeperContext extends Recovery {
  /** Rounds since the leader has last answered in the usual way. */
  readonly failures: number;
  /** The text of the failure that was logged last. */
  readonly lastLogged: string;
}

const s = setup({
  types: {
    context: {} as KeeperContext,
    events: {} as Message<'lan-members.changed' | 'lan-stream.undecryptable'> | Settled,
  },
  actors: {
    readServers: fromPromise<Servers>(async () => ({ areKnown: true, takePart: true })),
    /** Each resolves when what it has got is in use. */
    follow: fromPromise<Round, Progress>(async ({ input }) => ({ progress: input, error: null })),
    recover: fromPromise<Round, Recovery>(async ({ input }) => ({ ...input, error: null })),
  },
  guards: {
    hasLostLeader: ({ context }) => context.failures > 0,
    knowsNoServer: ({ event }) => !outputOf<Servers>(event).areKnown,
    allTakePart: ({ event }) => outputOf<Servers>(event).takePart,
    hasFailed: ({ event }) => outputOf<Round>(event).error !== null,
  },
  actions: { announceFailure: (_, _params: { readonly error: Error }) => {} },
  delays: {
    unsupported: UNSUPPORTED_MS,
    backoff: ({ context }) => doubledPauseMs(context.failures, PAUSE_FIRST_MS, PAUSE_MOST_MS),
  },
});

/** A failure that repeats is logged once. */
const noteRound = s.enqueueActions(({ context, event, enqueue }) => {
  const { progress, error } = outputOf<Round>(event);
  const lastLogged = error === null ? context.lastLogged : failureOf({ error });
  enqueue.assign({ progress, lastLogged });
  if (error !== null && lastLogged !== context.lastLogged) {
    enqueue({ type: 'announceFailure', params: { error } });
  }
});

const noteCaller = s.assign(({ context, event }) => {
  if (event.type !== 'lan-stream.undecryptable') return {};
  const others = context.callers.filter((address) => address !== event.address);
  return { callers: [...others, event.address].slice(-CALLERS_MAX) };
});

const forgetCallers = s.assign({ callers: [] });
const resetFailures = s.assign({ failures: 0 });
const countFailure = s.assign(({ context }) => ({ failures: context.failures + 1 }));

export const secretsKeeperMachine = s.createMachine({
  id: 'secrets-keeper',
  description: "Fetches this node's gossip keys, tokens and certificate when they are rotated.",
  options: { maxIterations: 1000 },
  context: { progress: { stamp: null, ownRing: null }, callers: [], failures: 0, lastLogged: '' },
  initial: 'choosing',
  states: {
    choosing: {
      description: 'The node checks which servers it can ask.',
      tags: 'routine',
      invoke: {
        id: 'readServers',
        src: 'readServers',
        onDone: [
          { guard: 'knowsNoServer', target: 'recovering' },
          { guard: 'allTakePart', target: 'following' },
          { target: 'unsupported', actions: [forgetCallers, resetFailures] },
        ],
      },
    },
    unsupported: {
      description: 'A server runs Consul, so no secrets are fetched.',
      tags: 'routine',
      on: { 'lan-members.changed': 'choosing' },
      after: { unsupported: 'choosing' },
    },
    following: {
      description: 'The node waits at the leader for new secrets, and adopts them.',
      tags: 'routine',
      // The only server in gossip may be an expelled one without a leader.
      on: { 'lan-stream.undecryptable': { guard: 'hasLostLeader', actions: noteCaller } },
      invoke: {
        id: 'follow',
        src: 'follow',
        input: ({ context }) => context.progress,
        onDone: [
          { guard: 'hasFailed', target: 'recovering', actions: noteRound },
          { target: 'choosing', actions: [noteRound, forgetCallers, resetFailures] },
        ],
      },
    },
    recovering: {
      description: 'The node may have missed a rotation, and asks every host that may be a server.',
      tags: 'trouble',
      on: { 'lan-stream.undecryptable': { actions: noteCaller } },
      invoke: {
        id: 'recover',
        src: 'recover',
        input: ({ context: { progress, callers } }) => ({ progress, callers }),
        onDone: { target: 'pausing', actions: noteRound },
      },
    },
    pausing: {
      description: 'The node pauses before it tries to reach the leader again.',
      entry: countFailure,
      on: { 'lan-stream.undecryptable': { actions: noteCaller } },
      after: { backoff: 'choosing' },
    },
  },
});
