/**
 * The raft node as a statechart.
 *
 * The algorithm (step.ts) is a pure function of node and input. The chart runs it on every input,
 * passes its effects to the actor as one list, and shows the phase of the node. The algorithm
 * decides the phase (`phaseOf`); the chart goes through `turning` to the state of that name.
 *
 * A node handles some thousand inputs a second. So a step is one `assign` and one action, whatever
 * its effects are: one action for each effect would cost more than the algorithm.
 */

import { setup } from 'xstate';
import type { ByteStream } from '../../src/world/world.ts';
import type { Handle } from '../handle.ts';
import type { RaftSettings } from './limits.ts';
import { LogView } from './log-view.ts';
import type { AnyReply, Effect, FoundOnDisk, Input, RaftNode } from './node.ts';
import { type Phase, phaseOf, type Stepped, startNode, stepNode } from './step.ts';

export interface RaftInput {
  readonly self: { readonly id: string; readonly address: string };
  readonly settings: RaftSettings;
  /** Seed of the random timers; any integer. */
  readonly seed: number;
}

export interface RaftContext extends RaftInput {
  /** Undefined until the disk is read, and after a shutdown. */
  readonly node: RaftNode | undefined;
  /** Effects of the latest step, in this order. */
  readonly effects: readonly Effect[];
}

export type RaftEvent =
  | Input
  | { readonly type: 'raft.accepted'; readonly stream: Handle<ByteStream> }
  /** Sent by the supervisor: make everything durable, then end. */
  | { readonly type: 'shutdown' }
  | { readonly type: 'storage.closed' }
  | { readonly type: 'storage.opened'; readonly nowMs: number; readonly found: FoundOnDisk }
  | { readonly type: 'storage.unreadable'; readonly error: Error };

const s = setup({
  types: {
    context: {} as RaftContext,
    events: {} as RaftEvent,
    input: {} as RaftInput,
  },
  actions: {
    'storage.open': () => {},
    /** Write what is submitted, then close the files. Answered by `storage.closed`. */
    'storage.close': () => {},
    'stream.accept': (_: unknown, _params: { readonly stream: Handle<ByteStream> }) => {},
    'stream.refuse': (_: unknown, _params: { readonly stream: Handle<ByteStream> }) => {},
    'report.unreadable': (_: unknown, _params: { readonly error: Error }) => {},
    /** Refuses the requests: this node is not the leader. */
    turnAway: (_: unknown, _params: { readonly replies: readonly AnyReply[] }) => {},
    /** Carries out the effects of the latest step. */
    carryOut: (_: unknown, _params: { readonly effects: readonly Effect[] }) => {},
  },
  guards: {
    at: ({ context }, { phase }: { readonly phase: Phase }) => phaseIs(context, phase),
    left: ({ context }, { phase }: { readonly phase: Phase }) => !phaseIs(context, phase),
  },
});

function phaseIs(context: RaftContext, phase: Phase): boolean {
  return context.node !== undefined && phaseOf(context.node) === phase;
}

const start = s.assign(({ context, event }) => {
  const { self, settings, seed } = context;
  const { found, nowMs } = event as Extract<RaftEvent, { type: 'storage.opened' }>;
  const { hardState, configuration, snapshot, entries } = found;
  const stored = { hardState, configuration, log: LogView.from(snapshot, entries) };
  return steppedTo(startNode({ self, settings, seed, stored, nowMs }));
});

const step = s.assign(({ context: { node }, event }) =>
  node === undefined ? { effects: [] } : steppedTo(stepNode(node, event as Input)),
);

function steppedTo({ node, effects }: Stepped): Pick<RaftContext, 'node' | 'effects'> {
  return { node, effects };
}

const carryOut = {
  type: 'carryOut',
  params: ({ context }: { context: RaftContext }) => ({ effects: context.effects }),
} as const;

/** Refuses requests that arrive while there is no node. */
const turnAway = {
  type: 'turnAway',
  params: ({ event }: { event: RaftEvent }) => ({ replies: repliesIn(event) }),
} as const;

function repliesIn(event: RaftEvent): readonly AnyReply[] {
  if (event.type === 'proposals.submitted') return event.proposals.map((one) => one.reply);
  return 'reply' in event && event.reply !== undefined ? [event.reply] : [];
}

const accept = {
  type: 'stream.accept',
  params: ({ event }: { event: RaftEvent }) => ({
    stream: (event as Extract<RaftEvent, { type: 'raft.accepted' }>).stream,
  }),
} as const;

/** Refuses peers while there is no node. They retry later. */
const refuseStream = { ...accept, type: 'stream.refuse' } as const;

/** Without a node, later inputs have no effect. */
const dropNode = s.assign({ node: undefined, effects: [] });

