/**
 * Computes the gauges of a gateway's tunnels and of the bytes on their lines, and of the connections
 * and bytes that it relays for each datacenter.
 */

import type { GaugeValue } from '../../world/metrics/metrics.ts';
import type { LineCounts } from '../lines/counts.ts';
import type { RelayLimits } from './relay-limits.ts';
import type { Tunnel } from './tunnel.ts';

export interface PathFigures {
  readonly tunnels: readonly Tunnel[];
  readonly limits: Pick<RelayLimits, 'accounts'>;
  readonly lines: Pick<LineCounts, 'listGauges'>;
}

export function pathGauges(paths: PathFigures | undefined): readonly GaugeValue[] {
  const tunnels = new Map<string, number>();
  for (const { datacenter, peer, session } of paths?.tunnels ?? []) {
    if (peer.role === 'gateway' && !session.isSilent)
      tunnels.set(datacenter, (tunnels.get(datacenter) ?? 0) + 1);
  }
  const gauge = (name: string, datacenter: string, value: number) => ({
    name,
    labels: { datacenter },
    value,
  });
  return [
    ...[...tunnels].map(([datacenter, count]) => gauge('gateway.tunnels', datacenter, count)),
    ...[...(paths?.limits.accounts ?? [])].flatMap(([datacenter, { open, bytes }]) => [
      gauge('gateway.relayed.connections', datacenter, open),
      gauge('gateway.relayed.bytes', datacenter, bytes),
    ]),
    ...(paths?.lines.listGauges() ?? []),
  ];
}

/** The working tunnels between an untrusted site and its hub, by the name of the other end. */
export function siteTunnelGauges(tunnels: readonly Tunnel[]): readonly GaugeValue[] {
  const counts = new Map<string, number>();
  for (const { datacenter } of tunnels) counts.set(datacenter, (counts.get(datacenter) ?? 0) + 1);
  return [...counts].map(([to, value]) => ({
    name: 'gateway.site_tunnels',
    labels: { to },
    value,
  }));
}
