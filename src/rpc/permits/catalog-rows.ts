/**
 * The rights to write one row of the catalog, for registrations and transactions alike. The store
 * finds rows by ID, and by name in any letter case. A write therefore needs rights to the row that
 * it replaces, and not only to the names in the request.
 */

import type { Authorizer } from '../../acl/authorizer.ts';
import type { NodeService } from '../../model/catalog/catalog.ts';
import { SERF_HEALTH_CHECK_ID } from '../../model/catalog/health-check.ts';
import { uuidViolation } from '../../model/uuid.ts';
import { nodeById } from '../../state/store/read/catalog.ts';
import { checkOn, serviceOn } from '../../state/store/read/on-node.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { isStarted, lacksGatewayRight } from './gateway.ts';
import { allowsOnNode, mayJoinInstances } from './stored-names.ts';

export function mayWriteNode(name: string, may: Authorizer, stored: StoreReader): boolean {
  return allowsOnNode(may, 'node:write', stored, name);
}

/**
 * Whether a node may be registered with this ID. A known ID under another name renames that node
 * and removes everything on it, so it needs the right to that node too.
 */
export function mayUseNodeId(id: string, may: Authorizer, stored: StoreReader): boolean {
  const known = id === '' || uuidViolation(id) !== null ? undefined : nodeById(stored, id);
  return known === undefined || may.allows('node:write', known.Node);
}

/**
 * Whether the token may register this service. It needs `service:write` for its name, for the
 * instance that it replaces, and for the destination of a proxy, whose traffic the proxy gets.
 */
export function mayWriteService(
  node: string,
  service: NodeService,
  may: Authorizer,
  stored: StoreReader,
): boolean {
  const names = [service.Service];
  if (service.Kind === 'connect-proxy') names.push(service.Proxy.DestinationServiceName);
  const replaced = serviceOn(stored, node, service.ID || service.Service);
  if (replaced !== undefined) names.push(replaced.Service);
  if (!names.every((name) => may.allows('service:write', name))) return false;
  const isUpdate =
    replaced?.Service === service.Service &&
    replaced.Kind === service.Kind &&
    replaced.Proxy.DestinationServiceName === service.Proxy.DestinationServiceName;
  if (!isUpdate && !names.every((name) => mayJoinInstances(may, stored, name))) return false;
  return service.Kind === '' || !isStarted(stored) || !lacksGatewayRight(service, replaced, may);
}

/** Whether the stored check with this ID, if there is one, may be replaced or removed. */
export function mayReplaceCheck(
  node: string,
  id: string,
  may: Authorizer,
  stored: StoreReader,
): boolean {
  const known = checkOn(stored, node, id);
  if (known === undefined && id !== SERF_HEALTH_CHECK_ID) return true;
  // The right to write a node includes removing everything on it.
  if (mayWriteNode(node, may, stored)) return true;
  if (known === undefined || known.ServiceID === '') return false;
  const owner = serviceOn(stored, node, known.ServiceID)?.Service ?? known.ServiceName;
  return may.allows('service:write', owner);
}
