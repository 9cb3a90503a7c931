/** Validates `service-defaults` and `proxy-defaults`. */

import { joinedErrors } from '../base/errors/joined.ts';
import { accessLogsComplaint } from './access-logs.ts';
import type { ProxyDefaultsEntry, ServiceDefaultsEntry } from './config-entry-defaults.ts';
import { failoverPolicyComplaint, localityComplaint } from './config-entry-paid.ts';
import { balanceComplaint, upstreamComplaints } from './upstream-settings.ts';

/** Envoy refuses a listener with a higher limit. */
export const REQUEST_HEADERS_KB_MAX = 8192;
const PORT_MAX = 65_535;

export function serviceDefaultsComplaint(entry: ServiceDefaultsEntry): string | null {
  const complaints = [
    balanceComplaint('balance_inbound_connections', entry.BalanceInboundConnections),
    ...upstreamComplaints(entry.UpstreamConfig),
    destinationComplaint(entry),
    (entry.MaxRequestHeadersKB ?? 0) > REQUEST_HEADERS_KB_MAX
      ? `MaxRequestHeadersKB must be at most ${REQUEST_HEADERS_KB_MAX}`
      : null,
  ].filter((one) => one !== null);
  return modesComplaint(entry) ?? (complaints.length === 0 ? null : joinedErrors(complaints));
}

export function proxyDefaultsComplaint(entry: ProxyDefaultsEntry): string | null {
  return (
    accessLogsComplaint(entry.AccessLogs) ??
    failoverPolicyComplaint(entry.FailoverPolicy) ??
    localityComplaint(entry.PrioritizeByLocality) ??
    modesComplaint(entry)
  );
}

function modesComplaint(entry: ServiceDefaultsEntry | ProxyDefaultsEntry): string | null {
  const oneOf = (name: 'Mode' | 'MutualTLSMode', first: string, second: string): string | null =>
    ['', first, second].includes(entry[name])
      ? null
      : `Invalid ${name} ${JSON.stringify(entry[name])}. Must be one of "", "${first}", or "${second}".`;
  return oneOf('Mode', 'direct', 'transparent') ?? oneOf('MutualTLSMode', 'strict', 'permissive');
}

function destinationComplaint({
  Destination,
  UpstreamConfig,
}: ServiceDefaultsEntry): string | null {
  if (Destination === null) return null;
  if (UpstreamConfig !== null) {
    return 'UpstreamConfig and Destination are mutually exclusive for service defaults';
  }
  const { Addresses, Port } = Destination;
  if ((Addresses ?? []).length === 0) return 'Destination must contain at least one valid address';
  return Port < 1 || Port > PORT_MAX ? `Invalid Port number ${Port}` : null;
}
