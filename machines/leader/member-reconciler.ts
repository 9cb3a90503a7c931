/**
 * Keeps the catalog and the raft configuration in line with the LAN pool: a duty of the leader. It
 * runs a pass at each change of the pool and, since former leaders may have missed changes, once at
 * its start and every minute. One pass runs at a time; changes during a pass cause another.
 * In a large pool, the pass for a change of clients visits only those.
 */

import { assign, fromPromise, setup } from 'xstate';
import type { MembersView } from '../../src/model/cluster/member.ts';
import type { Message } from '../messages.ts';

/** Consul's full reconcile interval. */
export const FULL_PASS_MS = 60_000;
/** Pause after a failed pass. */
const RETRY_PAUSE_MS = 1_000;
/**
 * A node that is missing in gossip counts as gone only this long after an election or a restart of
 * the pool. When all servers were restarted, agents find them within a few attempts, one every 30
 * s. (Consul does not wait, and invalidates the sessions of nodes that are about to return.)
 */
export const GATHERING_MS = 300_000;

export type ReconcilerEvent = Message<'lan-members.changed'>;

/** The result of a pass. */
export interface Reconciled {
  readonly view: MembersView;
  readonly gathered: boolean;
  /** When the latest pass over all members began, on the monotonic clock. */
  readonly fullMs: number;
}

/** The input of a pass. */
export interface ReconcilePass {
  readonly view: MembersView | undefined;
  /** Whether the pool had time to become complete: nodes missing in it are gone. */
  readonly gathered: boolean;
  /** Of the latest pass that has succeeded. */
  readonly last: Reconciled | undefined;
}

export interface ReconcilerContext extends ReconcilePass {
  /** The pool has changed since the latest pass began. */
  readonly dirty: boolean;
}

const s = setup({
  types: { context: {} as ReconcilerContext, events: {} as ReconcilerEvent },
  actors: {
    pass: fromPromise<Reconciled | undefined, ReconcilePass>(async () => undefined),
  },
  actions: { announceFailure: (_, _params: { readonly error: unknown }) => {} },
  guards: {
    dirty: ({ context }) => context.dirty,
    /** The pool was restarted and is still empty: the versions of its views have started again. */
    ofNewPool: ({ context, event }) => event.view.version <= (context.view?.version ?? 0),
  },
  delays: { fullPass: FULL_PASS_MS, retryPause: RETRY_PAUSE_MS, gathering: GATHERING_MS },
});

const noteMembers = s.assign(({ event }) => ({ view: event.view, dirty: true }));
const gatherAgain = s.assign({ gathered: false });
const noteGathered = s.assign({ gathered: true, dirty: true });
const beginPass = s.assign({ dirty: false });

export const memberReconcilerMachine = s.createMachine({
  id: 'member-reconciler',
  description:
    'Keeps the nodes of the catalog and the servers of the Raft group equal to the members of the LAN gossip pool.',
  context: { view: undefined, dirty: false, gathered: false, last: undefined },
  initial: 'uninformed',
  options: { maxIterations: 1000 },
  states: {
    /** Waits for the latest view of the pool, which is sent to every duty that starts. */
    uninformed: {
      description: 'Waits for the first list of members, without which nothing may be removed.',
      on: { 'lan-members.changed': { target: 'informed', actions: noteMembers } },
    },
    informed: {
      description: 'Knows the members, and takes a missing node for gone only after five minutes.',
      initial: 'reconciling',
      after: { gathering: { actions: noteGathered } },
      on: {
        'lan-members.changed': [
          {
            guard: 'ofNewPool',
            target: 'informed',
            reenter: true,
            actions: [noteMembers, gatherAgain],
          },
          { actions: noteMembers },
        ],
      },
      states: {
        reconciling: {
          description:
            'Compares the members with the catalog and the Raft group, and writes the differences.',
          entry: beginPass,
          invoke: {
            src: 'pass',
            input: ({ context: { view, gathered, last } }) => ({ view, gathered, last }),
            onDone: { target: 'idle', actions: assign({ last: ({ event }) => event.output }) },
            onError: {
              target: 'pausing',
              actions: { type: 'announceFailure', params: ({ event }) => ({ error: event.error }) },
            },
          },
        },
        idle: {
          description: 'Waits for a change of the members, or for a minute.',
          always: { guard: 'dirty', target: 'reconciling' },
          after: { fullPass: 'reconciling' },
        },
        pausing: {
          description: 'The comparison has failed, and is repeated in a second.',
          tags: 'trouble',
          after: { retryPause: 'reconciling' },
        },
      },
    },
  },
});
