/**
 * A remote procedure as data: its name on the wire, the types of its request and reply, and the
 * servers that may answer. Servers bind handlers to methods, and clients call them by the same
 * description.
 */

import type { Authorizer } from '../acl/authorizer.ts';
import { NS_PER_MS } from '../base/time.ts';
import type { QueryOptions } from '../model/blocks.ts';
import type { Codec } from '../wire/msgpack/codec.ts';
import type { Message } from '../wire/protobuf-message.ts';
import { unmapped } from '../world/addresses.ts';
import { WaitController } from '../world/signals.ts';
import type { Endpoint, TlsHandshake } from '../world/world.ts';
import { callerPathOf, clientPath, setCallerPath } from './caller-path.ts';
import type { Declared, Effect, EffectKind, RequestKind } from './effect.ts';
import { RpcError } from './errors.ts';
import type { Needs } from './needs.ts';

export { RpcError };

export interface RpcMethod<Request, Reply> {
  /** `Service.Method`, as on the wire. */
  readonly name: string;
  readonly request: Codec<Request>;
  readonly reply: Codec<Reply>;
  /** Whether it reads, reads secrets or changes something, and which fields name the object. */
  readonly effect: Effect<Request, Reply>;
  /**
   * How `limits.request_limits` counts it. Absent: as a write if its effect is a change, else as a read.
   * `exempt` is for what an operator needs even, and above all, when a server has too many requests.
   */
  readonly limitedAs?: RequestKind;
  /** The rights that the caller needs, and the part of the reply that it may see. */
  readonly needs: Needs<Request, Reply>;
  /** Which server answers. Absent: the leader rule, by the request's own fields. */
  readonly routing?: RpcRouting<Request>;
  /** The first protocol that has it (`cluster/protocol.ts`). Consul logs an error for each call of it. */
  readonly sinceProtocol?: number;
  /** The form in which the caller would like the reply (`reply-forms.ts`). */
  readonly form?: string;
  /** How long a caller waits for the reply, if that may take longer than for other calls. */
  readonly limitMs?: number;
  /** The form in which Consul has it. Its servers are called that way. */
  readonly grpc?: GrpcForm;
  /**
   * Under `start`: why another datacenter must not ask this, whatever its token. The first server that
   * it reaches refuses, since the leader cannot tell who has asked. `isPrimary`: the caller has the
   * certificate of a server of the primary.
   */
  readonly notFromOutside?: (request: Request, isPrimary: boolean) => string | undefined;
  /**
   * An untrusted site may call this at its hub. No token comes with such a call, so the handler decides
   * by `provenSite`, and must take the whole request as a stranger's input.
   */
  readonly forSites?: true;
}

/** The fields of the messages have the names of those in request and reply. */
export interface GrpcForm {
  /** `/package.Service/Method`. */
  readonly path: string;
  readonly request: Message<object>;
  readonly reply: Message<object>;
}

/**
 * Which server answers a method.
 *
 * - `leader`: the leader of the datacenter, or any of its servers for a stale read.
 * - `datacenter`: whichever server of the datacenter receives it (Status.Leader, Status.Peers).
 * - `here`: whichever server receives it, of any datacenter (Status.Ping, Status.RaftStats,
 *   Catalog.ListDatacenters, Coordinate.ListDatacenters).
 * - `primary`: the leader of the primary datacenter, whatever datacenter the request names
 *   (FederationState.Apply, ConfigEntry.Apply and Delete, Intention.Apply).
 */
export interface RpcRouting<Request> {
  readonly to: 'leader' | 'datacenter' | 'here' | 'primary';
  /** Datacenter of the request; empty means the local one. Default: its field `Datacenter`. */
  readonly datacenter?: (request: Request) => string;
  /** For `primary`: whether this request is for the leader of its own datacenter all the same. */
  readonly staysLocal?: (request: Request) => boolean;
  /** Reads may be retried when the stream broke, writes only when there was no leader. */
  readonly access?: 'read' | 'write';
  /** Set for reads that only the leader can answer, even if the request allows a stale answer. */
  readonly staleness?: 'refused';
}

