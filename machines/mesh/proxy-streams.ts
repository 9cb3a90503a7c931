/**
 * The ports on which proxies get their configuration from this agent. Most agents have no proxy, so
 * the modules that answer are loaded for the first connection. While they serve, each stream has a
 * `proxy-stream` and each proxy a `proxy-watch`, in pools below this actor.
 */

import { assign, fromCallback, setup } from 'xstate';
import type { Concealed } from '../../src/base/concealed.ts';
import type { TlsIdentity } from '../../src/world/world.ts';
import type { Message } from '../messages.ts';

/** Pause before ports that could not be opened are tried again. */
const REOPEN_MS = 2_000;

interface ProxyStreamsContext {
  readonly problem: string;
  /** From the mesh's CA, for a server that has no certificate in its configuration. */
  readonly identity: Concealed<TlsIdentity> | null;
}

export type ProxyStreamsEvent =
  | Message<'server-certificate.issued'>
  | { readonly type: 'ports.opened' }
  | { readonly type: 'ports.failed'; readonly reason: string }
  | { readonly type: 'connection.accepted' }
  | { readonly type: 'modules.loaded' }
  | { readonly type: 'modules.failed'; readonly reason: string };

const s = setup({
  types: { context: {} as ProxyStreamsContext, events: {} as ProxyStreamsEvent },
  actors: {
    /** Opens the ports and keeps them open. Connections wait until `pools` runs. */
    ports: fromCallback(() => {}),
    /** Answers the connections until it is stopped. */
    pools: fromCallback(() => {}),
  },
  actions: {
    load: () => {},
    /** Closes the connections that wait; their proxies connect again after a pause. */
    dropWaiting: () => {},
    report: (_, _params: { readonly reason: string }) => {},
  },
  guards: {
    sameProblem: ({ context, event }) => 'reason' in event && event.reason === context.problem,
  },
  delays: { reopen: REOPEN_MS },
});

const noteProblem = s.assign(({ event }) => ({ problem: 'reason' in event ? event.reason : '' }));
const report = {
  type: 'report',
  params: ({ event }: { readonly event: { readonly reason: string } }) => event,
} as const;

export const proxyStreamsMachine = s.createMachine({
  id: 'proxy-streams',
  description: 'Keeps the ports open on which proxies get their configuration from this agent.',
  options: { maxIterations: 1000 },
  context: { problem: '', identity: null },
  on: {
    'server-certificate.issued': { actions: assign({ identity: ({ event }) => event.identity }) },
  },
  initial: 'bound',
  states: {
    bound: {
      description: 'It holds the ports, or is opening them.',
      invoke: { src: 'ports', id: 'ports' },
      on: {
        'ports.failed': [
          { guard: 'sameProblem', target: 'unbound' },
          { target: 'unbound', actions: [report, noteProblem] },
        ],
      },
      initial: 'opening',
      states: {
        opening: {
          description: 'It binds the ports.',
          on: {
            'ports.opened': { target: 'idle', actions: noteProblem },
            'connection.accepted': 'loading',
          },
        },
        idle: {
          description: 'It waits for the first proxy to connect.',
          on: { 'connection.accepted': 'loading' },
        },
        loading: {
          description: 'A proxy has connected, and waits while the code that answers it is loaded.',
          entry: 'load',
          on: {
            'modules.loaded': { target: 'serving', actions: noteProblem },
            'modules.failed': [
              { guard: 'sameProblem', target: 'idle', actions: 'dropWaiting' },
              { target: 'idle', actions: [report, noteProblem, 'dropWaiting'] },
            ],
          },
        },
        serving: {
          description: 'It answers the proxies that connect.',
          invoke: { src: 'pools', id: 'pools' },
        },
      },
    },
    unbound: {
      description: 'A port could not be opened, and is tried again after a pause.',
      tags: 'trouble',
      after: { reopen: 'bound' },
    },
  },
});
