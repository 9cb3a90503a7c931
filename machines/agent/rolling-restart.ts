/**
 * `operator restart`: restarts the nodes of a datacenter one at a time. It runs in the process of the
 * command, since every node, also the leader and the agent that the command asks, goes away in its
 * course.
 *
 *     preparing → restarting (ordering ⇄ checking, holding → returning) → comparing → preparing → … → done
 *
 * A node is ordered to restart only while all servers are healthy, and the leader only when no other
 * node is left. After a server, the data of all servers are compared. When they differ, or a phase takes
 * too long, the machine stops and touches no further node.
 */

import { fromCallback, fromPromise, setup } from 'xstate';
import type { RestartNode } from '../../src/model/cluster/restart.ts';
import { failureOf, outputOf, type Settled } from '../invoked.ts';

const REPEAT_MS = 2_000;
export const LOOK_MS = 500;
/**
 * Just after a restart, autopilot and the catalog may still describe the earlier process. Autopilot
 * asks every 2 s, so a node must be healthy in all looks of 5 s.
 */
const HEALTHY_MS = 5_000;

export interface Look {
  readonly nodes: readonly RestartNode[];
  /** The IDs of the passing checks of the node whose turn it is; in a site, also its open ports. */
  readonly passing: readonly string[];
}

export type RollingRestartEvent =
  | { readonly type: 'look.succeeded'; readonly look: Look }
  | { readonly type: 'look.failed'; readonly error: string }
  /** The order has failed, and may succeed when it is repeated. */
  | { readonly type: 'order.failed'; readonly error: string }
  | { readonly type: 'order.refused'; readonly error: string };

export interface RollingRestartInput {
  /** The names of the nodes, in their order. */
  readonly pending: readonly string[];
  /** For each phase of each node. */
  readonly limitMs: number;
  /** The pause between two looks. */
  readonly lookMs: number;
}

export interface RollingRestartContext extends RollingRestartInput {
  /** The run and the passing checks of the first pending node, before its restart. */
  readonly run: string;
  readonly passing: readonly string[];
  readonly healthyLooks: number;
  /** What the phase waits for, as a clause. */
  readonly waiting: string;
  /** The nodes that are back, as they were then. */
  readonly restarted: readonly RestartNode[];
}

type Context = RollingRestartContext;

/** Between the first and the last of them, `HEALTHY_MS` pass. */
export function healthyLooksNeeded({ lookMs }: Pick<RollingRestartInput, 'lookMs'>): number {
  return Math.ceil(HEALTHY_MS / lookMs) + 1;
}

function lookOf(event: RollingRestartEvent | Settled): Look {
  return event.type === 'look.succeeded' ? event.look : { nodes: [], passing: [] };
}

function currentIn({ nodes }: Look, { pending }: Context): RestartNode | undefined {
  return nodes.find(({ Node }) => Node === pending[0]);
}

export function unhealthyServers(nodes: readonly RestartNode[]): readonly string[] {
  return nodes.filter(({ Role, Healthy }) => Role !== 'client' && !Healthy).map(({ Node }) => Node);
}

/** Another server that the datacenter cannot count on now, as a clause; '' if there is none. */
function otherLossOf({ nodes }: Look, { pending }: Context): string {
  const other = unhealthyServers(nodes).find((name) => name !== pending[0]);
  return other === undefined ? '' : `the server ${other} is not healthy, or does not vote`;
}

/** Why the first pending node must not be restarted now; '' if it may. */
function obstacleOf(look: Look, context: Context): string {
  const node = currentIn(look, context);
  const [unhealthy] = unhealthyServers(look.nodes);
  if (unhealthy !== undefined) return `the server ${unhealthy} is not healthy, or does not vote`;
  if (!look.nodes.some(({ Role }) => Role === 'leader')) return 'there is no leader';
  if (!node?.Healthy) return 'it is not alive in gossip';
  return node.Run === '' ? 'it can no longer restart itself' : '';
}