/** The routing facts of one request. */
export interface RpcRoute {
  readonly to: RpcRouting<unknown>['to'];
  readonly datacenter: string;
  readonly access: 'read' | 'write';
  readonly allowStale: boolean;
  /** Set for a blocking query: how long the answer may take, milliseconds. */
  readonly blockingMs?: number;
}

/** Where a call came from. */
export interface RpcOrigin {
  /**
   * Peer address; `null` for calls that this agent makes itself (for HTTP, DNS or leader duties).
   */
  readonly remote: Endpoint | null;
  /** Aborted when the caller disconnects: a blocking query then ends at once. */
  readonly signal: AbortSignal;
  /** TLS facts of the connection that the call came in on; absent without TLS. */
  readonly tls?: TlsHandshake;
  /** How many servers have forwarded this call already; 0 for a direct call. */
  readonly hops?: number;
  /** The untrusted site on whose link the call came in. Nothing else sets it. */
  readonly site?: string;
  /** See `caller-path.ts`. Plain reads have none. */
  readonly path?: string;
  /** See `Caller`. */
  readonly isDirect?: boolean;
  /** Set by the guard for a read with a filter, which need not be applied to what these rights hide. */
  readonly rights?: Authorizer;
  /** Called when the token's rights have removed a part of the reply. */
  filtered?(): void;
}

/** The name that a calling site has proved. Throws for any other caller. */
export function provenSite({ site }: RpcOrigin): string {
  if (site !== undefined) return site;
  throw new RpcError('Permission denied: only an untrusted site may call this, on its own link');
}

/**
 * Serves one method. An error's message goes to the caller as the `Error` text. A reply that is
 * available at once may be returned without a promise.
 */
export type RpcHandler<Request, Reply> = (
  request: Request,
  origin: RpcOrigin,
) => Reply | Promise<Reply>;

/** Returns a handler that also adds its calls to the history and the audit stream. */
export type Recording = <Request, Reply>(
  declared: Declared<Request, Reply>,
  handle: RpcHandler<Request, Reply>,
) => RpcHandler<Request, Reply>;

/** A method with its handler. */
export interface RpcBinding<Request, Reply> {
  readonly method: RpcMethod<Request, Reply>;
  readonly handle: RpcHandler<Request, Reply>;
}

/** A binding without its types, which were checked when it was made. */
export type ServedMethod = RpcBinding<unknown, unknown>;

/** Joins a method with its handler, so that bindings of all types fit into one list. */
export function serve<Request, Reply>(
  method: RpcMethod<Request, Reply>,
  handle: RpcHandler<Request, Reply>,
): ServedMethod {
  return { method, handle } as unknown as ServedMethod;
}

/** What says how a call counts for the limits on requests. */
export interface LimitedMethod extends Pick<RpcMethod<never, never>, 'name' | 'limitedAs'> {
  readonly effect: { readonly does: EffectKind };
}

/** A method without its types. */
export interface MethodName {
  readonly name: string;
  readonly routing?: unknown;
}

/** `signal` may be a getter that creates the signal, because it is read only if something waits. */
export interface Caller {
  /** Aborted when the caller disconnects. */
  readonly signal: AbortSignal;
  /** Of the client. */
  readonly remoteAddress?: string;
  /** Set for a client that has passed no HTTP API, so that no other audit line names it. */
  readonly isDirect?: true;
  /** The connection of such a client. */
  readonly remote?: Endpoint;
}

/** The caller for what a client of gRPC, or a host that joins, asks of this server. */
export function directCaller(from: {
  readonly signal: AbortSignal;
  readonly remote: Endpoint;
}): Caller {
  const [{ signal }, remoteAddress] = [from, unmapped(from.remote.address)];
  setCallerPath(signal, clientPath(remoteAddress));
  return { signal, remoteAddress, isDirect: true, remote: from.remote };
}

