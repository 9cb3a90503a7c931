/** The view that the RPC router publishes: all known servers, by datacenter. */

import type { Endpoint } from '../world/world.ts';
import { NO_PATH_TO_DATACENTER, NO_REMOTE_SERVER, RpcError } from './errors.ts';

/** One server, as reported by gossip. */
export interface RpcServerEntry {
  /** Short node name: without the datacenter suffix of the WAN pool. */
  readonly node: string;
  readonly datacenter: string;
  /** Its RPC address. In a remote datacenter it may be reachable only through a gateway. */
  readonly address: Endpoint;
}

export interface DatacenterView {
  readonly name: string;
  /**
   * Servers in the order in which they are tried. For a remote datacenter this includes servers
   * that gossip reports as failed, because they may still be reachable.
   */
  readonly servers: readonly RpcServerEntry[];
  /** Servers that gossip reports as not alive (failed, leaving). */
  readonly unavailable: readonly RpcServerEntry[];
  /** The outcome of recent calls to the local datacenter. For remote ones, links know that. */
  readonly health: 'unknown' | 'reachable' | 'failing' | 'offline';
  /** Text of the last failed call, until one succeeds. */
  readonly lastError?: string;
}

export interface RouterView {
  readonly datacenter: string;
  /** The local datacenter first, the others by name. */
  readonly datacenters: readonly DatacenterView[];
  /** Why calls to these datacenters fail at once: their links are down. */
  readonly down?: ReadonlyMap<string, string>;
  /** The leader of the local datacenter, if known. Always `null` on a client agent. */
  readonly leader: RpcServerEntry | null;
  readonly leading: boolean;
  /**
   * Whether this server has ever had contact with a leader. Only then may it answer stale reads.
   */
  readonly heardFromLeader: boolean;
}

/**
 * The servers of a remote datacenter, the one to call first. Throws Consul's text if there is none
 * or the link is down, followed by the cause.
 */
export function remoteServers(
  view: RouterView,
  name: string,
): readonly [RpcServerEntry, ...RpcServerEntry[]] {
  const servers = view.datacenters.find((known) => known.name === name)?.servers;
  const cause = view.down?.get(name);
  if (cause === undefined && servers !== undefined && isFilled(servers)) return servers;
  const text = servers === undefined ? NO_PATH_TO_DATACENTER : NO_REMOTE_SERVER;
  throw new RpcError(cause === undefined ? text : `${text}: ${cause}`);
}

/**
 * Whether a call was refused because the link to its datacenter is down. The same texts without a
 * cause do not say that: a server that has just started returns them too.
 */
export function isLinkDown(errorText: string): boolean {
  return [NO_REMOTE_SERVER, NO_PATH_TO_DATACENTER].some((text) => errorText.includes(`${text}: `));
}

function isFilled<T>(list: readonly T[]): list is readonly [T, ...T[]] {
  return list.length > 0;
}
