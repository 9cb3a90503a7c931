/**
 * The addresses by which a transparent proxy recognises its upstreams. Envoy refuses a listener in
 * which two chains match the same address, so each address belongs to one of them.
 */

import ipaddr from 'ipaddr.js';
import { Memo } from '../../../base/memoize.ts';
import {
  isHealthy,
  lanAddress,
  type ServiceInstance,
} from '../../../federation/gateway/instances.ts';
import type { DiscoveryTarget } from '../../../model/discovery-chain/discovery-chain.ts';
import { isPlainIp, shown } from '../../../model/envoy/values.ts';
import type { Omission } from '../envoy.ts';
import type { Sorted } from '../omissions.ts';
import type { ServiceUpstream, SidecarState } from '../sidecar/state.ts';

/** The virtual addresses of an upstream, or the addresses of instances that are dialed directly. */
export interface Claim {
  readonly upstream: ServiceUpstream;
  /**
   * Set if the addresses are those of instances; a connection then goes to exactly the instance
   * that was dialed.
   */
  readonly direct?: DiscoveryTarget;
  /** The IP addresses, sorted. */
  readonly addresses: readonly string[];
}

/**
 * One upstream's claim to one IP address. If several claim the same address, the highest `rank`
 * wins.
 */
interface Bid {
  readonly key: string;
  readonly rank: number;
  readonly service: string;
  readonly isVirtual: boolean;
}

/**
 * Addresses with their ranks. Of several claims the highest rank wins.
 */
type Ranked = ReadonlyMap<string, number>;
/**
 * The rank of a virtual address that the servers have assigned. It always wins, since they give it
 * to one service only.
 */
const ASSIGNED = Number.POSITIVE_INFINITY;

const RANKED = new Memo<readonly ServiceInstance[], Ranked>();
const NO_INSTANCES: readonly ServiceInstance[] = [];

/**
 * The addresses of each upstream, in a stable order. An upstream with a listener of its own gets no
 * virtual addresses here.
 */
export function addressClaims({ upstreams, transparent, datacenter }: SidecarState): Sorted<Claim> {
  const owners = new Map<string, Bid>();
  const outbid: (readonly [address: string, loser: Bid])[] = [];
  const claims = new Map<string, Omit<Claim, 'addresses'> & { addresses: string[] }>();
  const claim = (key: string, owner: Omit<Claim, 'addresses'>, ranked: Ranked): void => {
    if (!claims.has(key)) claims.set(key, { ...owner, addresses: [] });
    const service = owner.direct?.Service ?? owner.upstream.chain.ServiceName;
    for (const [address, rank] of ranked) {
      const bid = { key, rank, service, isVirtual: owner.direct === undefined };
      const known = owners.get(address);
      const wins = known === undefined || rank > known.rank;
      if (wins) owners.set(address, bid);
      if (known !== undefined) outbid.push([address, wins ? known : bid]);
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
      const dialed = instances.get(targetId) ?? NO_INSTANCES;
      const ranked = directAddresses(dialed, all ? 'all' : 'some');
      if (ranked.size > 0) claim(`direct ${direct.Service}`, { upstream, direct }, ranked);
    }
  }
  const disputes = outbid.flatMap(([address, loser]) =>
    judgeDispute(address, loser, owners.get(address)),
  );
  for (const { address } of disputes) owners.delete(address);
  for (const address of [...owners.keys()].sort()) {
    claims.get(owners.get(address)?.key ?? '')?.addresses.push(address);
  }
  return {
    kept: [...claims.values()].filter(({ addresses }) => addresses.length > 0),
    omissions: disputes.map(({ omission }) => omission),
  };
}

interface Dispute {
  readonly address: string;
  readonly omission: Omission;
}

/**
 * Reports a virtual address that two services claim. Neither gets it: any service can register any
 * address, and would so get the calls of another one, also while that is down. It is no dispute if a
 * new pod has the address of a former one.
 */
function judgeDispute(address: string, loser: Bid, winner = loser): readonly Dispute[] {
  const isUsual = winner.rank === ASSIGNED || !(winner.isVirtual || loser.isVirtual);
  if (isUsual || winner.service === loser.service) return [];
  const reason = `${shown(winner.service)} has registered the same address, so it leads to neither of them: remove the wrong registration, or assign the address with PUT /v1/internal/service-virtual-ip`;
  const part = `the address ${address} of service ${shown(loser.service)}`;
  return [{ address, omission: { part, reason } }];
}

/**
 * The claims as one text, to notice changes: equal texts mean that the same addresses lead to the
 * same services.
 */
export function claimsText(state: SidecarState): string {
  if (state.transparent === undefined) return '';
  const { kept, omissions } = addressClaims(state);
  const claims = kept.map((one) => [one.upstream.id, one.direct?.Service, one.addresses]);
  return JSON.stringify([claims, omissions]);
}

/**
 * The virtual addresses that instances have in their tagged addresses. `virtual` is the address of
 * the service in Kubernetes; a gateway has one for each of its services.
 */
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

/**
 * The addresses of instances that may be dialed directly. With `some`, only of those whose own
 * registration asks for it.
 */
function directAddresses(instances: readonly ServiceInstance[], which: 'all' | 'some'): Ranked {
  const isDirect = ({ Service }: ServiceInstance): boolean =>
    Service.Kind !== 'terminating-gateway' &&
    (which === 'all' || Service.Proxy?.TransparentProxy?.DialedDirectly === true);
  return RANKED.from(instances, which, () =>
    rankedOf(instances.filter(isDirect).map((one) => [lanAddress(one).host, rankOfInstance(one)])),
  );
}

/** The first healthy holder keeps an address. Of holders that all fail, the latest is the pod that has it now. */
function rankOfInstance(instance: ServiceInstance): number {
  const { CreateIndex = 0 } = instance.Service;
  return isHealthy(instance) ? Number.MAX_SAFE_INTEGER - CreateIndex : CreateIndex;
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

/**
 * One spelling for each address, so that addresses can be compared: IPv6 has many notations, and
 * host names ignore case.
 */
export function canonicalAddress(text: string): string {
  return isPlainIp(text) ? ipaddr.parse(text).toString() : text.toLowerCase();
}