/**
 * Calls a method as a local client would: the request's datacenter, its consistency mode and the
 * current leader determine the server. Rejects with an `RpcError` whose message is the wire text.
 */
export interface RpcCaller {
  /** `hops`: how often the call that caused this one was forwarded; 0 if there is none. */
  call<Request, Reply>(
    method: RpcMethod<Request, Reply>,
    request: Request,
    by?: AbortSignal | Caller,
    hops?: number,
  ): Promise<Reply>;
  /**
   * The same for many small reads: a reply that this server has at once is returned without a
   * promise, and an error may be thrown. Absent: use `call`.
   */
  ask?: Ask;
  /** Whether a read would be answered by this server itself. Absent: by another one. */
  isServedHere?(method: MethodName, request: QueryOptions): boolean;
}

export type Ask = <Request, Reply>(
  method: RpcMethod<Request, Reply>,
  request: Request,
  by?: AbortSignal | Caller,
  hops?: number,
) => Reply | Promise<Reply>;

/** A caller that makes all its calls by `ask`, which passes them on to `next`. */
export function callerBy(ask: Ask, next?: RpcCaller): Required<RpcCaller> {
  return {
    ask,
    call: async (method, request, by, hops) => ask(method, request, by, hops),
    isServedHere: (method, request) => next?.isServedHere?.(method, request) ?? false,
  };
}

/** Calls by `ask` if the caller has it, otherwise by `call`. */
export function askBy<Request, Reply>(
  caller: RpcCaller,
  method: RpcMethod<Request, Reply>,
  request: Request,
  by?: AbortSignal | Caller,
): Reply | Promise<Reply> {
  if (caller.ask === undefined) return caller.call(method, request, by);
  return caller.ask(method, request, by);
}

/** The origin of calls that this agent makes itself. */
export class OwnCall implements RpcOrigin {
  readonly remote = null;
  readonly hops: number;
  #by: AbortSignal | Caller | undefined;

  constructor(by?: AbortSignal | Caller, hops = 0) {
    this.#by = by;
    this.hops = hops;
  }

  get signal(): AbortSignal {
    this.#by ??= new WaitController().signal;
    return 'signal' in this.#by ? this.#by.signal : this.#by;
  }

  get isDirect(): boolean {
    return this.#by !== undefined && 'isDirect' in this.#by;
  }

  get path(): string {
    return callerPathOf(this.#by);
  }
}

/** Limit of a blocking query that sets none. */
const DEFAULT_QUERY_TIME_MS = 300_000;
/** Servers apply their own `max_query_time`, which the caller does not know. */
const MAX_QUERY_TIME_MS = 24 * 3_600_000;

/** Reads the routing facts from the fields that these requests have in common. */
export function routeOf<Request>(method: RpcMethod<Request, unknown>, request: Request): RpcRoute {
  const fields = (typeof request === 'object' && request !== null ? request : {}) as {
    readonly Datacenter?: unknown;
    readonly AllowStale?: unknown;
    readonly MinQueryIndex?: unknown;
    readonly MaxQueryTime?: unknown;
  };
  const routing = method.routing;
  const named = typeof fields.Datacenter === 'string' ? fields.Datacenter : '';
  const blocking = Number(fields.MinQueryIndex ?? 0) > 0;
  const route: RpcRoute = {
    to: routing?.staysLocal?.(request) ? 'leader' : (routing?.to ?? 'leader'),
    datacenter: routing?.datacenter?.(request) ?? named,
    access: routing?.access ?? (fields.AllowStale === undefined ? 'write' : 'read'),
    allowStale: fields.AllowStale === true && routing?.staleness === undefined,
  };
  if (!blocking) return route;
  return { blockingMs: blockingLimitMs(Number(fields.MaxQueryTime ?? 0)), ...route };
}

function blockingLimitMs(maxQueryTimeNs: number): number {
  if (!(maxQueryTimeNs > 0)) return DEFAULT_QUERY_TIME_MS;
  return Math.min(maxQueryTimeNs / NS_PER_MS, MAX_QUERY_TIME_MS);
}
