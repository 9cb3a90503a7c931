/**
 * Endpoints with host names. Envoy accepts only IP addresses by EDS, so such endpoints are part of
 * their cluster, and Envoy resolves them every 5 s.
 */

import { Memo } from '../../base/memoize.ts';
import { ipFamily } from '../../model/ip.ts';
import type { Cluster, ClusterLoadAssignment, LbEndpoint, ProxyResources } from './envoy.ts';
import { assignment } from './load-assignment.ts';

/** `LOGICAL_DNS` uses the first address of one name, `STRICT_DNS` all addresses of all names. */
export type DnsDiscovery = 'LOGICAL_DNS' | 'STRICT_DNS';

type Targets = Pick<ProxyResources, 'clusters' | 'endpoints'>;

const NAMED = new Memo<ClusterLoadAssignment, readonly LbEndpoint[]>();

/** Moves each list of endpoints that has a host name into its cluster. */
export function withHostNames({ clusters, endpoints }: Targets, type: DnsDiscovery): Targets {
  const named = new Map(
    endpoints.filter((one) => namedIn(one).length > 0).map((one) => [one.clusterName, one]),
  );
  if (named.size === 0) return { clusters, endpoints };
  return {
    clusters: clusters.map((cluster) => {
      const list = named.get(cluster.name);
      if (list === undefined || cluster.type !== 'EDS') return cluster;
      const { edsClusterConfig: _, ...rest } = cluster;
      return { ...rest, ...resolvedByDns(list, type) };
    }),
    endpoints: endpoints.filter(({ clusterName }) => !named.has(clusterName)),
  };
}

function resolvedByDns(
  list: ClusterLoadAssignment,
  type: DnsDiscovery,
): Pick<Cluster, 'type' | 'loadAssignment' | 'dnsLookupFamily'> {
  if (type === 'STRICT_DNS') return { type, loadAssignment: list, dnsLookupFamily: 'V4_ONLY' };
  const named = namedIn(list);
  const healthy = named.find(({ healthStatus }) => healthStatus === 'HEALTHY');
  const one = assignment(list.clusterName, healthy ? [healthy] : named.slice(-1));
  const loadAssignment = { ...list, endpoints: one.endpoints };
  return { type, loadAssignment, dnsLookupFamily: 'V4_ONLY' };
}

function namedIn(list: ClusterLoadAssignment): readonly LbEndpoint[] {
  return NAMED.from(list, '', () =>
    list.endpoints
      .flatMap(({ lbEndpoints }) => lbEndpoints)
      .filter(
        ({ endpoint: { address } }) =>
          'socketAddress' in address && ipFamily(address.socketAddress.address) === 0,
      ),
  );
}
