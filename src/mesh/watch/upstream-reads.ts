/**
 * The reads behind upstreams. For an Envoy they are calls inside its agent, as here; the built-in
 * sidecar makes them over the agent's HTTP API (`src/mesh/proxy/upstream-reads.ts`).
 */

import type { ServiceInstance } from '../../federation/gateway/instances.ts';
import { ServiceSpecificRequest } from '../../model/catalog/catalog.ts';
import { DiscoveryChainRequest } from '../../model/discovery-chain/discovery-chain.ts';
import { PreparedQueryExecuteRequest } from '../../model/prepared-query/prepared-query.ts';
import { DISCOVERY_CHAIN_GET } from '../../rpc/methods/discovery-chain.ts';
import { HEALTH_SERVICE_NODES } from '../../rpc/methods/health.ts';
import { PEERING_TRUST_BUNDLE } from '../../rpc/methods/peering.ts';
import { PREPARED_QUERY_EXECUTE } from '../../rpc/methods/prepared-query.ts';
import { queryWithoutApart, targetWithoutApart } from './apart-instances.ts';
import { apartFrom } from './shape.ts';
import type { UpstreamReads } from './upstreams-watch.ts';
import { instancesIn, localRead, meshGatewaysOf, query, type WatchDeps } from './watch.ts';

/** How often prepared queries are executed; they do not support blocking queries. */
const QUERY_EVERY_MS = 5_000;

/** A datacenter that does not answer keeps its last instances. One that is apart has none. */
export function upstreamReads(deps: WatchDeps): UpstreamReads {
  const all = unshapedReads(deps);
  return {
    ...all,
    instancesOf: (target) =>
      target.Datacenter === deps.datacenter
        ? all.instancesOf(target)
        : targetWithoutApart(apartFrom(deps), target.Datacenter, all.instancesOf(target)),
    query: (name, datacenter) =>
      queryWithoutApart(apartFrom(deps), datacenter, all.query(name, datacenter)),
  };
}

function unshapedReads(deps: WatchDeps): UpstreamReads {
  const { reads, datacenter } = deps;
  const read = localRead(deps);
  return {
    datacenter,
    chain: (question) => (changed) => {
      const request = { ...DiscoveryChainRequest.zero(), ...read, ...question };
      return reads.follow(DISCOVERY_CHAIN_GET, request, ({ Chain }) => changed(Chain));
    },
    instancesOf:
      ({ Service: ServiceName, Datacenter, Subset: { Filter } }) =>
      (changed) => {
        const asked = { Datacenter, Filter, ServiceName, Connect: true };
        const request = { ...ServiceSpecificRequest.zero(), ...read, ...asked };
        return reads.followWithLink(HEALTH_SERVICE_NODES, request, ({ answer, isCutOff }) => {
          const instances: readonly ServiceInstance[] | undefined =
            answer && instancesIn(answer.Nodes);
          changed({ instances, isCutOff });
        });
      },
    importsOf: (ServiceName, PeerName) => {
      const request = {
        ...ServiceSpecificRequest.zero(),
        ...read,
        ServiceName,
        PeerName,
        Connect: true,
      };
      return query(deps, HEALTH_SERVICE_NODES, request, ({ Nodes }) => instancesIn(Nodes));
    },
    rootsOf: (Name) => query(deps, PEERING_TRUST_BUNDLE, { ...read, Name }, ({ Bundle }) => Bundle),
    gatewaysOf: (name) => meshGatewaysOf(deps, name),
    query: (QueryIDOrName, Datacenter) => (changed) => {
      const asked = { AllowStale: true, Datacenter, QueryIDOrName, Connect: true };
      const request = { ...PreparedQueryExecuteRequest.zero(), ...asked };
      return reads.poll(PREPARED_QUERY_EXECUTE, request, QUERY_EVERY_MS, ({ Nodes }) =>
        changed(instancesIn(Nodes)),
      );
    },
  };
}
