/** The input for the configuration of a terminating gateway, as one immutable value. */

import type { ServiceInstance } from '../../../federation/gateway/instances.ts';
import type { AccessLogs } from '../../../model/access-logs.ts';
import type { MeshEntry } from '../../../model/config-entry-mesh.ts';
import type { ResolverSubset, ServiceResolverEntry } from '../../../model/config-entry-routing.ts';
import type { LinkedService } from '../../../model/gateway-entries.ts';
import type { Intention } from '../../../model/intention.ts';
import type { GatewayProxy } from '../gateway/options.ts';
import { serviceName } from '../names.ts';
import type { IntentionsDefault } from '../sidecar/state.ts';
import type { MeshCertificate } from '../sidecar/tls.ts';

export interface TerminatingState {
  readonly datacenter: string;
  readonly trustDomain: string;
  readonly proxy: GatewayProxy;
  readonly accessLogs: AccessLogs | null;
  readonly intentionsDefault: IntentionsDefault;
  readonly mesh: MeshEntry | undefined;
  /** Those that have instances, and of which everything is known. */
  readonly services: readonly ExternalService[];
}

/** A service outside the mesh, for which the gateway takes the place of a sidecar. */
export interface ExternalService {
  readonly name: string;
  /** Its own item in the gateway's entry, or else that of `*`. */
  readonly link: LinkedService;
  readonly protocol: string;
  readonly certificate: MeshCertificate;
  readonly intentions: readonly Intention[];
  readonly resolver: ServiceResolverEntry | undefined;
  readonly instances: readonly ServiceInstance[];
}

/** A service or one of its subsets: each has a cluster and a filter chain. */
export interface Destination {
  /** The server name (SNI) that callers send, and the name of the cluster. */
  readonly name: string;
  readonly service: ExternalService;
  readonly subset: ResolverSubset | undefined;
}

/** Sorted by name. Of names that differ only in case one is kept, since Envoy refuses the pair. */
export function destinationsOf(state: TerminatingState): readonly Destination[] {
  const all = state.services.flatMap((service) => {
    const subsets = service.resolver?.Subsets ?? {};
    return ['', ...Object.keys(subsets)].map((subset) => ({
      name: serviceName(service.name, subset, state.datacenter, state.trustDomain),
      service,
      subset: subsets[subset || (service.resolver?.DefaultSubset ?? '')],
    }));
  });
  const distinct = new Map(all.map((one) => [one.name, one]));
  return [...distinct.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}
