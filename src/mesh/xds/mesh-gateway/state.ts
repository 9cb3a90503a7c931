/** The input for the configuration of a mesh gateway, as one immutable value. */

import type { ServiceInstance } from '../../../federation/gateway/instances.ts';
import type { GatewaySnapshot, Subset } from '../../../federation/gateway/snapshot.ts';
import { CHECK_SERVICE_NODE_FIELDS } from '../../../model/filter/fields.ts';
import { passingOrNone } from '../../../model/filter/filter.ts';
import type { GatewayProxy } from '../gateway/options.ts';
import type { GatewayPeers } from './peers.ts';

export interface MeshGatewayState extends Omit<GatewaySnapshot, 'proxyDefaults'> {
  readonly proxy: GatewayProxy;
  readonly peers?: GatewayPeers;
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
  return filter === '' ? all : passingOrNone(all, filter, CHECK_SERVICE_NODE_FIELDS);
}
