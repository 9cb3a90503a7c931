/**
 * Makes the report of a datacenter whose servers run Consul, from the lists of its
 * catalog. Refused calls, backups, peers and the releases of client agents stay unknown.
 */

import { DCSpecificRequest } from '../../model/blocks.ts';
import { CONSUL_SERVICE } from '../../model/catalog/catalog.ts';
import {
  FEDERATION_CHECK,
  HEALTH_CRITICAL,
  HEALTH_WARNING,
  type HealthCheck,
  SERF_HEALTH_CHECK_ID,
} from '../../model/catalog/health-check.ts';
import { DatacenterReport } from '../../model/federation/overview.ts';
import type { RpcCaller } from '../../rpc/method.ts';
import { CATALOG_LIST_NODES, CATALOG_LIST_SERVICES } from '../../rpc/methods/catalog.ts';
import { HEALTH_CHECKS_IN_STATE } from '../../rpc/methods/health.ts';
import { GATEWAY_SERVICE } from '../joining/access.ts';
import { addTo, nodeCheckProblem, serviceProblem } from './checks.ts';
import { limited } from './datacenter-report.ts';
import { type NodePlace, nodeProblem } from './nodes.ts';
import { NO_ONSETS } from './onsets.ts';

/** Lists of names do not say what is a sidecar, so the usual name must. */
const SIDECAR = /-sidecar-proxy$/;

function isCounted(name: string): boolean {
  return name !== CONSUL_SERVICE && name !== GATEWAY_SERVICE;
}

/**
 * `Token` must read all nodes and services: a filtered list would look healthy. The result is `null` if
 * it sees no node there, as when its policies apply only in other datacenters.
 */
export async function fetchConsulReport(
  rpc: RpcCaller,
  place: NodePlace,
  Token: string,
  signal: AbortSignal,
): Promise<DatacenterReport | null> {
  const { datacenter } = place;
  const asked = { Datacenter: datacenter, Token, AllowStale: true };
  const inState = (State: string) =>
    rpc.call(
      HEALTH_CHECKS_IN_STATE,
      { ...HEALTH_CHECKS_IN_STATE.request.zero(), ...asked, State },
      signal,
    );
  const [{ Nodes }, { Services }, ...failing] = await Promise.all([
    rpc.call(CATALOG_LIST_NODES, DCSpecificRequest.of(asked), signal),
    rpc.call(CATALOG_LIST_SERVICES, DCSpecificRequest.of(asked), signal),
    inState(HEALTH_CRITICAL),
    inState(HEALTH_WARNING),
  ]);
  const nodes = [...(Nodes ?? [])].length;
  if (nodes === 0) return null;
  const checks = failing
    .flatMap(({ HealthChecks }) => [...(HealthChecks ?? [])])
    .filter(({ Type }) => Type !== FEDERATION_CHECK);
  const dead = new Set(
    checks.filter(({ CheckID }) => CheckID === SERF_HEALTH_CHECK_ID).map(({ Node }) => Node),
  );
  const [ofNodes, ofServices] = [
    new Map<string, HealthCheck[]>(),
    new Map<string, HealthCheck[]>(),
  ];
  for (const check of checks.filter(({ Node }) => !dead.has(Node))) {
    if (check.ServiceID === '') addTo(ofNodes, check.Node, check);
    else if (isCounted(check.ServiceName)) {
      addTo(ofServices, check.ServiceName.replace(SIDECAR, ''), check);
    }
  }
  const problems = [
    ...[...dead].map((name) =>
      nodeProblem(place, { name, isServer: false, state: 'failed' }, [], ''),
    ),
    ...[...ofNodes.values()].map((own) => nodeCheckProblem(datacenter, own, [], NO_ONSETS)),
    ...[...ofServices].map(([name, own]) =>
      serviceProblem(datacenter, { name, checks: own, hasHealthy: undefined }, NO_ONSETS),
    ),
  ];
  const names = [...(Services ?? [])].map(([name]) => name);
  const counted = names.filter((name) => isCounted(name) && !SIDECAR.test(name));
  const Total = new Set([...counted, ...ofServices.keys()]).size;
  const failingNodes = dead.size + ofNodes.size;
  return DatacenterReport.of({
    Nodes: { Total: nodes, Failing: failingNodes, Unknown: 0 },
    // These lists do not say which services run on a failing node.
    Services: { Total, Failing: ofServices.size, Unknown: failingNodes && Total - ofServices.size },
    Problems: limited(datacenter, problems, new Set()),
  });
}
