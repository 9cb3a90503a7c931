/**
 * The health check that shows operators whether the ACL objects of the primary datacenter arrive
 * here. It is on the node of the leader, which replicates them, and belongs to the service `consul`
 * there. A critical check of the node itself would take all its services out of use, mesh gateways
 * included, and replication needs these to recover.
 */

import {
  type CatalogChange,
  type CheckServiceNode,
  CONSUL_SERVICE,
  DeregisterRequest,
  RegisterRequest,
} from '../../model/catalog/catalog.ts';
import {
  HEALTH_CRITICAL,
  HEALTH_PASSING,
  HEALTH_WARNING,
  HealthCheck,
} from '../../model/catalog/health-check.ts';
import { ACL_KINDS, type CopyStatus } from './copies.ts';

export const ACL_REPLICATION_CHECK_ID = 'acl-replication';

/** A copy that is outdated for longer counts as failing. Five rounds have failed by then. */
const FAILING_AFTER_MS = 30_000;

export interface ReplicationHealth {
  readonly state: 'replicates' | 'fails';
  /** For operators: what is replicated, or since when it is not, and the last error. */
  readonly text: string;
}

/**
 * Sums up the copies of ACL objects, which the checks `federation:copy:KIND` show one by one.
 * `undefined` while it is too early to decide.
 */
export function replicationHealth(
  copies: readonly CopyStatus[],
  primary: string,
  nowMs: number,
): ReplicationHealth | undefined {
  const acls = copies.filter(({ kind }) => ACL_KINDS.includes(kind));
  const kindsOf = (some: readonly CopyStatus[]): string => some.map(({ kind }) => kind).join(', ');
  // A token is often set a moment after the start.
  const stopped = acls.find(({ stoppedBy }) => stoppedBy !== null && stoppedBy !== 'token');
  if (stopped !== undefined) return { state: 'fails', text: `Stopped: ${stopped.lastError}` };
  if (acls.length > 0 && acls.every(({ state }) => state === 'current')) {
    return { state: 'replicates', text: `Up to date with ${primary}: ${kindsOf(acls)}` };
  }
  const late = acls.filter(({ lagMs }) => lagMs >= FAILING_AFTER_MS);
  if (late.length === 0) return undefined;
  const since = new Date(nowMs - Math.max(...late.map(({ lagMs }) => lagMs))).toISOString();
  const error = late.findLast(({ lastError }) => lastError !== '')?.lastError ?? 'no response yet';
  const text = `Behind ${primary} since ${since}: ${kindsOf(late)}. Last error: ${error}`;
  return { state: 'fails', text };
}

/**
 * The changes for the current health. There are none while the status stays the same, as each would
 * wake the watchers of the service.
 */
export function replicationCheckChanges(
  health: ReplicationHealth | undefined,
  servers: readonly CheckServiceNode[],
  own: { readonly datacenter: string; readonly node: string },
): readonly CatalogChange[] {
  const others = servers.filter(({ Node }) => Node?.Node !== own.node);
  const changes = others
    .filter(({ Checks }) => replicationCheck(Checks) !== undefined)
    .map(({ Node }) => removal(Node?.Node ?? '', own.datacenter));
  const server = servers.find(({ Node }) => Node?.Node === own.node);
  if (health === undefined || !server?.Node) return changes;
  const status = statusOf(health, others);
  if (replicationCheck(server.Checks)?.Status === status) return changes;
  const { ID, Node, Address } = server.Node;
  const request = RegisterRequest.of({
    Datacenter: own.datacenter,
    ID,
    Node,
    Address,
    SkipNodeUpdate: true,
    Check: HealthCheck.of({
      Node,
      CheckID: ACL_REPLICATION_CHECK_ID,
      Name: 'ACL Replication',
      Status: status,
      Output: health.text,
      ServiceID: CONSUL_SERVICE,
      ServiceName: CONSUL_SERVICE,
    }),
  });
  return [...changes, { kind: 'register', request }];
}

/**
 * DNS omits instances with a critical check. `consul.service.consul` must not lose its last server
 * because another datacenter cannot be reached.
 */
function statusOf({ state }: ReplicationHealth, others: readonly CheckServiceNode[]): string {
  if (state === 'replicates') return HEALTH_PASSING;
  const isUsable = ({ Checks }: CheckServiceNode): boolean =>
    (Checks ?? []).every(({ Status }) => Status !== HEALTH_CRITICAL);
  return others.some(isUsable) ? HEALTH_CRITICAL : HEALTH_WARNING;
}

function replicationCheck(checks: readonly HealthCheck[] | null): HealthCheck | undefined {
  return checks?.find(({ CheckID }) => CheckID === ACL_REPLICATION_CHECK_ID);
}

/** Removes the check of a former leader, which may have failed before it could do so. */
function removal(Node: string, Datacenter: string): CatalogChange {
  const CheckID = ACL_REPLICATION_CHECK_ID;
  return { kind: 'deregister', request: DeregisterRequest.of({ Datacenter, Node, CheckID }) };
}
