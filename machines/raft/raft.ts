/**
 * The raft node as a statechart, and the specification of its roles.
 *
 * The algorithm (`step.ts`) is a pure function of node and input. The chart runs it on every input,
 * and passes its effects to the actor as one list. The algorithm also reports each change of role
 * with its cause, and the region `role` follows these changes one by one, each along its arrow. A
 * change without an arrow is a bug: it fails the model test and the simulation, and a running server
 * logs it and goes on. The other regions show what is independent of the role.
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
import type { Role, RoleCause, RoleChange } from './role-changes.ts';
import { diskState, leaderPhase, logState, membershipState, roleOf } from './standing.ts';
import { type Stepped, startNode, stepNode } from './step.ts';
import { NO_ROLE_CHANGES } from './step-base.ts';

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
  /** The changes of role of the latest step that the chart has not followed yet. */
  readonly roleChanges: readonly RoleChange[];
  /** The cause of the latest change of role. */
  readonly roleCause: RoleCause | undefined;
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
    /** The algorithm has made a change of role for which the chart has no arrow. */
    'report.unspecified': (_: unknown, _params: RoleChange) => {},
    /** Refuses the requests: this node is not the leader. */
    turnAway: (_: unknown, _params: { readonly replies: readonly AnyReply[] }) => {},
    /** Carries out the effects of the latest step. */
    carryOut: (_: unknown, _params: { readonly effects: readonly Effect[] }) => {},
  },
  guards: {
    roleChangesBy: ({ context }, { cause, to }: RoleChange) =>
      context.roleChanges[0]?.to === to && context.roleChanges[0].cause === cause,
    roleChangesTo: ({ context }, { to }: RoleChange) => context.roleChanges[0]?.to === to,
    /** The phase is that of the newest leadership, so it waits for the changes of role. */
    leaderIs: ({ context: { node, roleChanges } }, phase: ReturnType<typeof leaderPhase>) =>
      roleChanges.length === 0 && node !== undefined && leaderPhase(node) === phase,
    diskIs: ({ context: { node } }, state: ReturnType<typeof diskState>) =>
      node !== undefined && diskState(node) === state,
    diskIsNot: ({ context: { node } }, state: ReturnType<typeof diskState>) =>
      node !== undefined && diskState(node) !== state,
    logIs: ({ context: { node } }, state: ReturnType<typeof logState>) =>
      node !== undefined && logState(node) === state,
    membershipIs: ({ context: { node } }, state: ReturnType<typeof membershipState>) =>
      node !== undefined && membershipState(node) === state,
    isSuperseded: ({ context: { node } }) => node?.supersededBy !== undefined,
    isUnlisted: ({ context: { node } }) => node !== undefined && membershipState(node) !== 'member',
  },
});

const start = s.assign(({ context, event }) => {
  const { self, settings, seed } = context;
  const { found, nowMs } = event as Extract<RaftEvent, { type: 'storage.opened' }>;
  const { hardState, configuration, snapshot, entries } = found;
  const stored = { hardState, configuration, log: LogView.from(snapshot, entries) };
  return steppedTo('follower', startNode({ self, settings, seed, stored, nowMs }));
});

const step = s.assign(({ context: { node }, event }) =>
  node === undefined ? { effects: [] } : steppedTo(roleOf(node), stepNode(node, event as Input)),
);

