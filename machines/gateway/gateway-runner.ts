/**
 * Runs the gateway of `mobius start` in its child process, from the agent's first order to the last
 * connection. `own-gateway` in the agent is the other side.
 */

import { fromCallback, setup } from 'xstate';
import type { Message } from '../messages.ts';

export type GatewayRunnerEvent =
  | Message<'gateway.prepare' | 'gateway.wanted' | 'gateway.stop' | 'line.changed'>
  | { readonly type: 'listeners.opened' }
  /** The gateway's supervisor has ended: in order, or with the `reason` why it has given up. */
  | { readonly type: 'gateway.ended'; readonly reason: string | null }
  | { readonly type: 'shutdown' };

const s = setup({
  types: { events: {} as GatewayRunnerEvent },
  actors: {
    /** Runs the gateway's supervisor by the order that was kept last. */
    gateway: fromCallback(() => {}),
  },
  actions: {
    keep: (_, _params: Message<'gateway.wanted'>) => {},
    reportListening: () => {},
    /** Makes the gateway ping its resting tunnels. */
    probe: () => {},
    /** Lets the gateway close its connections; `gateway.ended` follows. */
    drain: () => {},
    /** Tells the agent, and throws, so that the supervisor starts this actor again. */
    fail: (_, _params: { readonly reason: string | null }) => {},
  },
});

const keep = {
  type: 'keep',
  params: ({ event }: { readonly event: Message<'gateway.wanted'> }) => event,
} as const;

export const gatewayRunnerMachine = s.createMachine({
  id: 'gateway-runner',
  description: 'Runs the gateway of a node in a child process, as the agent orders.',
  options: { maxIterations: 1000 },
  initial: 'waiting',
  states: {
    waiting: {
      description: 'The process is ready, and waits for the settings of the gateway.',
      on: {
        'gateway.prepare': {},
        'gateway.wanted': { target: 'running', actions: keep },
        'gateway.stop': 'stopped',
        shutdown: 'stopped',
      },
    },
    running: {
      description: 'The gateway runs, with the certificates and members that the agent last sent.',
      invoke: { src: 'gateway' },
      on: {
        'gateway.wanted': { actions: keep },
        'gateway.ended': { actions: { type: 'fail', params: ({ event }) => event } },
      },
      initial: 'opening',
      states: {
        opening: {
          description: 'The gateway does not listen yet.',
          on: { 'listeners.opened': 'open', 'gateway.stop': 'draining', shutdown: 'draining' },
        },
        open: {
          description: 'The gateway listens.',
          entry: 'reportListening',
          on: {
            // The agent's actor may have been restarted, and then knows no state.
            'gateway.prepare': { actions: 'reportListening' },
            'line.changed': { actions: 'probe' },
            'gateway.stop': 'draining',
            shutdown: 'draining',
          },
        },
        draining: {
          description: 'The agent stops, and the open connections have a second to finish.',
          entry: 'drain',
          on: { 'gateway.ended': '#gateway-runner.stopped' },
        },
      },
    },
    stopped: { description: 'The gateway has stopped with its agent.', type: 'final' },
  },
});
