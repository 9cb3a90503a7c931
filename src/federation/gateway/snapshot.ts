/**
 * All data of a mesh gateway as one immutable value. The built-in gateway routes by it, and the
 * configuration of other proxies is generated from it.
 */

import type { Shape } from '../../model/federation/shape.ts';
import type { SiteRules } from '../sites/tunnels/rules.ts';
import { newestIndex, type ServiceInstance } from './instances.ts';
import type { PeerTargets } from './peer-routes.ts';

export type InstancesByDatacenter = ReadonlyMap<string, readonly ServiceInstance[]>;

/** The fields of a `service-resolver` that gateways use. */
export interface Resolver {
  readonly defaultSubset: string;
  readonly subsets: Readonly<Record<string, Subset>>;
  /** The time limit of a dial; 0 means the one in the gateway's configuration. */
  readonly connectTimeoutMs: number;
  /**
   * `ring_hash` and `maglev` have no effect: they depend on requests, which a gateway never sees.
   */
  readonly loadBalancer: { readonly policy: string; readonly choiceCount: number };
}

export interface Subset {
  readonly filter: string;
  readonly onlyPassing: boolean;
}

/** What a gateway needs to carry the traffic of services. */
interface ServiceParts {
  /** '' while the datacenter has no certificate authority. */
  readonly trustDomain: string;
  /** Instances that accept mesh traffic, by the name of the service behind them. */
  readonly services: ReadonlyMap<string, readonly ServiceInstance[]>;
  /** In place of `services`, for a gateway that reads instances when a connection needs them. */
  readonly serviceNames?: readonly string[];
  /** The routes from and to cluster peers. Only the built-in gateway uses them. */
  readonly peerTargets?: PeerTargets;
  readonly resolvers: ReadonlyMap<string, Resolver>;
  /** The `Config` of `proxy-defaults`. */
  readonly proxyDefaults: Readonly<Record<string, unknown>>;
}

/** The parts of a gateway that carries only the traffic of servers. */
export const NO_SERVICES: ServiceParts = {
  trustDomain: '',
  services: new Map(),
  resolvers: new Map(),
  proxyDefaults: {},
};

export interface GatewaySnapshot extends ServiceParts {
  /** The gateway's datacenter, in lower case. */
  readonly datacenter: string;
  /** DNS domain without the trailing dot. */
  readonly domain: string;
  /** The primary datacenter, as the agent was configured. */
  readonly primary?: string;
  /**
   * The shape of the federation. It is absent until it has been read, and for a gateway without
   * tunnels.
   */
  readonly shape?: Shape;
  /** Present in a hub of untrusted sites and in such a site, for the gateway of `mobius start`. */
  readonly sites?: SiteRules | undefined;
  /** Whether the gateway forwards traffic to servers (`consul-wan-federation`). */
  readonly exposesServers: boolean;
  /** Instances of the service `consul` in the local datacenter, healthy or not. */
  readonly servers: readonly ServiceInstance[];
  /** The gateways of each datacenter, from the federation states. */
  readonly federationGateways: InstancesByDatacenter;
  /** The gateways of other datacenters, queried there; empty if they are not queried. */
  readonly remoteGateways: InstancesByDatacenter;
}

type KnownGateways = Pick<GatewaySnapshot, 'datacenter' | 'federationGateways' | 'remoteGateways'>;

/**
 * The gateways of a datacenter. If both sources have some, the one with the newer change is used;
 * at equal indexes, the remote catalog. After a gateway has moved, the remote catalog has the
 * change first if it can be reached; otherwise only the federation states have it.
 */
export function gatewaysOf(snapshot: KnownGateways, dc: string): readonly ServiceInstance[] {
  const federation = snapshot.federationGateways.get(dc) ?? [];
  const asked = snapshot.remoteGateways.get(dc) ?? [];
  if (asked.length === 0) return federation;
  if (federation.length === 0) return asked;
  return newestIndex(federation) > newestIndex(asked) ? federation : asked;
}

/** Other datacenters with a known gateway, sorted. */
export function remoteDatacenters(snapshot: KnownGateways): readonly string[] {
  const all = new Set([...snapshot.federationGateways.keys(), ...snapshot.remoteGateways.keys()]);
  all.delete(snapshot.datacenter);
  return [...all].filter((dc) => gatewaysOf(snapshot, dc).length > 0).sort();
}

/**
 * Whether the snapshot is complete enough for routing: if servers are exposed, at least one must be
 * known.
 */
export function isValid(snapshot: GatewaySnapshot): boolean {
  return !snapshot.exposesServers || snapshot.servers.length > 0;
}
