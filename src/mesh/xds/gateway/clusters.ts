/** What the clusters of mesh gateways and terminating gateways have in common. */

import { type Cluster, EDS_BY_ADS, milliseconds, type TcpKeepalive } from '../envoy.ts';
import type { GatewayOptions, Keepalive } from './options.ts';

/** A cluster whose endpoints are sent separately. */
export function byStream(name: string, connectTimeoutMs: number): Cluster {
  return {
    name,
    type: 'EDS',
    edsClusterConfig: EDS_BY_ADS,
    connectTimeout: milliseconds(connectTimeoutMs),
    outlierDetection: {},
  };
}

/** For connections that leave the datacenter or the mesh. */
export function keptAlive({
  keepalive,
}: GatewayOptions): Pick<Cluster, 'upstreamConnectionOptions'> {
  return keepalive ? { upstreamConnectionOptions: { tcpKeepalive: keepaliveOf(keepalive) } } : {};
}

function keepaliveOf({ time, interval, probes }: Keepalive): TcpKeepalive {
  return {
    ...(time > 0 && { keepaliveTime: { value: time } }),
    ...(interval > 0 && { keepaliveInterval: { value: interval } }),
    ...(probes > 0 && { keepaliveProbes: { value: probes } }),
  };
}
