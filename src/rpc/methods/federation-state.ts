/** `FederationState.*`: the mesh gateways of every datacenter. */

import { DCSpecificRequest } from '../../model/blocks.ts';
import {
  DatacenterIndexedCheckServiceNodes,
  FederationStateQuery,
  FederationStateRequest,
  FederationStateResponse,
  IndexedFederationStates,
} from '../../model/federation/federation-state.ts';
import { bool } from '../../wire/msgpack/schema.ts';
import { ROUTINE_READ } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { NOTHING } from '../needs.ts';
import { shownDatacenters } from '../visible.ts';

/** Returns true after an upsert and false after a delete, even if there was nothing to delete. */
export const FEDERATION_STATE_APPLY: RpcMethod<FederationStateRequest, boolean> = {
  name: 'FederationState.Apply',
  request: FederationStateRequest,
  reply: bool,
  effect: {
    does: 'change',
    object: ({ State }) => State?.Datacenter ?? '',
    op: ({ Op }) => Op,
  },
  needs: { rights: () => [['operator:write']] },
  routing: { to: 'primary', access: 'write' },
};

/**
 * Sends the federation state of the primary. The primary's leader calls each server of a secondary
 * until one returns true, which is the leader there. Consul does not have this method.
 */
export const FEDERATION_STATE_PUSH: RpcMethod<FederationStateRequest, boolean> = {
  name: 'FederationState.Push',
  request: FederationStateRequest,
  reply: bool,
  effect: {
    does: 'change',
    object: ({ State }) => State?.Datacenter ?? '',
    isRoutine: true,
  },
  needs: NOTHING,
  routing: { to: 'here', access: 'write' },
};

/** `TargetDatacenter` is the datacenter that answers; `Datacenter` names the requested state. */
export const FEDERATION_STATE_GET: RpcMethod<FederationStateQuery, FederationStateResponse> = {
  name: 'FederationState.Get',
  request: FederationStateQuery,
  reply: FederationStateResponse,
  effect: ROUTINE_READ,
  needs: { rights: () => [['operator:read']] },
  routing: { to: 'leader', datacenter: (request) => request.TargetDatacenter },
};

export const FEDERATION_STATE_LIST: RpcMethod<DCSpecificRequest, IndexedFederationStates> = {
  name: 'FederationState.List',
  request: DCSpecificRequest,
  reply: IndexedFederationStates,
  effect: ROUTINE_READ,
  needs: { rights: () => [['operator:read']] },
};

export const FEDERATION_STATE_LIST_MESH_GATEWAYS: RpcMethod<
  DCSpecificRequest,
  DatacenterIndexedCheckServiceNodes
> = {
  name: 'FederationState.ListMeshGateways',
  request: DCSpecificRequest,
  reply: DatacenterIndexedCheckServiceNodes,
  effect: ROUTINE_READ,
  needs: {
    *shown(reply, may) {
      return { ...reply, DatacenterNodes: yield* shownDatacenters(reply.DatacenterNodes, may) };
    },
  },
};