const report = {
  type: 'report.unreadable',
  params: ({ event }: { event: RaftEvent }) => ({
    error: (event as Extract<RaftEvent, { type: 'storage.unreadable' }>).error,
  }),
} as const;

const left = (phase: Phase) =>
  ({ guard: { type: 'left', params: { phase } }, target: '#raft.serving.turning' }) as const;
const at = (phase: Phase, target: string) =>
  ({ guard: { type: 'at', params: { phase } }, target }) as const;

export const raftMachine = s.createMachine({
  id: 'raft',
  description:
    'Agrees with the other servers of the datacenter on a leader and on the order of all writes.',
  context: ({ input }) => ({ ...input, node: undefined, effects: [] }),
  initial: 'opening',
  states: {
    opening: {
      description: 'It reads its log and its newest snapshot from the disk.',
      entry: 'storage.open',
      on: {
        'storage.opened': { target: 'serving', actions: [start, carryOut] },
        'storage.unreadable': { target: 'failed', actions: report },
        shutdown: 'closing',
        'raft.accepted': { actions: refuseStream },
        '*': { actions: turnAway },
      },
    },
    serving: {
      description: 'It takes part in raft, in the role that the inner state shows.',
      initial: 'turning',
      on: {
        'raft.accepted': { actions: accept },
        shutdown: 'closing',
        '*': { actions: [step, carryOut] },
      },
      states: {
        turning: {
          description: 'Its role has changed, and it passes on to the state of the new one.',
          always: [
            at('unconfigured', 'unconfigured'),
            at('outsider', 'outsider'),
            at('follower', 'follower'),
            at('installing', 'installing'),
            at('canvassing', 'canvassing'),
            at('candidate', 'candidate'),
            at('establishing', 'leader.establishing'),
            at('leading', 'leader.leading'),
            at('transferring', 'leader.transferring'),
            at('leading-hung', 'leader.hung'),
            at('hung', 'hung'),
            at('stalled', 'stalled'),
            at('superseded', 'superseded'),
          ],
        },
        unconfigured: {
          description:
            'It knows no servers yet, and waits for a leader or for the first list of servers.',
          always: left('unconfigured'),
        },
        outsider: {
          description:
            'It is not in the newest list of servers, so it follows the leader and does not stand for election once that list is committed.',
          always: left('outsider'),
        },
        follower: {
          description:
            'It stores the entries that the leader sends, and seeks an election if the leader falls silent.',
          always: left('follower'),
        },
        installing: {
          description: 'It replaces its state with a snapshot.',
          always: left('installing'),
        },
        canvassing: {
          description: 'It asks which servers would vote for it, without beginning a new term.',
          tags: 'trouble',
          always: left('canvassing'),
        },
        candidate: {
          description: 'It has begun a new term, and asks the other servers for their votes.',
          tags: 'trouble',
          always: left('candidate'),
        },
        leader: {
          description: 'It has won the election of this term.',
          initial: 'establishing',
          states: {
            establishing: {
              description: 'It waits until a majority has stored the first entry of its term.',
              always: left('establishing'),
            },
            leading: {
              description: 'It accepts writes, and replicates them to the other servers.',
              always: left('leading'),
            },
            transferring: {
              description: 'It hands the leadership to another server, and refuses new work.',
              always: left('transferring'),
            },
            hung: {
              description:
                'Its disk does not finish a write, so it hands over as soon as the other servers can commit without it.',
              tags: 'trouble',
              always: left('leading-hung'),
            },
          },
        },
        hung: {
          description:
            'Its disk does not finish a write, so it does not stand for election until the write ends.',
          tags: 'trouble',
          always: left('hung'),
        },
        stalled: {
          description: 'The disk rejects writes, so it promises nothing until they succeed again.',
          tags: 'trouble',
          always: left('stalled'),
        },
        superseded: {
          description:
            'Other servers were recovered without it, so it keeps its log and takes part in nothing.',
          tags: 'trouble',
        },
      },
    },
    failed: {
      description: 'Its files could not be read, so it refuses all requests.',
      tags: 'trouble',
      on: {
        shutdown: 'closing',
        'raft.accepted': { actions: refuseStream },
        '*': { actions: turnAway },
      },
    },
    closing: {
      description: 'It writes what is left to the disk, and closes its files.',
      entry: [dropNode, 'storage.close'],
      on: {
        'storage.closed': 'stopped',
        'raft.accepted': { actions: refuseStream },
        '*': { actions: turnAway },
      },
    },
    stopped: {
      description: 'Its files are closed, and it has ended.',
      type: 'final',
    },
  },
  options: { maxIterations: 1000 },
});
