/**
 * The gRPC services of the server port: those that Consul's client agents call. The services that
 * consul-dataplane calls on the gRPC port are in `src/mesh/dataplane`, because they need the mesh.
 */

import { textOf } from '../../base/errors/text.ts';
import { ONLY_READS } from '../../rpc/effect.ts';
import { askBy, callerBy, type LimitedMethod, type RpcCaller } from '../../rpc/method.ts';
import type { CallerKind, CallRoom, GrpcLimits } from '../../wire/grpc/budget.ts';
import { GrpcServer } from '../../wire/grpc/server.ts';
import { answerWith, type GrpcHandler, type GrpcServices } from '../../wire/grpc/services.ts';
import { GrpcError } from '../../wire/grpc/status.ts';
import type { Endpoint, Network } from '../../world/world.ts';
import { aclService } from './acl.ts';
import { operatorService } from './operator.ts';
import { peeringServices } from './peering.ts';
import type { RemoteCalls } from './remote-calls.ts';
import { type SubscriptionDeps, Subscriptions } from './subscribe.ts';
import {
  askedDatacenter,
  decodedRequest,
  readToken,
  subscribeRequest,
} from './subscribe-request.ts';

export interface GrpcDeps extends SubscriptionDeps {
  readonly datacenter: string;
  readonly rpc: RpcCaller;
  /** Forwards calls to other datacenters. */
  readonly remote: Pick<RemoteCalls, 'forward'>;
  readonly room?: CallRoom;
  /** Whether a token is valid, without a wait. Absent: every call counts as having one. */
  readonly hasOwnTurns?: ((token: string) => boolean) | undefined;
}

/**
 * A client agent has one connection, with a call for each service that it follows. Requests contain
 * little more than a subject and a token.
 */
const LIMITS: GrpcLimits = {
  connectionsMax: 16_384,
  callsMax: 131_072,
  callsPerConnectionMax: 32_768,
  messageBytesMax: 65_536,
  unfinishedBytesMax: 16 * 1024 * 1024,
};

/** The only call that is not passed on to an RPC method. */
const SUBSCRIBE = { name: '/subscribe.StateChangeSubscription/Subscribe', effect: ONLY_READS };

/** Throws to reject a call, because the server has too many. */
export type AdmitCall = (method: LimitedMethod, remote: Endpoint | null) => void;

export function serverPortGrpc(network: Network, deps: GrpcDeps, admit?: AdmitCall): GrpcServer {
  const answer = answerWith(
    grpcServices(deps, (method, remote) => {
      try {
        admit?.(method, remote);
      } catch (cause) {
        throw new GrpcError('ResourceExhausted', textOf(cause), { cause });
      }
    }),
  );
  return new GrpcServer({
    network,
    clock: deps.clock,
    limits: LIMITS,
    room: deps.room,
    answering: async () => answer,
  });
}

function judgeToken({ hasOwnTurns }: GrpcDeps, token: string): CallerKind {
  return hasOwnTurns === undefined || (token !== '' && hasOwnTurns(token)) ? 'known' : 'anonymous';
}

function grpcServices(deps: GrpcDeps, admit: AdmitCall): GrpcServices {
  // A call counts as the method that it is passed on to.
  const rpc = callerBy((method, request, by) => {
    admit(method, (by !== undefined && 'remote' in by && by.remote) || null);
    return askBy(deps.rpc, method, request, by);
  });
  const passing = { rpc, datacenter: deps.datacenter };
  const subscriptions = new Subscriptions(deps);
  const subscribe: GrpcHandler = async (call) => {
    admit(SUBSCRIBE, call.remote);
    const message = decodedRequest(call.request);
    if (!call.noteCaller(judgeToken(deps, readToken(message)))) return;
    const datacenter = askedDatacenter(message);
    if (datacenter !== '' && datacenter !== deps.datacenter) {
      await deps.remote.forward(call, datacenter);
    } else await subscriptions.serve(call, subscribeRequest(message));
  };
  return {
    ...aclService(passing),
    'subscribe.StateChangeSubscription': { Subscribe: subscribe },
    ...peeringServices(rpc),
    'hashicorp.consul.internal.operator.OperatorService': operatorService(passing),
  };
}
