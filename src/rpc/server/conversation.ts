/**
 * The server side of one msgpack-RPC conversation, on a stream of a yamux session or on a separate
 * connection. Requests are answered strictly one after the other.
 */

import { textOf } from '../../base/errors/text.ts';
import {
  isRefusedInRequests,
  shownFieldName,
  type UnknownFieldLog,
} from '../../model/unknown-fields.ts';
import { REQUEST_LIMITS, SMALL_LIMITS } from '../../wire/msgpack/limits.ts';
import { MsgpackReader } from '../../wire/msgpack/reader.ts';
import { decode } from '../../wire/msgpack/schema.ts';
import { PathHeader, type RequestHeader } from '../../wire/rpc/headers.ts';
import { VALUE_BYTES_MAX, type ValueFailure, ValueSplitter } from '../../wire/rpc/values.ts';
import type { LoadMeter, MeteredCall } from '../../world/load/meter.ts';
import { WaitController } from '../../world/signals.ts';
import type { ByteStream, Endpoint, TlsHandshake } from '../../world/world.ts';
import { hasPath, pathThrough, setCallerPath } from '../caller-path.ts';
import { OVERLOADED, RpcError } from '../errors.ts';
import { hopsOf } from '../hops.ts';
import { type LimitedMethod, type RpcOrigin, routeOf, type ServedMethod } from '../method.ts';
import { CallTurns, type CallTurnsOptions } from './call-turns.ts';
import { callerKey, tokenIn } from './metered.ts';
import type { RpcRegistry } from './registry.ts';
import { NO_ROOM, type RequestRoom, type RoomShare } from './request-room.ts';
import { ResponseSender, type SenderOptions } from './response-sender.ts';

/**
 * Limit of pipelined bytes. Beyond it the stream is paused until the current request is answered.
 */
const PIPELINED_BYTES_MAX = 65_536;

/** A header has the name of a method and a number. */
const HEADER_BYTES_MAX = 65_536;

/** A request of this size waits for a turn before it is decoded. */
const LARGE_REQUEST_BYTES = 16 * 1024;

/** Without a reason, `abort` would create this error, with its stack, for each stream. */
const CALLER_LEFT: unknown = AbortSignal.abort().reason;

export interface ConversationOptions extends CallTurnsOptions, SenderOptions {
  readonly registry: RpcRegistry;
  /** The size limit of a request, if it is lower than that of any value. */
  readonly bodyBytesMax?: number;
  /** Called with the method's name before a request is decoded. Throws to reject the request. */
  readonly admit?: (method: LimitedMethod, remote: Endpoint) => void;
  /** Whether a limit on the caller's rate lets a request pass; absent: there is none. */
  readonly inTurn?: () => boolean | Promise<boolean>;
  readonly unknownField?: UnknownFieldLog;
  /** Shared by all conversations; absent: no limit but that of one request. */
  readonly room?: RequestRoom;
  /** Answers a decoded request, or forwards it. */
  readonly dispatch: (
    served: ServedMethod,
    request: unknown,
    origin: RpcOrigin,
  ) => Promise<unknown>;
  /** Calls `start` when there is room to encode another response; absent: at once. */
  readonly whenRoom?: (stream: ByteStream, start: () => void) => void;
  /** Reports changes of the number of bytes held for requests that are incomplete or queued. */
  readonly held?: (delta: number) => void;
  /** Reports changes of the number of requests in progress. Blocking queries do not count. */
  readonly working?: (delta: number) => void;
  /** Counts each call for `mobius top`. `datacenter` is that of this server. */
  readonly metering?: { readonly meter: LoadMeter; readonly datacenter: string } | undefined;
  /** TLS facts of the underlying connection. */
  readonly tls?: TlsHandshake;
  /** Called when the stream has closed. */
  readonly over?: () => void;
}

/** Serves `stream` until it ends. */
export function serveConversation(stream: ByteStream, options: ConversationOptions): void {
  new Conversation(stream, options).start();
}

class Conversation {
  readonly #stream: ByteStream;
  readonly #options: ConversationOptions;
  readonly #splitter: ValueSplitter;
  readonly #turns: CallTurns;
  readonly #sender: ResponseSender;
  #abort = new WaitController();
  #header: PathHeader | undefined;
  #busy = false;
  #blockingQuery = false;
  #paused = false;
  #ended = false;
  #over = false;
  #heldBytes = 0;
  /** Of a large request that waits to be decoded. */
  #waitingBytes = 0;
  /** The unknown fields of the request that has just been decoded. */
  readonly #unknown = new Set<string>();
  #caller: string | undefined;

  constructor(stream: ByteStream, options: ConversationOptions) {
    this.#stream = stream;
    this.#options = options;
    this.#turns = new CallTurns(options, stream);
    this.#sender = new ResponseSender(stream, options, this);
    this.#splitter = new ValueSplitter(
      { value: (bytes) => this.#value(bytes), failed: (reason) => this.#foreign(reason) },
      HEADER_BYTES_MAX,
    );
  }

