/** A read over RPC as an HTTP answer: parameters in, index headers and JSON out. */

import type { Authorizer } from '../../acl/authorizer.ts';
import { NS_PER_MS } from '../../base/time.ts';
import type { QueryMeta, QueryOptions, QuerySource } from '../../model/blocks.ts';
import type { JsonOutput } from '../../model/json/output.ts';
import { askBy, type RpcCaller, type RpcMethod } from '../../rpc/method.ts';
import { NOTHING } from '../../rpc/needs.ts';
import { FormedReply } from '../../rpc/reply-forms.ts';
import { queryTimeMs } from '../../state/store/blocking-query.ts';
import { after, caught } from '../../world/maybe-promise.ts';
import { findFairQueue } from '../../world/queue/fair-queue.ts';
import type { Clock } from '../../world/world.ts';
import type { CacheRequest, Fetch } from './agent-cache.ts';
import { cachedFor } from './cache-rights.ts';
import type { HttpContext } from './context.ts';
import { longAnswer } from './long-list.ts';
import type { HttpAnswer, HttpRequest } from './message.ts';
import {
  consistencyHeader,
  FAILED_META_HEADERS,
  metaHeaders,
  type ReadOptions,
  readOptions,
} from './options.ts';
import { type Relay, relayedAnswer } from './relay.ts';
import { withErrorHeaders } from './serve.ts';
import { SharedWaits } from './shared-waits.ts';
import { whileOpen } from './wait.ts';

const NO_RELAYS: readonly never[] = [];
const WAIT_MAX_MS = 600_000;
/** New coordinates wake no query, so a cached list that is sorted by them is read again so often. */
const SORTED_WAIT_MS = 14_000;

/** Makes the response of a read. Long JSON is generated in turns, which `clock` measures. */
export type Answerer<Reply> = (
  reply: Reply,
  headers: Readonly<Record<string, string>>,
  clock: Clock,
  http: HttpRequest,
  context: HttpContext,
) => HttpAnswer | Promise<HttpAnswer>;

/** How one route reads. */
export interface Read<Request extends QueryOptions, Reply extends QueryMeta> {
  readonly method: RpcMethod<Request, Reply>;
  /** Completes the request with the common options; throws an HttpError. */
  readonly request: (
    read: ReadOptions,
    http: HttpRequest,
    context: HttpContext,
    name: string,
  ) => Request;
  readonly answer: Answerer<Reply>;
  /** Set if a failed read has the index headers, too. */
  readonly failedMeta?: 'sent' | undefined;
  /** Set if a header shows the consistency of the read. */
  readonly consistency?: 'sent' | undefined;
  /** Set if `?cached` is supported, or the cache is used in any case. */
  readonly cached?: 'offered' | 'offered, without waiting' | 'always' | undefined;
  /** Those of the operation. The first that suits a request is used. */
  readonly relays?: readonly Relay<Request, Reply>[] | undefined;
}

/** Most small reads are answered at once, without a promise. */
export function answerRead<Request extends QueryOptions, Reply extends QueryMeta>(
  http: HttpRequest,
  context: HttpContext,
  read: Read<Request, Reply>,
  name = '',
): HttpAnswer | Promise<HttpAnswer> {
  const options = settledOptions(http, context);
  const request = read.request(options, http, context, name);
  const isCached =
    read.cached === 'always' || (options.cache !== null && read.cached !== undefined);
  const answer = () =>
    isCached
      ? answerCached(http, context, read, request, options)
      : answerFresh(http, context, read, request);
  return read.failedMeta === undefined ? answer() : caught(answer, failWithMeta);
}

function failWithMeta(error: unknown): never {
  throw isOwnError(error) ? error : withErrorHeaders(error, FAILED_META_HEADERS);
}

function answerFresh<Request extends QueryOptions, Reply extends QueryMeta>(
  http: HttpRequest,
  context: HttpContext,
  read: Read<Request, Reply>,
  request: Request,
): HttpAnswer | Promise<HttpAnswer> {
  return after(ask(http, context, methodFor(http, context, read), request), (reply) => {
    if (!isTooStale(reply, request)) {
      const headers = headersOf(reply, read, request);
      if (reply instanceof FormedReply) return relayedAnswer(reply, headers);
      return read.answer(reply, headers, context.clock, http, context);
    }
    const fresh = { ...request, AllowStale: false, MaxStaleDuration: 0 };
    return answerFresh(http, context, read, fresh);
  });
}

