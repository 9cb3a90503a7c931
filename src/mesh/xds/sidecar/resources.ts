/** Makes the complete configuration of an Envoy that is a sidecar. */

import { logOmissions } from '../access-logs.ts';
import type { ProxyResources } from '../envoy.ts';
import { withHostNames } from '../host-names.ts';
import { exitEndpoints, exitsOf } from '../transparent/destinations.ts';
import { outboundResources } from '../transparent/outbound.ts';
import { sidecarClusters } from './clusters.ts';
import { sidecarEndpoints } from './endpoints.ts';
import { keyClusters, tokenOmissions } from './jwt.ts';
import { sidecarListeners } from './listeners.ts';
import { readSidecarOptions } from './options.ts';
import { listOmittedIntentions } from './rbac.ts';
import { sidecarRoutes } from './routes.ts';
import { servableUpstreams } from './servable.ts';
import type { CallerState, SidecarState } from './state.ts';

/** `lasting`: the previous result, if only instances and gateways have changed since, and
 * with them no address of a transparent proxy. */
export function sidecarResources(
  state: SidecarState,
  lasting: LastingResources = lastingResources(state),
): ProxyResources {
  const resources = withUpstreamEndpoints(state, lasting);
  if (state.transparent === undefined) return resources;
  const exits = exitsOf(state).kept.map(exitEndpoints);
  return { ...resources, endpoints: [...resources.endpoints, ...exits] };
}

/** Mesh gateways behind a load balancer have a host name, of which every address is used. */
export function withUpstreamEndpoints(
  state: CallerState,
  lasting: LastingResources,
): ProxyResources {
  const upstreams = lasting.omissions?.length ? servableUpstreams(state).kept : state.upstreams;
  const targets = {
    clusters: lasting.clusters,
    endpoints: sidecarEndpoints({ ...state, upstreams }),
  };
  return { ...lasting, ...withHostNames(targets, 'STRICT_DNS') };
}

/** The resources that do not depend on the instances of services and gateways. */
export type LastingResources = Omit<ProxyResources, 'endpoints'>;

export function lastingResources(wanted: SidecarState): LastingResources {
  const { kept, omissions } = servableUpstreams(wanted);
  const state = { ...wanted, upstreams: kept };
  const options = readSidecarOptions(state.proxy.config);
  const outbound = state.transparent && outboundResources(state, state.transparent, options);
  return {
    clusters: [
      ...sidecarClusters(state, options),
      ...(outbound?.clusters ?? []),
      ...keyClusters(state.intentions),
    ],
    listeners: [...sidecarListeners(state, options), ...(outbound?.listeners ?? [])],
    routes: [...sidecarRoutes(state), ...(outbound?.routes ?? [])],
    omissions: [
      ...(outbound?.omissions ?? []),
      ...omissions,
      ...listOmittedIntentions(state.intentions),
      ...tokenOmissions(state.intentions, options.protocol),
      ...logOmissions(state.proxy.accessLogs),
    ],
  };
}
