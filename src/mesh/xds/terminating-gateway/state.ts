/** The input for the configuration of a terminating gateway, as one immutable value. */

import type { Address, ServiceInstance } from '../../../federation/gateway/instances.ts';
import type { AccessLogs } from '../../../model/config-entry/access-logs.ts';
import type { LinkedService } from '../../../model/config-entry/gateway-entries.ts';
import type { MeshEntry } from '../../../model/config-entry/mesh.ts';
import type { ResolverSubset, ServiceResolverEntry } from '../../../model/config-entry/routing.ts';
import { filterViolation, linkViolation } from '../../../model/envoy/entries.ts';
import { balancerViolation } from '../../../model/envoy/requests.ts';
import {
  about,
  serverNameViolation,
  shown,
  type Violation,
  wildcardViolation,
} from '../../../model/envoy/values.ts';
import type { ApartRule } from '../../../model/federation/shape.ts';
import type { ProvidedIntention } from '../../../model/intention/jwt.ts';
import type { GatewayProxy } from '../gateway/options.ts';
import { destinationName, serviceName } from '../names.ts';
import { failureOf, type Sorted, servicePart, sortedOut } from '../omissions.ts';
import { balancing, hashPolicies } from '../sidecar/balancing.ts';
import type { IntentionsDefault, OutsideAddresses } from '../sidecar/state.ts';
import type { MeshCertificate } from '../sidecar/tls.ts';

export interface TerminatingState {
  readonly datacenter: string;
  readonly trustDomain: string;
  readonly proxy: GatewayProxy;
  readonly accessLogs: AccessLogs | null;
  readonly intentionsDefault: IntentionsDefault;
  /** The datacenters whose callers are refused, whatever the intentions say. */
  readonly apart?: readonly ApartRule[];
  readonly mesh: MeshEntry | undefined;
  /** The services that have instances or addresses, and of which everything is known. */
  readonly services: readonly ExternalService[];
}

/** A service outside the mesh, for which the gateway takes the place of a sidecar. */
export interface ExternalService {
  readonly name: string;
  /** Its own item in the gateway's entry, or else that of `*`. */
  readonly link: LinkedService;
  readonly protocol: string;
  readonly certificate: MeshCertificate;
  readonly intentions: readonly ProvidedIntention[];
  readonly resolver: ServiceResolverEntry | undefined;
  readonly instances: readonly ServiceInstance[];
  readonly outside?: OutsideAddresses | undefined;
}

/** A service, or one of its subsets or addresses: each has a cluster and a filter chain. */
export interface Destination {
  /** The server name (SNI) that callers send, and the name of the cluster. */
  readonly name: string;
  readonly service: ExternalService;
  readonly subset: ResolverSubset | undefined;
  /** In place of the instances. */
  readonly address?: Address;
}

/** The destinations that Envoy accepts, sorted by name. */
export function destinationsOf(state: TerminatingState): Sorted<Destination> {
  const { datacenter, trustDomain } = state;
  const all = state.services.flatMap((service): Destination[] => {
    const subsets = service.resolver?.Subsets ?? {};
    const names = service.instances.length === 0 ? [] : ['', ...Object.keys(subsets)];
    const { addresses = [], port = 0 } = service.outside ?? {};
    return [
      ...names.map((subset) => ({
        name: serviceName(service.name, subset, datacenter, trustDomain),
        service,
        subset: subsets[subset || (service.resolver?.DefaultSubset ?? '')],
      })),
      ...addresses.map((host) => ({
        name: destinationName(service.name, host, datacenter, trustDomain),
        service,
        subset: undefined,
        address: { host, port },
      })),
    ];
  });
  const owners = new Map(all.toSorted((a, b) => claim(a) - claim(b)).map((one) => [one.name, one]));
  return sortedOut(
    all.sort((a, b) => (a.name < b.name ? -1 : 1)),
    ({ service }) => servicePart(service.name),
    (one) => {
      const owner = owners.get(one.name) ?? one;
      if (owner === one) return destinationViolation(one);
      return `its server name (SNI) is that of ${shown(owner.service.name)}`;
    },
  );
}

/**
 * Envoy refuses a server name that occurs twice, as for `db` and `DB`, or for a subset and the
 * service `v1.db`. The higher claim gets it: a registration must not displace a listed service.
 */
function claim({ name, service }: Destination): number {
  const isListed = service.link.Name === service.name;
  const isSubset = !name.startsWith(`${service.name.toLowerCase()}.default.`);
  const isLowerCase = service.name === service.name.toLowerCase();
  return Number(isListed) * 4 + Number(isSubset) * 2 + Number(isLowerCase);
}

function destinationViolation({ name, service, subset }: Destination): Violation {
  const balancer = service.resolver?.LoadBalancer ?? null;
  return (
    about('the server name (SNI)', serverNameViolation(name) ?? wildcardViolation(name)) ??
    about('in the entry of the gateway, Service', linkViolation(service.link)) ??
    about('the filter of its subset', filterViolation(subset?.Filter ?? '')) ??
    about('LoadBalancer', balancerViolation(balancer)) ??
    failureOf(() => [balancing(balancer), hashPolicies(balancer)])
  );
}
