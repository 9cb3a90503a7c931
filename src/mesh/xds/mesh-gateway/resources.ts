/** Makes the complete configuration of an Envoy that is a mesh gateway. */

import type { ProxyResources } from '../envoy.ts';
import { readGatewayOptions } from '../gateway/options.ts';
import { withHostNames } from '../host-names.ts';
import { meshGatewayClusters } from './clusters.ts';
import { meshGatewayEndpoints } from './endpoints.ts';
import { meshGatewayListeners } from './listeners.ts';
import { servableState } from './servable.ts';
import type { MeshGatewayState } from './state.ts';

export function meshGatewayResources(wanted: MeshGatewayState): ProxyResources {
  const { state, omissions } = servableState(wanted);
  const options = readGatewayOptions(state.proxy.config);
  const clusters = meshGatewayClusters(state, options);
  return {
    ...withHostNames({ clusters, endpoints: meshGatewayEndpoints(state) }, options.dnsDiscovery),
    listeners: meshGatewayListeners(state, options),
    routes: [],
    omissions,
  };
}
