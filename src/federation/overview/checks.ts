/**
 * Turns failing health checks into problems: one for each node and one for each service, however many
 * of their checks, instances and sidecars fail.
 */

import { troubleOf } from '../../model/catalog/check-words.ts';
import { HEALTH_CRITICAL, type HealthCheck } from '../../model/catalog/health-check.ts';
import { isMaintenance } from '../../model/catalog/maintenance.ts';
import type { NamedProblem } from '../../model/federation/overview.ts';
import { found } from '../problems/found.ts';
import { firstFew } from '../problems/words.ts';
import type { Onsets } from './onsets.ts';
import { namedProblem } from './problems.ts';

/** The failing checks of one service, and of its sidecars. */
export interface FailingService {
  readonly name: string;
  readonly checks: readonly HealthCheck[];
  /** Whether some instance still takes calls; `undefined` if that is not known. */
  readonly hasHealthy: boolean | undefined;
}

/** The check that says most: one of the service itself before one of its sidecar, the worst first. */
function telling(checks: readonly HealthCheck[], service = ''): HealthCheck {
  const rank = ({ ServiceName, Status, Type, CheckID }: HealthCheck): number =>
    8 * Number(Status !== HEALTH_CRITICAL) +
    4 * Number(Type === 'alias') +
    2 * Number(!isMaintenance(CheckID)) +
    Number(ServiceName !== service);
  return checks.reduce((best, check) => (rank(check) < rank(best) ? check : best));
}

/** Maintenance explains the checks of its own instance and sidecar, and must not hide those of others. */
function beyondMaintenance(checks: readonly HealthCheck[], name: string): readonly HealthCheck[] {
  const paused = new Map<string, string[]>();
  for (const { Node, CheckID, ServiceID } of checks) {
    if (isMaintenance(CheckID)) addTo(paused, Node, ServiceID);
  }
  const others = checks.filter(({ Node, ServiceID, ServiceName }) =>
    ServiceName === name ? !paused.get(Node)?.includes(ServiceID) : !paused.has(Node),
  );
  return others.length > 0 ? others : checks;
}

export function serviceProblem(
  datacenter: string,
  { name, checks: all, hasHealthy }: FailingService,
  onsets: Onsets,
): NamedProblem {
  const checks = beyondMaintenance(all, name);
  const check = telling(checks, name);
  const nodes = [...new Set([check.Node, ...checks.map(({ Node }) => Node)])];
  const isCritical = check.Status === HEALTH_CRITICAL;
  const fields = {
    ...{ datacenter, service: name, nodes: firstFew(nodes), total: nodes.length },
    ...{ id: check.ServiceID, trouble: troubleOf(check), isCritical },
  };
  const failing = isCritical && hasHealthy !== true ? 'service.failing' : 'service.degraded';
  const kind = isMaintenance(check.CheckID) ? 'service.maintenance' : failing;
  return namedProblem(found(kind, fields), { since: onsets.check('service', check.ServiceName) });
}

/** For the checks of a running node itself. A critical one takes all its services out of use. */
export function nodeCheckProblem(
  datacenter: string,
  checks: readonly HealthCheck[],
  services: readonly string[],
  onsets: Onsets,
): NamedProblem {
  const check = telling(checks);
  const { Node: node } = check;
  const isCritical = check.Status === HEALTH_CRITICAL;
  const out = isCritical ? services : [];
  const fields = { datacenter, node, services: firstFew(out), total: out.length };
  const failing = isCritical ? 'node.failing' : 'node.degraded';
  const kind = isMaintenance(check.CheckID) ? 'node.maintenance' : failing;
  const one = found(kind, { ...fields, trouble: troubleOf(check) });
  return namedProblem(one, { since: onsets.check('node', node) });
}

export function addTo<Value>(lists: Map<string, Value[]>, key: string, value: Value): void {
  if (!lists.get(key)?.push(value)) lists.set(key, [value]);
}
