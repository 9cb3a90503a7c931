/**
 * All data of a mesh gateway as one immutable value. The built-in gateway routes by it, and the
 * configuration of other proxies is generated from it.
 */

import { newestIndex, type ServiceInstance } from './instances.ts';

export type InstancesByDatacenter = ReadonlyMap<string, readonly ServiceInstance[]>;

export interface GatewaySnapshot {
  /** The gateway's datacenter, in lower case. */
  readonly datacenter: string;
  /** DNS domain without the trailing dot. */
  readonly domain: string;
  /** Whether the gateway forwards traffic to servers (`consul-wan-federation`). */
  readonly exposesServers: boolean;
  /** Instances of the service `consul` in the local datacenter, healthy or not. */
  readonly servers: readonly ServiceInstance[];
  /** The gateways of each datacenter, from the federation states. */
  readonly federationGateways: InstancesByDatacenter;
  /** The gateways of other datacenters, queried there; empty if they are not queried. */
  readonly remoteGateways: InstancesByDatacenter;
}

/**
 * The gateways of a datacenter. If both sources have some, the one with the newer change is used;
 * at equal indexes, the remote catalog. After a gateway has moved, the remote catalog has the
 * change first if it can be reached; otherwise only the federation states have it.
 */
export function gatewaysOf(snapshot: GatewaySnapshot, dc: string): readonly ServiceInstance[] {
  const federation = snapshot.federationGateways.get(dc) ?? [];
  const asked = snapshot.remoteGateways.get(dc) ?? [];
  if (asked.length === 0) return federation;
  if (federation.length === 0) return asked;
  return newestIndex(federation) > newestIndex(asked) ? federation : asked;
}

/** Other datacenters with a known gateway, sorted. */
export function remoteDatacenters(snapshot: GatewaySnapshot): readonly string[] {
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
