/**
 * The addresses by which a transparent proxy recognises its upstreams. Envoy refuses a listener in
 * which two chains match the same address, so each address belongs to one of them.
 */

import ipaddr from 'ipaddr.js';
import { Memo } from '../../../base/memoize.ts';
import { lanAddress, type ServiceInstance } from '../../../federation/gateway/instances.ts';
import type { DiscoveryTarget } from '../../../model/discovery-chain.ts';
import { isPlainIp } from '../../../model/envoy/values.ts';
import type { ServiceUpstream, SidecarState } from '../sidecar/state.ts';

/** The virtual addresses of an upstream, or the addresses of instances that are dialed directly. */
export interface Claim {
  readonly upstream: ServiceUpstream;
  /** Set for instances: connections go to the dialed one. */
  readonly direct?: DiscoveryTarget;
  /** Sorted. */
  readonly addresses: readonly string[];
}

/** The highest rank gets an address. That of an instance is its index: the newer registration. */
type Ranked = ReadonlyMap<string, number>;
/** Servers give each such address to one service. */
const ASSIGNED = Number.POSITIVE_INFINITY;

const RANKED = new Memo<readonly ServiceInstance[], Ranked>();
const NO_INSTANCES: readonly ServiceInstance[] = [];

/** In a stable order. Upstreams with a listener of their own have no virtual addresses here. */
export function addressClaims({ upstreams, transparent, datacenter }: SidecarState): Claim[] {
  const owners = new Map<string, { readonly key: string; readonly rank: number }>();
  const claims = new Map<string, Omit<Claim, 'addresses'> & { addresses: string[] }>();
  const claim = (key: string, owner: Omit<Claim, 'addresses'>, ranked: Ranked): void => {
    if (!claims.has(key)) claims.set(key, { ...owner, addresses: [] });
    for (const [address, rank] of ranked) {
      if (rank > (owners.get(address)?.rank ?? -1)) owners.set(address, { key, rank });
    }
  };
  for (const upstream of upstreams) {
    if (upstream.kind !== 'service') continue;
    const { id, chain, bind, socket, instances } = upstream;
    if (bind.port === 0 && socket === undefined) {
      const assigned = [...(chain.AutoVirtualIPs ?? []), ...(chain.ManualVirtualIPs ?? [])];
      claim(`virtual ${id}`, { upstream }, rankedOf(assigned.map((one) => [one, ASSIGNED])));
      const own = transparent?.instances.get(chain.ServiceName) ?? NO_INSTANCES;
      claim(`virtual ${id}`, { upstream }, taggedAddresses(own, chain.ServiceName));
    }
    for (const [targetId, direct] of Object.entries(chain.Targets ?? {})) {
      if (direct.Datacenter !== datacenter) continue;
      const all = direct.TransparentProxy?.DialedDirectly === true;
      const ranked = directAddresses(instances.get(targetId) ?? NO_INSTANCES, all ? 'all' : 'some');
      if (ranked.size > 0) claim(`direct ${direct.Service}`, { upstream, direct }, ranked);
    }
  }
  for (const address of [...owners.keys()].sort()) {
    claims.get(owners.get(address)?.key ?? '')?.addresses.push(address);
  }
  return [...claims.values()].filter(({ addresses }) => addresses.length > 0);
}

/** Equal texts mean that the same addresses lead to the same services. */
export function claimsText(state: SidecarState): string {
  if (state.transparent === undefined) return '';
  const claims = addressClaims(state);
  return JSON.stringify(claims.map((one) => [one.upstream.id, one.direct?.Service, one.addresses]));
}

/** `virtual` is the address of the service in Kubernetes. A gateway has one for each service. */
function taggedAddresses(instances: readonly ServiceInstance[], service: string): Ranked {
  return RANKED.from(instances, `tagged ${service}`, () =>
    rankedOf(
      instances.flatMap(({ Service: { Kind, TaggedAddresses, ModifyIndex = 0 } }) => {
        const isGateway = Kind === 'terminating-gateway';
        const tags = isGateway ? [`consul-virtual:${service}`] : ['consul-virtual', 'virtual'];
        return tags.map((tag) => [TaggedAddresses?.[tag]?.Address ?? '', ModifyIndex] as const);
      }),
    ),
  );
}

/** `some`: those whose own registration asks for it. */
function directAddresses(instances: readonly ServiceInstance[], which: 'all' | 'some'): Ranked {
  const isDirect = ({ Service }: ServiceInstance): boolean =>
    Service.Kind !== 'terminating-gateway' &&
    (which === 'all' || Service.Proxy?.TransparentProxy?.DialedDirectly === true);
  return RANKED.from(instances, which, () =>
    rankedOf(
      instances.filter(isDirect).map((one) => [lanAddress(one).host, one.Service.ModifyIndex ?? 0]),
    ),
  );
}

function rankedOf(pairs: readonly (readonly [address: string, rank: number])[]): Ranked {
  const ranked = new Map<string, number>();
  for (const [text, rank] of pairs) {
    if (!isPlainIp(text)) continue;
    const address = canonicalAddress(text);
    ranked.set(address, Math.max(rank, ranked.get(address) ?? 0));
  }
  return ranked;
}

/** An IPv6 address has many spellings, and a host name has no case. */
export function canonicalAddress(text: string): string {
  return isPlainIp(text) ? ipaddr.parse(text).toString() : text.toLowerCase();
}
