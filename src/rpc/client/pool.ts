/**
 * A pool of connections to servers: one yamux session for each node and address. Each call has its
 * own stream on the session, which is reused afterwards.
 */

import { textOf, toError } from '../../base/errors/text.ts';
import type { OfPeer } from '../../model/peering/peer-name.ts';
import { encode } from '../../wire/msgpack/schema.ts';
import { encodeRequest } from '../../wire/rpc/headers.ts';
import { YamuxSession } from '../../wire/yamux/session.ts';
import { endpointText } from '../../world/errors.ts';
import { findFairQueue } from '../../world/queue/fair-queue.ts';
import type { Clock, Network, PeerCertificate, TimerId } from '../../world/world.ts';
import { callerPathOf, hasPath } from '../caller-path.ts';
import type { Dialer } from '../dialer.ts';
import {
  FAILED_TO_GET_CONN,
  FAILED_TO_START_STREAM,
  GETTING_CLIENT,
  LEAD_THREAD,
  MAKING_CALL,
  unknownMethodText,
} from '../errors.ts';
import { withHops } from '../hops.ts';
import { RpcError, type RpcMethod, routeOf } from '../method.ts';
import { UnconfirmedError } from '../outcome.ts';
import { FORMS } from '../reply-forms.ts';
import type { RpcServerEntry } from '../router-view.ts';
import type { AnswerRoom } from './answer-room.ts';
import { CallStream, decodedAnswer, isCostlyToDecode, type RpcAnswer } from './call-stream.ts';
import { callInGrpc } from './grpc-form.ts';

/** A session without calls is closed after this (server agents; Consul). */
const IDLE_SESSION_MS = 120_000;
/** Longer for remote datacenters, because a session may have taken two gateways to open. */
const IDLE_REMOTE_SESSION_MS = 200_000;
/** Idle streams kept for each session (server agents; Consul). */
const IDLE_STREAMS_MAX = 64;
/** Limit of a call that does not block (`limits.rpc_client_timeout`). */
export const CLIENT_TIMEOUT_MS = 60_000;
/** Extra time for a blocking call beyond its own limit: the server's jitter and its hold time. */
const BLOCKING_JITTER = 1 / 16;
const HOLD_TIMEOUT_MS = 7_000;
/** Maximum number of sessions. At the limit the least recently used one is closed. */
const SESSIONS_MAX = 4_096;
/** If a session turns out to be dead when a stream is opened, the server is dialed again once. */
const ATTEMPTS_MAX = 2;

export interface PoolOptions {
  readonly dialer: Dialer;
  readonly clock: Clock;
  /** The local datacenter; absent: all servers count as local. */
  readonly datacenter?: string;
  /** Whether gossip shows that the server does not have this protocol. */
  readonly lacks?: (server: RpcServerEntry, protocol: number) => boolean;
  /** For methods that Consul has only in gRPC. */
  readonly network?: Pick<Network, 'http2Client'>;
  /** Whether the server is older than cluster peering: it would ignore the name of a peer. */
  readonly predatesPeers?: (server: RpcServerEntry) => boolean;
  /** Absent: answers are limited as on the largest host. */
  readonly answerRoom?: AnswerRoom | undefined;
  readonly clientTimeoutMs?: number;
  readonly holdTimeoutMs?: number;
}

/** Lets the caller cancel a call without an `AbortSignal` for each call. */
export interface CallControl {
  /** Ends the wait for the response. Set by the pool once the request is sent. */
  abandon: ((error: Error) => void) | undefined;
  /** Set by the caller when it no longer waits: a request that was not sent yet is not sent. */
  cancelled: boolean;
}

export interface CallOptions {
  /** Ends the call early and destroys its stream. */
  readonly signal?: AbortSignal;
  readonly control?: CallControl | undefined;
  /** How often the call has been forwarded already. */
  readonly hops?: number;
}

interface PooledSession {
  readonly key: string;
  readonly datacenter: string;
  readonly peer: PeerCertificate | undefined;
  readonly session: YamuxSession;
  readonly idle: CallStream[];
  /** How long the session is kept without calls. */
  readonly idleMs: number;
  calls: number;
  lastUsed: number;
}

interface PooledStream {
  readonly session: PooledSession;
  readonly stream: CallStream;
}

const KEYS = new WeakMap<RpcServerEntry, string>();

/**
 * Two nodes may share an address behind a gateway, and two datacenters may use the same node name
 * and address.
 */
function keyOf(server: RpcServerEntry): string {
  let key = KEYS.get(server);
  if (key === undefined) {
    key = `${server.datacenter}/${server.node}:${endpointText(server.address)}`;
    KEYS.set(server, key);
  }
  return key;
}

