/**
 * Keeps one tunnel open to one endpoint of another gateway, and tells its parent whether that
 * endpoint is up. An endpoint that takes no tunnels, such as an Envoy, is only dialed at intervals.
 *
 * If the tunnel falls silent, a new one is dialed at once, since a NAT may only have changed its
 * address. The old tunnel stays open until the new one works, since the network may only be slow.
 *
 * A load balancer closes connections that are idle for too long. So if a resting tunnel is closed and the
 * next dial succeeds, the new tunnel pings sooner than that.
 */

import { setup } from 'xstate';
import { sameValue } from '../../src/base/same-value.ts';
import { doubledPauseMs, HOUR_MS, MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import type { EndpointStatus } from '../../src/federation/paths/next-hops.ts';
import type { GatewayEndpoint } from '../../src/federation/paths/topology.ts';

const RETRY_FIRST_MS = 250;
const RETRY_MAX_MS = 4 * SECOND_MS;
/** On a metered line, an endpoint that has failed so often in a row is dialed only once a minute. */
const METERED_FAILURES_MAX = 20;
/** A tunnel that closes within this time counts as a failed dial, and lengthens the next pause. */
const SETTLED_MS = 10 * SECOND_MS;

/** No balancer closes sooner, and the new rest is this share of its limit. */
const IDLE_CUT = { minMs: 8 * SECOND_MS, share: 0.85 } as const;
/** A restart of the balancer looks the same, so the usual rest is tried again after this time. */
const SHORT_RESTS_MS = 6 * HOUR_MS;

/** Why a dial or a tunnel has failed, and whether it has failed by not answering. */
export type Failure = Pick<EndpointStatus, 'error' | 'isSilent' | 'refusedAs'>;

export type TunnelEvent =
  /** `tunnel` is the number of the new tunnel; `undefined` if the endpoint takes none. */
  | { readonly type: 'dial.succeeded'; readonly tunnel: number | undefined }
  | { readonly type: 'dial.failed'; readonly failure: Failure }
  /** The gateway could not forward a connection to the endpoint. */
  | { readonly type: 'connection.failed'; readonly failure: Failure }
  | { readonly type: 'tunnel.heard'; readonly tunnel: number }
  | {
      readonly type: 'tunnel.silent' | 'tunnel.closed';
      readonly tunnel: number;
      readonly failure: Failure;
      /** For how long the tunnel had been idle, if it was closed from outside during a rest. */
      readonly idleMs?: number;
    }
  /** Another connection shows that the line works again, so the next dial should not wait. */
  | { readonly type: 'line.returned' }
  | { readonly type: 'shutdown' };

/** The message to the parent. */
export interface EndpointChanged {
  readonly type: 'endpoint.changed';
  readonly status: EndpointStatus;
}

export interface TunnelInput {
  readonly endpoint: GatewayEndpoint;
  /** A random number from 0 to 1. It spreads the dials of many spokes after their hub has returned. */
  readonly spread: number;
  /** Set for the line of an untrusted site, whose parent sends `line.returned`. */
  readonly isMetered?: boolean;
}

interface TunnelContext extends TunnelInput {
  /** Failures in a row. */
  readonly failures: number;
  /** The number of the open tunnel, which may be silent. */
  readonly tunnel: number | undefined;
  /** The longest rest of a tunnel, if the usual one is too long. */
  readonly restMs: number | undefined;
  /** What the parent was last told. */
  readonly status: EndpointStatus;
}

/** The status of an endpoint before its first dial has ended. */
export function untried(endpoint: GatewayEndpoint): EndpointStatus {
  return { endpoint, isUp: false, isSilent: false, error: '' };
}

const s = setup({
  types: { context: {} as TunnelContext, events: {} as TunnelEvent, input: {} as TunnelInput },
  actions: {
    /** Answered by `dial.succeeded` or `dial.failed`. */
    dial: (_, _params: { readonly endpoint: GatewayEndpoint }) => {},
    limitRest: (_, _params: { readonly tunnel: number; readonly restMs: number | undefined }) => {},
    close: (_, _params: { readonly tunnel: number; readonly reason: string }) => {},
  },
  guards: {
    takesTunnels: ({ context }) => context.endpoint.takesTunnels,
    takesNoTunnels: ({ context }) => !context.endpoint.takesTunnels,
    isCurrentTunnel: ({ context, event }) => 'tunnel' in event && event.tunnel === context.tunnel,
  },
  delays: {
    retry: ({ context: { failures, spread, isMetered } }) =>
      isMetered && failures > METERED_FAILURES_MAX
        ? MINUTE_MS
        : doubledPauseMs(failures, RETRY_FIRST_MS, RETRY_MAX_MS) * (1 - spread / 2),
    settled: SETTLED_MS,
    shortRests: SHORT_RESTS_MS,
  },
});

const dial = {
  type: 'dial',
  params: ({ context }: { readonly context: TunnelContext }) => ({ endpoint: context.endpoint }),
} as const;

const countFailure = s.assign(({ context }) => ({ failures: context.failures + 1 }));
const forgetFailures = s.assign({ failures: 0 });
const forgetTunnel = s.assign({ tunnel: undefined });

const noteIdleCut = s.assign(({ context, event }) => {
  const idleMs = ('idleMs' in event && event.idleMs) || 0;
  return { restMs: idleMs < IDLE_CUT.minMs ? context.restMs : Math.floor(IDLE_CUT.share * idleMs) };
});
/** After a failed dial, it was the other gateway that had gone. */
const forgetRest = s.assign({ restMs: undefined });
const limitRest = s.enqueueActions(({ context: { tunnel, restMs }, enqueue }) => {
  if (tunnel !== undefined) enqueue({ type: 'limitRest', params: { tunnel, restMs } });
});

function statusAfter({ endpoint, tunnel }: TunnelContext, event: TunnelEvent): EndpointStatus {
  if (!('failure' in event)) return { ...untried(endpoint), isUp: true };
  // While a silent tunnel is still open, its connections hang, whatever error a new dial gets.
  const isSilent = event.failure.isSilent || tunnel !== undefined;
  return { ...event.failure, endpoint, isUp: false, isSilent };
}

const report = s.enqueueActions(({ context, event, enqueue }) => {
  const status = statusAfter(context, event);
  if (sameValue(status, context.status)) return;
  enqueue.assign({ status });
  enqueue.sendParent({ type: 'endpoint.changed', status } satisfies EndpointChanged);
});

const replaceTunnel = s.enqueueActions(({ context: { tunnel }, event, enqueue }) => {
  if (event.type !== 'dial.succeeded') return;
  enqueue.assign({ tunnel: event.tunnel });
  if (tunnel === undefined) return;
  enqueue({ type: 'close', params: { tunnel, reason: 'a new tunnel replaces it' } });
});

/** The old tunnel has answered again before the dial for its replacement has ended. */
const closeSpareTunnel = s.enqueueActions(({ event, enqueue }) => {
  if (event.type !== 'dial.succeeded' || event.tunnel === undefined) return;
  enqueue({ type: 'close', params: { tunnel: event.tunnel, reason: 'it is no longer needed' } });
});

export const tunnelMachine = s.createMachine({
  id: 'tunnel',
  description:
    'Keeps a tunnel open to one address of another gateway, and dials again if it fails.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({
    ...input,
    failures: 0,
    tunnel: undefined,
    restMs: undefined,
    status: untried(input.endpoint),
  }),
  initial: 'down',
  on: { shutdown: '.ended' },
  states: {
    down: {
      description: 'The other gateway does not answer at this address, or has not been dialed yet.',
      tags: 'trouble',
      on: {
        'dial.succeeded': { target: 'up', actions: [replaceTunnel, limitRest, report] },
        'tunnel.heard': { guard: 'isCurrentTunnel', target: 'up', actions: report },
        'tunnel.closed': { guard: 'isCurrentTunnel', actions: [forgetTunnel, report] },
      },
      initial: 'dialing',
      states: {
        dialing: {
          description:
            'Connects to the address, and waits until both ends have admitted the tunnel.',
          entry: dial,
          on: {
            'dial.failed': { target: 'pausing', actions: [forgetRest, report] },
            'line.returned': { actions: forgetFailures },
          },
        },
        pausing: {
          description: 'Waits before the next dial, longer after each failure.',
          entry: countFailure,
          on: { 'line.returned': { target: 'dialing', actions: forgetFailures } },
          after: { retry: 'dialing' },
        },
      },
    },
    up: {
      description: 'The other gateway answers at this address.',
      on: {
        'dial.succeeded': { actions: closeSpareTunnel },
        'tunnel.silent': { guard: 'isCurrentTunnel', target: 'down.dialing', actions: report },
        'tunnel.closed': {
          guard: 'isCurrentTunnel',
          target: 'down.pausing',
          actions: [noteIdleCut, forgetTunnel, report],
        },
        'connection.failed': { guard: 'takesNoTunnels', target: 'down.pausing', actions: report },
      },
      initial: 'new',
      states: {
        new: {
          description: 'The last dial has succeeded less than ten seconds ago.',
          tags: 'routine',
          after: {
            settled: [
              { guard: 'takesTunnels', target: 'settled', actions: forgetFailures },
              { target: 'checking', actions: forgetFailures },
            ],
          },
        },
        settled: {
          description: 'The tunnel has lasted, and its pings show that it still works.',
          after: { shortRests: { actions: [forgetRest, limitRest] } },
        },
        checking: {
          description:
            'The other gateway takes no tunnels, so a dial tests whether it still answers.',
          tags: 'routine',
          entry: dial,
          on: {
            'dial.succeeded': 'new',
            'dial.failed': { target: '#tunnel.down.pausing', actions: report },
          },
        },
      },
    },
    ended: { description: 'The address is no longer dialed.', type: 'final' },
  },
});