function methodFor<Request extends QueryOptions, Reply extends QueryMeta>(
  http: HttpRequest,
  context: HttpContext,
  { method, relays }: Read<Request, Reply>,
): RpcMethod<Request, Reply | FormedReply> {
  for (const relay of (context.relaysReads && relays) || NO_RELAYS) {
    const relayed = relay.methodFor(http, context);
    if (relayed !== undefined) return relayed;
  }
  return method as RpcMethod<Request, Reply | FormedReply>;
}

async function answerCached<Request extends QueryOptions, Reply extends QueryMeta>(
  http: HttpRequest,
  context: HttpContext,
  read: Read<Request, Reply>,
  request: Request,
  options: ReadOptions,
): Promise<HttpAnswer> {
  const { reply, headers } = await findFairQueue(context.clock).resumeAfter(
    askCache(http, context, read, request, options),
  );
  const all = Object.assign(headersOf(reply, read, request), headers);
  return read.answer(reply, all, context.clock, http, context);
}

function headersOf(
  reply: QueryMeta,
  { consistency }: Pick<Read<never, never>, 'consistency'>,
  request: QueryOptions,
): Readonly<Record<string, string>> {
  const headers = metaHeaders(reply);
  return consistency === undefined ? headers : Object.assign(headers, consistencyHeader(request));
}

function isTooStale({ LastContact }: QueryMeta, request: QueryOptions): boolean {
  const { AllowStale, MaxStaleDuration } = request;
  return AllowStale && MaxStaleDuration > 0 && LastContact > MaxStaleDuration;
}

/** The options of a read. The agent's settings replace what the client leaves open. */
function settledOptions(http: HttpRequest, { agent, reads }: HttpContext): ReadOptions {
  const read = readOptions(http, agent.own, {
    token: agent.defaultToken(),
    // Always sent, because another server may have another default.
    queryTimeNs: (reads?.queryTimes.defaultMs ?? 0) * NS_PER_MS,
  });
  if (reads === undefined) return read;
  const stale = reads.discoveryMaxStaleMs > 0 && isOpen(read, http);
  if (!stale && (reads.cache === 'used' || read.cache === null)) return read;
  const MaxStaleDuration = reads.discoveryMaxStaleMs * NS_PER_MS;
  return {
    ...read,
    cache: reads.cache === 'used' ? read.cache : null,
    options: stale ? { ...read.options, AllowStale: true, MaxStaleDuration } : read.options,
  };
}

/** Whether a catalog or health read may be as stale as the operator allows. */
function isOpen({ cache, options }: ReadOptions, { path, query }: HttpRequest): boolean {
  const { AllowStale, RequireConsistent } = options;
  const open = !AllowStale && !RequireConsistent && cache === null && !query.has('leader');
  return open && /^\/v1\/(catalog|health)\//.test(path);
}

/** Errors of the HTTP API itself (400) already have their headers. */
function isOwnError(error: unknown): boolean {
  return error instanceof Error && error.name === 'HttpError';
}

export function withDefaultToken(read: ReadOptions, context: HttpContext): ReadOptions {
  if (read.options.Token !== '') return read;
  return { ...read, options: { ...read.options, Token: context.agent.defaultToken() } };
}

interface CachedReply<Reply> {
  readonly reply: Reply;
  readonly headers: Readonly<Record<string, string>>;
}

function ask<Request extends QueryOptions, Reply extends QueryMeta>(
  http: HttpRequest,
  context: HttpContext,
  method: RpcMethod<Request, Reply>,
  request: Request,
): Reply | Promise<Reply> {
  if (request.MinQueryIndex > 0) return askForNews(http, context, method, request);
  return askBy(context.rpc, method, request, http);
}

/** Sends a blocking query. Those that this server answers itself are shared by all its clients. */
function askForNews<Request extends QueryOptions, Reply extends QueryMeta>(
  http: HttpRequest,
  context: HttpContext,
  method: RpcMethod<Request, Reply>,
  request: Request,
): Reply | Promise<Reply> {
  const alone = (): Promise<Reply> => askAlone(http, context, method, request);
  // A consistent read is verified for each request.
  if (request.RequireConsistent || context.rpc.isServedHere?.(method, request) !== true) {
    return alone();
  }
  const timeMs = waitMs(request.MaxQueryTime, context);
  return after<Rights, Reply>(rightsOf(context, request.Token), (rights) =>
    rights === 'unknown token'
      ? alone()
      : sharedWaits(context).ask(http, { method, request, rights }, timeMs),
  );
}

