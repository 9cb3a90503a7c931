/**
 * Keeps one lane open: a further connection beside a tunnel, whose bytes another core encrypts. An
 * overloaded gateway asks for lanes, and both ends then have one such chart for each.
 *
 * A lane has no admission of its own, so it is connected only while its tunnel is admitted. The end
 * that has dialed the tunnel also dials the lane.
 */

import { setup } from 'xstate';
import { doubledPauseMs, MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';

const RETRY_FIRST_MS = 250;
const RETRY_MAX_MS = 4 * SECOND_MS;
/** How long a lane gets new connections after the last overload. */
const WANTED_MS = 5 * MINUTE_MS;
const ASK_MS = 5 * SECOND_MS;

export type LaneEvent =
  | { readonly type: 'lane.wanted' }
  | { readonly type: 'lane.heard' }
  /** The lane's dial has failed, or its connection is silent or closed. */
  | { readonly type: 'lane.lost' }
  | { readonly type: 'lane.idle' }
  | { readonly type: 'tunnel.admitted' }
  | { readonly type: 'tunnel.closed' }
  | { readonly type: 'close'; readonly reason: string };

export interface LaneInput {
  readonly side: 'dialer' | 'acceptor';
}

interface LaneContext extends LaneInput {
  /** Failures in a row. */
  readonly failures: number;
}

const s = setup({
  types: { context: {} as LaneContext, events: {} as LaneEvent, input: {} as LaneInput },
  actions: {
    /** Answered by `lane.heard` or `lane.lost`. */
    dial: () => {},
    /** Closes the lane's connection. What it has carried waits for the next one. */
    detach: () => {},
    /** Answered by `lane.idle` if the lane carries nothing. */
    askIdle: () => {},
    close: (_, _params: { readonly reason: string }) => {},
  },
  guards: { dials: ({ context }) => context.side === 'dialer' },
  delays: {
    retry: ({ context }) => doubledPauseMs(context.failures, RETRY_FIRST_MS, RETRY_MAX_MS),
    wanted: WANTED_MS,
    ask: ASK_MS,
  },
});

const countFailure = s.assign(({ context }) => ({ failures: context.failures + 1 }));
const forgetFailures = s.assign({ failures: 0 });

export const laneMachine = s.createMachine({
  id: 'lane',
  description:
    'Keeps a further connection beside a tunnel, so that another core can carry traffic.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({ ...input, failures: 0 }),
  initial: 'running',
  states: {
    running: {
      description: 'The lane is wanted, or still carries connections.',
      type: 'parallel',
      on: {
        close: {
          target: 'ended',
          actions: { type: 'close', params: ({ event }) => ({ reason: event.reason }) },
        },
      },
      states: {
        connection: {
          description: "Follows the lane's own connection to the other gateway.",
          initial: 'down',
          states: {
            down: {
              description: 'The tunnel is admitted, but the lane does not answer.',
              tags: 'trouble',
              on: { 'lane.heard': 'up', 'tunnel.closed': 'suspended' },
              initial: 'waiting',
              states: {
                waiting: {
                  description: 'Waits until the other gateway dials the lane.',
                  always: { guard: 'dials', target: 'dialing' },
                },
                dialing: {
                  description: 'Connects to the address of the tunnel.',
                  entry: 'dial',
                  on: { 'lane.lost': 'pausing' },
                },
                pausing: {
                  description: 'Waits before the next dial, up to four seconds.',
                  entry: countFailure,
                  after: { retry: 'dialing' },
                  on: { 'tunnel.admitted': 'dialing' },
                },
              },
            },
            up: {
              description: 'The lane answers.',
              entry: forgetFailures,
              on: {
                'lane.lost': [{ guard: 'dials', target: 'down.pausing' }, { target: 'down' }],
                'tunnel.closed': 'suspended',
              },
            },
            suspended: {
              description: 'No tunnel is admitted, so the lane may carry no byte until one is.',
              entry: 'detach',
              on: { 'tunnel.admitted': 'down', 'lane.heard': { actions: 'detach' } },
            },
          },
        },
        demand: {
          description: 'Decides whether the lane gets new connections.',
          initial: 'wanted',
          on: { 'lane.wanted': '.wanted' },
          states: {
            wanted: {
              description: 'One of the two gateways was overloaded within the last five minutes.',
              after: { wanted: 'draining' },
            },
            draining: {
              description: 'The lane gets no new connections, and ends after its last one.',
              tags: 'routine',
              after: { ask: { target: 'draining', reenter: true, actions: 'askIdle' } },
              on: {
                'lane.idle': {
                  target: '#lane.ended',
                  actions: { type: 'close', params: { reason: 'it is no longer needed' } },
                },
              },
            },
          },
        },
      },
    },
    ended: { description: 'The lane is closed.', type: 'final' },
  },
});
