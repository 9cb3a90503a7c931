/**
 * Builds the configuration snapshot of a gateway from parts that are watched one by one. The first
 * snapshot is published as soon as it is complete enough to route by. Later ones follow changes;
 * several changes close together give one snapshot. A part that cannot be read for a while keeps
 * its last content.
 */

import { fromCallback, setup } from 'xstate';
import type { ServiceInstance } from '../../src/federation/gateway/instances.ts';
import {
  type GatewaySnapshot,
  type InstancesByDatacenter,
  isValid,
} from '../../src/federation/gateway/snapshot.ts';

/** Changes that come within this time are published together (Consul 1.9). */
export const COALESCE_MS = 200;

/** A new read of one part of the snapshot. */
export type PartEvent =
  | {
      readonly type: 'part.read';
      readonly part: 'agent';
      readonly datacenter: string;
      readonly domain: string;
    }
  | {
      readonly type: 'part.read';
      readonly part: 'servers';
      readonly servers: readonly ServiceInstance[];
    }
  | {
      readonly type: 'part.read';
      readonly part: 'federation-states';
      readonly gateways: InstancesByDatacenter;
    };

export type ProxyWatchEvent = PartEvent | { readonly type: 'shutdown' };

export interface ProxyWatchInput {
  /** Whether servers are exposed. Without it only the agent's part is needed. */
  readonly exposesServers: boolean;
}

export interface ProxyWatchContext extends ProxyWatchInput {
  readonly agent?: { readonly datacenter: string; readonly domain: string };
  readonly servers?: readonly ServiceInstance[];
  readonly federationGateways?: InstancesByDatacenter;
}

/** The snapshot; `undefined` while parts are missing. */
function snapshotOf(context: ProxyWatchContext): GatewaySnapshot | undefined {
  const { agent, servers, federationGateways, exposesServers } = context;
  if (agent === undefined) return undefined;
  if (exposesServers && (servers === undefined || federationGateways === undefined)) {
    return undefined;
  }
  return {
    ...agent,
    exposesServers,
    servers: servers ?? [],
    federationGateways: federationGateways ?? new Map(),
    remoteGateways: new Map(),
  };
}

function withPart(context: ProxyWatchContext, event: ProxyWatchEvent): ProxyWatchContext {
  if (event.type !== 'part.read') return context;
  switch (event.part) {
    case 'agent':
      return { ...context, agent: { datacenter: event.datacenter, domain: event.domain } };
    case 'servers':
      return { ...context, servers: event.servers };
    case 'federation-states':
      return { ...context, federationGateways: event.gateways };
    default:
      return event satisfies never;
  }
}

const s = setup({
  types: {
    context: {} as ProxyWatchContext,
    events: {} as ProxyWatchEvent,
    input: {} as ProxyWatchInput,
  },
  actors: {
    /** Sends `part.read` for each part, at once and with every change, until stopped. */
    watches: fromCallback<ProxyWatchEvent, ProxyWatchInput>(() => {}),
  },
  actions: {
    publish: (_, _params: { readonly snapshot: GatewaySnapshot | undefined }) => {},
  },
  guards: {
    usable: ({ context }) => {
      const snapshot = snapshotOf(context);
      return snapshot !== undefined && isValid(snapshot);
    },
  },
  delays: { coalesce: COALESCE_MS },
});

const keepPart = s.assign(({ context, event }) => withPart(context, event));

const publish = {
  type: 'publish',
  params: ({ context }: { readonly context: ProxyWatchContext }) => ({
    snapshot: snapshotOf(context),
  }),
} as const;

export const proxyWatchMachine = s.createMachine({
  id: 'proxy-watch',
  context: ({ input }) => ({ ...input }),
  initial: 'watching',
  states: {
    watching: {
      invoke: {
        src: 'watches',
        input: ({ context }) => ({ exposesServers: context.exposesServers }),
      },
      on: { shutdown: 'stopped' },
      initial: 'gathering',
      states: {
        /** Some part has not been read yet, or no server is known. */
        gathering: {
          on: { 'part.read': { actions: keepPart } },
          always: { guard: 'usable', target: 'current', actions: publish },
        },
        /** The published snapshot is up to date. */
        current: {
          on: { 'part.read': { target: 'settling', actions: keepPart } },
        },
        /** Something changed; more may follow. */
        settling: {
          on: { 'part.read': { actions: keepPart } },
          after: { coalesce: { target: 'current', actions: publish } },
        },
      },
    },
    stopped: { type: 'final' },
  },
  options: { maxIterations: 1000 },
});