/** `null` without ACLs. */
type Rights = Authorizer | null | 'unknown token';

/** The current rights of a token. The server that answers rejects an unknown one. */
function rightsOf({ acls }: HttpContext, token: string): Rights | Promise<Rights> {
  if (acls === undefined) return null;
  return caught<Rights>(
    () => acls.resolve(token),
    () => 'unknown token',
  );
}

/** Sends a blocking query. If the server is about to close, it is repeated without blocking. */
async function askAlone<Request extends QueryOptions, Reply>(
  http: HttpRequest,
  { rpc }: HttpContext,
  method: RpcMethod<Request, Reply>,
  request: Request,
): Promise<Reply> {
  try {
    return await whileOpen(http, (over) => rpc.call(method, request, over));
  } catch (error) {
    if (http.signal.aborted || !http.closing.aborted) throw error;
    return rpc.call(method, { ...request, MinQueryIndex: 0 }, http);
  }
}

const WAITS = new WeakMap<RpcCaller, SharedWaits>();

/** The waiting queries of all clients whose requests are sent by the same caller. */
function sharedWaits({ rpc, clock, reads }: HttpContext): SharedWaits {
  let waits = WAITS.get(rpc);
  if (waits === undefined) {
    waits = new SharedWaits({ rpc, clock, timeMsMax: reads?.queryTimes.maxMs ?? WAIT_MAX_MS });
    WAITS.set(rpc, waits);
  }
  return waits;
}

async function askCache<Request extends QueryOptions, Reply extends QueryMeta>(
  http: HttpRequest,
  context: HttpContext,
  read: Read<Request, Reply>,
  request: Request,
  options: ReadOptions,
): Promise<CachedReply<Reply>> {
  const desired = options.cache ?? { maxAgeMs: null, mustRevalidate: false };
  const plain = { ...request, MinQueryIndex: 0, MaxQueryTime: 0, AllowStale: true };
  const refresh = read.cached === 'offered, without waiting' ? 'none' : 'blocking';
  const cached = await whileOpen(http, (signal) =>
    cachedFor<Reply>(
      // The answer of a method that ignores tokens is the same for all.
      read.method.needs === NOTHING ? { cache: context.cache } : context,
      request.Token,
      {
        key: `${read.method.name} ${JSON.stringify(plain)}`,
        options: desired,
        minIndex: request.MinQueryIndex,
        timeoutMs: waitMs(request.MaxQueryTime, context),
        refresh,
        signal,
      },
      fetchOf(context.rpc, read.method, plain, refresh),
    ),
  );
  return { reply: cached.value, headers: cacheHeaders(cached) };
}

/** The cache keeps this function. Made inside a handler, it would keep the client's whole request. */
function fetchOf<Request extends QueryOptions, Reply extends QueryMeta>(
  rpc: RpcCaller,
  method: RpcMethod<Request, Reply>,
  plain: Request & { readonly Source?: QuerySource },
  refresh: CacheRequest['refresh'],
): Fetch<Reply> {
  const usualMs = plain.Source?.Node ? SORTED_WAIT_MS : WAIT_MAX_MS;
  return async (minIndex, refreshing, timeMs = usualMs) => {
    const waiting = { MinQueryIndex: minIndex, MaxQueryTime: Math.round(timeMs) * NS_PER_MS };
    const asked = refresh === 'blocking' ? { ...plain, ...waiting } : plain;
    const value = await rpc.call(method, asked, refreshing);
    return { value, index: value.Index };
  };
}

export function cacheHeaders(cached: {
  readonly hit: boolean;
  readonly ageSeconds: number;
}): Readonly<Record<string, string>> {
  if (!cached.hit) return { 'X-Cache': 'MISS' };
  return { 'X-Cache': 'HIT', Age: String(cached.ageSeconds) };
}

/** How long a request may wait inside this process: default, limit and jitter. */
export function waitMs(desiredNs: number, context: HttpContext): number {
  const { random, reads } = context;
  return queryTimeMs(desiredNs / NS_PER_MS, { random, ...reads });
}

/** The response for a list or object of any length: its JSON with the headers of the read. */
export function shown<Reply, T>(output: JsonOutput<T>, of: (reply: Reply) => T): Answerer<Reply> {
  return (reply, headers, clock) => longAnswer(output, of(reply), headers, clock);
}
