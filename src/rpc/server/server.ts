/**
 * The RPC server: takes connections that the port has sorted by type, and serves methods on them,
 * with one conversation each (`rpc-single`) or one for each stream of a yamux session
 * (`rpc-multi`).
 */

import { UnfinishedMessages } from '../../wire/grpc/budget.ts';
import { YamuxSession } from '../../wire/yamux/session.ts';
import { pause } from '../../world/pause.ts';
import type { ByteStream, Clock } from '../../world/world.ts';
import type { RpcOrigin, ServedMethod } from '../method.ts';
import { type ConversationOptions, serveConversation } from './conversation.ts';
import { LongResponses } from './long-responses.ts';
import { RpcRegistry } from './registry.ts';
import { RequestRoom, STREAM_BYTES } from './request-room.ts';

/**
 * Limit for the incomplete requests of all connections, bytes. Beyond it the connection that holds
 * the most is closed. Enough for four of the largest requests at a time.
 */
const UNFINISHED_BYTES_MAX = 256 * 1024 * 1024;

/** A caller without a certificate sends at most a certificate request and a JWT, or a certificate. */
const INSECURE_BYTES_MAX = 64 * 1024;

/** With more sessions than this, an agent whose call has waited for seconds is sent elsewhere. */
const CROWD_SESSIONS = 128;
/** How often a server that stops looks whether its last requests are answered. */
const DRAIN_LOOK_MS = 5;

export interface RpcServerOptions {
  readonly clock: Clock;
  readonly methods: readonly ServedMethod[];
  /** Methods for clients that show no certificate although one is required; default: none. */
  readonly insecureMethods?: readonly ServedMethod[];
  /** Applied to every method, also to those that are added later. */
  readonly wrap?: (served: ServedMethod) => ServedMethod;
  /** Called before a request is decoded. Throws to reject the request. */
  readonly admit?: NonNullable<ConversationOptions['admit']>;
  readonly unknownField?: NonNullable<ConversationOptions['unknownField']>;
  readonly metering?: ConversationOptions['metering'];
  /** Whether a server has this address. Consul's do not mark the calls that they forward. */
  readonly isServerAt?: (address: string) => boolean;
  readonly hasOwnTurns?: ConversationOptions['hasOwnTurns'];
  /** Default: a part of the heap. */
  readonly room?: RequestRoom;
  /** Answers a request, or forwards it. Default: calls the method's own handler. */
  readonly dispatch?: (
    served: ServedMethod,
    request: unknown,
    origin: RpcOrigin,
  ) => Promise<unknown>;
}

/** Counts since the start. */
export interface RpcServerCounts {
  readonly connections: number;
  readonly sessions: number;
  readonly streams: number;
  readonly calls: number;
  readonly failedCalls: number;
}

export class RpcServer {
  readonly registry: RpcRegistry;
  readonly insecureRegistry: RpcRegistry;
  /** The gRPC calls of the same port count too. */
  readonly room: RequestRoom;
  readonly #clock: Clock;
  readonly #checks: Pick<ConversationOptions, 'admit' | 'unknownField' | 'metering'>;
  readonly #dispatch: NonNullable<RpcServerOptions['dispatch']>;
  readonly #hasOwnTurns: RpcServerOptions['hasOwnTurns'];
  readonly #isServerAt: RpcServerOptions['isServerAt'];
  readonly #sessions = new Set<YamuxSession>();
  readonly #singles = new Set<ByteStream>();
  readonly #unfinished = new UnfinishedMessages(UNFINISHED_BYTES_MAX);
  #working = 0;
  #isDraining = false;
  #counts = { connections: 0, sessions: 0, streams: 0, calls: 0, failedCalls: 0 };

  constructor(options: RpcServerOptions) {
    this.#isServerAt = options.isServerAt;
    this.registry = new RpcRegistry(options.methods, options.wrap);
    this.insecureRegistry = new RpcRegistry(options.insecureMethods, options.wrap);
    this.room = options.room ?? new RequestRoom();
    this.#clock = options.clock;
    this.#hasOwnTurns = options.hasOwnTurns;
    const { admit, unknownField, metering } = options;
    this.#checks = { metering, ...(admit && { admit }), ...(unknownField && { unknownField }) };
    this.#dispatch =
      options.dispatch ?? (async (served, request, origin) => served.handle(request, origin));
  }

