/** Makes the complete configuration of an Envoy that is a terminating gateway. */

import { logOmissions } from '../access-logs.ts';
import type { ProxyResources } from '../envoy.ts';
import { readGatewayOptions } from '../gateway/options.ts';
import { withHostNames } from '../host-names.ts';
import { keyClusters, tokenOmissions } from '../sidecar/jwt.ts';
import { listOmittedIntentions } from '../sidecar/rbac.ts';
import type { LastingResources } from '../sidecar/resources.ts';
import { externalCluster, externalEndpoints } from './clusters.ts';
import { terminatingListeners, terminatingRoutes } from './listeners.ts';
import { destinationsOf, type TerminatingState } from './state.ts';

/** The resources that stay the same while each service has some instance. */
export function lastingTerminatingResources(state: TerminatingState): LastingResources {
  const options = readGatewayOptions(state.proxy.config);
  const { kept: destinations, omissions } = destinationsOf(state);
  return {
    clusters: [
      ...destinations.map((one) => externalCluster(one, options)),
      ...keyClusters(state.services.flatMap(({ intentions }) => intentions)),
    ],
    listeners: terminatingListeners(state, destinations, options),
    routes: destinations.flatMap(terminatingRoutes),
    omissions: [
      ...omissions,
      ...state.services.flatMap(({ intentions }) => listOmittedIntentions(intentions)),
      ...state.services.flatMap(({ intentions, protocol }) => tokenOmissions(intentions, protocol)),
      ...logOmissions(state.accessLogs),
    ],
  };
}

export function terminatingResources(
  state: TerminatingState,
  lasting: LastingResources,
): ProxyResources {
  const { dnsDiscovery } = readGatewayOptions(state.proxy.config);
  const endpoints = destinationsOf(state).kept.map(externalEndpoints);
  return { ...lasting, ...withHostNames({ clusters: lasting.clusters, endpoints }, dnsDiscovery) };
}
