/**
 * Follows the membership record on every node that `start` has set up. The record lists the nodes of
 * the datacenter with their keys, and the expelled nodes of the federation.
 *
 * The region `record` waits for a change of it, stores new expulsions, and enrols this node if it is
 * not listed. A server reads its own store. A client agent waits at one server, which may be the
 * expelled one and never learn of that. So it also asks another server after each quiet wait, and
 * all servers when gossip reports a change of one. The region `gossip` tells the pools which nodes
 * to keep out.
 */

import { fromPromise, setup } from 'xstate';
import { doubledPauseMs, MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import { type MembersView, serverMembers } from '../../src/model/cluster/member.ts';
import type { Expulsion } from '../../src/model/federation/membership.ts';
import { outputOf, type Settled } from '../invoked.ts';
import type { Message } from '../messages.ts';
import type { Barred } from '../routes/gossip.ts';

const WAIT_MS = MINUTE_MS;
/** A server whose enrolment has not reached its store in this time enrols again. */
const ENROLMENT_WAIT_MS = 2 * SECOND_MS;
/** Limits the work while the record changes all the time. */
const REST_MS = 20;
const CATCH_UP_MS = 2 * SECOND_MS;
const RETRY_FIRST_MS = 100;
const RETRY_MOST_MS = 5 * SECOND_MS;

/** What the record says, compared with what this node has. */
export interface Finding {
  readonly index: number;
  /** Whether the record lists this node with its key. */
  readonly isListed: boolean;
  /** The expulsions that the node's directory lacks. */
  readonly added: readonly Expulsion[];
  /** Whether the server that has answered knows a leader. */
  readonly hasLeader: boolean;
}

export interface Wait {
  readonly index: number;
  readonly waitMs: number;
}

export interface Poll {
  readonly servers: 'one' | 'all';
  /** The answer of the server at which the node has waited, if it gave one. */
  readonly first: Finding | null;
}

export interface Exclusion {
  readonly barred: Barred;
  /** The members must be listed, but the store has not applied its log yet. */
  readonly awaitsStore: boolean;
}

export interface MembershipInput {
  readonly role: 'server' | 'client';
}

export interface MembershipContext extends MembershipInput {
  /** The index of the last finding that was acted on. */
  readonly index: number;
  readonly finding: Finding | null;
  readonly failures: number;
  /** Each server in gossip with its status, and whether one has changed since the last poll of all. */
  readonly servers: readonly string[];
  readonly hasServerChanged: boolean;
  /** What the pools were last told. */
  readonly told: Exclusion | null;
}

type MembershipEvent =
  | Message<'lan-members.changed' | 'lan-keys.changed' | 'raft.changed'>
  | { readonly type: 'expulsions.saved' };

const unbound = () => Promise.reject(new Error('no record to read'));

const s = setup({
  types: {
    context: {} as MembershipContext,
    events: {} as MembershipEvent | Settled,
    input: {} as MembershipInput,
  },
  actors: {
    /** Resolves when the record's index is above `index`, or after `waitMs`. */
    wait: fromPromise<Finding, Wait>(unbound),
    /** Asks servers directly, and resolves with the sum of all answers. */
    poll: fromPromise<Finding, Poll>(unbound),
    /** Stores the expulsions, and closes the connections to expelled servers. */
    save: fromPromise<void, readonly Expulsion[]>(async () => {}),
    enrol: fromPromise<void>(async () => {}),
    /** Resolves as soon as the nodes to keep out differ from the input. */
    nextExclusion: fromPromise<Exclusion, Exclusion | null>(unbound),
  },
  actions: {
    bar: (_, _params: Barred) => {},
    announceFailure: (_, _params: { readonly error: unknown; readonly failures: number }) => {},
  },
  guards: {
    isConclusive: ({ context: { role, index }, event }) => {
      const found = outputOf<Finding>(event);
      return role === 'server' || (found.hasLeader && index > 0 && found.index > index);
    },
    mustAskAll: ({ context }) => context.role === 'client' && context.hasServerChanged,
    hasNewExpulsions: ({ context }) => (context.finding?.added.length ?? 0) > 0,
    isUnlisted: ({ context }) => context.finding?.isListed === false,
    awaitsStore: ({ context }) => context.told?.awaitsStore === true,
  },
  delays: {
    rest: REST_MS,
    catchUp: CATCH_UP_MS,
    backoff: ({ context }) => doubledPauseMs(context.failures, RETRY_FIRST_MS, RETRY_MOST_MS),
  },
});

function waitOf({ role, index, finding }: MembershipContext): Wait {
  const awaitsEnrolment = role === 'server' && finding?.isListed === false;
  return { index, waitMs: awaitsEnrolment ? ENROLMENT_WAIT_MS : WAIT_MS };
}

function pollOf({ finding }: MembershipContext): Poll {
  return { servers: finding?.hasLeader ? 'one' : 'all', first: finding };
}

function serversIn(view: MembersView): readonly string[] {
  return serverMembers(view).map(({ name, status, tags }) => `${name} ${tags.id} ${status}`);
}

const noteServers = s.assign(({ context, event }) => {
  if (event.type !== 'lan-members.changed') return {};
  const servers = serversIn(event.view);
  const hasChanged = context.servers.some((former) => !servers.includes(former));
  return { servers, hasServerChanged: context.hasServerChanged || hasChanged };
});

const noteFinding = s.assign(({ event }) => ({ finding: outputOf<Finding>(event) }));
const takeServerChange = s.assign({ finding: null, hasServerChanged: false });
const noteSuccess = s.assign(({ context }) => ({
  index: context.finding?.index ?? 0,
  failures: 0,
}));

const noteSaved = s.assign(({ context: { finding } }) => ({
  finding: finding && { ...finding, added: [] },
}));

/** The next wait begins at index 0, because a store that was rebuilt has other indexes. */
const noteFailure = s.enqueueActions(({ context, event, enqueue }) => {
  const failures = context.failures + 1;
  enqueue.assign({ index: 0, failures });
  const { error } = event as { readonly error?: unknown };
  enqueue({ type: 'announceFailure', params: { error, failures } });
});

const tellPools = s.enqueueActions(({ event, enqueue }) => {
  const told = outputOf<Exclusion>(event);
  enqueue.assign({ told });
  enqueue({ type: 'bar', params: told.barred });
});

const failed = { target: 'backingOff', actions: noteFailure } as const;
const lookAgain = { target: 'watching', reenter: true } as const;

export const membershipMachine = s.createMachine({
  id: 'membership',
  description: 'Has this node listed as a member, and keeps expelled nodes away from it.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({
    ...input,
    index: 0,
    finding: null,
    failures: 0,
    servers: [],
    hasServerChanged: false,
    told: null,
  }),
  on: { 'lan-members.changed': { actions: noteServers } },
  type: 'parallel',
  states: {
    record: {
      description: 'Follows the list of members and expulsions that the servers keep.',
      initial: 'waiting',
      states: {
        waiting: {
          description: 'The node waits for a change of the membership record.',
          tags: 'routine',
          always: { guard: 'mustAskAll', target: 'polling', actions: takeServerChange },
          invoke: {
            id: 'wait',
            src: 'wait',
            input: ({ context }) => waitOf(context),
            onDone: [
              { guard: 'isConclusive', target: 'comparing', actions: noteFinding },
              { target: 'polling', actions: noteFinding },
            ],
            onError: failed,
          },
        },
        polling: {
          description: 'The client agent asks other servers, because its own may be out of date.',
          tags: 'routine',
          invoke: {
            id: 'poll',
            src: 'poll',
            input: ({ context }) => pollOf(context),
            onDone: { target: 'comparing', actions: noteFinding },
            onError: failed,
          },
        },
        comparing: {
          description: 'The node decides what it must do about the record.',
          always: [
            { guard: 'hasNewExpulsions', target: 'saving' },
            { guard: 'isUnlisted', target: 'enrolling' },
            { target: 'resting' },
          ],
        },
        saving: {
          description: "New expulsions are being written to the node's directory.",
          invoke: {
            id: 'save',
            src: 'save',
            input: ({ context }) => context.finding?.added ?? [],
            onDone: {
              target: 'comparing',
              actions: [noteSaved, s.raise({ type: 'expulsions.saved' })],
            },
            onError: failed,
          },
        },
        enrolling: {
          description: 'The node asks the leader to list it with its key.',
          invoke: { id: 'enrol', src: 'enrol', onDone: 'resting', onError: failed },
        },
        resting: {
          description: 'The node has acted on the record, and pauses briefly.',
          tags: 'routine',
          entry: noteSuccess,
          after: { rest: 'waiting' },
        },
        backingOff: {
          description: 'A step has failed, and the node reads the record again after a pause.',
          tags: 'trouble',
          after: { backoff: 'waiting' },
        },
      },
    },
    gossip: {
      description: 'Tells the gossip pools which nodes to keep out.',
      initial: 'watching',
      states: {
        watching: {
          description: 'The pools know which nodes to keep out, and a change of that is awaited.',
          on: {
            'expulsions.saved': lookAgain,
            'lan-keys.changed': lookAgain,
            'raft.changed': lookAgain,
          },
          after: { catchUp: { guard: 'awaitsStore', ...lookAgain } },
          invoke: {
            id: 'nextExclusion',
            src: 'nextExclusion',
            input: ({ context }) => context.told,
            onDone: { target: 'told', actions: tellPools },
          },
        },
        told: {
          description:
            'The pools have just got the last change, and further changes are gathered briefly.',
          on: { 'expulsions.saved': 'watching' },
          after: { rest: 'watching' },
        },
      },
    },
  },
});