  counts(): RpcServerCounts {
    return { ...this.#counts };
  }

  /** Serves a connection that carries one conversation. */
  serveSingle(stream: ByteStream): void {
    this.#serveOne(stream, { registry: this.registry });
  }

  /** Serves a connection of type byte 7: one conversation, with the insecure methods only. */
  serveInsecure(stream: ByteStream): void {
    this.#serveOne(stream, { registry: this.insecureRegistry, bodyBytesMax: INSECURE_BYTES_MAX });
  }

  /** Serves a connection that carries a yamux session. */
  serveMulti(connection: ByteStream): void {
    this.#counts.connections += 1;
    this.#counts.sessions += 1;
    const { tls } = connection;
    const options = this.#optionsWith({
      whenRoom: (stream, start) => session.whenRoom(stream, start),
      longResponses: new LongResponses(),
      held: this.#counting(() => session.close()),
      over: () => this.room.free(STREAM_BYTES),
      ...(tls !== undefined && { tls }),
    });
    const session: YamuxSession = new YamuxSession({
      connection,
      role: 'server',
      clock: this.#clock,
      accepted: (stream) => {
        if (!this.room.takeStream(session.streamCount - 1)) return stream.destroy();
        this.#counts.streams += 1;
        serveConversation(stream, options);
      },
      closed: () => this.#sessions.delete(session),
    });
    this.#sessions.add(session);
    if (this.#isDraining) session.goAway();
  }

  /**
   * Asks all clients to send no more calls, and resolves when those that they have sent are
   * answered. A write whose connection just closed would fail, because its caller could not know
   * whether it was done. Blocking queries are not awaited: clients repeat reads.
   *
   * A peer answers a ping after all frames that it has received or sent before. So the first pings
   * show that no call is on its way, and the last ones that the replies have arrived. A client that
   * is gone never answers, so the caller must limit the wait.
   */
  async drain(): Promise<void> {
    this.#isDraining = true;
    for (const session of this.#sessions) session.goAway();
    const pingAll = () => Promise.allSettled([...this.#sessions].map((session) => session.ping()));
    // A routine ping may have been sent before the go-away.
    await pingAll();
    for (let calls = -1; calls !== this.#counts.calls;) {
      calls = this.#counts.calls;
      while (this.#working > 0) await pause(this.#clock, DRAIN_LOOK_MS);
      await pingAll();
      if (this.#working > 0) calls = -1;
    }
  }

  /** Closes all sessions and connections without waiting for calls in progress. */
  close(): void {
    for (const session of [...this.#sessions]) session.close();
    for (const stream of [...this.#singles]) stream.destroy();
    this.#singles.clear();
  }

  #serveOne(
    stream: ByteStream,
    served: Pick<ConversationOptions, 'registry' | 'bodyBytesMax'>,
  ): void {
    this.#counts.connections += 1;
    this.#singles.add(stream);
    const { tls } = stream;
    const options = this.#optionsWith({
      ...served,
      held: this.#counting(() => stream.destroy()),
      over: () => this.#singles.delete(stream),
      ...(tls !== undefined && { tls }),
    });
    serveConversation(stream, options);
  }

  /** Counts the incomplete requests of one connection, which `end` closes. */
  #counting(end: () => void): (delta: number) => void {
    const holder = { end };
    let heldBytes = 0;
    return (delta) => {
      heldBytes += delta;
      this.#unfinished.hold(holder, heldBytes);
    };
  }

  #optionsWith(more: Partial<ConversationOptions>): ConversationOptions {
    return {
      registry: this.registry,
      clock: this.#clock,
      room: this.room,
      hasOwnTurns: this.#hasOwnTurns,
      isServerAt: this.#isServerAt,
      isCrowded: () => this.#sessions.size > CROWD_SESSIONS,
      ...this.#checks,
      dispatch: this.#dispatch,
      working: (delta) => {
        this.#working += delta;
      },
      answered: (_method, error) => {
        this.#counts.calls += 1;
        if (error !== '') this.#counts.failedCalls += 1;
      },
      ...more,
    };
  }
}