  get #bodyBytesMax(): number {
    return this.#options.bodyBytesMax ?? VALUE_BYTES_MAX;
  }

  start(): void {
    this.#stream.listen({
      data: (chunk) => this.#data(chunk),
      end: () => this.#peerEnded(),
      drain: () => this.#sender.pace.drained(),
      closed: () => this.#closed(),
    });
  }

  #data(chunk: Uint8Array): void {
    if (this.#over) return;
    this.#splitter.feed(chunk);
    this.#hold(this.#splitter.heldBytes);
    if (this.#busy && this.#splitter.heldBytes > PIPELINED_BYTES_MAX) {
      this.#paused = true;
      this.#stream.pause();
    }
  }

  /**
   * The peer sends no more requests. Clients do not half-close to wait for a blocking query, so
   * such a query is cancelled.
   */
  #peerEnded(): void {
    this.#ended = true;
    this.#sender.notePeer('ended');
    if (!this.#busy) this.#finish();
    else if (this.#blockingQuery) this.#abort.abort(CALLER_LEFT);
  }

  #hold(splitBytes: number): void {
    const bytes = splitBytes + this.#waitingBytes;
    const delta = bytes - this.#heldBytes;
    this.#heldBytes = bytes;
    if (delta !== 0) this.#options.held?.(delta);
  }

  #closed(): void {
    this.#over = true;
    this.#sender.notePeer('gone');
    this.#sender.pace.end();
    this.#waitingBytes = 0;
    this.#hold(0);
    this.#abort.abort(CALLER_LEFT);
    this.#options.over?.();
  }

  #finish(): void {
    this.#over = true;
    this.#sender.notePeer('gone');
    this.#stream.end();
  }

  #value(bytes: Buffer): boolean {
    if (this.#header === undefined) return this.#readHeader(bytes);
    const header = this.#header;
    if (bytes.length > this.#bodyBytesMax) {
      this.#foreign('too large');
      return false;
    }
    this.#header = undefined;
    this.#busy = true;
    this.#splitter.limit(HEADER_BYTES_MAX);
    const usual = this.#options.inTurn?.() ?? true;
    const isLarge = bytes.length >= LARGE_REQUEST_BYTES;
    const turn = isLarge ? this.#awaitDecoding(usual, header, bytes.length) : usual;
    void (turn === true ? this.#answer(header, bytes) : this.#answerLater(turn, header, bytes));
    return false;
  }

  /** While it waits, the request counts like an incomplete one. */
  async #awaitDecoding(
    usual: boolean | Promise<boolean>,
    header: PathHeader,
    bytes: number,
  ): Promise<boolean> {
    this.#waitingBytes = bytes;
    const isAdmitted = usual === true || (await usual);
    if (isAdmitted) await this.#turns.awaitDecoding(header);
    this.#waitingBytes = 0;
    if (!this.#over) this.#hold(this.#splitter.heldBytes);
    return isAdmitted;
  }

  async #answerLater(
    turn: false | Promise<boolean>,
    header: PathHeader,
    body: Buffer,
  ): Promise<void> {
    const isAdmitted = await turn;
    if (this.#over) return;
    if (!isAdmitted) return this.#sender.fail(header, OVERLOADED);
    void this.#answer(header, body);
    // The peer has left while its query waited for its turn.
    if (this.#ended && this.#blockingQuery) this.#abort.abort(CALLER_LEFT);
  }

  #readHeader(bytes: Buffer): boolean {
    try {
      this.#header = decode(PathHeader, bytes, 0, SMALL_LIMITS);
      this.#splitter.limit(this.#bodyBytesMax);
      return true;
    } catch {
      this.#finish();
      return false;
    }
  }

  /**
   * Handles bytes that are not msgpack, or too many. Within a body the peer gets an error, elsewhere
   * the stream ends.
   */
  #foreign(reason: ValueFailure): void {
    const header = this.#header;
    if (header === undefined) this.#finish();
    else if (reason === 'too large') {
      this.#refuse(header, `the request has more than ${this.#bodyBytesMax} bytes`);
    } else this.#refuse(header, 'codec.decoder: readContainerLen: Unrecognized descriptor byte');
  }

  async #answer(header: PathHeader, body: Buffer): Promise<void> {
    const found = this.#options.registry.lookup(header.ServiceMethod);
    if (!found.found) return this.#refuse(header, found.error);
    const metered = this.#beginMetered(found.served, body.length);
    let request: unknown;
    try {
      this.#options.admit?.(found.served.method, this.#stream.remote);
    } catch (error) {
      return this.#sender.fail(header, error);
    }
    const { room } = this.#options;
    const reader = new MsgpackReader(body, 0, this.#unknown, room?.bytes).within(REQUEST_LIMITS);
    try {
      request = found.served.method.request.decode(reader);
    } catch (error) {
      if (room !== undefined && reader.charged > room.bytes) {
        this.#unknown.clear();
        return this.#sender.fail(header, NO_ROOM);
      }
      return this.#refuse(header, `codec.decoder: ${textOf(error)}`);
    }
    if (metered) metered.token = tokenIn(request);
    const refusal = this.#unknown.size === 0 ? null : this.#judgeUnknown(header.ServiceMethod);
    if (refusal !== null) return this.#sender.fail(header, refusal);
    this.#blockingQuery = routeOf(found.served.method, request).blockingMs !== undefined;
    const taken = this.#takeRoom(tokenIn(request), reader.charged, body.length);
    if (taken === null) return this.#sender.fail(header, NO_ROOM);
    const working = this.#blockingQuery ? undefined : this.#options.working;
    let reply: unknown;
    try {
      working?.(1);
      const pending = this.#dispatchInTurn(header, found.served, request);
      metered?.pause();
      if (this.#blockingQuery) metered?.wait();
      reply = await pending;
    } catch (error) {
      this.#sender.fail(header, error);
      return;
    } finally {
      working?.(-1);
      if (taken !== undefined) room?.release(taken);
    }
    const { whenRoom } = this.#options;
    // The response may never begin, if the peer leaves while there is no room for it.
    if (this.#blockingQuery) metered?.end(0);
    const form = this.#options.registry.findForm(header.ServiceMethod, header.Form);
    const say = (): void => this.#sender.reply(header, found.served.method.reply, reply, form);
    // Many large responses that are not read by the peer would fill the memory.
    if (whenRoom === undefined || this.#over) say();
    else whenRoom(this.#stream, say);
  }

  #takeRoom(token: string, decodedBytes: number, length: number): RoomShare | null | undefined {
    const { room, hasOwnTurns } = this.#options;
    const known = token !== '' && hasOwnTurns?.(token) ? token : undefined;
    return room?.take({
      decodedBytes,
      queryLength: this.#blockingQuery ? length : 0,
      caller: hasOwnTurns === undefined ? '' : known,
      evict: this.#evictQuery,
    });
  }

  /** The stream stays open, so its next request needs a signal of its own. */
  readonly #evictQuery = (): void => {
    const query = this.#abort;
    this.#abort = new WaitController();
    query.abort(new RpcError(NO_ROOM));
  };

  #dispatchInTurn(header: PathHeader, served: ServedMethod, request: unknown): unknown {
    const origin = this.#originOf(header, served);
    const call = {
      header,
      method: served.method,
      token: tokenIn(request),
      meter: this.#sender.metered,
      signal: origin.signal,
    };
    return this.#turns.admit(call, (job) => {
      this.#sender.job = job;
      return this.#options.dispatch(served, request, origin);
    });
  }

  #beginMetered({ method }: ServedMethod, bytes: number): MeteredCall | undefined {
    const { metering, tls } = this.#options;
    if (metering === undefined) return undefined;
    this.#caller ??= callerKey(metering.datacenter, this.#stream.remote, tls);
    this.#sender.metered = metering.meter.begin('', this.#caller, method.name, bytes);
    return this.#sender.metered;
  }

  #originOf(header: PathHeader, { method }: ServedMethod): RpcOrigin {
    const { remote } = this.#stream;
    const { signal } = this.#abort;
    const { tls } = this.#options;
    const hops = hopsOf(header.Seq);
    if (hasPath(method)) {
      const path = pathThrough(header.From, remote.address);
      setCallerPath(signal, path);
      return tls === undefined
        ? { remote, signal, hops, path }
        : { remote, signal, hops, path, tls };
    }
    // Without a spread, which V8 does not optimize after other fields.
    return tls === undefined ? { remote, signal, hops } : { remote, signal, hops, tls };
  }

  /** The error for a request whose unknown fields cannot be accepted, or `null`. */
  #judgeUnknown(method: string): string | null {
    const names = [...this.#unknown];
    this.#unknown.clear();
    const refused = names.filter(isRefusedInRequests);
    const [first] = refused;
    const fate = first === undefined ? 'accepted' : 'refused';
    for (const name of first === undefined ? names : refused) {
      this.#options.unknownField?.(name, fate, method);
    }
    if (first === undefined) return null;
    return `${method}: this server does not support the field ${shownFieldName(first)}: send the request without it`;
  }

  readNext(): void {
    this.#busy = false;
    this.#blockingQuery = false;
    if (this.#over) return;
    this.#splitter.resume();
    this.#hold(this.#splitter.heldBytes);
    if (this.#busy) return;
    if (this.#ended) this.#finish();
    else if (this.#paused) {
      this.#paused = false;
      this.#stream.resume();
    }
  }

  #refuse(header: RequestHeader, text: string): void {
    this.#sender.refuse(header, text);
    if (!this.#over) this.#finish();
  }
}
