/**
 * Works out whether each datacenter runs under `mobius start` or was set up by hand, so that
 * `federation status` gives remedies that fit.
 */

import { sentRemedy } from '../../base/shell/remedy.ts';
import type { Finding } from '../../model/federation/federation-status.ts';
import { serviceDumpByKind } from '../../state/store/read/health.ts';
import { federationState } from '../../state/store/read/small-tables.ts';
import type { StoreSource } from '../../state/store/store.ts';
import { gatewayObservation } from '../diagnosis/profile.ts';
import { fittingRemedy, type ServerSetup, type Setup } from '../diagnosis/start-remedies.ts';
import { GATEWAY_KIND } from '../gateway-addresses.ts';

export interface SetupSources {
  readonly datacenter: string;
  readonly primaryDatacenter: string;
  readonly store: StoreSource;
  server(): ServerSetup;
}

export function setupOf(sources: SetupSources, datacenter: string): Setup {
  const view = sources.store.view();
  const isLocal = datacenter === sources.datacenter;
  const gateways = isLocal
    ? serviceDumpByKind(view, GATEWAY_KIND).result
    : (federationState(view, datacenter).result?.MeshGateways ?? []);
  return {
    datacenter,
    primary: sources.primaryDatacenter,
    gateways: gateways.map(gatewayObservation),
    server: isLocal ? sources.server() : undefined,
  };
}

/** A gateway has its `Address`. */
export function withFittingRemedy<Part extends Finding & { readonly Address?: string }>(
  sources: SetupSources,
  part: Part,
): Part {
  const { Fault, Address: address } = part;
  if (Fault === null) return part;
  const isLeftOut = 'isLeftOut' in (Fault.Fields ?? {});
  const fault = { id: Fault.ID, isLeftOut, ...(address && { address }) };
  const remedy = fittingRemedy(fault, setupOf(sources, Fault.Datacenter));
  return remedy === undefined ? part : { ...part, Fault: { ...Fault, ...sentRemedy(remedy) } };
}
