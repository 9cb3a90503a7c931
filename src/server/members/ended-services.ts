/** Says which services end when a node is expelled, and who then loses a call. */

import { listNames } from '../../base/text/name-list.ts';
import type { CheckServiceNode } from '../../model/catalog/catalog.ts';
import { isOutOfService } from '../../model/catalog/health-check.ts';
import { compareAccess } from '../../model/intention/access.ts';
import { toAccessRule } from '../../model/intention/access-rule.ts';
import { describeCalls } from '../../model/intention/access-text.ts';
import { nodeServiceList } from '../../state/store/read/catalog.ts';
import { consumersOf, isInMesh } from '../../state/store/read/exports.ts';
import { checkServiceNodes } from '../../state/store/read/health.ts';
import { intentions } from '../../state/store/read/intentions.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { MembersDeps } from './deps.ts';

/** Every server is an instance of it, and the plan has its own sentences on servers. */
const SERVERS = 'consul';
const LOSSES_MAX = 10;

function isHealthy({ Checks }: CheckServiceNode): boolean {
  return !(Checks ?? []).some(({ Status }) => isOutOfService(Status));
}

/** Whether the node has all instances of the service, or all that are healthy. */
function dependsOn(view: StoreReader, node: string, service: string): boolean {
  // Callers in the mesh reach only the instances that have a sidecar.
  const all = checkServiceNodes(view, { service, connect: isInMesh(view, service) }).result;
  const own = all.filter((one) => one.Node?.Node.toLowerCase() === node);
  const others = all.filter((one) => !own.includes(one));
  return others.length === 0 || (own.some(isHealthy) && !others.some(isHealthy));
}

/** Whole sentences; none if each service of the node goes on elsewhere in the datacenter. */
export function describeEndedServices(
  { datacenter, intentionsDefault }: Pick<MembersDeps, 'datacenter' | 'intentionsDefault'>,
  view: StoreReader,
  node: string,
): readonly string[] {
  const names = [...(nodeServiceList(view, node).result.Services ?? [])].flatMap(
    ({ Kind, Service }) => (Kind === '' && Service !== SERVERS ? Service : []),
  );
  const Ended = [...new Set(names)].filter((service) => dependsOn(view, node, service)).sort();
  if (Ended.length === 0) return [];
  const before = {
    Intentions: intentions(view).result.map(toAccessRule),
    Exports: Ended.map((Service) => ({ Service, Peers: [...consumersOf(view, Service)] })),
    Default: intentionsDefault,
  };
  const losses = describeCalls(compareAccess(before, { ...before, Ended }).losses, 'loses');
  const more = losses.length - LOSSES_MAX;
  return [
    `${datacenter} is left without a healthy instance of ${listNames(Ended)}, which ${node} runs.`,
    ...losses.slice(0, LOSSES_MAX),
    ...(more > 0 ? [`There are ${more} more losses.`] : []),
  ];
}
