/**
 * The server port: being bound, open for connections, or failed. One `connection` machine for each
 * connection decides what happens on it; they run in a pool that the actor keeps while this machine
 * runs. When the agent stops, the port takes no new connections, and stays until the calls of other
 * agents are answered.
 */

import { fromCallback, sendTo, setup } from 'xstate';
import type { Message } from '../messages.ts';

export interface AlpnListenerContext {
  /** The bound port; 0 until then. */
  readonly port: number;
}

export type AlpnListenerEvent =
  | Message<'configuration.reloaded'>
  | { readonly type: 'port.opened'; readonly port: number }
  | { readonly type: 'port.failed'; readonly error: Error }
  | { readonly type: 'port.drained' }
  | { readonly type: 'shutdown' };

/** What the machine asks of its connections. Answered by `port.drained`. */
export type DrainOrder = { readonly type: 'port.drain' };

const s = setup({
  types: { context: {} as AlpnListenerContext, events: {} as AlpnListenerEvent },
  actors: {
    /** Binds the port and detects the protocol of each connection, until stopped. */
    connections: fromCallback<DrainOrder>(() => {}),
  },
  actions: {
    /** Apply the new settings, and answer. */
    reconfigure: (_, _params: Message<'configuration.reloaded'>) => {},
    announce: (_, _params: { readonly port: number }) => {},
    /** Throws: a server cannot work without its port. */
    escalate: (_, _params: { readonly error: Error }) => {},
  },
});

const opened = s.assign(({ event }) => ({ port: event.type === 'port.opened' ? event.port : 0 }));

export const alpnListenerMachine = s.createMachine({
  id: 'alpn-listener',
  description:
    'Keeps the server port open, on which other agents make calls and servers speak raft.',
  meta: { crowd: { machine: 'connection', title: 'Its connections' } },
  options: { maxIterations: 1000 },
  context: { port: 0 },
  invoke: { src: 'connections', id: 'connections' },
  initial: 'opening',
  on: {
    'configuration.reloaded': { actions: { type: 'reconfigure', params: ({ event }) => event } },
  },
  states: {
    opening: {
      description: 'It binds the port.',
      on: {
        'port.opened': {
          target: 'open',
          actions: [opened, { type: 'announce', params: ({ event }) => ({ port: event.port }) }],
        },
        'port.failed': {
          target: 'failed',
          actions: { type: 'escalate', params: ({ event }) => ({ error: event.error }) },
        },
        shutdown: 'closed',
      },
    },
    open: {
      description: 'It accepts connections, and passes each to the actor for its protocol.',
      on: { shutdown: 'draining' },
    },
    draining: {
      description: 'It accepts no new connections, and waits until the running calls are answered.',
      entry: sendTo('connections', { type: 'port.drain' }),
      on: { 'port.drained': 'closed' },
    },
    closed: {
      description: 'The port is closed after a request to shut down.',
      type: 'final',
    },
    failed: {
      description: 'The port could not be bound, which ends the agent.',
      tags: 'trouble',
    },
  },
});
