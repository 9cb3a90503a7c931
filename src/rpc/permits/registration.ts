/**
 * Checks the ACL rights for registering and deregistering in the catalog. The right to write a
 * service is enough to register it together with its node, as long as the node does not change.
 */

import type { Authorizer } from '../../acl/authorizer.ts';
import type { DeregisterRequest, Node, RegisterRequest } from '../../model/catalog/catalog.ts';
import {
  HEALTH_CRITICAL,
  HEALTH_WARNING,
  type HealthCheck,
} from '../../model/catalog/health-check.ts';
import { nodeByName } from '../../state/store/read/catalog.ts';
import { checkOn, serviceOn } from '../../state/store/read/on-node.ts';
import { same } from '../../state/store/same.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { unknownOf } from '../../wire/msgpack/unknown-fields.ts';
import { RpcError } from '../method.ts';
import { mayReplaceCheck, mayUseNodeId, mayWriteNode, mayWriteService } from './catalog-rows.ts';

/**
 * Whether the token may make this catalog registration, with its node, service and checks. Throws
 * an `RpcError` for a check of another node or of an unknown service.
 */
export function mayRegister(
  request: RegisterRequest,
  may: Authorizer,
  stored: StoreReader,
): boolean {
  const { Service, SkipNodeUpdate } = request;
  const node = nodeByName(stored, request.Node);
  const changes = node === undefined || (!SkipNodeUpdate && changesNode(request, node));
  if (changes && !mayWriteNode(request.Node, may, stored)) return false;
  if (changes && !mayUseNodeId(request.ID, may, stored)) return false;
  if (Service !== null && !mayWriteService(request.Node, Service, may, stored)) return false;
  const checks = [...(request.Checks ?? []), ...(request.Check === null ? [] : [request.Check])];
  return checks.every((check) => mayRegisterCheck(request, check, may, stored));
}

function changesNode(request: RegisterRequest, node: Node): boolean {
  return (
    request.ID !== node.ID ||
    request.Node !== node.Node ||
    request.Address !== node.Address ||
    !same(orEmpty(request.TaggedAddresses), orEmpty(node.TaggedAddresses)) ||
    !same(orEmpty(request.NodeMeta), orEmpty(node.Meta)) ||
    !same(unknownOf(request), unknownOf(node))
  );
}

function orEmpty(texts: Readonly<Record<string, string>> | null): Readonly<Record<string, string>> {
  return texts ?? {};
}

function mayRegisterCheck(
  { Node: node, Service }: RegisterRequest,
  check: HealthCheck,
  may: Authorizer,
  stored: StoreReader,
): boolean {
  const id = check.CheckID || check.Name;
  if (check.Node !== '' && check.Node !== node) {
    const place = `doesn't match register request node '${node}'`;
    throw new RpcError(`Node '${check.Node}' for check '${id}' ${place}`);
  }
  if (!mayReplaceCheck(node, id, may, stored)) return false;
  if (check.ServiceID === '') return mayWriteNode(node, may, stored);
  if (Service !== null && (Service.ID || Service.Service) === check.ServiceID) return true;
  const other = serviceOn(stored, node, check.ServiceID);
  if (other === undefined) {
    throw new RpcError(`Unknown service '${check.ServiceID}' for check '${id}'`);
  }
  if (may.allows('service:write', other.Service)) return true;
  return onlyFails(check, checkOn(stored, node, id)) && mayWriteNode(node, may, stored);
}

/**
 * Whether the write only reports that a stored check fails. The right to write a node includes that, as
 * it includes removing the service: an agent needs it once the service's own token is gone.
 */
function onlyFails(check: HealthCheck, known: HealthCheck | undefined): boolean {
  if (known?.ServiceID !== check.ServiceID) return false;
  return (
    check.Status === HEALTH_CRITICAL ||
    (check.Status === HEALTH_WARNING && known.Status !== HEALTH_CRITICAL)
  );
}

/**
 * Whether the token may remove this node, service or check from the catalog. The right to write a
 * node includes removing everything on it. Throws an `RpcError` for an unknown service or check.
 */
export function mayDeregister(
  { Node: node, ServiceID, CheckID }: DeregisterRequest,
  may: Authorizer,
  stored: StoreReader,
): boolean {
  if (mayWriteNode(node, may, stored)) return true;
  if (ServiceID !== '') {
    const service = serviceOn(stored, node, ServiceID);
    if (service === undefined) throw new RpcError(`Unknown service '${ServiceID}'`);
    return may.allows('service:write', service.Service);
  }
  if (CheckID === '') return false;
  const check = checkOn(stored, node, CheckID);
  if (check === undefined) throw new RpcError(`Unknown check '${CheckID}'`);
  return mayReplaceCheck(node, CheckID, may, stored);
}
