/**
 * Keeps the gateway registered at its local agent. Registers it once it listens, checks at
 * intervals that the agent still has the registration (an agent that lost its data directory has
 * not), and removes it when the process shuts down in order.
 */

import { setup } from 'xstate';
import { doubledPauseMs } from '../../src/base/time.ts';
import type { Address } from '../../src/federation/gateway/instances.ts';

/** Pause between checks of the registration. */
const LOOK_AGAIN_MS = 10_000;
/** Pause after a first failure, doubled with each more, up to the limit. */
const RETRY_FIRST_MS = 250;
export const RETRY_MAX_MS = 2_000;
/** On shutdown the process waits no longer than this for the agent. */
const DEREGISTER_MAX_MS = 3_000;

export type GatewayRegistrationEvent =
  | { readonly type: 'gateway.opened' }
  | { readonly type: 'gateway.blocked' }
  | { readonly type: 'relay.changed'; readonly address: Address | undefined }
  | { readonly type: 'gateway-key.made'; readonly publicKey: string }
  | { readonly type: 'hub-tunnels.changed'; readonly failure: string | undefined }
  | { readonly type: 'registration.written' }
  | { readonly type: 'registration.failed'; readonly error: string }
  | { readonly type: 'registration.found' }
  | { readonly type: 'registration.missing' }
  | { readonly type: 'registration.unknown'; readonly error: string }
  | { readonly type: 'deregistration.ended' }
  | { readonly type: 'shutdown' };

export interface GatewayRegistrationContext {
  /** Failures in a row. */
  readonly failures: number;
  readonly relay: Address | undefined;
  /** The key with which the gateway of an untrusted site proves itself to its hub. */
  readonly publicKey: string | undefined;
  /** Why that gateway can open no tunnel to its hub. */
  readonly tunnelFailure: string | undefined;
  /** The relay, the key or the failure has changed since the last request began. */
  readonly isOutdated: boolean;
}

const s = setup({
  types: {
    context: {} as GatewayRegistrationContext,
    events: {} as GatewayRegistrationEvent,
  },
  actions: {
    register: () => {},
    registerBlocked: () => {},
    look: () => {},
    deregister: () => {},
    reportRegistered: () => {},
    reportFailure: (_, _params: { readonly error: string; readonly failures: number }) => {},
    reportLost: () => {},
  },
  guards: { isOutdated: ({ context }) => context.isOutdated },
  delays: {
    lookAgain: LOOK_AGAIN_MS,
    retry: ({ context }) => doubledPauseMs(context.failures, RETRY_FIRST_MS, RETRY_MAX_MS),
    deregisterLimit: DEREGISTER_MAX_MS,
  },
});

interface Moment {
  readonly event: GatewayRegistrationEvent;
  readonly context: GatewayRegistrationContext;
}

const reportFailure = {
  type: 'reportFailure',
  params: ({ event, context }: Moment) => ({
    error: event.type === 'registration.failed' ? event.error : '',
    failures: context.failures,
  }),
} as const;

const countFailure = s.assign(({ context }) => ({ failures: context.failures + 1 }));
const forgetFailures = s.assign(() => ({ failures: 0 }));

export const gatewayRegistrationMachine = s.createMachine({
  id: 'gateway-registration',
  description: 'Keeps a gateway or a sidecar proxy registered as a service at its local agent.',
  context: {
    failures: 0,
    relay: undefined,
    publicKey: undefined,
    tunnelFailure: undefined,
    isOutdated: false,
  },
  on: {
    'relay.changed': {
      actions: s.assign(({ event }) =>
        event.type === 'relay.changed' ? { relay: event.address, isOutdated: true } : {},
      ),
    },
    'gateway-key.made': {
      actions: s.assign(({ event }) =>
        event.type === 'gateway-key.made' ? { publicKey: event.publicKey, isOutdated: true } : {},
      ),
    },
    'hub-tunnels.changed': {
      actions: s.assign(({ event }) =>
        event.type === 'hub-tunnels.changed'
          ? { tunnelFailure: event.failure, isOutdated: true }
          : {},
      ),
    },
  },
  initial: 'waiting',
  states: {
    waiting: {
      description: 'Nothing is registered until the gateway or proxy listens.',
      on: { 'gateway.opened': 'registering', 'gateway.blocked': 'blocked', shutdown: 'ended' },
    },
    blocked: {
      description:
        "The gateway's token lacks rights, so it is registered as critical if the token allows that.",
      tags: 'trouble',
      entry: 'registerBlocked',
      on: {
        'gateway.blocked': { actions: 'registerBlocked' },
        'gateway.opened': 'registering',
        shutdown: 'deregistering',
      },
    },
    registering: {
      description: 'The registration is being sent to the agent.',
      entry: [s.assign({ isOutdated: false }), 'register'],
      on: {
        'registration.written': {
          target: 'registered',
          actions: ['reportRegistered', forgetFailures],
        },
        'registration.failed': {
          target: 'pausing',
          actions: [countFailure, reportFailure],
        },
        // The request under way may still arrive, so the registration is removed.
        shutdown: 'deregistering',
      },
    },
    pausing: {
      description: 'The agent has not taken the registration, which is sent again after a pause.',
      tags: 'trouble',
      after: { retry: 'registering' },
      on: { shutdown: 'deregistering' },
    },
    registered: {
      description: 'The agent has the registration.',
      always: { guard: 'isOutdated', target: 'registering' },
      after: { lookAgain: 'looking' },
      on: {
        // The gateway was restarted, perhaps with other addresses.
        'gateway.opened': 'registering',
        shutdown: 'deregistering',
      },
    },
    looking: {
      description: 'Asks the agent whether it still has the registration.',
      entry: 'look',
      on: {
        'registration.found': 'registered',
        'registration.missing': { target: 'registering', actions: 'reportLost' },
        // An agent that does not answer may be starting: retry later.
        'registration.unknown': 'registered',
        'gateway.opened': 'registering',
        shutdown: 'deregistering',
      },
    },
    deregistering: {
      description: 'The process is shutting down, and asks the agent to remove the registration.',
      entry: 'deregister',
      on: { 'deregistration.ended': 'ended' },
      after: { deregisterLimit: 'ended' },
    },
    ended: { description: 'The registration is no longer kept up.', type: 'final' },
  },
  options: { maxIterations: 1000 },
});
