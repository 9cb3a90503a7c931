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

import { type AnyActorLogic, fromCallback, fromPromise, setup } from 'xstate';
import type { Message } from '../messages.ts';

/** Pause after a failed barrier before the next one, while still leading. */
const BARRIER_PAUSE_MS = 1000;
/** Pause before the duties are started again after their supervisor has given up. */
export const DUTIES_PAUSE_MS = 10_000;

/** The longest that the duties wait for this node's own gateway. */
const GATEWAY_MS_MAX = 200;

interface LeaderDutiesInput {
  /** Whether `start` runs a gateway beside this server. */
  readonly hasGateway: boolean;
}

export type LeaderDutiesEvent = Message<'leadership.gained' | 'leadership.lost' | 'primary.moved'>;

const s = setup({
  types: {
    context: {} as LeaderDutiesInput,
    events: {} as LeaderDutiesEvent,
    input: {} as LeaderDutiesInput | undefined,
  },
  actors: {
    /** Resolves when everything committed before is applied here. */
    barrier: fromPromise<void>(async () => {}),
    /** Resolves as soon as the gateway is not about to listen. */
    gatewayOpened: fromPromise<void>(async () => {}),
    /** Supervises the duties of the datacenter's present role. Fails when it gives up. */
    supervisor: fromCallback(() => {}) as AnyActorLogic,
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
  guards: { lacksGateway: ({ context }) => !context.hasGateway },
  delays: {
    barrierPause: BARRIER_PAUSE_MS,
    dutiesPause: DUTIES_PAUSE_MS,
    gatewayLimit: GATEWAY_MS_MAX,
  },
});

export const leaderDutiesMachine = s.createMachine({
  id: 'leader-duties',
  description: 'Runs the work that a server does only while it is the leader of its datacenter.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({ hasGateway: input?.hasGateway ?? false }),
  // Reads and session timers still run if an earlier actor failed while leading.
  entry: 'stopServing',
  initial: 'following',
  on: {
    'leadership.gained': '.preparing',
    'leadership.lost': '.following',
  },
  states: {
    following: {
      description: 'This server does not lead, so no duty runs.',
    },
    preparing: {
      description:
        'It was elected, and waits until its store has all that earlier leaders committed.',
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
    pausing: {
      description: 'The wait for the store has failed, and is repeated after a pause.',
      tags: 'trouble',
      after: { barrierPause: 'preparing' },
    },
    leading: {
      description: 'It answers consistent reads, and runs the timers of sessions.',
      entry: ['startServing', 'announceLeader'],
      exit: ['stopServing', 'announceLoss'],
      on: { 'primary.moved': '.changing' },
      initial: 'awaitingGateway',
      states: {
        awaitingGateway: {
          description:
            'After a restart the gateway of this node opens first, because many duties call through it.',
          always: { guard: 'lacksGateway', target: 'working' },
          invoke: { src: 'gatewayOpened', onDone: 'working' },
          after: { gatewayLimit: 'working' },
        },
        changing: {
          description:
            'The primary has moved, so the duties are stopped until the store is current.',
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
        hesitating: {
          description:
            'The wait for the store after a move has failed, and is repeated after a pause.',
          after: { barrierPause: 'changing' },
        },
        working: {
          description: 'The duties run under their supervisor.',
          invoke: {
            src: 'supervisor',
            id: 'duties',
            onError: {
              target: 'resting',
              actions: {
                type: 'announceGivenUp',
                params: ({ event }) => ({ error: event.error }),
              },
            },
          },
        },
        resting: {
          description: 'The duties have failed too often, and all start again after a pause.',
          tags: 'trouble',
          after: { dutiesPause: 'working' },
        },
      },
    },
  },
});
