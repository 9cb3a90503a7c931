/** `/v1/kv/…` */

import { list, str } from '../../../model/json/output.ts';
import type { DirEntry, IndexedDirEntries, KeyRequest, KVOp } from '../../../model/kv/kv.ts';
import { askBy } from '../../../rpc/method.ts';
import * as method from '../../../rpc/methods/kvs.ts';
import { isEmpty } from '../../../wire/msgpack/sequence.ts';
import type { HttpContext } from '../context.ts';
import { kvPairJson } from '../json/objects.ts';
import { listAnswer, longAnswer } from '../long-list.ts';
import {
  badRequest,
  emptyAnswer,
  type HttpAnswer,
  type HttpRequest,
  jsonAnswer,
} from '../message.ts';
import { routesOf } from '../operation.ts';
import { completed, datacenterOf, refuseNamespace, tokenOf } from '../options.ts';
import { CAS, DC, flag, READ, text, whole, withheld } from '../parameters.ts';
import { TRUE } from '../plain-operations.ts';
import { answerRead, type Read } from '../read.ts';
import { describeRelay } from '../relay.ts';
import { isDoubtfulKey, meansOddName, refuseNewKey } from './key-names.ts';

const pairsJson = list(kvPairJson);

const RELAYED_BYTES_MAX = 4096;
const UINT64_MAX = 0xffff_ffff_ffff_ffffn;

const RECURSE = flag('All keys with this prefix.');
const EXACT = flag('Keep empty, `.` and `..` parts of the name.');

const RELAYS = [
  describeRelay({
    rpc: method.KVS_GET,
    form: 'pair',
    // A large value is a third longer in JSON.
    rows: ({ Entries }: IndexedDirEntries) =>
      (Entries?.[0]?.Value?.length ?? 0) > RELAYED_BYTES_MAX ? null : Entries,
    json: pairsJson,
    suits: ({ query }) => !query.has('raw'),
  }),
];

export const KV_ROUTES = routesOf(
  {
    'GET /v1/kv/{key}': {
      says: 'Reads a key, or all keys below a prefix.',
      parameters: {
        ...READ,
        keys: flag('Only the names of the keys with this prefix.'),
        raw: flag('Only the value, as it is.'),
        recurse: RECURSE,
        separator: text('With `keys`: cut the names after it.'),
        seperator: text('An older spelling of `separator`.'),
        exact: EXACT,
      },
      rpc: method.KVS_GET,
      relays: RELAYS,
      reply: [pairsJson, list(str), 'text/plain'],
      handler: get,
    },
    'PUT /v1/kv/{key}': {
      says: 'Writes a key; `false` if a condition is not met.',
      parameters: {
        ...DC,
        flags: whole('A number that is stored with the key.'),
        ...CAS,
        acquire: withheld('Lock the key for this session.'),
        release: withheld('Release the lock of this session.'),
        exact: EXACT,
      },
      unnamed: 'Missing key name',
      rpc: method.KVS_APPLY,
      body: 'application/octet-stream',
      reply: TRUE,
      handler: put,
    },
    'DELETE /v1/kv/{key}': {
      says: 'Deletes a key, or all keys below a prefix.',
      parameters: { ...DC, recurse: RECURSE, ...CAS, exact: EXACT },
      rpc: method.KVS_APPLY,
      reply: TRUE,
      handler: remove,
    },
  },
  { check: refuseNamespace, meansOddName },
);

function get(http: HttpRequest, context: HttpContext, key: string) {
  if (http.query.has('keys')) return keys(http, context, key);
  return http.query.has('recurse')
    ? recurse(http, context, key)
    : answerRead(http, context, GET, key);
}

/** By far the most frequent read, so this object is not created for each request. */
const GET: Read<KeyRequest, IndexedDirEntries> = {
  method: method.KVS_GET,
  relays: RELAYS,
  request: ({ datacenter, options }, _http, _context, key) => {
    if (key === '') throw badRequest('Missing key name');
    return completed(options, { Filter: '', Datacenter: datacenter, Key: key });
  },
  answer: ({ Entries }, headers, clock, http) => {
    const entry = Entries?.[0];
    if (entry === undefined) return emptyAnswer(404, headers);
    if (http.query.has('raw')) return rawAnswer(entry, headers);
    return longAnswer(pairsJson, Entries, headers, clock);
  },
};

/** A value is data of a user: no browser may run it as a page of this agent. */
const RAW_HEADERS = {
  'Content-Type': 'text/plain',
  'X-Content-Type-Options': 'nosniff',
  'Content-Security-Policy': 'sandbox',
} as const;

function rawAnswer(entry: DirEntry, headers: Readonly<Record<string, string>>): HttpAnswer {
  return { status: 200, headers: { ...headers, ...RAW_HEADERS }, body: entry.Value };
}

