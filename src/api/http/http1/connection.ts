/**
 * One HTTP/1 connection of a client. Requests are answered one after the other, as in Consul's own
 * server; pipelined requests wait for their turn.
 */

import { type BodyReader, bodyReader } from '../../../wire/http1/body-reader.ts';
import { HeadParser, type RequestHead } from '../../../wire/http1/head.ts';
import { HeadReader } from '../../../wire/http1/head-reader.ts';
import { unmapped } from '../../../world/addresses.ts';
import type { ApiSocket } from '../../../world/api-sockets.ts';
import type { FairQueue } from '../../../world/queue/fair-queue.ts';
import type { Clock } from '../../../world/world.ts';
import { respond, type Serve } from '../exchange.ts';
import { probeHalfClosed } from '../half-closed.ts';
import type { MaybeIdle } from '../idle-connections.ts';
import type { HttpAnswer } from '../message.ts';
import {
  headBytes,
  type MemoryShare,
  NO_MEMORY,
  noMemory,
  PIECE_BYTES,
  REQUEST_BYTES,
  type RequestMemory,
} from '../request-memory.ts';
import { AnswerWriter } from './answer-writer.ts';
import { ClientSignal } from './client-signal.ts';
import { Http1Request, type RequestConnection } from './request.ts';
import type { BatchedConnection, RequestBatch } from './request-batch.ts';
import { type Phase, PhaseTime, type Timeouts } from './time-limits.ts';

/** Bytes that may wait for their turn before reading from the client is paused. */
const AHEAD_BYTES_MAX = 64 * 1024;
/**
 * After the last response, data from the client is read and discarded for this long. Otherwise the
 * client might lose the response.
 */
const LINGER_MS = 1_000;

/** Between requests, a connection keeps the latest one only if it takes less than this. */
const IDLE_BYTES_MAX = 64 * 1024;

const NO_MEMORY_RESPONSE =
  'HTTP/1.1 429 Too Many Requests\r\nContent-Type: text/plain\r\nRetry-After: 1\r\n' +
  `Content-Length: ${NO_MEMORY.length}\r\nConnection: close\r\n\r\n${NO_MEMORY}`;

const REFUSALS = {
  400: '400 Bad Request',
  408: '408 Request Timeout',
  413: '413 Payload Too Large',
  417: '417 Expectation Failed',
  431: '431 Request Header Fields Too Large',
} as const;

export interface Http1Settings {
  readonly headerBytesMax: number;
  /** Returns the `Date` header line. */
  readonly dateLine: () => string;
  /** Shared by the connections of a server; absent: each request is handled when it arrives. */
  readonly batch?: RequestBatch;
  /** Absent: a response that has waited is sent by itself. */
  readonly queue?: Pick<FairQueue, 'hasNextPiece' | 'afterPieces'>;
  /** Calls back soon, a few in each turn: thousands may disconnect at once. Absent: at once. */
  readonly inTurn?: (run: () => void) => void;
  /** Shared by all listeners; absent: no limit. */
  readonly memory?: RequestMemory;
  /** Tells for how long a connection has been idle. */
  readonly clock?: Pick<Clock, 'monotonic'>;
}

export class Http1Connection implements RequestConnection, BatchedConnection, MaybeIdle {
  readonly remoteAddress: string;
  readonly closing: AbortSignal;
  readonly #socket: ApiSocket;
  readonly #serve: Serve;
  readonly #batch: RequestBatch | undefined;
  readonly #queue: Http1Settings['queue'];
  /** The bytes in `#ahead` wait for their batch, or are being read in it. */
  #isBatched = false;
  readonly #heads: HeadReader;
  readonly #parser = new HeadParser();
  readonly #writer: AnswerWriter;
  readonly #client = new ClientSignal();
  /** The current request, until it is answered and its body has been read. */
  #request: Http1Request | null = null;
  #isAnswered = false;
  /** Reads the body of the current request; `null` when the body is complete. */
  #body: BodyReader | null = null;
  readonly #takeData = (piece: Buffer): void => this.#pushData(piece);
  /** Received bytes of later requests. */
  #ahead: Buffer[] = [];
  #aheadBytes = 0;
  #isReading = false;
  /** Responses are held back, because more requests have already arrived. */
  #isHolding = false;
  /** The client has ended its side. */
  #hasEnded = false;
  #isProbing = false;
  /** Nothing is read any more. */
  #isOver = false;
  #requests = 0;
  #phaseTime: PhaseTime | undefined;
  readonly #share: MemoryShare | undefined;
  /** What the handler of the latest request holds. */
  #handlerBytes = 0;
  readonly #clock: Http1Settings['clock'];
  #usedAtMs: number;

