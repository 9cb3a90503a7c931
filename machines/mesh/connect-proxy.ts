/**
 * The life of a built-in sidecar proxy. It reads its settings, then the certificate of its service,
 * and opens its listeners only with both. Settings, certificate and rights may change while it runs. A port
 * that is in use is tried again at intervals; the other listeners work in the meantime.
 */

import { type AnyEventObject, fromCallback, setup } from 'xstate';
import { sameValue } from '../../src/base/same-value.ts';
import type { ProxyIdentity } from '../../src/mesh/proxy/agent-client.ts';
import type { OpenedListeners } from '../../src/mesh/proxy/listeners.ts';
import type { ProxyRights } from '../../src/mesh/proxy/rights.ts';
import type { ProxySettings } from '../../src/mesh/proxy/settings.ts';
import type { Party } from '../../src/model/withdrawals/bars.ts';
import { markOfSerial } from '../../src/model/withdrawals/mark.ts';

/** Pause before a port that was in use is tried again. */
export const LISTEN_RETRY_MS = 2_000;

export type ConnectProxyEvent =
  | { readonly type: 'settings.read'; readonly settings: ProxySettings }
  | IdentityRead
  | RightsRead
  | ListenersSet
  | { readonly type: 'socket.lost' }
  | { readonly type: 'shutdown' };

interface IdentityRead {
  readonly type: 'identity.read';
  readonly identity: ProxyIdentity;
}

interface RightsRead {
  readonly type: 'rights.read';
  readonly rights: ProxyRights;
}

interface ListenersSet {
  readonly type: 'listeners.set';
  /** The settings that the listeners follow now. */
  readonly settings: ProxySettings;
  readonly opened: OpenedListeners;
}

export interface ConnectProxyContext {
  readonly settings: ProxySettings;
  /** The present certificate, without its key. */
  readonly own: Party | undefined;
  readonly rights: ProxyRights;
}

const NO_RIGHTS: ProxyRights = { rules: [], bars: [] };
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
    /** Reports who may call the service, and which certificates are withdrawn, after each change. */
    rights: fromCallback<AnyEventObject, ProxySettings>(() => {}),
    /** Sends `socket.lost` when the file of a unix socket was deleted or replaced. */
    sockets: fromCallback(() => {}),
    /** Reports the counts of its calls to the agent. */
    traffic: fromCallback<AnyEventObject, ProxySettings>(() => {}),
  },
  actions: {
    useIdentity: (_, _params: IdentityRead) => {},
    /** Judges new calls by these rights, and the open ones again. */
    useRights: (_, _params: Pick<RightsRead, 'rights'>) => {},
    /** Opens and closes listeners until they are those of the settings. */
    setListeners: (_, _params: Pick<ConnectProxyContext, 'settings'>) => {},
    announce: (_, _params: ListenersSet) => {},
    reportProblems: (_, _params: ListenersSet) => {},
    announceWithdrawal: () => {},
    /** Closes listeners and connections. */
    close: () => {},
  },
  guards: {
    sameService: ({ context, event }) =>
      event.type === 'settings.read' && event.settings.service === context.settings.service,
    outdated: ({ context, event }) =>
      event.type === 'listeners.set' && !sameValue(event.settings, context.settings),
    isWithdrawn: ({ context: { own, rights } }) => {
      const mark = markOfSerial(own?.serialNumber ?? '');
      return mark !== undefined && rights.bars.some(({ Marks }) => Marks.includes(mark));
    },
    isNewCertificate: ({ context, event }) =>
      event.type === 'identity.read' && !sameValue(event.identity.own, context.own),
    complete: ({ event }) => event.type === 'listeners.set' && event.opened.problems.length === 0,
  },
  delays: { retry: LISTEN_RETRY_MS },
});

const keepSettings = s.assign(({ context, event }) => ({
  settings: event.type === 'settings.read' ? event.settings : context.settings,
}));

const keepOwn = s.assign(({ context, event }) => ({
  own: event.type === 'identity.read' ? event.identity.own : context.own,
}));
/** Any other event begins another service, whose rights are not known yet. */
const keepRights = s.assign(({ event }) => ({
  rights: event.type === 'rights.read' ? event.rights : NO_RIGHTS,
}));

const useIdentity = {
  type: 'useIdentity',
  params: ({ event }: { readonly event: IdentityRead }) => event,
} as const;
const useRights = {
  type: 'useRights',
  params: ({ context }: { readonly context: ConnectProxyContext }) => ({ rights: context.rights }),
} as const;
const unlessWithdrawn = { guard: 'isWithdrawn', target: 'withdrawn' } as const;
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
  context: { settings: NO_SETTINGS, own: undefined, rights: NO_RIGHTS },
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
          description:
            'It knows its service, and follows its certificate and the rights of its calls.',
          invoke: [
            { src: 'identity', input: ({ context }) => ({ service: context.settings.service }) },
            { src: 'traffic', input: ({ context }) => context.settings },
            { src: 'rights', input: ({ context }) => context.settings },
          ],
          entry: [keepRights, useRights],
          exit: 'close',
          initial: 'unidentified',
          on: {
            'identity.read': { actions: [useIdentity, keepOwn] },
            'rights.read': { actions: [keepRights, useRights] },
            'settings.read': [
              { guard: 'sameService', actions: keepSettings },
              { target: 'configured', reenter: true, actions: keepSettings },
            ],
          },
          states: {
            unidentified: {
              description: 'It waits for the first certificate of its service.',
              on: { 'identity.read': { target: 'opening', actions: [useIdentity, keepOwn] } },
            },
            withdrawn: {
              description:
                'Its certificate was withdrawn, so it is closed until it gets another one.',
              tags: 'trouble',
              entry: ['announceWithdrawal', 'close'],
              on: {
                'identity.read': [
                  { guard: 'isNewCertificate', target: 'opening', actions: [useIdentity, keepOwn] },
                  {},
                ],
              },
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
              always: unlessWithdrawn,
              on: { ...followSettings, 'socket.lost': 'opening' },
            },
            incomplete: {
              description:
                'A listener could not be opened and is tried again, while the others work.',
              tags: 'trouble',
              always: unlessWithdrawn,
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
