/** Makes the complete configuration of an Envoy that is a mesh gateway. */

import type { ProxyResources } from '../envoy.ts';
import { meshGatewayClusters } from './clusters.ts';
import { meshGatewayEndpoints } from './endpoints.ts';
import { meshGatewayListeners } from './listeners.ts';
import { readGatewayOptions } from './options.ts';
import type { MeshGatewayState } from './state.ts';

export function meshGatewayResources(state: MeshGatewayState): ProxyResources {
  const options = readGatewayOptions(state.proxy.config);
  return {
    clusters: meshGatewayClusters(state, options),
    endpoints: meshGatewayEndpoints(state),
    listeners: meshGatewayListeners(state, options),
    routes: [],
  };
}
