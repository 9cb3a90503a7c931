/**
 * The life of a built-in sidecar proxy. It reads its settings, then the certificate of its service,
 * and opens its listeners only with both. Settings and certificate may change while it runs. A port
 * that is in use is tried again at intervals; the other listeners work in the meantime.
 */

import { type AnyEventObject, fromCallback, setup } from 'xstate';
import { sameValue } from '../../src/base/same-value.ts';
import type { ProxyIdentity } from '../../src/mesh/proxy/agent-client.ts';
import type { OpenedListeners } from '../../src/mesh/proxy/listeners.ts';
import type { ProxySettings } from '../../src/mesh/proxy/settings.ts';

/** Pause before a port that was in use is tried again. */
export const LISTEN_RETRY_MS = 2_000;

export type ConnectProxyEvent =
  | { readonly type: 'settings.read'; readonly settings: ProxySettings }
  | IdentityRead
  | ListenersSet
  | { readonly type: 'socket.lost' }
  | { readonly type: 'shutdown' };

interface IdentityRead {
  readonly type: 'identity.read';
  readonly identity: ProxyIdentity;
}

interface ListenersSet {
  readonly type: 'listeners.set';
  /** The settings that the listeners follow now. */
  readonly settings: ProxySettings;
  readonly opened: OpenedListeners;
}

export interface ConnectProxyContext {
  readonly settings: ProxySettings;
}

const NO_SETTINGS: ProxySettings = { service: '', listeners: [], omitted: [] };

const s = setup({
  types: {
    context: {} as ConnectProxyContext,
    events: {} as ConnectProxyEvent,
  },
  actors: {
    /** Reports the settings at once and after each change. */
    settings: fromCallback(() => {}),
    /** Reports certificate and roots for a service at once and after each change. */
    identity: fromCallback<AnyEventObject, { readonly service: string }>(() => {}),
    /** Sends `socket.lost` when the file of a unix socket was deleted or replaced. */
    sockets: fromCallback(() => {}),
    /** Reports the counts of its calls to the agent. */
    traffic: fromCallback<AnyEventObject, ProxySettings>(() => {}),
  },
  actions: {
    useIdentity: (_, _params: IdentityRead) => {},
    /** Opens and closes listeners until they are those of the settings. */
    setListeners: (_, _params: ConnectProxyContext) => {},
    announce: (_, _params: ListenersSet) => {},
    reportProblems: (_, _params: ListenersSet) => {},
    /** Closes listeners and connections. */
    close: () => {},
  },
  guards: {
    sameService: ({ context, event }) =>
      event.type === 'settings.read' && event.settings.service === context.settings.service,
    outdated: ({ context, event }) =>
      event.type === 'listeners.set' && !sameValue(event.settings, context.settings),
    complete: ({ event }) => event.type === 'listeners.set' && event.opened.problems.length === 0,
  },
  delays: { retry: LISTEN_RETRY_MS },
});

const keepSettings = s.assign(({ context, event }) => ({
  settings: event.type === 'settings.read' ? event.settings : context.settings,
}));

const useIdentity = {
  type: 'useIdentity',
  params: ({ event }: { readonly event: IdentityRead }) => event,
} as const;
const whatWasSet = ({ event }: { readonly event: ListenersSet }) => event;
const announce = { type: 'announce', params: whatWasSet } as const;
const reportProblems = { type: 'reportProblems', params: whatWasSet } as const;

/** The listeners follow settings of the same service; another service needs its certificate. */
const followSettings = {
  'settings.read': { guard: 'sameService', target: 'opening', actions: keepSettings },
} as const;

export const connectProxyMachine = s.createMachine({
  id: 'connect-proxy',
  description:
    'Runs one built-in sidecar proxy, whose listeners open once it has settings and a certificate.',
  context: { settings: NO_SETTINGS },
  initial: 'running',
  states: {
    running: {
      description: 'It follows the settings of the proxy.',
      invoke: { src: 'settings' },
      initial: 'unconfigured',
      on: { shutdown: 'closed' },
      states: {
        unconfigured: {
          description: 'It waits for its first settings.',
          on: { 'settings.read': { target: 'configured', actions: keepSettings } },
        },
        configured: {
          description: 'It knows its service, and follows the certificate of that service.',
          invoke: [
            { src: 'identity', input: ({ context }) => ({ service: context.settings.service }) },
            { src: 'traffic', input: ({ context }) => context.settings },
          ],
          exit: 'close',
          initial: 'unidentified',
          on: {
            'identity.read': { actions: useIdentity },
            'settings.read': [
              { guard: 'sameService', actions: keepSettings },
              { target: 'configured', reenter: true, actions: keepSettings },
            ],
          },
          states: {
            unidentified: {
              description: 'It waits for the first certificate of its service.',
              on: { 'identity.read': { target: 'opening', actions: useIdentity } },
            },
            opening: {
              description: 'It opens and closes listeners until they match the settings.',
              entry: { type: 'setListeners', params: ({ context }) => context },
              on: {
                'listeners.set': [
                  { guard: 'outdated', target: 'opening', reenter: true },
                  { guard: 'complete', target: 'open', actions: announce },
                  { target: 'incomplete', actions: [announce, reportProblems] },
                ],
              },
            },
            open: {
              description: 'All listeners are open.',
              invoke: { src: 'sockets' },
              on: { ...followSettings, 'socket.lost': 'opening' },
            },
            incomplete: {
              description:
                'A listener could not be opened and is tried again, while the others work.',
              tags: 'trouble',
              after: { retry: 'opening' },
              on: followSettings,
            },
          },
        },
      },
    },
    closed: {
      description: 'It has closed its listeners and connections.',
      type: 'final',
    },
  },
  options: { maxIterations: 1000 },
});
