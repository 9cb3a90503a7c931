/**
 * What this server does while it leads. After an election it waits for one barrier: then the store
 * contains everything that former leaders committed. From then on the server answers consistent
 * reads, session timers run, and the duties work: actors that run only on the leader.
 *
 * A supervisor restarts a duty that fails. If it gives up, all duties start again after a pause.
 * Reads and session timers continue during the pause. A failing duty never ends the leadership, nor
 * does a failed call to another datacenter.
 *
 * When the primary moves, the duties stop, and those of the new role start after another barrier.
 */

import { fromPromise, setup } from 'xstate';
import type { Message } from '../messages.ts';
import { supervisorMachine } from '../supervisor.ts';
import type { ChildSpec, SupervisorInput } from '../supervisor.types.ts';

/** Pause after a failed barrier before the next one, while still leading. */
const BARRIER_PAUSE_MS = 1000;
/** Pause before the duties are started again after their supervisor has given up. */
export const DUTIES_PAUSE_MS = 10_000;

export type LeaderDutiesEvent = Message<'leadership.gained' | 'leadership.lost' | 'primary.moved'>;

export interface LeaderDutiesInput {
  /** Those of the datacenter's present role, in order of start; stopped in reverse. */
  readonly duties: () => readonly ChildSpec[];
}

/** Repeated failures of the duties must be visible, but must not stop anything else. */
export function dutiesPlan(duties: readonly ChildSpec[]): SupervisorInput {
  return {
    children: duties,
    strategy: 'one-for-one',
    intensity: 10,
    periodMs: 60_000,
    backoffMs: [1000, 30_000],
  };
}

const s = setup({
  types: {
    context: {} as LeaderDutiesInput,
    events: {} as LeaderDutiesEvent,
    input: {} as LeaderDutiesInput,
  },
  actors: {
    /** Resolves when everything committed before is applied here. */
    barrier: fromPromise<void>(async () => {}),
    supervisor: supervisorMachine,
  },
  actions: {
    /** The store is current: allow consistent reads, and start the timers of all sessions. */
    startServing: () => {},
    /** Refuse consistent reads, and stop the timers of all sessions. */
    stopServing: () => {},
    /** Announces the leader in the log and in the LAN pool. */
    announceLeader: () => {},
    announceLoss: () => {},
    announceBarrierFailure: (_, _params: { readonly error: unknown }) => {},
    announceGivenUp: (_, _params: { readonly error: unknown }) => {},
  },
  delays: { barrierPause: BARRIER_PAUSE_MS, dutiesPause: DUTIES_PAUSE_MS },
});

export const leaderDutiesMachine = s.createMachine({
  id: 'leader-duties',
  options: { maxIterations: 1000 },
  context: ({ input }) => input,
  // Reads and session timers still run if an earlier actor failed while leading.
  entry: 'stopServing',
  initial: 'following',
  on: {
    'leadership.gained': '.preparing',
    'leadership.lost': '.following',
  },
  states: {
    following: {},
    preparing: {
      on: { 'primary.moved': { target: 'preparing', reenter: true } },
      invoke: {
        src: 'barrier',
        onDone: 'leading',
        onError: {
          target: 'pausing',
          actions: {
            type: 'announceBarrierFailure',
            params: ({ event }) => ({ error: event.error }),
          },
        },
      },
    },
    pausing: { after: { barrierPause: 'preparing' } },
    leading: {
      entry: ['startServing', 'announceLeader'],
      exit: ['stopServing', 'announceLoss'],
      on: { 'primary.moved': '.changing' },
      initial: 'working',
      states: {
        changing: {
          invoke: {
            src: 'barrier',
            onDone: 'working',
            onError: {
              target: 'hesitating',
              actions: {
                type: 'announceBarrierFailure',
                params: ({ event }) => ({ error: event.error }),
              },
            },
          },
        },
        hesitating: { after: { barrierPause: 'changing' } },
        working: {
          invoke: {
            src: 'supervisor',
            id: 'duties',
            input: ({ context }) => dutiesPlan(context.duties()),
            onError: {
              target: 'resting',
              actions: {
                type: 'announceGivenUp',
                params: ({ event }) => ({ error: event.error }),
              },
            },
          },
        },
        resting: { after: { dutiesPause: 'working' } },
      },
    },
  },
});
