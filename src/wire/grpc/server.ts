/** Serves gRPC on connections that were accepted elsewhere: the server port and the xDS ports. */

import { textOf } from '../../base/errors/text.ts';
import { SECOND_MS } from '../../base/time.ts';
import type { Http2ServerOptions } from '../../world/http2-types.ts';
import { findFairQueue } from '../../world/queue/fair-queue.ts';
import { createClientJob } from '../../world/queue/job.ts';
import type {
  ByteStream,
  Clock,
  Endpoint,
  Http2Exchange,
  Http2Headers,
  Network,
  TimerId,
} from '../../world/world.ts';
import {
  type CallerKind,
  type CallRoom,
  type GrpcLimits,
  Places,
  UnfinishedMessages,
} from './budget.ts';
import { MessageReader } from './frames.ts';
import { type GrpcCode, GrpcError, statusHeaders } from './status.ts';

const ANSWER = { ':status': '200', 'content-type': 'application/grpc' };

/** Without a reason, each `abort` would create an error with its stack. */
const OVER = new Error('the gRPC call has ended');

/** Time for the first message of a call. Clients send it at once. */
export const FIRST_MESSAGE_MS = 30_000;

/** What an open call takes: a stream of HTTP/2, and a subscription with a feed of its own. */
const CALL_BYTES = 8 * 1024;
/** A header with its name, besides their characters. */
const HEADER_BYTES = 64;
/** A byte of the request, which is also kept as a text and in keys. */
const REQUEST_BYTES_EACH = 8;
/** Time for the peer to read why its call has lost its room. The memory is in use until then. */
const EVICTED_CALL_MS = 250;
const NO_ROOM =
  'the open calls of this server have reached their memory limit: call again later, or give the server a larger heap (--max-old-space-size)';

/** A call in progress, with any number of messages in each direction. */
export interface GrpcStream {
  readonly headers: Http2Headers;
  readonly remote: Endpoint;
  /** Aborted when the call is over, whichever side has ended it. */
  readonly signal: AbortSignal;
  /** Gets each message without its frame header. An error that it throws ends the call. */
  received: (message: Uint8Array) => void;
  /** Called when bytes arrive, also those of a message that is not complete yet. */
  heard: () => void;
  /** Called when the peer has sent its last message. */
  requestsEnded: () => void;
  /** Called each time that the peer can receive more data after `send` has returned false. */
  drained: () => void;
  /** Decides to whom the call gives way when memory is short. Returns false if that has ended it. */
  noteCaller(caller: CallerKind): boolean;
  /** Lowers the size limit of the messages of this call. */
  limitMessages(bytesMax: number): void;
  /**
   * Reports the bytes of received messages that still wait to be handled. They count like unfinished
   * ones, so this may end the call.
   */
  keeps(bytes: number): void;
  /** Sends the response headers. `send` does this too if it has not been done. */
  begin(headers?: Http2Headers): void;
  /** Sends framed messages. Returns false when the peer does not keep up. */
  send(frames: Uint8Array): boolean;
  end(code: GrpcCode, text?: string): void;
  /** Holds the peer back. Messages that have been read are still passed on. */
  pause(): void;
  resume(): void;
}

/** Takes a new call. It sets `received` before it returns, or loses messages. */
export type AnswerCall = (call: GrpcStream) => void;

export interface GrpcServerOptions extends Http2ServerOptions {
  readonly network: Pick<Network, 'http2Server'>;
  readonly clock: Clock;
  readonly limits: GrpcLimits;
  /** Only for calls with one request. Absent: no limit but `limits`. */
  readonly room?: CallRoom | undefined;
  /** Called for each connection. Resolves to the function that answers its calls. */
  readonly answering: () => Promise<AnswerCall>;
  /** The TLS handshake of a connection, if it is still to be done. */
  readonly secured?: (connection: ByteStream) => Promise<ByteStream>;
}

export class GrpcServer {
  readonly #options: GrpcServerOptions;
  readonly #connections: Places;
  readonly #calls: Places;
  readonly #unfinished: UnfinishedMessages;

  constructor(options: GrpcServerOptions) {
    const { limits } = options;
    this.#options = options;
    this.#connections = new Places(limits.connectionsMax, 'gRPC connections');
    this.#calls = new Places(limits.callsMax, 'open gRPC calls');
    this.#unfinished = new UnfinishedMessages(limits.unfinishedBytesMax);
  }

