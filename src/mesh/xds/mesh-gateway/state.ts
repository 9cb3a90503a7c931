/** The input for the configuration of a mesh gateway, as one immutable value. */

import type { ServiceInstance, TaggedAddress } from '../../../federation/gateway/instances.ts';
import type { GatewaySnapshot } from '../../../federation/gateway/snapshot.ts';
import { CHECK_SERVICE_NODE_FIELDS } from '../../../model/filter/fields.ts';
import { compileFilter } from '../../../model/filter/filter.ts';

/** The registration of the gateway. */
export interface GatewayProxy {
  readonly address: string;
  readonly port: number;
  readonly taggedAddresses: Readonly<Record<string, TaggedAddress>>;
  readonly config: Readonly<Record<string, unknown>> | null;
}

/** The fields of a `service-resolver` that gateways use. */
export interface Resolver {
  readonly defaultSubset: string;
  readonly subsets: Readonly<Record<string, Subset>>;
  /** 0 = the value in the gateway's configuration. */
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

export interface MeshGatewayState extends GatewaySnapshot {
  readonly trustDomain: string;
  readonly proxy: GatewayProxy;
  /** Instances that accept mesh traffic, by the name of the service behind them. */
  readonly services: ReadonlyMap<string, readonly ServiceInstance[]>;
  readonly resolvers: ReadonlyMap<string, Resolver>;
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
