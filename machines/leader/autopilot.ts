/**
 * Autopilot, a duty of the leader. Every two seconds it checks the health of the servers and
 * promotes those to voters that have been healthy for long enough; every ten seconds it removes
 * dead servers. Writes the initial autopilot configuration when there is none yet.
 */

import { fromPromise, setup } from 'xstate';

/**
 * Consul's server_health_interval and autopilot_interval. They do not depend on the raft
 * multiplier, nor do the health thresholds: last contact with the leader within 200 ms, for 10 s.
 */
export const UPDATE_INTERVAL_MS = 2_000;
export const UPDATES_PER_RECONCILIATION = 5;

export interface AutopilotContext {
  /** Updates since the last reconciliation. */
  readonly updates: number;
}

const s = setup({
  types: { context: {} as AutopilotContext },
  actors: {
    /** Writes the first configuration if there is none. */
    prepare: fromPromise<void>(async () => {}),
    /** Queries the servers, publishes the new state, and promotes servers accordingly. */
    update: fromPromise<void>(async () => {}),
    /** Removes dead servers. */
    reconcile: fromPromise<void>(async () => {}),
  },
  actions: {
    /** States of earlier leaderships are not valid. */
    forget: () => {},
    announceFailure: (_, _params: { readonly error: unknown }) => {},
  },
  guards: { isDue: ({ context }) => context.updates >= UPDATES_PER_RECONCILIATION },
  delays: { updateInterval: UPDATE_INTERVAL_MS },
});

const countUpdate = s.assign(({ context }) => ({ updates: context.updates + 1 }));
const startCount = s.assign({ updates: 0 });

export const autopilotMachine = s.createMachine({
  id: 'autopilot',
  description:
    'Checks the health of the servers, gives a vote to those that are stable, and removes dead ones from the Raft group.',
  options: { maxIterations: 1000 },
  context: { updates: 0 },
  entry: 'forget',
  initial: 'preparing',
  states: {
    preparing: {
      description: 'Writes the first autopilot configuration if the store has none.',
      invoke: {
        src: 'prepare',
        onDone: 'updating',
        onError: {
          target: 'pausing',
          actions: { type: 'announceFailure', params: ({ event }) => ({ error: event.error }) },
        },
      },
    },
    pausing: {
      description: 'The configuration could not be written, and is tried again in two seconds.',
      tags: 'trouble',
      after: { updateInterval: 'preparing' },
    },
    updating: {
      description:
        'Asks all servers for their state, and promotes those that have been healthy for long enough.',
      entry: countUpdate,
      invoke: {
        src: 'update',
        onDone: [{ guard: 'isDue', target: 'reconciling' }, 'waiting'],
        onError: {
          target: 'waiting',
          actions: { type: 'announceFailure', params: ({ event }) => ({ error: event.error }) },
        },
      },
    },
    reconciling: {
      description: 'Removes dead servers from the Raft group.',
      entry: startCount,
      invoke: {
        src: 'reconcile',
        onDone: 'waiting',
        onError: {
          target: 'waiting',
          actions: { type: 'announceFailure', params: ({ event }) => ({ error: event.error }) },
        },
      },
    },
    waiting: {
      description: 'Waits two seconds for the next check of the servers.',
      after: { updateInterval: 'updating' },
    },
  },
});