/** A change of role that the algorithm has not reported is added, without a cause. */
function steppedTo(before: Role, { node, effects, roleChanges }: Stepped): Partial<RaftContext> {
  const to = roleOf(node);
  const isReported = to === (roleChanges.at(-1)?.to ?? before);
  return { node, effects, roleChanges: isReported ? roleChanges : [...roleChanges, { to }] };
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

const followChange = s.assign(({ context: { roleChanges } }) => ({
  roleChanges: roleChanges.slice(1),
  roleCause: roleChanges[0]?.cause,
}));

/** An arrow of the region `role`: the algorithm may make this change for this cause. */
const arrow = (cause: RoleCause, to: Role) =>
  ({
    guard: { type: 'roleChangesBy', params: { cause, to } },
    target: to,
    actions: followChange,
    meta: { cause },
  }) as const;

/** Takes a change that no arrow allows, so that the chart goes on showing the true role. */
const unspecified = (to: Role) =>
  ({
    guard: { type: 'roleChangesTo', params: { to } },
    target: `.${to}`,
    actions: [
      {
        type: 'report.unspecified',
        params: ({ context }: { context: RaftContext }) => context.roleChanges[0] ?? { to },
      },
      followChange,
    ],
    meta: { cause: 'a change that this chart lacks', isBug: true },
  }) as const;

/** An arrow of another region, which is taken when the node has reached the state `target`. */
const reached = <const Guard extends string, const State extends string>(
  cause: string,
  type: Guard,
  target: State,
) => ({ guard: { type, params: target }, target, meta: { cause } }) as const;

const role = s.createStateConfig({
  description: 'Its role in the current term, as in figure 4 of the Raft paper.',
  initial: 'follower',
  always: [
    unspecified('follower'),
    unspecified('preCandidate'),
    unspecified('candidate'),
    unspecified('leader'),
  ],
  states: {
    follower: {
      description: 'It stores the entries that the leader sends.',
      always: [
        arrow('election timeout', 'preCandidate'),
        arrow("leader's process is gone", 'preCandidate'),
        arrow('leader hands over', 'candidate'),
        arrow('election timeout, pre-vote off', 'candidate'),
      ],
    },
    preCandidate: {
      description: 'It asks which servers would vote for it, without beginning a new term.',
      tags: 'trouble',
      always: [
        arrow('majority of pre-votes', 'candidate'),
        {
          ...arrow('majority of votes', 'leader'),
          description: 'The votes for its last candidacy have arrived after the election timeout.',
        },
        arrow('election timeout', 'preCandidate'),
        arrow('saw a higher term', 'follower'),
        arrow('heard from the leader', 'follower'),
        arrow('superseded', 'follower'),
        arrow('disk failed', 'follower'),
      ],
    },
    candidate: {
      description: 'It has begun a new term, and asks the other servers for their votes.',
      tags: 'trouble',
      always: [
        arrow('majority of votes', 'leader'),
        arrow('election timeout', 'preCandidate'),
        arrow('election timeout, pre-vote off', 'candidate'),
        arrow('saw a higher term', 'follower'),
        arrow('heard from the leader', 'follower'),
        arrow('superseded', 'follower'),
        arrow('disk failed', 'follower'),
      ],
    },
    leader: {
      description: 'It has won the election of this term.',
      always: [
        arrow('saw a higher term', 'follower'),
        arrow('lost the majority', 'follower'),
        arrow('no longer a voter', 'follower'),
        arrow('superseded', 'follower'),
        arrow('disk failed', 'follower'),
        arrow('disk hangs', 'follower'),
      ],
      initial: 'establishing',
      states: {
        establishing: {
          description: 'It waits until a majority has stored the first entry of its term.',
          always: [
            reached('first entry committed', 'leaderIs', 'leading'),
            reached('transfer begun', 'leaderIs', 'transferring'),
          ],
        },
        leading: {
          description: 'It accepts writes, and replicates them to the other servers.',
          always: reached('transfer begun', 'leaderIs', 'transferring'),
        },
        transferring: {
          description: 'It hands the leadership to another server, and refuses new work.',
          always: [
            reached('transfer given up', 'leaderIs', 'leading'),
            reached('transfer given up', 'leaderIs', 'establishing'),
          ],
        },
      },
    },
  },
});

const disk = s.createStateConfig({
  description: 'Whether its disk stores what it promises.',
  initial: 'ready',
  states: {
    ready: {
      description: 'The disk finishes its writes.',
      always: [
        reached('write overdue', 'diskIs', 'hung'),
        reached('write failed', 'diskIs', 'failing'),
      ],
    },
    hung: {
      description:
        'A write does not finish, so it does not stand for election, and as the leader it hands over.',
      tags: 'trouble',
      always: [
        reached('write done', 'diskIs', 'ready'),
        reached('write failed', 'diskIs', 'failing'),
      ],
    },
    failing: {
      description: 'The disk rejects writes, so it promises nothing until they succeed again.',
      tags: 'trouble',
      always: {
        guard: { type: 'diskIsNot', params: 'failing' },
        target: 'ready',
        meta: { cause: 'write done' },
      },
    },
  },
});

const log = s.createStateConfig({
  description: 'Whether its log grows by entries, or is being replaced.',
  initial: 'appending',
  states: {
    appending: {
      description: 'New entries are added to the end of the log.',
      always: reached('snapshot arrives', 'logIs', 'installing'),
    },
    installing: {
      description: 'It replaces its log and its state with a snapshot.',
      always: reached('done or refused', 'logIs', 'appending'),
    },
  },
});

const supersede = {
  guard: 'isSuperseded',
  target: 'superseded',
  meta: { cause: 'later era' },
} as const;

const membership = s.createStateConfig({
  description: 'Whether the newest list of servers in its log names it.',
  initial: 'unconfigured',
  states: {
    unconfigured: {
      description: 'It knows no servers yet, and waits for a leader or for the first list.',
      always: [
        reached('listed', 'membershipIs', 'member'),
        reached('not listed', 'membershipIs', 'outsider'),
      ],
    },
    member: {
      description: 'It is in the newest list of servers.',
      always: [supersede, { guard: 'isUnlisted', target: 'outsider', meta: { cause: 'removed' } }],
    },
    outsider: {
      description:
        'It is not in the newest list, and does not stand for election once that list is committed.',
      always: [supersede, reached('added', 'membershipIs', 'member')],
    },
    superseded: {
      description:
        'Other servers were recovered without it, so it keeps its log and takes part in nothing.',
      tags: 'trouble',
    },
  },
});

export const raftMachine = s.createMachine({
  id: 'raft',
  description:
    'Agrees with the other servers of the datacenter on a leader and on the order of all writes.',
  meta: { focus: 'serving' },
  context: ({ input }) => ({
    ...input,
    node: undefined,
    effects: [],
    roleChanges: NO_ROLE_CHANGES,
    roleCause: undefined,
  }),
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
      description: 'It takes part in raft.',
      type: 'parallel',
      on: {
        'raft.accepted': { actions: accept },
        shutdown: 'closing',
        '*': { actions: [step, carryOut] },
      },
      states: { role, disk, log, membership },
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
