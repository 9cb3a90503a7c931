/**
 * The configuration of an Envoy that is an ingress gateway. Towards the mesh it is a sidecar whose
 * upstreams are the services of its listeners.
 */

import type { IngressLimits } from '../../../model/config-entry/gateway-entries.ts';
import type { OpaqueMap } from '../../../model/opaque.ts';
import { logOmissions } from '../access-logs.ts';
import { upstreamClusters } from '../sidecar/clusters.ts';
import type { LastingResources } from '../sidecar/resources.ts';
import { servableUpstreams } from '../sidecar/servable.ts';
import type { CallerState } from '../sidecar/state.ts';
import { ingressListeners } from './listeners.ts';
import { ingressRoutes } from './routes.ts';
import { type IngressState, routedPorts } from './state.ts';

export function lastingIngressResources(state: IngressState): LastingResources {
  const upstreams = servableUpstreams(state);
  const { ports, omissions } = routedPorts(state, upstreams.kept);
  return {
    clusters: distinctClusters({ ...state, upstreams: upstreams.kept }),
    listeners: ingressListeners(state, ports),
    routes: ports.flatMap(ingressRoutes),
    omissions: [...upstreams.omissions, ...omissions, ...logOmissions(state.accessLogs)],
  };
}

/** The chains of several services may lead to one cluster. It has the limits of its own service. */
export function distinctClusters(state: CallerState): LastingResources['clusters'] {
  const clusters = new Map<string, LastingResources['clusters'][number]>();
  for (const upstream of state.upstreams) {
    for (const cluster of upstreamClusters({ ...state, upstreams: [upstream] })) {
      const isOwn = `.${cluster.name.replace(/^.*~/s, '')}`.includes(`.${upstream.id}.default.`);
      if (isOwn || !clusters.has(cluster.name)) clusters.set(cluster.name, cluster);
    }
  }
  return [...clusters.values()];
}

const MAY_BE_ZERO = [
  'EnforcingConsecutive5xx',
  'EnforcingConsecutiveGatewayFailure',
  'Consecutive5xx',
  'ConsecutiveGatewayFailure',
  'MaxEjectionPercent',
  'BaseEjectionTime',
] as const;

/** The limits of a service, or else the defaults, as the `Config` of an upstream. */
export function limitsAsConfig(own: IngressLimits, defaults: IngressLimits | null): OpaqueMap {
  const [check, usual] = [own.PassiveHealthCheck, defaults?.PassiveHealthCheck];
  return {
    limits: {
      MaxConnections: own.MaxConnections || defaults?.MaxConnections || null,
      MaxPendingRequests: own.MaxPendingRequests || defaults?.MaxPendingRequests || null,
      MaxConcurrentRequests: own.MaxConcurrentRequests || defaults?.MaxConcurrentRequests || null,
    },
    passive_health_check: {
      Interval: check?.Interval || usual?.Interval || null,
      MaxFailures: check?.MaxFailures || usual?.MaxFailures || null,
      ...Object.fromEntries(
        MAY_BE_ZERO.map((name) => [name, check?.[name] ?? usual?.[name] ?? null]),
      ),
    },
  };
}
