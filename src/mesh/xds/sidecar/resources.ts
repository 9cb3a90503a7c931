/** Makes the complete configuration of an Envoy that is a sidecar. */

import { logOmissions } from '../access-logs.ts';
import type { ProxyResources } from '../envoy.ts';
import { withHostNames } from '../host-names.ts';
import { sidecarClusters } from './clusters.ts';
import { sidecarEndpoints } from './endpoints.ts';
import { sidecarListeners } from './listeners.ts';
import { readSidecarOptions } from './options.ts';
import { accessOmissions } from './rbac.ts';
import { sidecarRoutes } from './routes.ts';
import { servableUpstreams } from './servable.ts';
import type { CallerState, SidecarState } from './state.ts';

/** `lasting`: the previous result, if only instances and gateways have changed since. */
export function sidecarResources(
  state: SidecarState,
  lasting: LastingResources = lastingResources(state),
): ProxyResources {
  return withUpstreamEndpoints(state, lasting);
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
  return {
    clusters: sidecarClusters(state, options),
    listeners: sidecarListeners(state, options),
    routes: sidecarRoutes(state),
    omissions: [
      ...omissions,
      ...accessOmissions(state.intentions),
      ...logOmissions(state.proxy.accessLogs),
    ],
  };
}
