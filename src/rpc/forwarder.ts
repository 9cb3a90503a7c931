/**
 * Routes a call to the handler on this server, to the leader, or to a server of a remote
 * datacenter. A client agent sends it to one of its servers. The rules are Consul's.
 */

import { textOf } from '../base/errors/text.ts';
import type { QueryOptions } from '../model/blocks.ts';
import { caught } from '../world/maybe-promise.ts';
import { findFairQueue } from '../world/queue/fair-queue.ts';
import { WaitController } from '../world/signals.ts';
import type { Clock, Random } from '../world/world.ts';
import { type CallReport, didNotGetThrough } from './call-report.ts';
import type { CallControl, RpcPool } from './client/pool.ts';
import {
  faultOf,
  isRetryable,
  LEADER_RATE_EXCEEDED,
  mayConnectSoon,
  NO_LEADER,
  NO_PATH_TO_DATACENTER,
  NO_SERVERS,
  SERVER_RATE_EXCEEDED,
  wasNotTaken,
} from './errors.ts';
import type { FollowerReads } from './follower-reads.ts';
import { HOPS_MAX } from './hops.ts';
import { LeaderCalls } from './leader-calls.ts';
import {
  type Caller,
  type MethodName,
  OwnCall,
  type RpcCaller,
  RpcError,
  type RpcMethod,
  type RpcOrigin,
  type RpcRoute,
  routeOf,
  type ServedMethod,
} from './method.ts';
import { goesBackInTime, isOutdatedReply } from './outdated-replies.ts';
import { passedOn } from './passed-on.ts';
import { callRemoteServers } from './remote-servers.ts';
import { type RouterView, type RpcServerEntry, remoteServers } from './router-view.ts';
import type { RpcRegistry } from './server/registry.ts';

/** How long a call may wait for a leader (`performance.rpc_hold_timeout`). */
const HOLD_TIMEOUT_MS = 7_000;
/** Divides the hold time; a retry is delayed by a random part of the result. */
const JITTER_DIVISOR = 16;
/**
 * An attempt that reaches no server fails within the hold time plus this: two dials that time out.
 */
const UNSERVED_MS = 30_000;

export interface ForwarderOptions {
  readonly role: 'server' | 'client';
  readonly node: string;
  readonly primaryDatacenter: string;
  readonly pool: RpcPool;
  /** Methods of this server; a client agent has none. */
  readonly registry?: RpcRegistry;
  /** The router's latest view. */
  readonly view: () => RouterView;
  readonly report: (report: CallReport) => void;
  /** Called for each call that is sent to a remote datacenter. */
  readonly leaves?: ((datacenter: string) => void) | undefined;
  /** Changes requests before they are sent to a remote datacenter; only on servers with ACLs. */
  readonly leaving?: (<Request>(request: Request) => Request) | undefined;
  /** Takes a call for an untrusted site, or at a site for its hub; `undefined` for other names. */
  readonly beyond?:
    | ((
        to: string,
        method: MethodName,
        request: unknown,
        origin: RpcOrigin,
      ) => Promise<unknown> | undefined)
    | undefined;
  /** Only on servers. */
  readonly followerReads?: FollowerReads | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly holdTimeoutMs?: number;
}

/**
 * A server retries a call only if it was forwarded at most this often: from another datacenter to
 * this one. Otherwise one of the previous servers retries it.
 */
const HELD_HOPS_MAX = 1;

export class RpcForwarder implements RpcCaller {
  readonly #options: ForwarderOptions;
  /** Wakes the calls that wait for their next attempt. */
  readonly #held = new Set<() => void>();
  /** Ends the blocking queries that this server answers as the leader. */
  readonly #waitingHere = new Set<() => void>();
  readonly #unanswered: LeaderCalls;

  constructor(options: ForwarderOptions) {
    this.#options = options;
    this.#unanswered = new LeaderCalls(options.clock);
  }

