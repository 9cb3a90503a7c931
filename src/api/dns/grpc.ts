/** `DNSService`: consul-dataplane passes on the DNS questions of its pod. */

import { rightsOf, tokenOf } from '../../mesh/dataplane/rights.ts';
import { type GrpcServices, unary } from '../../wire/grpc/services.ts';
import { GrpcError } from '../../wire/grpc/status.ts';
import { bytes, int32, message } from '../../wire/protobuf-message.ts';
import type { DnsContext } from './context.ts';
import { Recursors, type Transport } from './recursors.ts';
import { Responder } from './responder.ts';
import type { DnsSettings } from './settings.ts';

const QueryRequest = message({ msg: [1, bytes], protocol: [2, int32] });
const QueryResponse = message({ msg: [1, bytes] });

const TRANSPORTS: readonly (Transport | undefined)[] = [undefined, 'tcp', 'udp'];

/** A call without a token is answered like a question on the DNS port. */
export function dnsService(context: DnsContext, settings: () => DnsSettings): GrpcServices {
  const recursors = new Recursors(context.world, context.log);
  const Query = unary(QueryRequest, QueryResponse, async ({ msg, protocol }, call) => {
    const transport = TRANSPORTS[protocol];
    if (transport === undefined) {
      throw new GrpcError('InvalidArgument', 'the protocol must be TCP or UDP');
    }
    const token = tokenOf(call) || context.token();
    await rightsOf(context.acls, token);
    // One for each question, because a responder remembers answers, and each pod has its own token.
    const responder = new Responder({
      context: { ...context, token: () => token },
      settings: settings(),
      recursors,
      version: null,
    });
    const client = { address: call.remote.address, transport };
    const answer = await responder.answer(msg ?? new Uint8Array(0), client);
    if (answer === null) throw new GrpcError('InvalidArgument', 'the message is no DNS question');
    return { msg: answer };
  });
  return { 'hashicorp.consul.dns.DNSService': { Query } };
}
