/** Compares and repairs the data of servers. `model/cluster/comparison.ts` has the exchange. */

import {
  COMPARISON_LIMIT_MS,
  CompareRequest,
  DataComparison,
  DataRepair,
  HashesReply,
  HashesRequest,
  RepairRequest,
} from '../../model/cluster/comparison.ts';
import { ONLY_READS, ROUTINE_READ } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { NOTHING } from '../needs.ts';

/** Records are read from snapshots, and need the same right. */
export const OPERATOR_COMPARE_DATA: RpcMethod<CompareRequest, DataComparison> = {
  name: 'Operator.CompareData',
  request: CompareRequest,
  reply: DataComparison,
  effect: ONLY_READS,
  needs: {
    rights: ({ Records }) => (Records ? [['operator:read'], ['acl:write']] : [['operator:read']]),
  },
  routing: { to: 'here', access: 'read' },
  notFromOutside: () => 'servers are compared only from within their datacenter',
  sinceProtocol: 1,
  limitMs: COMPARISON_LIMIT_MS,
};

export const OPERATOR_REPAIR_DATA: RpcMethod<RepairRequest, DataRepair> = {
  name: 'Operator.RepairData',
  request: RepairRequest,
  reply: DataRepair,
  effect: {
    does: 'change',
    object: ({ Node }) => Node,
    instead: ({ Plan }) => (Plan ? 'read' : undefined),
  },
  needs: { rights: () => [['operator:write'], ['acl:write']] },
  routing: { to: 'here', access: 'write' },
  notFromOutside: () => 'servers are repaired only from within their datacenter',
  sinceProtocol: 1,
  limitMs: COMPARISON_LIMIT_MS,
};

/** Only another server of the datacenter may call it, and its connection is the proof. */
export const OPERATOR_DATA_HASHES: RpcMethod<HashesRequest, HashesReply> = {
  name: 'Operator.DataHashes',
  request: HashesRequest,
  reply: HashesReply,
  effect: ROUTINE_READ,
  needs: NOTHING,
  routing: { to: 'here', access: 'read' },
  sinceProtocol: 1,
};
