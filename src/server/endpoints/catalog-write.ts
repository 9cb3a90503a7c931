/** Checks and completes a registration before it is written to the log. */

import { joinedErrors } from '../../base/errors/joined.ts';
import type { NodeService, RegisterRequest } from '../../model/catalog/catalog.ts';
import {
  type HealthCheck,
  type HealthCheckDefinition,
  SESSION_CHECK,
} from '../../model/catalog/health-check.ts';
import { isAnyAddress, serviceViolations } from '../../model/catalog/service-rules.ts';
import { SESSION_CHECKS } from '../../model/config-entry/server-versions.ts';
import { uuidViolation } from '../../model/uuid.ts';
import { RpcError } from '../../rpc/method.ts';
import { requireFeature } from './config-entry-write.ts';
import type { Needs } from './deps.ts';

/** Every server applies a registration in one step, during which it answers nothing else. */
const CHECKS_MAX = 8_192;

/** The registration as it will be written. Throws an RpcError with Consul's text. */
export function preparedRegistration(request: RegisterRequest): RegisterRequest {
  refuseBadNode(request);
  if (request.Address === '' && !request.SkipNodeUpdate) {
    throw new RpcError('Must provide address if SkipNodeUpdate is not set');
  }
  const checks = [...(request.Checks ?? [])];
  if (request.Check !== null) checks.push(request.Check);
  if (checks.length > CHECKS_MAX) {
    throw new RpcError(`a registration may have at most ${CHECKS_MAX} checks: send several`);
  }
  for (const part of [request, request.Service ?? request, ...checks]) refusePeer(part);
  return {
    ...request,
    Service: request.Service === null ? null : preparedService(request.Service),
    Check: null,
    Checks: checks.length === 0 ? null : checks.map((check) => preparedCheck(check, request.Node)),
  };
}

/** Throws an RpcError: only a peering writes imports, and rights for local names do not cover them. */
export function refusePeer({ PeerName }: { readonly PeerName: string }): void {
  if (PeerName !== '')
    throw new RpcError('cannot modify catalog data of a peer: leave PeerName empty');
}

/** Throws an RpcError for a node without a name or with an invalid ID. */
export function refuseBadNode(node: { readonly Node: string; readonly ID: string }): void {
  if (node.Node === '') throw new RpcError('Must provide node');
  const violation = node.ID === '' ? null : uuidViolation(node.ID);
  if (violation !== null) throw new RpcError(`Bad node ID: ${violation}`);
}

/** The instance with defaults for missing fields. Throws an RpcError if it is invalid. */
export function preparedService(service: NodeService): NodeService {
  const violations = serviceViolations(service);
  if (violations.length > 0) throw new RpcError(joinedErrors(violations));
  if (service.ID !== '' && service.Service === '') {
    throw new RpcError('Must provide service name with ID');
  }
  if (isAnyAddress(service.Address)) throw new RpcError('Invalid service address');
  const { Weights } = service;
  const unweighted = Weights === null || (Weights.Passing === 0 && Weights.Warning === 0);
  return {
    ...service,
    ID: service.ID === '' ? service.Service : service.ID,
    Weights: unweighted ? { Passing: 1, Warning: 1 } : Weights,
  };
}

function preparedCheck(check: HealthCheck, node: string): HealthCheck {
  return {
    ...withCheckId(check),
    Node: check.Node === '' ? node : check.Node,
    Type: check.Type === '' ? typeOf(check.Definition) : check.Type,
  };
}

/** Throws an RpcError for a check of a session while a server would not update it. */
export function requireKnownCheck(deps: Needs<'lanMembers'>, { Type }: HealthCheck): void {
  if (Type === SESSION_CHECK) requireFeature(deps, SESSION_CHECKS);
}

/** A check without an ID gets its name as the ID. */
export function withCheckId(check: HealthCheck): HealthCheck {
  return check.CheckID === '' ? { ...check, CheckID: check.Name } : check;
}

/** The type of a check by what it runs. */
function typeOf(definition: HealthCheckDefinition): string {
  if (definition.HTTP !== '') return 'http';
  if (definition.TCP !== '') return 'tcp';
  if (definition.UDP !== '') return 'udp';
  if (definition.GRPC !== '') return 'grpc';
  if (definition.TTL > 0) return 'ttl';
  if (definition.DockerContainerID !== '') return 'docker';
  if ((definition.ScriptArgs ?? []).length > 0) return 'script';
  if (definition.AliasNode !== '' || definition.AliasService !== '') return 'alias';
  if (definition.H2PING !== '') return 'h2ping';
  if (definition.OSService !== '') return 'os_service';
  return '';
}