  constructor(socket: ApiSocket, serve: Serve, settings: Http1Settings) {
    this.remoteAddress = unmapped(socket.remoteAddress ?? '');
    this.closing = serve.closing;
    this.#socket = socket;
    this.#serve = serve;
    this.#batch = settings.batch;
    this.#queue = settings.queue;
    this.#clock = settings.clock;
    this.#usedAtMs = this.#clock?.monotonic() ?? 0;
    this.#heads = new HeadReader(settings.headerBytesMax);
    this.#writer = new AnswerWriter(socket, settings.dateLine, () => this.#answered());
    socket.on('data', (bytes: Buffer) => this.#received(bytes));
    socket.on('drain', () => this.#goOn());
    socket.on('end', () => {
      this.#leaveBatch();
      this.#clientEnded();
    });
    // A socket closes after an error, and `close` is handled below.
    socket.on('error', () => {});
    socket.on('close', () => this.#closed(settings));
    this.#share = settings.memory?.share(this.remoteAddress, () => this.#giveWay());
    this.#count();
  }

  get signal(): AbortSignal {
    return this.#client.signal;
  }

  onDisconnect(gone: () => void): () => void {
    return this.#client.listen(gone);
  }

  /**
   * Closes the connection unless a request is being received or answered. The client may still read
   * the last response.
   */
  closeIdle(): void {
    this.#leaveBatch();
    if (this.#request === null && !this.#heads.begun) this.#end();
  }

  get idleSinceMs(): number {
    const isIdle = this.#phase() === 'idle' && this.#ahead.length === 0 && !this.#socket.destroyed;
    return isIdle ? this.#usedAtMs : Number.POSITIVE_INFINITY;
  }

  drop(): void {
    this.#socket.destroy();
  }

  /** Call it after each interval: ends the connection if it has been in one phase for too long. */
  enforce(timeouts: Timeouts, intervalMs: number): void {
    const phase = this.#phase();
    this.#phaseTime ??= new PhaseTime();
    if (!this.#phaseTime.isOver(phase, this.#requests, timeouts, intervalMs)) return;
    if (phase === 'answer') this.#socket.destroy();
    else if (this.#isOver) return;
    else if (phase === 'idle') this.closeIdle();
    else this.#refuse(408);
  }

  #phase(): Phase {
    if (this.#body !== null) return 'body';
    if (this.#request !== null || this.#socket.writableLength > 0) return 'answer';
    return this.#heads.begun ? 'head' : 'idle';
  }

  sendContinue(): void {
    this.#socket.write('HTTP/1.1 100 Continue\r\n\r\n', 'latin1');
  }

  readOn(): void {
    if (this.#aheadBytes < AHEAD_BYTES_MAX) this.#socket.resume();
  }

  hold(bytes: number): void {
    if (this.#share?.hold(this.#bytes() + bytes) === false) throw noMemory();
    this.#handlerBytes += bytes;
  }

  noteToken(token: string): void {
    this.#share?.noteToken(token);
  }

  #bytes(): number {
    const ahead = this.#aheadBytes + this.#ahead.length * PIECE_BYTES;
    const body = this.#request?.incoming?.bytes ?? 0;
    return REQUEST_BYTES + headBytes(this.#heads.length) + ahead + body + this.#handlerBytes;
  }

  /** Reports what the connection holds now. Returns `false` if it has ended for lack of room. */
  #count(): boolean {
    if (this.#share?.hold(this.#bytes()) !== false) return true;
    this.#giveWay();
    return false;
  }

  /** Ends the connection, and drops at once what it holds: the client may never read or close. */
  #giveWay(): void {
    const isWaiting =
      this.#request === null ? this.#isReading || this.#heads.begun : !this.#writer.begun;
    // A write that has arrived in full may still take effect, which 429 would deny.
    const mayWrite = this.#body === null && (this.#request?.method ?? 'GET') !== 'GET';
    const isTold = isWaiting && !mayWrite && !this.#isOver;
    this.#isOver = true;
    this.#share?.release();
    this.sendHeld();
    this.#abort();
    this.#request = null;
    this.#ahead = [];
    this.#aheadBytes = 0;
    this.#forget();
    if (isTold && this.#socket.writableLength === 0) {
      this.#socket.write(NO_MEMORY_RESPONSE, 'latin1');
      this.#linger();
    } else this.#socket.destroy();
  }

  #forget(): void {
    this.#heads.forget();
    this.#parser.forget();
    this.#writer.forget();
    this.#handlerBytes = 0;
  }

  readBatched(): void {
    if (!this.#isBatched) return;
    this.#goOn();
    this.#isBatched = false;
  }

  #holdResponses(): void {
    if (this.#isHolding) return;
    this.#isHolding = true;
    this.#socket.cork();
  }

  /** Sends the responses that were held back, in one write. */
  sendHeld(): void {
    if (!this.#isHolding) return;
    this.#isHolding = false;
    this.#socket.uncork();
  }

  /** Requests that have arrived are handled before their connection ends. */
  #leaveBatch(): void {
    this.readBatched();
    this.sendHeld();
  }

  #received(bytes: Buffer): void {
    this.#leaveBatch();
    const isIdle = this.#request === null && this.#ahead.length === 0 && !this.#isOver;
    this.#isBatched = isIdle && this.#batch?.join(this) === true;
    if (this.#isBatched) this.#keepAhead(bytes);
    else this.#read(bytes);
  }

  #read(bytes: Buffer): void {
    let at = 0;
    this.#isReading = true;
    while (at < bytes.length && !this.#isOver) {
      if (this.#body !== null) at = this.#readBody(this.#body, bytes, at);
      else if (this.#request !== null || this.#socket.writableNeedDrain) {
        this.#keepAhead(bytes.subarray(at));
        break;
      } else at = this.#readHead(bytes, at);
    }
    this.#isReading = false;
    if (!this.#isOver) this.#rest();
    if (!this.#isBatched) this.sendHeld();
  }

  /** Lets go of a large request once the client has taken its response, which may repeat it. */
  #rest(): void {
    const isIdle = this.#request === null && !this.#heads.begun && !this.#socket.writableNeedDrain;
    if (isIdle && headBytes(this.#heads.length) + this.#handlerBytes > IDLE_BYTES_MAX)
      this.#forget();
    this.#count();
  }

  #keepAhead(bytes: Buffer): void {
    this.#ahead.push(bytes);
    this.#aheadBytes += bytes.length;
    if (this.#aheadBytes >= AHEAD_BYTES_MAX) this.#socket.pause();
  }

  #readHead(bytes: Buffer, at: number): number {
    const found = this.#heads.read(bytes, at);
    if (found === 'more') return bytes.length;
    this.#requests += 1;
    this.#handlerBytes = 0;
    if (found === 'complete' && !this.#count()) return bytes.length;
    const head = found === 'complete' ? this.#parser.parse(this.#heads.text) : null;
    if (head === null) {
      this.#refuse(found === 'complete' ? 400 : found);
      return bytes.length;
    }
    return this.#begin(head, bytes, this.#heads.end);
  }

  #begin(head: RequestHead, bytes: Buffer, at: number): number {
    const request = new Http1Request(head, this);
    this.#request = request;
    this.#isAnswered = false;
    this.#writer.answering(request);
    this.#body = bodyReader(head.framing);
    if (head.headers['expect'] !== undefined && head.version === '1.1' && !request.expects) {
      this.#refuse(417);
      return bytes.length;
    }
    // Most bodies arrive with their head, and can be read before the handler starts.
    const end = this.#body === null ? at : this.#readBody(this.#body, bytes, at);
    if (request.method !== 'GET') this.sendHeld();
    else if (this.#isBatched || end < bytes.length) this.#holdResponses();
    if (this.#isReachable()) this.#answer(request);
    return end;
  }

  /**
   * Whether the next response can be sent, as far as earlier ones show. Otherwise the request is not
   * performed: a write would take effect although its client gets no response.
   */
  #isReachable(): boolean {
    if (!this.#socket.writable) this.#isOver = true;
    return !this.#isOver;
  }

  #readBody(body: BodyReader, bytes: Buffer, at: number): number {
    const read = body.read(bytes, at, this.#takeData);
    if (read === 'complete') {
      this.#body = null;
      this.#request?.incoming?.complete();
      if (this.#isAnswered) this.#request = null;
    } else if (read !== 'more') this.#refuse(read);
    return body.end;
  }

  #pushData(piece: Buffer): void {
    if (this.#request?.incoming?.push(piece) === false) this.#socket.pause();
  }

  #answer(request: Http1Request): void {
    const answer = this.#serve.answer(request);
    if (answer instanceof Promise) void answer.then((late) => this.#respondLate(request, late));
    else this.#respond(request, answer);
  }

  /** The responses of pieces that run in a row are sent together, for the reason in `request-batch.ts`. */
  #respondLate(request: Http1Request, answer: HttpAnswer): void {
    if (request.method === 'GET' && this.#queue?.hasNextPiece) {
      this.#holdResponses();
      this.#queue.afterPieces(() => this.sendHeld());
    }
    this.#respond(request, answer);
  }

  #respond(request: Http1Request, answer: HttpAnswer): void {
    if (this.#isOver && answer.chunks === undefined) return;
    // The source of a long response is closed by an attempt to send it.
    if (this.#isOver) this.#writer.answering(request);
    // A client that expects `100 Continue` may still send a body that nothing has requested.
    this.#writer.keepsAlive = request.keepsAlive && !request.expects && !this.closing.aborted;
    try {
      respond(answer, this.#writer, this.closing)?.catch((error) => this.#fail(request, error));
    } catch (error) {
      this.#fail(request, error);
    }
  }

  /**
   * Handles a response that cannot be sent or completed. The client still gets the earlier ones.
   * Requests behind it are not performed.
   */
  #fail(request: Http1Request, error: unknown): void {
    // Errors that follow from a disconnected client are not logged.
    if (!this.#isOver) this.#serve.failed(request, error);
    this.#end();
  }

  /** Called when the response has been written. */
  #answered(): void {
    this.#isAnswered = true;
    this.#usedAtMs = this.#clock?.monotonic() ?? 0;
    this.#client.answered();
    if (!this.#writer.keepsAlive || this.closing.aborted) this.#end();
    // Discards the unread rest of the body.
    else if (this.#body !== null) this.#request?.incoming?.drop();
    else {
      this.#request = null;
      this.#goOn();
    }
  }

  /** Reads the next request from the bytes that have already arrived, if it is its turn. */
  #goOn(): void {
    if (this.#isReading || this.#isOver || this.#request !== null) return;
    if (this.#socket.writableNeedDrain) return;
    if (this.#ahead.length > 0) {
      const bytes = this.#ahead.length === 1 ? this.#ahead[0] : Buffer.concat(this.#ahead);
      this.#ahead = [];
      this.#aheadBytes = 0;
      this.#socket.resume();
      this.#read(bytes as Buffer);
    } else this.#rest();
    if (this.#hasEnded) this.#clientEnded();
  }

  /** Closes the connection after the written data. */
  #end(): void {
    this.#isOver = true;
    if (this.#body === null) this.#socket.destroySoon();
    else this.#linger();
  }

  /** Closing a socket with unread data resets the connection, and the response would be lost. */
  #linger(): void {
    this.#socket.end();
    this.#socket.resume();
    this.#socket.setTimeout(LINGER_MS, () => this.#socket.destroy());
  }

  #refuse(status: keyof typeof REFUSALS): void {
    if (this.#request === null || !this.#writer.begun) {
      this.#socket.write(`HTTP/1.1 ${REFUSALS[status]}\r\nConnection: close\r\n\r\n`, 'latin1');
    }
    this.#abort();
    this.#end();
  }

  #clientEnded(): void {
    this.#hasEnded = true;
    // Requests that have arrived are answered first, once the client has room for the responses.
    if (this.#isOver || (this.#request === null && this.#ahead.length > 0)) return;
    if (this.#heads.begun || (this.#body !== null && !this.#isAnswered)) this.#refuse(400);
    else if (this.#request === null || this.#isAnswered) this.#end();
    else if (!this.#socket.allowHalfOpen) this.#socket.destroy();
    else if (!this.#isProbing) {
      this.#isProbing = true;
      this.#writer.clientEnded();
      probeHalfClosed(this.#socket, () => this.#probe());
    }
  }

  /** Sends data that a disconnected client would refuse; `false` when that is not needed. */
  #probe(): boolean {
    this.#isProbing = this.#request !== null && !this.#writer.begun;
    if (!this.#isProbing) return false;
    // HTTP/1.0 has no `100 Continue`, so the client cannot be probed.
    if (this.#request?.version === '1.0') this.#socket.destroy();
    else this.sendContinue();
    return true;
  }

  #closed({ inTurn = (run) => run() }: Http1Settings): void {
    this.#isOver = true;
    this.#share?.release();
    if (!this.#isAnswered) inTurn(() => this.#abort());
    this.#writer.closed();
  }

  /** Aborts the current request. */
  #abort(): void {
    const reason = new Error('client disconnected');
    this.#request?.incoming?.fail(reason);
    this.#client.abort(reason);
  }
}
