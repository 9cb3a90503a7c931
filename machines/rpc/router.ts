/**
 * Knows the servers of each datacenter, the order in which they are tried, and the local leader.
 *
 * Gossip and raft report the servers; failed calls change the order. Every two to three minutes the
 * order of the local servers is shuffled; a client agent pings them in that order (`Status.Ping`), and
 * moves to the first that answers. A leader that gossip does not list as alive is pinged, and is called
 * once it answers. Links report which remote datacenters are down, and which of their servers answer.
 * The result is published as one view, which callers read synchronously for each call.
 */

import { setup } from 'xstate';
import type { RouterView } from '../../src/rpc/router-view.ts';
import { nextRandom } from '../../src/world/mulberry32.ts';
import type {
  PingRound,
  PingTarget,
  RouterContext,
  RouterEvent,
  RouterInput,
} from './router.types.ts';
import {
  doubtfulTargets,
  hasDoubts,
  rebalanced,
  rebalanceTargets,
  reduce,
  sameLeadership,
  viewOf,
} from './router-reducers.ts';

/** Pause between rounds of pings: this plus up to half as much (Consul: 120 … 180 s). */
const REBALANCE_MS = 120_000;
const REBALANCE_JITTER_MS = 60_000;
/** In large clusters the pause grows, so that servers see 64 pings a second at most (Consul). */
const REBALANCE_PER_NODE_MS = 15.625;
/** Pause between pings to a leader that gossip has lost. */
const DOUBT_MS = 1_000;
/** Client agents are many, and a failed call tries another server anyway. */
const CLIENT_DOUBT_MS = 5_000;

const s = setup({
  types: {
    context: {} as RouterContext,
    events: {} as RouterEvent,
    input: {} as RouterInput,
  },
  actions: {
    /** Publish the view that callers pick servers from. */
    publish: (_, _params: { readonly view: RouterView }) => {},
    /** Answered by `pings.finished` for each target, as soon as its result is known. */
    ping: (
      _,
      _params: { readonly round: PingRound; readonly targets: readonly PingTarget[] },
    ) => {},
  },
  guards: {
    /** Raft reports every index; only a change of the leader matters here. */
    leadershipChanged: ({ context, event }) => !sameLeadership(context, event),
    hasDoubts: ({ context }) => hasDoubts(context),
  },
  delays: {
    rebalance: ({ context }) => {
      const servers = context.view.datacenters[0]?.servers.length ?? 0;
      const nodes = context.lan?.members.size ?? 0;
      const pause = Math.max(
        REBALANCE_MS,
        servers === 0 ? 0 : (nodes * REBALANCE_PER_NODE_MS) / servers,
      );
      return pause + (context.random / 2 ** 32) * REBALANCE_JITTER_MS;
    },
    doubt: ({ context }) => (context.role === 'client' ? CLIENT_DOUBT_MS : DOUBT_MS),
  },
});

const absorb = s.assign(({ context, event }) => {
  const changed = reduce(context, event);
  return { ...changed, ...viewOf(changed) };
});
const shuffle = s.assign(({ context }) => rebalanced(context));
const publish = {
  type: 'publish',
  params: ({ context }: { readonly context: RouterContext }) => ({ view: context.view }),
} as const;
const news = [absorb, publish];
const askDoubtful = [
  {
    type: 'ping',
    params: ({ context }: { readonly context: RouterContext }) => ({
      round: 'doubt' as const,
      targets: doubtfulTargets(context),
    }),
  } as const,
  s.assign(({ context }) => ({
    underWay: [
      ...context.underWay,
      ...doubtfulTargets(context).map(({ datacenter }) => datacenter),
    ],
  })),
];

export const rpcRouterMachine = s.createMachine({
  id: 'rpc-router',
  description:
    'Knows the servers of each datacenter and the local leader, and so decides where calls go.',
  options: { maxIterations: 1000 },
  context: ({ input }) => {
    const empty: RouterView = {
      datacenter: input.datacenter,
      datacenters: [],
      leader: null,
      leading: false,
      heardFromLeader: false,
    };
    return {
      ...input,
      lan: null,
      wan: null,
      raft: null,
      answeringLeader: null,
      orders: {},
      healths: {},
      underWay: [],
      down: new Map(),
      random: nextRandom(input.seed),
      view: empty,
    };
  },
  entry: publish,
  on: {
    'lan-members.changed': { actions: news },
    'wan-members.changed': { actions: news },
    'raft.changed': { guard: 'leadershipChanged', actions: news },
    'links.changed': { actions: news },
    'link.answered': { actions: news },
    'call.failed': { actions: news },
    'call.outdated': { actions: news },
    'call.succeeded': { actions: news },
    'pings.finished': { actions: news },
  },
  type: 'parallel',
  states: {
    balance: {
      description: 'This part spreads the calls of agents over the local servers.',
      initial: 'settled',
      states: {
        settled: {
          description: 'It keeps the order of the servers, and shuffles it every few minutes.',
          after: {
            rebalance: {
              target: 'settled',
              reenter: true,
              actions: [
                {
                  type: 'ping',
                  params: ({ context }) => ({
                    round: 'rebalance' as const,
                    targets: rebalanceTargets(context),
                  }),
                },
                shuffle,
                publish,
              ],
            },
          },
        },
      },
    },
    reach: {
      description: 'This part tracks whether the local servers and their leader can be reached.',
      initial: 'known',
      states: {
        known: {
          description: 'Neither calls nor gossip give a reason for doubt.',
          always: { guard: 'hasDoubts', target: 'doubted' },
        },
        doubted: {
          description:
            'Calls have failed or gossip has lost the leader, so it pings servers until one answers.',
          tags: 'trouble',
          after: {
            doubt: [
              { guard: 'hasDoubts', target: 'doubted', reenter: true, actions: askDoubtful },
              { target: 'known' },
            ],
          },
        },
      },
    },
  },
});
