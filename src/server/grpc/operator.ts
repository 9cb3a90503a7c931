/** `OperatorService`, by which client agents of Consul move the leadership. */

import { RaftRemovePeerRequest } from '../../model/cluster/operator.ts';
import { directCaller } from '../../rpc/method.ts';
import { OPERATOR_RAFT_TRANSFER_LEADER } from '../../rpc/methods/operator.ts';
import { framed } from '../../wire/grpc/frames.ts';
import type { GrpcHandler } from '../../wire/grpc/services.ts';
import { textOf } from '../../wire/protobuf.ts';
import { encodeProtobuf } from '../../wire/protobuf-writer.ts';
import type { Needs } from '../endpoints/deps.ts';
import { decodedRequest } from './subscribe-request.ts';

const SUCCESS = framed(encodeProtobuf((writer) => writer.integer(1, 1), null));

/** The RPC method checks the token, and finds the leader. */
export function operatorService({
  rpc,
  datacenter,
}: Needs<'rpc' | 'datacenter'>): Readonly<Record<string, GrpcHandler>> {
  return {
    async TransferLeader(call) {
      const request = RaftRemovePeerRequest.of({
        Datacenter: datacenter,
        Token: call.headers['x-consul-token'] ?? '',
        ID: textOf(decodedRequest(call.request), 1),
      });
      await rpc.call(OPERATOR_RAFT_TRANSFER_LEADER, request, directCaller(call));
      call.begin();
      call.send(SUCCESS);
      call.end('OK');
    },
  };
}
