/** The plain data by which a gateway decides about a tunnel, for tests of the rules of admission. */

import type { Applicant, Circumstances } from '../../../src/federation/paths/admission.types.ts';
import type { GatewayEndpoint } from '../../../src/federation/paths/topology.ts';
import type { HostReport } from '../../../src/wire/tunnel/messages.ts';

export function endpointOf(datacenter: string): GatewayEndpoint {
  const address = { host: datacenter, port: 8443 };
  return { datacenter, address, text: `${datacenter}:8443`, takesTunnels: true };
}

export function hostReport(run: number, report: Partial<HostReport> = {}): HostReport {
  const times = { startedAtMs: run * 1000, uptimeMs: 0, restoredAtMs: 0 };
  return { run: String(run), address: `10.0.0.${run}`, servers: [], ...times, ...report };
}

/**
 * A gateway of `shop` that has dialed. All have the same key, so each is a copy of the others. With
 * `null` it reports nothing of its host, as one that was set up by hand.
 */
export function dialer(
  tunnel: number,
  fields: Partial<Applicant> = {},
  report: Partial<HostReport> | null = {},
): Applicant {
  const host = report === null ? undefined : hostReport(tunnel, report);
  const peer = { id: `shop/${tunnel}`, role: 'gateway', host } as const;
  const holder = { key: 'a', node: 'one', from: `10.0.0.${tunnel}` };
  return { tunnel, peer, endpoint: undefined, greetedAsCopy: false, ...holder, ...fields };
}

export function circumstances(fields: Partial<Circumstances> = {}): Circumstances {
  return { nowMs: 0, heardAtMs: new Map(), expelled: [], primary: 'hub', isCopy: false, ...fields };
}