function recurse(http: HttpRequest, context: HttpContext, prefix: string) {
  return answerRead(http, context, {
    method: method.KVS_LIST,
    request: ({ datacenter, options }) => ({
      ...options,
      Filter: '',
      Datacenter: datacenter,
      Key: prefix,
    }),
    answer: ({ Entries }, headers) => {
      if (Entries === null || isEmpty(Entries)) return emptyAnswer(404, headers);
      return listAnswer(kvPairJson, Entries, headers, context.clock);
    },
  });
}

function keys(http: HttpRequest, context: HttpContext, prefix: string) {
  return answerRead(http, context, {
    method: method.KVS_LIST_KEYS,
    request: ({ datacenter, options }) => ({
      ...options,
      Filter: '',
      Datacenter: datacenter,
      Prefix: prefix,
      Seperator: http.query.get('separator') || http.query.get('seperator'),
    }),
    answer: ({ Keys }, headers) => {
      const found = Keys ?? [];
      if (isEmpty(found) && prefix !== '') return emptyAnswer(404, headers);
      return listAnswer(str, found, headers, context.clock);
    },
  });
}

async function put(http: HttpRequest, context: HttpContext, key: string): Promise<HttpAnswer> {
  refuseConflicts(http, ['cas', 'acquire', 'release']);
  const flags = http.query.has('flags') ? parseUint(http.query.get('flags')) : 0n;
  const { op, index, session } = putOperation(http);
  const limit = { bytesMax: context.kvValueBytesMax, setting: 'kv_max_value_size' } as const;
  const value = await http.body(limit);
  if (isDoubtfulKey(key, context)) await refuseNewKey(http, context, key);
  const applied = await apply(http, context, op, {
    LockIndex: 0,
    Key: key,
    Flags: flags,
    Value: value,
    Session: session,
    CreateIndex: 0,
    ModifyIndex: index,
  });
  return jsonAnswer(op === 'set' || applied ? 'true' : 'false');
}

interface PutOperation {
  readonly op: KVOp;
  readonly index: number;
  readonly session: string;
}

function putOperation({ query }: HttpRequest): PutOperation {
  if (query.has('cas')) return { op: 'cas', index: casIndex(query.get('cas')), session: '' };
  if (query.has('acquire')) return { op: 'lock', index: 0, session: query.get('acquire') };
  if (query.has('release')) return { op: 'unlock', index: 0, session: query.get('release') };
  return { op: 'set', index: 0, session: '' };
}

async function remove(http: HttpRequest, context: HttpContext, key: string): Promise<HttpAnswer> {
  refuseConflicts(http, ['recurse', 'cas']);
  const { query } = http;
  const tree = query.has('recurse');
  if (key === '' && !tree) throw badRequest('Missing key name');
  const op: KVOp = tree ? 'delete-tree' : query.has('cas') ? 'delete-cas' : 'delete';
  const index = op === 'delete-cas' ? casIndex(query.get('cas')) : 0;
  const applied = await apply(http, context, op, {
    LockIndex: 0,
    Key: key,
    Flags: 0n,
    Value: null,
    Session: '',
    CreateIndex: 0,
    ModifyIndex: index,
  });
  return jsonAnswer(op !== 'delete-cas' || applied ? 'true' : 'false');
}

function apply(http: HttpRequest, { agent, rpc }: HttpContext, Op: KVOp, DirEnt: DirEntry) {
  const Datacenter = datacenterOf(http, agent);
  const Token = tokenOf(http, agent);
  return askBy(rpc, method.KVS_APPLY, { Datacenter, Token, Op, DirEnt }, http);
}

/** Refuses more than one of the parameters. The text lists all given ones, sorted as in Go. */
function refuseConflicts(http: HttpRequest, names: readonly string[]): void {
  const given = names.filter((name) => http.query.has(name)).sort();
  if (given.length < 2) return;
  const pairs = given.map((name) => `${name}=${encodeURIComponent(http.query.get(name))}`);
  throw badRequest(`Conflicting flags: ${pairs.join('&')}`);
}

/** An index to compare with. Beyond 2^53 it becomes the largest exact number, which equals none. */
export function casIndex(text: string): number {
  const index = parseUint(text);
  return index > BigInt(Number.MAX_SAFE_INTEGER) ? Number.MAX_SAFE_INTEGER : Number(index);
}

/** An invalid number is a server error (500) here, with the text of Go's library. */
function parseUint(text: string): bigint {
  if (!/^\d+$/.test(text)) {
    throw new Error(`strconv.ParseUint: parsing ${JSON.stringify(text)}: invalid syntax`);
  }
  const value = BigInt(text);
  if (value > UINT64_MAX) {
    throw new Error(`strconv.ParseUint: parsing ${JSON.stringify(text)}: value out of range`);
  }
  return value;
}