  /**
   * Must be called when the leader has changed or been lost. Wakes the calls that wait for a
   * leader.
   */
  leaderChanged(): void {
    const { leading, leader } = this.#options.view();
    const leads = leading ? this.#options.node : leader?.node;
    if (leads !== undefined) this.#unanswered.ledBy(leads);
    if (!leading) for (const end of [...this.#waitingHere]) end();
    for (const wake of [...this.#held]) wake();
  }

  /**
   * Must be called when gossip reports that these local servers have failed. A client agent then
   * calls other servers.
   */
  serversLost(nodes: readonly string[]): void {
    if (this.#options.role === 'client') this.#unanswered.lost(nodes);
  }

  /** Calls as a local client of this agent would. */
  async call<Request, Reply>(
    method: RpcMethod<Request, Reply>,
    request: Request,
    by?: AbortSignal | Caller,
    hops = 0,
  ): Promise<Reply> {
    return this.ask(method, request, by, hops);
  }

  /** The same, but a reply that is available at once is returned without a promise. */
  ask<Request, Reply>(
    method: RpcMethod<Request, Reply>,
    request: Request,
    by?: AbortSignal | Caller,
    hops = 0,
  ): Reply | Promise<Reply> {
    const origin = new OwnCall(by, hops);
    const served = isBlocking(request) ? null : this.#servedHere(method, request);
    if (served === null) return this.#askOthers(method, request, origin);
    return caught(
      () => served.handle(request, origin) as Reply | Promise<Reply>,
      (error) => {
        if (mayFindOther(error)) return this.#askOthers(method, request, origin);
        throw rpcErrorOf(error);
      },
    );
  }

  async #askOthers<Request, Reply>(
    method: RpcMethod<Request, Reply>,
    request: Request,
    origin: RpcOrigin,
  ): Promise<Reply> {
    const take = () =>
      this.#take(method, request, origin, (from) => {
        const found = this.#options.registry?.lookup(method.name);
        if (found === undefined) throw new RpcError(NO_SERVERS);
        if (!found.found) throw new RpcError(found.error);
        return found.served.handle(request, from) as Reply | Promise<Reply>;
      });
    try {
      const reply = await take();
      // The router has moved that server to the end, so the second call goes to another one.
      return goesBackInTime(request, reply) ? await take() : reply;
    } catch (error) {
      throw rpcErrorOf(error);
    }
  }

  isServedHere(method: MethodName, request: QueryOptions): boolean {
    return this.#servedHere(method, request) !== null;
  }

  /** The fast path for most reads: this server may answer them itself. `null` for all others. */
  #servedHere({ name, routing }: MethodName, request: unknown): ServedMethod | null {
    const { registry, view } = this.#options;
    if (registry === undefined || routing !== undefined) return null;
    const { Datacenter, AllowStale } = (request ?? {}) as Partial<
      QueryOptions & { readonly Datacenter: string }
    >;
    if (AllowStale === undefined) return null;
    const { datacenter, leading, heardFromLeader } = view();
    if (Datacenter !== datacenter || !(leading || (AllowStale && heardFromLeader))) return null;
    const found = registry.lookup(name);
    return found.found ? found.served : null;
  }

  /** Answers a request that came in over the wire. Another server's reply is an `EncodedReply`. */
  async dispatch(served: ServedMethod, request: unknown, origin: RpcOrigin): Promise<unknown> {
    const method = passedOn(served.method);
    return await this.#take(method, request, origin, (from) => served.handle(request, from));
  }

  /** May throw. It is not `async`, which would add three microtasks to each call. */
  #take<Request, Reply>(
    method: RpcMethod<Request, Reply>,
    request: Request,
    origin: RpcOrigin,
    local: (from: RpcOrigin) => Reply | Promise<Reply>,
  ): Reply | Promise<Reply> {
    if (this.#options.role === 'client') return this.#toServer(method, request, origin);
    const route = routeOf(method, request);
    if (route.to === 'here') return local(origin);
    const view = this.#options.view();
    // A write for the primary that names a site is for that site, which is its own primary.
    const isKnown =
      route.datacenter === '' ||
      route.datacenter === view.datacenter ||
      view.datacenters.some(({ name }) => name === route.datacenter);
    const beyond = isKnown
      ? undefined
      : this.#options.beyond?.(route.datacenter, method, request, origin);
    if (beyond !== undefined) return beyond as Promise<Reply>;
    const datacenter = this.#targetDatacenter(route, view);
    if (datacenter !== view.datacenter) {
      // A Consul server would otherwise send it back to the datacenter that the request names.
      const named = route.to === 'primary' ? { ...request, Datacenter: datacenter } : request;
      return this.#toDatacenter(datacenter, view, method, named, origin);
    }
    if (route.to === 'datacenter') return local(origin);
    if (route.allowStale && view.heardFromLeader) return local(origin);
    const toLeader = () => this.#toLeader(route, method, request, origin, local);
    const { leading, leader } = view;
    const { followerReads } = this.#options;
    if (leading || !leader || !followerReads?.suits(leader, method.name, request)) {
      return toLeader();
    }
    const own = followerReads.read(leader, method.name, origin, local);
    return own.then((reply) => reply ?? toLeader());
  }

  #targetDatacenter(route: RpcRoute, view: RouterView): string {
    if (route.to === 'primary') return this.#options.primaryDatacenter;
    return route.datacenter === '' ? view.datacenter : route.datacenter;
  }