/** Why the node that is restarting does not count as back yet; '' if it does. */
function lackOf(look: Look, context: Context): string {
  const node = currentIn(look, context);
  if (node?.Status !== 'alive') return 'it is not alive in gossip';
  if (node.Run === context.run) return 'gossip shows no new start of it';
  if (!node.Healthy) return 'it is not healthy for autopilot, or does not vote';
  const failing = context.passing.filter((id) => !look.passing.includes(id));
  return failing.length === 0
    ? ''
    : `these checks passed before, and do not now: ${failing.join(', ')}`;
}

const s = setup({
  types: {
    context: {} as Context,
    events: {} as RollingRestartEvent | Settled,
    input: {} as RollingRestartInput,
  },
  actors: {
    /** Sends `look.succeeded` or `look.failed`, with pauses of `lookMs`. */
    watch: fromCallback<RollingRestartEvent, { readonly node: string }>(() => {}),
    /** Resolves with the difference as a clause, or with ''. Rejects if a server was not compared. */
    compare: fromPromise<string>(async () => ''),
  },
  actions: {
    /** A failure is answered by `order.failed` or `order.refused`. */
    order: (_, _params: { readonly node: string; readonly run: string }) => {},
    reportBeginning: (_, _params: { readonly node: string }) => {},
    reportReturn: (_, _params: { readonly node: RestartNode | undefined }) => {},
  },
  guards: {
    isFinished: ({ context }) => context.pending.length === 0,
    wasClient: ({ context }) => context.restarted.at(-1)?.Role === 'client',
    areEqual: ({ event }) => outputOf(event) === '',
    leadsTooEarly: ({ context, event }) =>
      context.pending.length > 1 && currentIn(lookOf(event), context)?.Role === 'leader',
    mayRestart: ({ context, event }) => obstacleOf(lookOf(event), context) === '',
    lacksOtherServer: ({ context, event }) => otherLossOf(lookOf(event), context) !== '',
    hasStopped: ({ context, event }) => {
      const node = currentIn(lookOf(event), context);
      return node?.Status !== 'alive' || node.Run !== context.run;
    },
    isBack: ({ context, event }) =>
      lackOf(lookOf(event), context) === '' &&
      context.healthyLooks + 1 >= healthyLooksNeeded(context),
  },
  delays: { limit: ({ context }) => context.limitMs, repeat: REPEAT_MS },
});

const nameOf = ({ context }: { readonly context: Context }) => ({ node: context.pending[0] ?? '' });

const noteError = s.assign(({ event }) => ({
  waiting: 'error' in event ? failureOf(event) : '',
  healthyLooks: 0,
}));
const noteObstacle = s.assign(({ context, event }) => ({
  waiting: obstacleOf(lookOf(event), context),
}));
const noteOtherLoss = s.assign(({ context, event }) => ({
  waiting: otherLossOf(lookOf(event), context),
}));
const noteOrder = s.assign({ waiting: 'gossip shows no new start of it' });
const noteDifference = s.assign(({ event }) => ({ waiting: outputOf<string>(event) }));
const noteFailure = s.assign(({ event }) => ({ waiting: failureOf(event) }));
const postpone = s.assign(({ context: { pending } }) => ({
  pending: [...pending.slice(1), ...pending.slice(0, 1)],
}));
const begin = s.assign(({ context, event }) => ({
  run: currentIn(lookOf(event), context)?.Run ?? '',
  passing: lookOf(event).passing,
  healthyLooks: 0,
  waiting: 'gossip shows no new start of it',
}));
const noteHealth = s.assign(({ context, event }) => {
  const lack = lackOf(lookOf(event), context);
  return lack === ''
    ? { healthyLooks: context.healthyLooks + 1, waiting: 'it has not stayed healthy for 5 s' }
    : { healthyLooks: 0, waiting: lack };
});
const finishNode = s.assign(({ context, event }) => {
  const node = currentIn(lookOf(event), context);
  const restarted = node === undefined ? context.restarted : [...context.restarted, node];
  return { pending: context.pending.slice(1), restarted, waiting: 'the agent has not answered' };
});

const ORDER_RESULTS = {
  'order.failed': { actions: noteError },
  'order.refused': { target: '#rolling-restart.notBegun', actions: noteError },
} as const;

