/** Makes the complete configuration of an Envoy that is a mesh gateway. */

import type { ProxyResources } from '../envoy.ts';
import { readGatewayOptions } from '../gateway/options.ts';
import { withHostNames } from '../host-names.ts';
import { meshGatewayClusters } from './clusters.ts';
import { meshGatewayEndpoints } from './endpoints.ts';
import { meshGatewayListeners } from './listeners.ts';
import { peerResources } from './peers.ts';
import { servableState } from './servable.ts';
import type { MeshGatewayState } from './state.ts';

export function meshGatewayResources(wanted: MeshGatewayState): ProxyResources {
  const { state, omissions } = servableState(wanted);
  const options = readGatewayOptions(state.proxy.config);
  const peers = peerResources(state.peers ?? { routes: [], peers: [] }, options);
  const clusters = [...meshGatewayClusters(state, options), ...peers.clusters];
  const endpoints = [...meshGatewayEndpoints(state), ...peers.endpoints];
  return {
    ...withHostNames({ clusters, endpoints }, options.dnsDiscovery),
    listeners: meshGatewayListeners(state, options, peers.chains),
    routes: peers.routes,
    omissions: [...omissions, ...peers.omissions],
  };
}
