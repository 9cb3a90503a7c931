/**
 * Keeps the health checks of the federation up to date while this server leads: once a second, and
 * as soon as a link changes its state.
 */

import { fromPromise, setup } from 'xstate';
import { SECOND_MS } from '../../src/base/time.ts';
import type { Message } from '../messages.ts';

/** Between two updates that changes of links have caused. */
const PAUSE_MS = 20;

const s = setup({
  types: { context: {} as { readonly due: boolean }, events: {} as Message<'link.switched'> },
  actors: { update: fromPromise<void>(async () => {}) },
  actions: { announceFailure: (_, _params: { readonly error: unknown }) => {} },
  guards: { isDue: ({ context }) => context.due },
  delays: { interval: SECOND_MS, pause: PAUSE_MS },
});

export const federationChecksMachine = s.createMachine({
  id: 'federation-checks',
  options: { maxIterations: 1000 },
  context: { due: false },
  on: { 'link.switched': { actions: s.assign({ due: true }) } },
  initial: 'updating',
  states: {
    updating: {
      entry: s.assign({ due: false }),
      invoke: {
        src: 'update',
        onDone: 'waiting',
        onError: {
          target: 'waiting',
          actions: { type: 'announceFailure', params: ({ event }) => ({ error: event.error }) },
        },
      },
    },
    waiting: { always: { guard: 'isDue', target: 'pausing' }, after: { interval: 'updating' } },
    pausing: { after: { pause: 'updating' } },
  },
});
