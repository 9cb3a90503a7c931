/**
 * The life of the built-in mesh gateway. It opens its listeners once servers are known, and routes
 * by the latest snapshot. On shutdown it accepts no more connections and lets the open ones finish.
 * The connections themselves are handled elsewhere.
 */

import { setup } from 'xstate';
import type { Address } from '../../src/federation/gateway/instances.ts';
import { type GatewaySnapshot, isValid } from '../../src/federation/gateway/snapshot.ts';
import type { Endpoint } from '../../src/world/world.ts';

/** A gateway that still waits after this time says so, since its token may lack rights. */
const WAITING_NOTICE_MS = 3_000;

export type GatewayEvent =
  | { readonly type: 'gateway-snapshot.changed'; readonly snapshot: GatewaySnapshot }
  | { readonly type: 'listeners.opened'; readonly endpoints: readonly Endpoint[] }
  | { readonly type: 'listeners.failed'; readonly error: Error }
  /** From the child `paths`: the relay at which this gateway can be reached, if it only dials out. */
  | { readonly type: 'relay.changed'; readonly address: Address | undefined }
  | { readonly type: 'former-ports.changed'; readonly listenAt: readonly Address[] }
  | { readonly type: 'line.changed' }
  | { readonly type: 'drain.finished' }
  | { readonly type: 'shutdown' };

export interface GatewayInput {
  /** How long open connections may go on after `shutdown`. */
  readonly drainMs: number;
}

export interface GatewayContext extends GatewayInput {
  readonly endpoints: readonly Endpoint[];
  /** Where the gateway listens for its former addresses, while it is open. */
  readonly formerAt: readonly Address[];
}

const s = setup({
  types: {
    context: {} as GatewayContext,
    events: {} as GatewayEvent,
    input: {} as GatewayInput,
  },
  actions: {
    applyRoutes: (_, _params: { readonly snapshot: GatewaySnapshot }) => {},
    announceWaiting: () => {},
    openListeners: () => {},
    /** Logs the endpoints, and sends them to the registration. */
    announce: (_, _params: { readonly endpoints: readonly Endpoint[] }) => {},
    announceRelay: (_, _params: { readonly address: Address | undefined }) => {},
    /** Opens those of these listeners that are not open, and closes other former ones. */
    listenAtFormer: (_, _params: { readonly listenAt: readonly Address[] }) => {},
    /** Pings the tunnels that rest, so that dead ones are dialed again within seconds. */
    probeTunnels: () => {},
    closeListeners: () => {},
    drain: (_, _params: { readonly timeoutMs: number }) => {},
    /** Throws; the supervisor decides what follows. */
    fail: (_, _params: { readonly error: Error }) => {},
  },
  delays: { notice: WAITING_NOTICE_MS },
  guards: {
    valid: (_, { snapshot }: { readonly snapshot: GatewaySnapshot }) => isValid(snapshot),
  },
});

const route = {
  type: 'applyRoutes',
  params: ({ event }: { readonly event: GatewayEvent }) => ({ snapshot: snapshotIn(event) }),
} as const;

const keepEndpoints = s.assign(({ event }) =>
  event.type === 'listeners.opened' ? { endpoints: event.endpoints } : {},
);

const keepFormer = s.assign(({ event }) =>
  event.type === 'former-ports.changed' ? { formerAt: event.listenAt } : {},
);

const listenAtFormer = {
  type: 'listenAtFormer',
  params: ({ context }: { readonly context: GatewayContext }) => ({ listenAt: context.formerAt }),
} as const;

/** The snapshot, from the one event that carries it. */
function snapshotIn(event: GatewayEvent): GatewaySnapshot {
  if (event.type === 'gateway-snapshot.changed') return event.snapshot;
  throw new Error(`${event.type} has no snapshot`);
}

export const gatewayMachine = s.createMachine({
  id: 'gateway',
  description: 'Runs the built-in mesh gateway, from its first routes to its last connection.',
  context: ({ input }) => ({ ...input, endpoints: [], formerAt: [] }),
  initial: 'waiting',
  on: {
    'former-ports.changed': { actions: keepFormer },
    'relay.changed': {
      actions: { type: 'announceRelay', params: ({ event }) => ({ address: event.address }) },
    },
  },
  states: {
    waiting: {
      description: 'The gateway does not listen yet, because it knows no server to forward to.',
      after: { notice: { target: 'waiting', reenter: true, actions: 'announceWaiting' } },
      on: {
        'gateway-snapshot.changed': {
          guard: { type: 'valid', params: ({ event }) => ({ snapshot: event.snapshot }) },
          target: 'opening',
          actions: route,
        },
        shutdown: 'closed',
      },
    },
    opening: {
      description: 'The gateway opens its ports.',
      entry: 'openListeners',
      on: {
        'gateway-snapshot.changed': { actions: route },
        'listeners.opened': {
          target: 'open',
          actions: keepEndpoints,
        },
        'listeners.failed': {
          actions: { type: 'fail', params: ({ event }) => ({ error: event.error }) },
        },
        shutdown: 'draining',
      },
    },
    open: {
      description: 'The gateway accepts connections, and forwards them by its latest routes.',
      entry: [
        listenAtFormer,
        { type: 'announce', params: ({ context }) => ({ endpoints: context.endpoints }) },
      ],
      exit: { type: 'listenAtFormer', params: { listenAt: [] } },
      on: {
        'former-ports.changed': { actions: [keepFormer, listenAtFormer] },
        'line.changed': { actions: 'probeTunnels' },
        // A snapshot without servers is applied too: connections to removed servers are refused.
        'gateway-snapshot.changed': { actions: route },
        shutdown: 'draining',
      },
    },
    draining: {
      description: 'The gateway accepts no more connections, and lets the open ones finish.',
      entry: [
        'closeListeners',
        { type: 'drain', params: ({ context }) => ({ timeoutMs: context.drainMs }) },
      ],
      on: { 'drain.finished': 'closed' },
    },
    closed: { description: 'The gateway has stopped.', type: 'final' },
  },
  options: { maxIterations: 1000 },
});
