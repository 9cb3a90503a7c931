/** `PUT /v1/txn`. A transaction that only reads is handled as a read, with its consistency mode. */

import { JsonDecodeError } from '../../../base/json/parse.ts';
import { instanceViolation } from '../../../model/envoy/instances.ts';
import { decodeJson } from '../../../model/json/input.ts';
import type { JsonOutput } from '../../../model/json/output.ts';
import {
  isTxnWrite,
  TXN_OPS_MAX,
  type TxnOp,
  type TxnReadResponse,
  type TxnResponse,
} from '../../../model/kv/txn.ts';
import * as method from '../../../rpc/methods/txn.ts';
import type { HttpContext } from '../context.ts';
import { txnInput, txnReadResponseJson, txnResponseJson } from '../json/txn.ts';
import { longAnswer } from '../long-list.ts';
import { badRequest, type HttpAnswer, HttpError, type HttpRequest } from '../message.ts';
import { routesOf } from '../operation.ts';
import { metaHeaders, readOptions, written } from '../options.ts';
import { ASK } from '../parameters.ts';
import { withDefaultToken } from '../read.ts';
import { isDoubtfulKey, refuseNewKey } from './key-names.ts';

const CREATING_VERBS: ReadonlySet<string> = new Set(['set', 'cas', 'lock']);

export const TXN_ROUTES = routesOf({
  'PUT /v1/txn': {
    says: 'Reads and writes keys, nodes, services and checks: all of them or none.',
    parameters: ASK,
    rpc: method.TXN_APPLY,
    body: txnInput,
    reply: [txnResponseJson, txnReadResponseJson],
    statuses: { 409: 'An operation has failed, and nothing was written.' },
    handler: txn,
  },
});

async function txn(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const ops = await operations(http, context);
  return ops.some(isTxnWrite) ? write(http, context, ops) : read(http, context, ops);
}

async function write(
  http: HttpRequest,
  context: HttpContext,
  ops: readonly TxnOp[],
): Promise<HttpAnswer> {
  for (const { KV, Service } of ops) {
    const refused =
      Service && CREATING_VERBS.has(Service.Verb) && instanceViolation(Service.Service);
    if (refused) throw new HttpError(400, `Invalid service: ${refused}`);
    if (KV === null || !CREATING_VERBS.has(KV.Verb) || !isDoubtfulKey(KV.DirEnt.Key, context))
      continue;
    await refuseNewKey(http, context, KV.DirEnt.Key);
  }
  const reply = await context.rpc.call(
    method.TXN_APPLY,
    {
      Ops: ops,
      ...written(http, context),
    },
    http.signal,
  );
  return outcome(context, reply, txnResponseJson);
}

async function read(
  http: HttpRequest,
  context: HttpContext,
  ops: readonly TxnOp[],
): Promise<HttpAnswer> {
  const { datacenter, options } = withDefaultToken(readOptions(http, context.agent.own), context);
  const reply = await context.rpc.call(
    method.TXN_READ,
    { ...options, MinQueryIndex: 0, MaxQueryTime: 0, Datacenter: datacenter, Ops: ops },
    http.signal,
  );
  const { 'X-Consul-Index': _neverBlocks, ...headers } = metaHeaders(reply);
  return outcome<TxnReadResponse>(context, reply, txnReadResponseJson, headers);
}

/** Failed operations get a 409 and `Results: null`. Otherwise missing results are an empty list. */
function outcome<Reply extends TxnResponse>(
  { clock }: HttpContext,
  reply: Reply,
  json: JsonOutput<Reply>,
  headers: Readonly<Record<string, string>> = {},
): HttpAnswer {
  const failed = reply.Errors !== null && reply.Errors.length > 0;
  const shown = failed ? { ...reply, Results: null } : { ...reply, Results: reply.Results ?? [] };
  return { ...longAnswer(json, shown, headers, clock), status: failed ? 409 : 200 };
}

/** Reads the body; throws an HttpError (400 or 413). */
async function operations(http: HttpRequest, context: HttpContext): Promise<readonly TxnOp[]> {
  const { txnBytesMax, kvValueBytesMax } = context;
  const body = await http.body({ bytesMax: txnBytesMax, setting: 'txn_max_req_len' });
  const ops = decoded(body.toString('utf8'), context);
  if (ops.length > TXN_OPS_MAX) {
    const count = `${ops.length} > ${TXN_OPS_MAX}`;
    throw new HttpError(413, `Transaction contains too many operations (${count})`);
  }
  for (const { KV } of ops) refuseLargeValue(KV, kvValueBytesMax);
  return ops.filter(({ KV, Node, Service, Check }) => (KV ?? Node ?? Service ?? Check) !== null);
}

function decoded(text: string, { agent }: HttpContext): readonly TxnOp[] {
  try {
    return (decodeJson(txnInput, text) ?? []).map((op) => inDatacenter(op, agent.own.datacenter));
  } catch (error) {
    if (!(error instanceof JsonDecodeError)) throw error;
    throw badRequest(`Failed to parse body: ${error.message}`);
  }
}

function inDatacenter(op: TxnOp, datacenter: string): TxnOp {
  if (op.Node === null || op.Node.Node.Datacenter !== '') return op;
  return { ...op, Node: { ...op.Node, Node: { ...op.Node.Node, Datacenter: datacenter } } };
}

function refuseLargeValue(op: TxnOp['KV'], max: number): void {
  const size = op?.DirEnt.Value?.length ?? 0;
  if (op === null || size <= max) return;
  const key = JSON.stringify(op.DirEnt.Key);
  throw new HttpError(413, `Value for key ${key} is too large (${size} > ${max} bytes)`);
}