export const rollingRestartMachine = s.createMachine({
  id: 'rolling-restart',
  description: 'Restarts the nodes of a datacenter one at a time, with the leader last.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({
    ...input,
    run: '',
    passing: [],
    healthyLooks: 0,
    waiting: 'the agent has not answered',
    restarted: [],
  }),
  on: { 'look.failed': { actions: noteError } },
  initial: 'preparing',
  states: {
    preparing: {
      description: 'Waits until all servers are healthy, so that the next node can be spared.',
      always: { guard: 'isFinished', target: 'done' },
      invoke: { src: 'watch', input: nameOf },
      after: { limit: 'notBegun' },
      on: {
        'look.succeeded': [
          { guard: 'leadsTooEarly', target: 'preparing', reenter: true, actions: postpone },
          { guard: 'mayRestart', target: 'restarting', actions: begin },
          { actions: noteObstacle },
        ],
      },
    },
    restarting: {
      description: 'One node restarts, and has a limited time to be healthy again.',
      entry: { type: 'reportBeginning', params: nameOf },
      invoke: { src: 'watch', input: nameOf },
      after: { limit: 'notBack' },
      initial: 'ordering',
      states: {
        ordering: {
          description:
            'Gives the order, and waits until gossip shows that the old process has ended.',
          entry: {
            type: 'order',
            params: ({ context }) => ({ ...nameOf({ context }), run: context.run }),
          },
          after: { repeat: 'checking' },
          on: {
            'look.succeeded': [
              { guard: 'hasStopped', target: 'returning', actions: noteHealth },
              { guard: 'lacksOtherServer', target: 'holding', actions: noteOtherLoss },
            ],
            ...ORDER_RESULTS,
          },
        },
        checking: {
          description:
            'Repeats the order only after a look has found the old process, since one for a stopped node would fail.',
          on: {
            'look.succeeded': [
              { guard: 'hasStopped', target: 'returning', actions: noteHealth },
              { guard: 'lacksOtherServer', target: 'holding', actions: noteOtherLoss },
              { target: 'ordering' },
            ],
            ...ORDER_RESULTS,
          },
        },
        holding: {
          description:
            'Does not repeat the order while another server is away, as under a second such command.',
          on: {
            'look.succeeded': [
              { guard: 'hasStopped', target: 'returning', actions: noteHealth },
              { guard: 'lacksOtherServer', actions: noteOtherLoss },
              { target: 'ordering', actions: noteOrder },
            ],
          },
        },
        returning: {
          description: 'Waits until the new process is as healthy as the old one, and stays so.',
          on: {
            'look.succeeded': [
              {
                guard: 'isBack',
                target: '#rolling-restart.comparing',
                actions: [
                  finishNode,
                  {
                    type: 'reportReturn',
                    params: ({ context }) => ({ node: context.restarted.at(-1) }),
                  },
                ],
              },
              { actions: noteHealth },
            ],
          },
        },
      },
    },
    comparing: {
      description: 'Checks that the restarted server holds the same data as the others.',
      always: { guard: 'wasClient', target: 'preparing' },
      after: { limit: 'notEqual' },
      initial: 'asking',
      states: {
        asking: {
          description: 'Waits for the result of the comparison.',
          invoke: {
            id: 'compare',
            src: 'compare',
            onDone: [
              { guard: 'areEqual', target: '#rolling-restart.preparing' },
              { target: '#rolling-restart.notEqual', actions: noteDifference },
            ],
            onError: { target: 'pausing', actions: noteFailure },
          },
        },
        pausing: {
          description: 'A server could not be compared, so the comparison is repeated soon.',
          after: { repeat: 'asking' },
        },
      },
    },
    notEqual: {
      type: 'final',
      description: 'The servers are not known to hold the same data, so the rest were left alone.',
      tags: 'trouble',
    },
    done: { type: 'final', description: 'All nodes have restarted, and are healthy.' },
    notBegun: {
      type: 'final',
      description: 'The next node could not be restarted, so it and the rest were left alone.',
      tags: 'trouble',
    },
    notBack: {
      type: 'final',
      description: 'A node has not come back healthy in time, so the rest were left alone.',
      tags: 'trouble',
    },
  },
});
