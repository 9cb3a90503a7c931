/** The methods of `rpc/methods/comparison.ts`. Each call goes on to the server whose task it is. */

import type {
  CompareRequest,
  DataComparison,
  DataRepair,
  RepairRequest,
} from '../../model/cluster/comparison.ts';
import { RpcError, type RpcOrigin, type ServedMethod, serve } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/comparison.ts';
import { denied } from '../../rpc/needs.ts';
import { hashTables } from '../../state/compare/hashes.ts';
import { inTurns } from '../../world/turns.ts';
import type { CompareOrder } from '../comparison/compare.ts';
import { findComparingServer, requireAlive, requireServer } from '../comparison/servers.ts';
import { awaitOwnState, type ComparisonDeps } from '../comparison/states.ts';

interface ComparisonEndpointDeps extends ComparisonDeps {
  isOwnServer(origin: RpcOrigin): boolean;
  /** These two ask the actor `data-comparison`. */
  compare(order: CompareOrder): Promise<DataComparison>;
  repair(request: RepairRequest): Promise<DataRepair>;
}

export function comparisonEndpoints(deps: ComparisonEndpointDeps): readonly ServedMethod[] {
  return [
    serve(method.OPERATOR_DATA_HASHES, async ({ MinIndex }, origin) => {
      if (!deps.isOwnServer(origin)) throw denied();
      const { index, view } = await awaitOwnState(deps, MinIndex);
      return { Index: index, Tables: await inTurns(hashTables(view), deps.clock, origin.signal) };
    }),
    serve(method.OPERATOR_COMPARE_DATA, (request) => compareData(deps, request)),
    serve(method.OPERATOR_REPAIR_DATA, (request) => repairData(deps, request)),
  ];
}

async function compareData(deps: ComparisonEndpointDeps, request: CompareRequest) {
  const server = findComparingServer(deps.group());
  if (server === undefined) throw new RpcError(`${deps.node} is not in a raft group yet`);
  if (server.id !== deps.nodeId && !request.IsForwarded) {
    const forwarded = { ...request, IsForwarded: true };
    return deps.pool.call(requireAlive(server), method.OPERATOR_COMPARE_DATA, forwarded);
  }
  const may = await deps.acls?.resolve(request.Token);
  const token = may?.allows('acl:write') === false ? undefined : request.Token;
  const comparison = await deps.compare({ token, listsRecords: request.Records });
  return request.Records ? comparison : { ...comparison, Differences: [] };
}

async function repairData(deps: ComparisonEndpointDeps, request: RepairRequest) {
  const server = requireServer(deps.group(), request.Node);
  if (server.id === deps.nodeId) return deps.repair(request);
  const entry = requireAlive(server);
  if (request.IsForwarded) throw new RpcError(`${deps.node} has the address of ${server.node}`);
  if (!server.sendsHashes) {
    throw new RpcError(
      `${server.node} runs Consul, which cannot be repaired. Upgrade it to this release first`,
    );
  }
  return deps.pool.call(entry, method.OPERATOR_REPAIR_DATA, { ...request, IsForwarded: true });
}