  /**
   * Answers all calls on this connection. Resolves when it has closed. Rejects with a `GrpcError`
   * if there are too many connections; the caller then closes it.
   */
  async serve(connection: ByteStream): Promise<void> {
    const { network, clock, limits, room, answering, secured } = this.#options;
    this.#connections.check();
    this.#connections.take();
    try {
      const own = new Places(limits.callsPerConnectionMax, 'open gRPC calls on one connection');
      const { remote } = connection;
      const shared = {
        remote,
        clock,
        limits,
        room,
        places: [own, this.#calls],
        unfinished: this.#unfinished,
      };
      const stream = (await secured?.(connection)) ?? connection;
      const answer = await answering();
      const accepted = (exchange: Http2Exchange): void => {
        try {
          for (const places of shared.places) places.check();
        } catch (error) {
          exchange.end({ ...ANSWER, ...statusHeaders('ResourceExhausted', textOf(error)) });
          return;
        }
        const call = new OpenCall(exchange, shared);
        if (room === undefined || call.takes(callBytes(exchange.headers))) answer(call);
      };
      await network.http2Server(stream, accepted, this.#options);
    } finally {
      this.#connections.free();
    }
  }
}

function callBytes(headers: Http2Headers): number {
  let bytes = CALL_BYTES;
  for (const [name, value] of Object.entries(headers)) {
    bytes += HEADER_BYTES + name.length + value.length;
  }
  return bytes;
}

/** What the calls of a connection have in common. */
interface Shared extends Pick<GrpcServerOptions, 'clock' | 'limits' | 'room'> {
  readonly remote: Endpoint;
  readonly places: readonly Places[];
  readonly unfinished: UnfinishedMessages;
}

class OpenCall implements GrpcStream {
  readonly remote: Endpoint;
  readonly headers: Http2Headers;
  received = (_: Uint8Array): void => {};
  heard = (): void => {};
  requestsEnded = (): void => {};
  drained = (): void => {};
  readonly #exchange: Http2Exchange;
  readonly #shared: Shared;
  readonly #reader: MessageReader;
  #firstMessage: TimerId | undefined;
  readonly #over = new AbortController();
  readonly signal = this.#over.signal;
  #begun = false;
  #caller: CallerKind = 'unchecked';
  #takenBytes = 0;
  #releaseRoom: (() => void) | null = null;
  #keptBytes = 0;

  constructor(exchange: Http2Exchange, shared: Shared) {
    const { remote, limits, clock, places } = shared;
    this.#shared = shared;
    this.#exchange = exchange;
    this.remote = remote;
    this.headers = exchange.headers;
    this.#reader = new MessageReader(limits.messageBytesMax);
    for (const one of places) one.take();
    this.#firstMessage = clock.setTimeout(
      () =>
        this.end('DeadlineExceeded', `no message arrived within ${FIRST_MESSAGE_MS / SECOND_MS} s`),
      FIRST_MESSAGE_MS,
    );
    exchange.listen({
      data: (chunk) => this.#read(chunk),
      end: () => {
        // A call with one request is answered now. Its token, if it has one, has not been checked yet.
        findFairQueue(clock).resume(createClientJob('', remote.address), () => {
          if (!this.signal.aborted) this.requestsEnded();
        });
      },
      drain: () => this.drained(),
      // Only now: an ended call takes memory until the peer has read all of its response.
      closed: () => {
        for (const one of places) one.free();
        this.#releaseRoom?.();
        this.#finish();
      },
    });
  }

  /** Counts memory until the call has closed. Ends the call if there is no room. */
  takes(bytes: number): boolean {
    const { room } = this.#shared;
    if (this.signal.aborted) return false;
    if (room === undefined) return true;
    this.#releaseRoom?.();
    this.#takenBytes += bytes;
    this.#releaseRoom = room.takeCall(this.#takenBytes, this.#caller, () => this.#evict());
    if (this.#releaseRoom === null) this.#evict();
    return this.#releaseRoom !== null;
  }

  noteCaller(caller: CallerKind): boolean {
    this.#caller = caller;
    return this.takes(0);
  }

  limitMessages(bytesMax: number): void {
    this.#reader.limit(bytesMax);
  }

  keeps(bytes: number): void {
    if (this.signal.aborted) return;
    this.#keptBytes = bytes;
    this.#shared.unfinished.hold(this, this.#reader.heldBytes + bytes);
  }

  begin(headers?: Http2Headers): void {
    if (this.#begun || this.signal.aborted) return;
    this.#begun = true;
    this.#exchange.respond(headers ? { ...ANSWER, ...headers } : ANSWER);
  }

  send(frames: Uint8Array): boolean {
    this.begin();
    return !this.signal.aborted && this.#exchange.write(frames);
  }

  end(code: GrpcCode, text = ''): void {
    if (this.signal.aborted) return;
    const status = statusHeaders(code, text);
    this.#exchange.end(this.#begun ? status : { ...ANSWER, ...status });
    this.#finish();
  }

  pause(): void {
    this.#exchange.pause();
  }

  resume(): void {
    this.#exchange.resume();
  }

  /**
   * Ends the call to free its memory. A begun response is cancelled after a delay, because a client
   * that stops reading would hold memory that the limit no longer counts.
   */
  #evict(): void {
    this.end('ResourceExhausted', NO_ROOM);
    if (this.#begun) this.#shared.clock.setTimeout(() => this.#exchange.cancel(), EVICTED_CALL_MS);
  }

  #finish(): void {
    this.#stopTimer();
    this.#reader.discard();
    this.#shared.unfinished.hold(this, 0);
    this.#over.abort(OVER);
  }

  #stopTimer(): void {
    if (this.#firstMessage !== undefined) this.#shared.clock.clearTimeout(this.#firstMessage);
    this.#firstMessage = undefined;
  }

  #read(chunk: Uint8Array): void {
    if (this.signal.aborted) return;
    try {
      this.heard();
      for (const message of this.#reader.feed(chunk)) {
        this.#stopTimer();
        if (!this.takes(message.length * REQUEST_BYTES_EACH)) return;
        this.received(message);
      }
      this.keeps(this.#keptBytes);
    } catch (error) {
      this.end(error instanceof GrpcError ? error.code : 'Internal', textOf(error));
    }
  }
}
