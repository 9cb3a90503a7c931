/**
 * The one stream that carries all live data of the page. It is opened again when the set of watches
 * changes, after an error, and after a silence. A hidden tab closes it, because all tabs together
 * get only six connections to a host.
 */

import { assign, fromCallback, setup } from 'xstate';

/** A view asks for its data in several steps; one stream serves them all. */
const GATHER_MS = 4;
/** More than two heartbeats of the agent. */
const SILENCE_MS = 12_000;
const RETRY_MS_MIN = 500;
const RETRY_MS_MAX = 5_000;

export type ConnectionEvent =
  | { readonly type: 'watches.changed' }
  | { readonly type: 'stream.spoke' }
  | { readonly type: 'stream.ended' }
  | { readonly type: 'retry.asked' }
  | { readonly type: 'page.hidden' }
  | { readonly type: 'page.shown' };

interface ConnectionContext {
  /** Attempts that have failed since the last line of a stream. */
  readonly failures: number;
}

export const connectionMachine = setup({
  types: { context: {} as ConnectionContext, events: {} as ConnectionEvent },
  actors: { stream: fromCallback(() => {}) },
  actions: {
    countFailure: assign({ failures: ({ context }) => context.failures + 1 }),
    forgetFailures: assign({ failures: 0 }),
  },
  delays: {
    gather: GATHER_MS,
    silence: SILENCE_MS,
    retry: ({ context }) => Math.min(RETRY_MS_MAX, RETRY_MS_MIN * 2 ** (context.failures - 1)),
  },
}).createMachine({
  id: 'page-connection',
  context: { failures: 0 },
  initial: 'gathering',
  on: { 'page.hidden': '.paused' },
  states: {
    gathering: { after: { gather: 'open' } },
    open: {
      invoke: { src: 'stream' },
      initial: 'listening',
      on: { 'watches.changed': 'gathering', 'stream.ended': 'lost' },
      states: {
        listening: {
          after: { silence: '#page-connection.lost' },
          on: { 'stream.spoke': { target: 'listening', reenter: true, actions: 'forgetFailures' } },
        },
      },
    },
    lost: { entry: 'countFailure', after: { retry: 'open' }, on: { 'retry.asked': 'open' } },
    paused: { on: { 'page.shown': 'open' } },
  },
});
