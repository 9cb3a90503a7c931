/** Methods that Consul has only in gRPC: the options of a read, and its metadata, are headers there. */

import { goDurationText, parseGoDuration } from '../../base/go/duration.ts';
import { QueryMeta, QueryOptions } from '../../model/blocks.ts';
import { callHeaders, unaryCall } from '../../wire/grpc/unary.ts';
import type { Http2Client, Http2Headers } from '../../world/world.ts';
import type { GrpcForm } from '../method.ts';

const ANSWER_BYTES_MAX = 64 * 1024 * 1024;

export function optionsIn(headers: Http2Headers): QueryOptions {
  return QueryOptions.of({
    Token: headers['x-consul-token'] ?? '',
    MinQueryIndex: Number(headers['min-query-index']) || 0,
    MaxQueryTime: parseGoDuration(headers['max-query-time'] ?? '') ?? 0,
    AllowStale: headers['allow-stale'] === 'true',
    RequireConsistent: headers['require-consistent'] === 'true',
  });
}

function headersOf(request: Partial<QueryOptions>): Http2Headers {
  const { Token, MinQueryIndex, MaxQueryTime, AllowStale, RequireConsistent } = request;
  return {
    ...(Token && { 'x-consul-token': Token }),
    ...(MinQueryIndex && { 'min-query-index': String(MinQueryIndex) }),
    ...(MaxQueryTime && { 'max-query-time': goDurationText(MaxQueryTime) }),
    ...(AllowStale && { 'allow-stale': 'true' }),
    ...(RequireConsistent && { 'require-consistent': 'true' }),
  } as Http2Headers;
}

export function metaHeaders({ Index, LastContact, KnownLeader }: QueryMeta): Http2Headers {
  return {
    index: String(Index),
    lastcontact: goDurationText(LastContact).replace('µ', 'u'),
    knownleader: String(KnownLeader),
    consistencylevel: '',
    notmodified: 'false',
    backend: 'blocking-query',
    resultsfilteredbyacls: 'false',
  };
}

/** Rejects with a `GrpcError`. Closing the client ends the call. */
export async function callInGrpc(
  client: Http2Client,
  form: GrpcForm,
  request: object,
): Promise<object> {
  const sent = callHeaders(form.path, headersOf(request));
  const asked = form.request.encode(request);
  const { headers, message } = await unaryCall(client, sent, asked, ANSWER_BYTES_MAX);
  const reply: Partial<QueryMeta> = form.reply.decode(message);
  const meta = QueryMeta.of({
    Index: Number(headers['index']) || (reply.Index ?? 0),
    LastContact: parseGoDuration(headers['lastcontact'] ?? '') ?? 0,
    KnownLeader: headers['knownleader'] !== 'false',
  });
  return { ...reply, ...meta };
}