  /** Calls a server of a remote datacenter, and returns its response unchanged. */
  #toDatacenter<Request, Reply>(
    name: string,
    view: RouterView,
    method: RpcMethod<Request, Reply>,
    request: Request,
    origin: RpcOrigin,
  ): Promise<Reply> {
    // Too many hops: servers forward the call in a loop.
    if ((origin.hops ?? 0) >= HOPS_MAX) throw new RpcError(NO_PATH_TO_DATACENTER);
    const servers = remoteServers(view, name);
    const server = this.#firstWith(method, servers) ?? servers[0];
    this.#options.leaves?.(name);
    const { clock, pool, leaving } = this.#options;
    const sent = leaving?.(request) ?? request;
    const { signal } = origin;
    // The count of hops tells the next server not to wait for a leader again.
    const hops = Math.max(origin.hops ?? 0, HELD_HOPS_MAX);
    return callRemoteServers({
      clock,
      signal,
      first: server,
      findOther: (tried) => servers.find((one) => !tried.includes(one) && !pool.lacks(one, method)),
      send: (to, hasWaited) =>
        this.#callServer(to, method, sent, hasWaited ? { signal, hops } : origin),
    });
  }

  /**
   * Calls the leader of the local datacenter. If there is none, waits for one during the hold time.
   */
  #toLeader<Request, Reply>(
    route: RpcRoute,
    method: RpcMethod<Request, Reply>,
    request: Request,
    origin: RpcOrigin,
    local: (from: RpcOrigin) => Reply | Promise<Reply>,
  ): Promise<Reply> {
    // A leader that has failed or stepped down will be replaced, so these calls are retried. So are
    // writes that the leader has no room for, because no other server can take them.
    const retryable = (error: unknown) =>
      isRetryable(error, route.access) ||
      mayConnectSoon(error) ||
      wasNotTaken(error) ||
      textOf(error).includes(LEADER_RATE_EXCEEDED);
    // The count of hops tells the leader to leave retries to this server. If it held a write over a
    // change of leader, this server would stop waiting for it, and the write would fail.
    const hops = Math.max(origin.hops ?? 0, HELD_HOPS_MAX);
    return this.#hold(retryable, origin, () => {
      const { leading, leader } = this.#options.view();
      if (leading) {
        return route.blockingMs === undefined ? local(origin) : this.#whileLeading(origin, local);
      }
      // The router's view names this server, but it does not lead yet; or servers forward in a
      // loop.
      const stray = leader?.node === this.#options.node || (origin.hops ?? 0) >= HOPS_MAX;
      if (leader === null || stray) return Promise.reject(new RpcError(NO_LEADER));
      return this.#unanswered.ask(leader.node, route.access, (control) =>
        this.#callServer(leader, method, request, { signal: origin.signal, hops }, control),
      );
    });
  }

  /**
   * Ends a blocking query when this server stops being the leader, because it could miss changes.
   */
  async #whileLeading<Reply>(
    origin: RpcOrigin,
    local: (from: RpcOrigin) => Reply | Promise<Reply>,
  ): Promise<Reply> {
    const over = new WaitController();
    const left = (): void => over.abort(origin.signal.reason);
    const deposed = (): void => over.abort(new RpcError(NO_LEADER));
    if (origin.signal.aborted) left();
    origin.signal.addEventListener('abort', left);
    this.#waitingHere.add(deposed);
    try {
      return await local({ ...origin, signal: over.signal });
    } finally {
      origin.signal.removeEventListener('abort', left);
      this.#waitingHere.delete(deposed);
    }
  }

  /** For client agents: calls the first server of the list, and another one if that fails. */
  #toServer<Request, Reply>(
    method: RpcMethod<Request, Reply>,
    request: Request,
    origin: RpcOrigin,
  ): Promise<Reply> {
    const { access } = routeOf(method, request);
    return this.#hold(
      (error) =>
        isRetryable(error, access) ||
        mayConnectSoon(error) ||
        textOf(error).includes(SERVER_RATE_EXCEEDED),
      origin,
      () => {
        const view = this.#options.view();
        const own = view.datacenters.find(({ name }) => name === view.datacenter);
        const server = this.#firstWith(method, own?.servers ?? []) ?? own?.servers[0];
        if (server === undefined) return Promise.reject(new RpcError(NO_SERVERS));
        return this.#unanswered.ask(server.node, access, (control) =>
          this.#callServer(server, method, request, origin, control),
        );
      },
    );
  }

  /** In a datacenter of mixed servers, only some have the methods that Consul lacks. */
  #firstWith(
    method: { readonly sinceProtocol?: number },
    servers: readonly RpcServerEntry[],
  ): RpcServerEntry | undefined {
    if (method.sinceProtocol === undefined) return undefined;
    return servers.find((server) => !this.#options.pool.lacks(server, method));
  }

  /**
   * Retries for the hold time after the first failure. The hold time starts again after a failure
   * that ended a long blocking query, because such a query may outlast several leaders.
   */
  async #hold<Reply>(
    retryable: (error: unknown) => boolean,
    origin: RpcOrigin,
    attempt: () => Reply | Promise<Reply>,
  ): Promise<Reply> {
    const { clock, random } = this.#options;
    const holdMs = this.#options.holdTimeoutMs ?? HOLD_TIMEOUT_MS;
    const queue = findFairQueue(clock);
    const job = queue.current;
    let until: number | undefined;
    for (;;) {
      const beganAt = clock.monotonic();
      try {
        return await attempt();
      } catch (error) {
        const final = !retryable(error) || origin.signal.aborted;
        if (final || (origin.hops ?? 0) > HELD_HOPS_MAX) throw error;
        const now = clock.monotonic();
        const served = now - beganAt > holdMs + UNSERVED_MS;
        if (until === undefined || served) until = now + holdMs;
        if (now >= until) throw error;
      }
      const jitterMs = (random.float() * holdMs) / JITTER_DIVISOR;
      // `leaderChanged` ends the pause. The attempts of thousands of calls would keep a server too
      // busy to accept the leader's connection.
      const leftMs = this.#awaitsLeader() ? until - clock.monotonic() : 0;
      await this.#pause(leftMs + jitterMs, origin.signal);
      const turn = queue.awaitTurn(job);
      if (turn !== undefined) await turn;
    }
  }

  #awaitsLeader(): boolean {
    const { leading, leader } = this.#options.view();
    return this.#options.role === 'server' && !leading && leader === null;
  }

  #pause(ms: number, signal: AbortSignal): Promise<void> {
    const { clock } = this.#options;
    return new Promise((resolve) => {
      const over = (): void => {
        clock.clearTimeout(timer);
        signal.removeEventListener('abort', over);
        this.#held.delete(over);
        resolve();
      };
      this.#held.add(over);
      const timer = clock.setTimeout(over, ms);
      signal.addEventListener('abort', over);
    });
  }

  async #callServer<Request, Reply>(
    server: RpcServerEntry,
    method: RpcMethod<Request, Reply>,
    request: Request,
    origin: Pick<RpcOrigin, 'signal' | 'hops'>,
    control?: CallControl,
  ): Promise<Reply> {
    const hops = (origin.hops ?? 0) + (this.#options.role === 'server' ? 1 : 0);
    try {
      const options = { signal: origin.signal, hops, control };
      const reply = await this.#options.pool.call(server, method, request, options);
      this.#noteSuccess(server.datacenter);
      if (isOutdatedReply(reply)) {
        this.#options.report({
          type: 'call.outdated',
          datacenter: server.datacenter,
          node: server.node,
        });
      }
      return reply;
    } catch (error) {
      if (didNotGetThrough(error) && !origin.signal.aborted && !control?.cancelled) {
        const { node, datacenter } = server;
        const fault = faultOf(error);
        this.#options.report({
          type: 'call.failed',
          node,
          datacenter,
          error: textOf(error),
          fault,
        });
      }
      throw error;
    }
  }

  /** Reported only for the local datacenter, and only if it was not known to be reachable. */
  #noteSuccess(name: string): void {
    const { datacenter, datacenters } = this.#options.view();
    const [own] = datacenters;
    if (name !== datacenter || own?.name !== name || own.health === 'reachable') return;
    this.#options.report({ type: 'call.succeeded', datacenter: name });
  }
}

function isBlocking(request: unknown): boolean {
  return (request as Partial<QueryOptions> | null)?.MinQueryIndex !== 0;
}

function rpcErrorOf(error: unknown): RpcError {
  return error instanceof RpcError ? error : new RpcError(textOf(error), { cause: error });
}

/** Whether a read that failed here is retried, here or on another server. */
function mayFindOther(error: unknown): boolean {
  return isRetryable(error, 'read') || mayConnectSoon(error) || wasNotTaken(error);
}
