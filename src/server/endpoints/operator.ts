/** `Operator.*` on a server: the Raft configuration, and autopilot's state and configuration. */

import { ABSENT } from '../../model/absence.ts';
import type { AutopilotState } from '../../model/cluster/operator.ts';
import {
  AutopilotHealthReply,
  type AutopilotServerHealth,
  type AutopilotServerState,
  AutopilotSetConfigRequest,
} from '../../model/cluster/operator.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/operator.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { autopilotConfiguration } from '../../state/store/index.ts';
import type { Needs, RaftPeer, WriteDeps } from './deps.ts';
import { readable } from './read.ts';

const UNKNOWN_NODE = '(unknown)';
/** Version of the Raft protocol that all servers use. */
const RAFT_PROTOCOL = '3';
/** Serf's status codes. */
const SERF_STATUS: Readonly<Record<string, number>> = { alive: 1, left: 3, failed: 4 };

interface OperatorDeps extends WriteDeps, Needs<'log'> {
  /** Autopilot's state of the servers; `null` before its first check, and on followers. */
  autopilot(): AutopilotState | null;
  /** Node name of a server by its Raft address, from the LAN pool; `null` = unknown. */
  serverName(raftAddress: string): string | null;
}

export function operatorEndpoints(deps: OperatorDeps): readonly ServedMethod[] {
  return [...raftEndpoints(deps), ...autopilotEndpoints(deps)];
}

function raftEndpoints(deps: OperatorDeps): readonly ServedMethod[] {
  return [
    serve(method.OPERATOR_RAFT_GET_CONFIGURATION, async () => {
      const view = deps.consensus.view();
      return {
        Servers: view.peers.map((peer) => ({
          ID: peer.id,
          Node: deps.serverName(peer.address) ?? UNKNOWN_NODE,
          Address: peer.address,
          Leader: peer.address === view.leaderAddress,
          ProtocolVersion: RAFT_PROTOCOL,
          Voter: peer.voter,
        })),
        Index: 0,
      };
    }),

    serve(method.OPERATOR_RAFT_REMOVE_PEER_BY_ADDRESS, async ({ Address }) => {
      await removePeer(deps, (peer) => peer.address === Address, 'address', Address);
      return {};
    }),

    serve(method.OPERATOR_RAFT_REMOVE_PEER_BY_ID, async ({ ID }) => {
      await removePeer(deps, (peer) => peer.id === ID, 'id', ID);
      return {};
    }),

    serve(method.OPERATOR_RAFT_TRANSFER_LEADER, async ({ ID }) => {
      const { peers, leaderAddress } = deps.consensus.view();
      const successor = peers.find(({ id }) => id === ID);
      if (ID !== '' && successor === undefined) {
        throw new RpcError(`Could not find address for server id ${ID}`);
      }
      if (!peers.some(({ address, voter }) => voter && address !== leaderAddress)) {
        throw new RpcError('cannot find peer');
      }
      await deps.consensus.transferLeadership(successor);
      return {};
    }),
  ];
}

/** Rejects if the server is not in the configuration: the operator has probably mistyped it. */
async function removePeer(
  deps: OperatorDeps,
  isMeant: (peer: RaftPeer) => boolean,
  by: 'address' | 'id',
  name: string,
): Promise<void> {
  const peer = deps.consensus.view().peers.find(isMeant);
  if (peer === undefined) {
    throw new RpcError(`${by} ${JSON.stringify(name)} ${ABSENT.raftPeer}`);
  }
  await deps.consensus.removeServer(peer.id);
  deps.log.warn('removed a raft server as it was asked for', {
    id: peer.id,
    address: peer.address,
  });
}

function autopilotEndpoints(deps: OperatorDeps): readonly ServedMethod[] {
  return [
    serve(method.OPERATOR_AUTOPILOT_GET_CONFIGURATION, async (request) => {
      await readable(deps, request);
      const { result } = autopilotConfiguration(deps.store.view());
      if (result === null) throw new RpcError('autopilot config not initialized yet');
      return result;
    }),

    serve(method.OPERATOR_AUTOPILOT_SET_CONFIGURATION, async (request) => {
      const answer = await deps.raftApply(
        COMMAND_TYPES.Autopilot,
        AutopilotSetConfigRequest,
        request,
      );
      return answer === true;
    }),

    serve(method.OPERATOR_SERVER_HEALTH, async () => {
      const state = deps.autopilot();
      // Before autopilot's first check no server is reported as healthy.
      if (state === null) return AutopilotHealthReply.of({});
      return {
        Healthy: state.Healthy,
        FailureTolerance: state.FailureTolerance,
        Servers: Object.values(state.Servers ?? {}).map(healthOf),
      };
    }),

    serve(method.OPERATOR_AUTOPILOT_STATE, async () => {
      const state = deps.autopilot();
      if (state === null) throw new RpcError('Failed to get autopilot state: no state found');
      return state;
    }),
  ];
}

function healthOf({ Server, State, Stats, Health }: AutopilotServerState): AutopilotServerHealth {
  return {
    ID: Server.ID,
    Name: Server.Name,
    Address: Server.Address,
    SerfStatus: SERF_STATUS[Server.NodeStatus] ?? 0,
    Version: Server.Version,
    Leader: State === 'leader',
    ...Stats,
    Healthy: Health.Healthy,
    Voter: State !== 'non-voter',
    StableSince: Health.StableSince,
    Obstacle: Health.Obstacle,
  };
}