export class RpcPool {
  readonly #options: PoolOptions;
  readonly #sessions = new Map<string, PooledSession>();
  readonly #dialing = new Map<string, Promise<PooledSession>>();
  /** Sessions that take no new calls, but still have some in progress. */
  readonly #retired = new Set<PooledSession>();
  #sequence = 0;
  #reaper: TimerId | undefined;
  #closed = false;

  constructor(options: PoolOptions) {
    this.#options = options;
  }

  get sessionCount(): number {
    return this.#sessions.size;
  }

  /**
   * Calls `method` on exactly this server. Rejects with an `RpcError` that carries the prefixes of
   * Consul's pool.
   */
  async call<Request, Reply>(
    server: RpcServerEntry,
    method: RpcMethod<Request, Reply>,
    request: Request,
    options: CallOptions = {},
  ): Promise<Reply> {
    if (server.node === '') throw new RpcError('pool: ConnPool.RPC requires a node name');
    if (this.lacks(server, method)) return this.#callInGrpc(server, method, request, options);
    if ((request as OfPeer<unknown> | null)?.PeerName && this.#options.predatesPeers?.(server)) {
      throw new RpcError(`the server ${server.node} is too old to know the data of peers`);
    }
    const timeoutMs = this.#timeoutOf(method, request);
    const form = method.form === undefined || this.lacks(server, FORMS) ? '' : method.form;
    const queue = findFairQueue(this.#options.clock);
    const job = queue.current;
    const pooled = this.#idleAt(server) ?? (await this.#acquire(server));
    if (options.control?.cancelled) {
      this.#giveBack(pooled);
      throw new RpcError(`${GETTING_CLIENT}call was cancelled`);
    }
    let answer: RpcAnswer;
    let noteDecoded: (() => void) | undefined;
    pooled.session.calls += 1;
    try {
      answer = await this.#exchange(pooled.stream, method, request, form, timeoutMs, options);
      if (answer.error === '' && isCostlyToDecode(method.reply, answer)) {
        const pieces = Buffer.isBuffer(answer.body) ? [answer.body] : answer.body;
        noteDecoded = this.#options.answerRoom?.noteReceived(job, pieces);
      }
    } catch (error) {
      this.#release(pooled.session);
      if (!pooled.session.session.open) this.#retire(pooled.session);
      // A call that was cancelled before it was sent has left its stream open.
      pooled.stream.abandon(toError(error));
      const party = `the server ${server.node} of ${server.datacenter}`;
      throw new UnconfirmedError(`${MAKING_CALL}${textOf(error)}`, party, { cause: error });
    }
    this.#release(pooled.session);
    if (answer.error !== '') {
      pooled.stream.end();
      throw new RpcError(`${MAKING_CALL}${answer.error}`);
    }
    this.#giveBack(pooled);
    if (isCostlyToDecode(method.reply, answer)) {
      // The stream may carry another call meanwhile.
      if (options.control !== undefined) options.control.abandon = () => {};
      const turn = queue.awaitTurn(job);
      if (turn !== undefined) await turn;
    }
    try {
      return await decodedAnswer(method.reply, answer, this.#options.clock);
    } catch (error) {
      throw new RpcError(`${MAKING_CALL}codec.decoder: ${textOf(error)}`, { cause: error });
    } finally {
      noteDecoded?.();
    }
  }

  /** Such calls are rare, so each has a connection of its own. */
  async #callInGrpc<Request, Reply>(
    server: RpcServerEntry,
    method: RpcMethod<Request, Reply>,
    request: Request,
    { signal }: CallOptions,
  ): Promise<Reply> {
    const { dialer, clock, network, predatesPeers } = this.#options;
    if (method.grpc === undefined || network === undefined || predatesPeers?.(server)) {
      throw new RpcError(unknownMethodText(method.name));
    }
    const client = await dialer
      .dial({ ...server, kind: 'grpc' })
      .then((stream) => network.http2Client(stream))
      .catch((cause: unknown) => {
        throw new RpcError(`${GETTING_CLIENT}${textOf(cause)}`, { cause });
      });
    const close = (): void => client.close();
    const timer = clock.setTimeout(close, this.#timeoutOf(method, request));
    signal?.addEventListener('abort', close);
    try {
      signal?.throwIfAborted();
      return (await callInGrpc(client, method.grpc, request as object)) as Reply;
    } catch (cause) {
      throw new RpcError(`${MAKING_CALL}${textOf(cause)}`, { cause });
    } finally {
      clock.clearTimeout(timer);
      signal?.removeEventListener('abort', close);
      close();
    }
  }

  /** Whether the server is known not to have the method. A call of it fails without being sent. */
  lacks(server: RpcServerEntry, { sinceProtocol }: { readonly sinceProtocol?: number }): boolean {
    return sinceProtocol !== undefined && (this.#options.lacks?.(server, sinceProtocol) ?? false);
  }

  /**
   * Makes later calls to a server that gossip has lost use a new connection. The old one may hold
   * unacknowledged data, which TCP sends again only after ever longer pauses, even when the path
   * works again. Calls in progress may still be answered.
   */
  serverLost(server: RpcServerEntry): void {
    const pooled = this.#sessions.get(keyOf(server));
    if (pooled !== undefined) this.#retire(pooled);
  }

  /** Ends the connections to these servers, and the calls that wait there. */
  closeTo(isRefused: (peer: PeerCertificate | undefined) => boolean): void {
    for (const pooled of [...this.#sessions.values(), ...this.#retired]) {
      if (isRefused(pooled.peer)) this.#drop(pooled);
    }
  }

  /** The connection that calls to this server use, if there is one. It counts as used. */
  connectionTo(server: RpcServerEntry): YamuxSession | undefined {
    const pooled = this.#sessions.get(keyOf(server));
    if (!pooled?.session.open) return undefined;
    pooled.lastUsed = this.#options.clock.monotonic();
    return pooled.session;
  }

  /** All connections to a datacenter, including those that take no new calls. */
  connectionsTo(datacenter: string): readonly YamuxSession[] {
    return [...this.#sessions.values(), ...this.#retired]
      .filter((pooled) => pooled.datacenter === datacenter)
      .map(({ session }) => session);
  }

  /**
   * Dials the server, whatever connections there are. `test` decides whether later calls use the
   * new connection. Rejects with the error of the dial or of `test`.
   */
  async renew(
    server: RpcServerEntry,
    test: (session: YamuxSession) => Promise<'use' | 'close'>,
  ): Promise<void> {
    const pooled = await this.#dial(server);
    let verdict = 'close';
    try {
      verdict = await test(pooled.session);
    } finally {
      if (verdict === 'use' && !this.#closed) this.#adopt(pooled);
      else pooled.session.close();
    }
  }

  close(): void {
    this.#closed = true;
    if (this.#reaper !== undefined) this.#options.clock.clearTimeout(this.#reaper);
    for (const pooled of [...this.#sessions.values(), ...this.#retired]) this.#drop(pooled);
  }

  #timeoutOf<Request>(method: RpcMethod<Request, unknown>, request: Request): number {
    if (method.limitMs !== undefined) return method.limitMs;
    const { blockingMs } = routeOf(method, request);
    if (blockingMs === undefined) return this.#options.clientTimeoutMs ?? CLIENT_TIMEOUT_MS;
    return blockingMs * (1 + BLOCKING_JITTER) + (this.#options.holdTimeoutMs ?? HOLD_TIMEOUT_MS);
  }

  async #exchange<Request>(
    stream: CallStream,
    method: RpcMethod<Request, unknown>,
    request: Request,
    form: string,
    timeoutMs: number,
    options: CallOptions,
  ): Promise<RpcAnswer> {
    const { clock } = this.#options;
    const { signal, control, hops = 0 } = options;
    if (signal?.aborted) throw new Error('call was cancelled');
    this.#sequence += 1;
    const header = { ServiceMethod: method.name, Seq: withHops(this.#sequence, hops) };
    const path = hasPath(method) ? callerPathOf(signal) : '';
    const bytes = encodeRequest(header, encode(method.request, request), path, form);
    const timer = clock.setTimeout(
      () => stream.abandon(new Error('i/o deadline reached')),
      timeoutMs,
    );
    const cancel = (): void => stream.abandon(new Error('call was cancelled'));
    signal?.addEventListener('abort', cancel);
    if (control !== undefined) control.abandon = (error) => stream.abandon(error);
    try {
      return await stream.exchange(bytes);
    } finally {
      clock.clearTimeout(timer);
      signal?.removeEventListener('abort', cancel);
    }
  }

  // Sessions and streams.

  /** Returns an idle stream, if there is one. Nearly all calls find one. */
  #idleAt(server: RpcServerEntry): PooledStream | undefined {
    const session = this.#sessions.get(keyOf(server));
    if (!session?.session.open) return undefined;
    const stream = this.#idleStream(session);
    return stream && { session, stream };
  }

  /** Reuses or opens a stream to the server. Dials again once if the session is dead. */
  async #acquire(server: RpcServerEntry): Promise<PooledStream> {
    for (let attempt = 1; ; attempt++) {
      const session = await this.#sessionTo(server);
      const idle = this.#idleStream(session);
      if (idle !== undefined) return { session, stream: idle };
      try {
        const opened = await session.session.openStream();
        return { session, stream: new CallStream(opened, this.#options.answerRoom) };
      } catch (error) {
        const gone = !session.session.open;
        if (gone) this.#retire(session);
        if (gone && attempt < ATTEMPTS_MAX) continue;
        const text = `${GETTING_CLIENT}${FAILED_TO_START_STREAM}${textOf(error)}`;
        throw new RpcError(text, { cause: error });
      }
    }
  }

  #idleStream(pooled: PooledSession): CallStream | undefined {
    for (;;) {
      const stream = pooled.idle.pop();
      if (stream === undefined || stream.usable) return stream;
    }
  }

  async #sessionTo(server: RpcServerEntry): Promise<PooledSession> {
    const key = keyOf(server);
    const known = this.#sessions.get(key);
    if (known?.session.open) return known;
    if (known !== undefined) this.#retire(known);
    const underWay = this.#dialing.get(key);
    if (underWay !== undefined) {
      return underWay.catch((error) => {
        throw new RpcError(`${GETTING_CLIENT}${LEAD_THREAD}`, { cause: error });
      });
    }
    const dialing = this.#dial(server).then((pooled) => this.#adopt(pooled));
    this.#dialing.set(key, dialing);
    try {
      return await dialing;
    } catch (error) {
      const text = `${GETTING_CLIENT}${FAILED_TO_GET_CONN}${textOf(error)}`;
      throw new RpcError(text, { cause: error });
    } finally {
      this.#dialing.delete(key);
    }
  }

  async #dial(server: RpcServerEntry): Promise<PooledSession> {
    const { dialer, clock } = this.#options;
    const connection = await dialer.dial({ ...server, kind: 'rpc-multi' });
    if (this.#closed) {
      connection.destroy();
      throw new Error('pool is closed');
    }
    const session = new YamuxSession({
      connection,
      role: 'client',
      clock,
      closed: () => this.#forget(pooled),
    });
    const pooled: PooledSession = {
      key: keyOf(server),
      datacenter: server.datacenter,
      peer: connection.tls?.peer,
      session,
      idle: [],
      idleMs: this.#isRemote(server) ? IDLE_REMOTE_SESSION_MS : IDLE_SESSION_MS,
      calls: 0,
      lastUsed: clock.monotonic(),
    };
    return pooled;
  }

  #adopt(pooled: PooledSession): PooledSession {
    const former = this.#sessions.get(pooled.key);
    if (former !== undefined) this.#retire(former);
    this.#makeRoom();
    this.#sessions.set(pooled.key, pooled);
    this.#armReaper();
    return pooled;
  }

  #isRemote(server: RpcServerEntry): boolean {
    const { datacenter = server.datacenter } = this.#options;
    return server.datacenter !== datacenter;
  }

  #release(pooled: PooledSession): void {
    pooled.calls -= 1;
    pooled.lastUsed = this.#options.clock.monotonic();
    if (pooled.calls === 0 && this.#retired.has(pooled)) this.#drop(pooled);
  }

  #giveBack(pooled: PooledStream): void {
    if (pooled.session.idle.length < IDLE_STREAMS_MAX) pooled.session.idle.push(pooled.stream);
    else pooled.stream.end();
  }

  #forget(pooled: PooledSession): void {
    if (this.#sessions.get(pooled.key) === pooled) this.#sessions.delete(pooled.key);
    this.#retired.delete(pooled);
  }

  /**
   * Opens no more streams on a session that the server is closing or has lost. Calls in progress
   * may still be answered.
   */
  #retire(pooled: PooledSession): void {
    this.#forget(pooled);
    if (pooled.calls === 0) pooled.session.close();
    else this.#retired.add(pooled);
  }

  #drop(pooled: PooledSession): void {
    this.#forget(pooled);
    pooled.session.close();
  }

  #makeRoom(): void {
    if (this.#sessions.size < SESSIONS_MAX) return;
    let oldest: PooledSession | undefined;
    for (const pooled of this.#sessions.values()) {
      if (oldest === undefined || pooled.lastUsed < oldest.lastUsed) oldest = pooled;
    }
    if (oldest !== undefined) this.#drop(oldest);
  }

  // Idle sessions are closed by one timer, set to the earliest time at which one can expire.

  #armReaper(): void {
    if (this.#reaper !== undefined || this.#closed || this.#sessions.size === 0) return;
    const now = this.#options.clock.monotonic();
    let due = Number.POSITIVE_INFINITY;
    for (const pooled of this.#sessions.values()) {
      due = Math.min(due, (pooled.calls > 0 ? now : pooled.lastUsed) + pooled.idleMs);
    }
    this.#reaper = this.#options.clock.setTimeout(() => this.#reap(), Math.max(due - now, 1));
  }

  #reap(): void {
    this.#reaper = undefined;
    const now = this.#options.clock.monotonic();
    for (const pooled of [...this.#sessions.values()]) {
      if (pooled.calls === 0 && pooled.lastUsed + pooled.idleMs <= now) this.#drop(pooled);
    }
    this.#armReaper();
  }
}
