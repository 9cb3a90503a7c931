/** `Operator.*`: the Raft configuration and autopilot. */

import { DCSpecificRequest, EmptyReply } from '../../model/blocks.ts';
import { UsageReply, UsageRequest } from '../../model/catalog/sums.ts';
import {
  AutopilotConfig,
  AutopilotHealthReply,
  AutopilotSetConfigRequest,
  AutopilotState,
  RaftConfigurationResponse,
  RaftRemovePeerRequest,
} from '../../model/cluster/operator.ts';
import { bool } from '../../wire/msgpack/schema.ts';
import { NOT_APPLIED, ONLY_READS, phrase } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import type { Needs } from '../needs.ts';

const READS_AUTOPILOT: Needs<unknown, never> = { rights: () => [['operator:read']] };

export const OPERATOR_RAFT_GET_CONFIGURATION: RpcMethod<
  DCSpecificRequest,
  RaftConfigurationResponse
> = {
  name: 'Operator.RaftGetConfiguration',
  request: DCSpecificRequest,
  reply: RaftConfigurationResponse,
  effect: ONLY_READS,
  needs: { rights: () => [['operator:read']] },
};

export const OPERATOR_RAFT_REMOVE_PEER_BY_ADDRESS: RpcMethod<RaftRemovePeerRequest, EmptyReply> = {
  name: 'Operator.RaftRemovePeerByAddress',
  request: RaftRemovePeerRequest,
  reply: EmptyReply,
  effect: {
    does: 'change',
    object: ({ Address }) => Address,
    command: (request) => ({ Name: 'operator raft remove-peer', words: [request.Address] }),
  },
  needs: { rights: () => [['operator:write']] },
};

export const OPERATOR_RAFT_REMOVE_PEER_BY_ID: RpcMethod<RaftRemovePeerRequest, EmptyReply> = {
  name: 'Operator.RaftRemovePeerByID',
  request: RaftRemovePeerRequest,
  reply: EmptyReply,
  effect: {
    does: 'change',
    object: ({ ID }) => ID,
    command: (request) => ({ Name: 'operator raft remove-peer', words: [request.ID] }),
  },
  needs: { rights: () => [['operator:write']] },
};

/** Only for servers of this program: Consul servers offer this by gRPC alone. */
export const OPERATOR_RAFT_TRANSFER_LEADER: RpcMethod<RaftRemovePeerRequest, EmptyReply> = {
  name: 'Operator.RaftTransferLeader',
  request: RaftRemovePeerRequest,
  reply: EmptyReply,
  effect: {
    does: 'change',
    object: ({ ID }) => phrase('the leadership', ID && `to ${ID}`),
    command: (request) => ({ Name: 'operator raft transfer-leader', words: [request.ID] }),
  },
  needs: { rights: () => [['operator:write']] },
};

export const OPERATOR_AUTOPILOT_GET_CONFIGURATION: RpcMethod<DCSpecificRequest, AutopilotConfig> = {
  name: 'Operator.AutopilotGetConfiguration',
  request: DCSpecificRequest,
  reply: AutopilotConfig,
  effect: ONLY_READS,
  needs: READS_AUTOPILOT,
};

/** The result is meaningful only for check-and-set. */
export const OPERATOR_AUTOPILOT_SET_CONFIGURATION: RpcMethod<AutopilotSetConfigRequest, boolean> = {
  name: 'Operator.AutopilotSetConfiguration',
  request: AutopilotSetConfigRequest,
  reply: bool,
  effect: {
    does: 'change',
    object: () => 'the settings of autopilot',
    failure: ({ CAS }, isApplied) => (CAS && !isApplied ? NOT_APPLIED : undefined),
    command: () => ({ Name: 'operator autopilot set-config' }),
  },
  needs: { rights: () => [['operator:write']] },
};

/** Only the leader has this state, so stale reads go to the leader, too. */
export const OPERATOR_SERVER_HEALTH: RpcMethod<DCSpecificRequest, AutopilotHealthReply> = {
  name: 'Operator.ServerHealth',
  request: DCSpecificRequest,
  reply: AutopilotHealthReply,
  effect: ONLY_READS,
  needs: READS_AUTOPILOT,
  routing: { to: 'leader', staleness: 'refused' },
};

export const OPERATOR_AUTOPILOT_STATE: RpcMethod<DCSpecificRequest, AutopilotState> = {
  name: 'Operator.AutopilotState',
  request: DCSpecificRequest,
  reply: AutopilotState,
  effect: ONLY_READS,
  needs: READS_AUTOPILOT,
  routing: { to: 'leader', staleness: 'refused' },
};

/** Counts all services and nodes, also those that the token may not read. */
export const OPERATOR_USAGE: RpcMethod<UsageRequest, UsageReply> = {
  name: 'Operator.Usage',
  request: UsageRequest,
  reply: UsageReply,
  effect: ONLY_READS,
  needs: { rights: () => [['operator:read']] },
};
