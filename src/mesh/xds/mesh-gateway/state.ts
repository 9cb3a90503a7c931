/** The input for the configuration of a mesh gateway, as one immutable value. */

import type { ServiceInstance, TaggedAddress } from '../../../federation/gateway/instances.ts';
import type { GatewaySnapshot, Subset } from '../../../federation/gateway/snapshot.ts';
import { CHECK_SERVICE_NODE_FIELDS } from '../../../model/filter/fields.ts';
import { compileFilter } from '../../../model/filter/filter.ts';

/** The registration of the gateway; its `config` includes the proxy defaults. */
export interface GatewayProxy {
  readonly address: string;
  readonly port: number;
  readonly taggedAddresses: Readonly<Record<string, TaggedAddress>>;
  readonly config: Readonly<Record<string, unknown>> | null;
}

export interface MeshGatewayState extends Omit<GatewaySnapshot, 'proxyDefaults'> {
  readonly proxy: GatewayProxy;
}

export const NO_SUBSET: Subset = { filter: '', onlyPassing: false };

/** The names of the services, sorted, so that equal states produce equal resources. */
export function serviceNames(state: MeshGatewayState): readonly string[] {
  return [...state.services.keys()].sort();
}

export function instancesOf(
  state: MeshGatewayState,
  service: string,
  { filter }: Subset,
): readonly ServiceInstance[] {
  const all = state.services.get(service) ?? [];
  return filter === '' ? all : all.filter(compileFilter(filter, CHECK_SERVICE_NODE_FIELDS));
}
