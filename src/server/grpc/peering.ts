/** The gRPC services of cluster peering. Each call is passed to its RPC method. */

import { textOf } from '../../base/errors/text.ts';
import { QueryMeta, type QueryOptions } from '../../model/blocks.ts';
import { PEER_UNREACHED, TOKEN_SPENT } from '../../model/peering/peering.ts';
import { metaHeaders, optionsIn } from '../../rpc/client/grpc-form.ts';
import { directCaller, type GrpcForm, type RpcCaller, type RpcMethod } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/peering.ts';
import { framed } from '../../wire/grpc/frames.ts';
import type { GrpcHandler, GrpcServices } from '../../wire/grpc/services.ts';
import { type GrpcCode, GrpcError } from '../../wire/grpc/status.ts';

/** No request has more, and any client can send one. */
const FIELDS_MAX = 1_024;

/** Consul's agents and dialers decide by the code. */
const CODES: readonly (readonly [text: string, GrpcCode])[] = [
  [TOKEN_SPENT, 'PermissionDenied'],
  [method.WRONG_ESTABLISHMENT_SECRET, 'PermissionDenied'],
  [PEER_UNREACHED, 'Unavailable'],
  ['rate limit exceeded', 'ResourceExhausted'],
];

export function peeringServices(rpc: RpcCaller): GrpcServices {
  return {
    [method.PEERING_SERVICE]: Object.fromEntries([
      passed(rpc, method.PEERING_TOKEN),
      passed(rpc, method.PEERING_ESTABLISH),
      passed(rpc, method.PEERING_DELETE),
      passed(rpc, method.PEERING_READ),
      passed(rpc, method.PEERING_LIST),
      passed(rpc, method.PEERING_TRUST_BUNDLE),
      passed(rpc, method.PEERING_TRUST_BUNDLES),
    ]),
    'hashicorp.consul.internal.configentry.ConfigEntryService': {
      GetResolvedExportedServices: whileEmpty(rpc, method.PEERING_EXPORTS, 'exported'),
      GetImportedServices: whileEmpty(rpc, method.PEERING_IMPORTS, 'imported'),
    },
    ...exchangeService(rpc),
  };
}

/** Peers call it, and followers of Consul forward it to the server port. */
export function exchangeService(rpc: RpcCaller): GrpcServices {
  const handlers = Object.fromEntries([passed(rpc, method.PEERING_EXCHANGE_SECRET)]);
  return { [method.PEER_STREAM_SERVICE]: handlers };
}

/** The messages of these lists are not in the open source of Consul; an empty one has no bytes. */
function whileEmpty<Reply extends QueryMeta & { readonly Services: readonly unknown[] }>(
  rpc: RpcCaller,
  list: RpcMethod<QueryOptions, Reply>,
  way: 'exported' | 'imported',
): GrpcHandler {
  return async (call) => {
    const reply = await rpc.call(list, optionsIn(call.headers), directCaller(call));
    if (reply.Services.length > 0) {
      throw new GrpcError('Unimplemented', `ask an agent of mobius for /v1/${way}-services`);
    }
    call.begin(metaHeaders(reply));
    call.send(framed());
    call.end('OK');
  };
}

function passed<Request, Reply>(
  rpc: RpcCaller,
  described: RpcMethod<Request, Reply>,
): readonly [string, GrpcHandler] {
  const form = described.grpc as GrpcForm;
  const handler: GrpcHandler = async (call) => {
    const given = { ...optionsIn(call.headers), ...form.request.decode(call.request, FIELDS_MAX) };
    const known = Object.entries(described.request.zero() as object);
    const fields = known.map(([name, zero]) => [name, given[name as keyof typeof given] ?? zero]);
    const reply = await rpc
      .call(described, Object.fromEntries(fields) as Request, directCaller(call))
      .catch((cause: unknown) => {
        const text = textOf(cause);
        const [known = text, code = 'Unknown'] = CODES.find(([one]) => text.includes(one)) ?? [];
        throw new GrpcError(code, text.slice(text.indexOf(known)), { cause });
      });
    call.begin(metaHeaders(QueryMeta.of(reply as Partial<QueryMeta>)));
    call.send(framed(form.reply.encode(reply as object)));
    call.end('OK');
  };
  return [form.path.replace(/^.*\//s, ''), handler];
}
