/**
 * `FederationState.*` on a server. Apply runs in the primary datacenter only (the router sends it
 * there); reads serve this datacenter's copy.
 */

import { charterIn } from '../../federation/charter/charter.ts';
import { removedText } from '../../federation/charter/removed-text.ts';
import type { CheckServiceNode } from '../../model/catalog/catalog.ts';
import { FederationStateRequest } from '../../model/federation/federation-state.ts';
import { FEDERATION_STATES_DISABLED } from '../../rpc/errors.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/federation-state.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { federationState, federationStates } from '../../state/store/index.ts';
import { goTimeFromUnixMs, isZeroTime } from '../../wire/msgpack/time.ts';
import type { WriteDeps } from './deps.ts';
import { answerRead } from './read.ts';

interface FederationStateDeps extends WriteDeps {
  /** Whether all servers of this datacenter support federation states. */
  federationStatesSupported(): boolean;
}

export function federationStateEndpoints(deps: FederationStateDeps): readonly ServedMethod[] {
  return [
    serve(method.FEDERATION_STATE_APPLY, async (request) => {
      requireSupport(deps);
      const prepared = preparedApply(deps, request);
      const response = await deps.raftApply(
        COMMAND_TYPES.FederationState,
        FederationStateRequest,
        prepared,
      );
      return response === true;
    }),

    serve(method.FEDERATION_STATE_GET, async (request, origin) => {
      requireSupport(deps);
      return answerRead(deps, request, origin, (reader) => {
        const { index, result } = federationState(reader, request.Datacenter);
        return { index, result: { State: result } };
      });
    }),

    serve(method.FEDERATION_STATE_LIST, async (request, origin) => {
      requireSupport(deps);
      return answerRead(deps, request, origin, (reader) => {
        const { index, result } = federationStates(reader);
        return { index, result: { States: result } };
      });
    }),

    serve(method.FEDERATION_STATE_LIST_MESH_GATEWAYS, async (request, origin) => {
      requireSupport(deps);
      return answerRead(deps, request, origin, (reader) => {
        const { index, result } = federationStates(reader);
        const withGateways = result.filter((state) => (state.MeshGateways ?? []).length > 0);
        const entries = withGateways.map((state): [string, readonly CheckServiceNode[] | null] => [
          state.Datacenter,
          state.MeshGateways,
        ]);
        return { index, result: { DatacenterNodes: Object.fromEntries(entries) } };
      });
    }),
  ];
}

function requireSupport(deps: FederationStateDeps): void {
  if (!deps.federationStatesSupported()) throw new RpcError(FEDERATION_STATES_DISABLED);
}

function preparedApply(
  deps: FederationStateDeps,
  request: FederationStateRequest,
): FederationStateRequest {
  const { State, Op } = request;
  if (State === null || State.Datacenter === '') {
    throw new RpcError('invalid request: missing federation state datacenter');
  }
  if (Op !== 'upsert' && Op !== 'delete') {
    throw new RpcError(`Invalid federation state operation: ${Op}`);
  }
  const name = State.Datacenter.toLowerCase();
  if (Op === 'upsert' && charterIn(deps.store.view()).Removed.includes(name)) {
    throw new RpcError(removedText(name));
  }
  if (Op !== 'upsert' || !isZeroTime(State.UpdatedAt)) return request;
  return { ...request, State: { ...State, UpdatedAt: goTimeFromUnixMs(deps.clock.now()) } };
}
