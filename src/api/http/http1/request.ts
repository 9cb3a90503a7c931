/** A request as the handlers see it. Parts that few handlers use are created on first use. */

import type { RequestHead } from '../../../wire/http1/head.ts';
import { JSON_BYTES_MAX, tooLarge } from '../exchange.ts';
import type { BodyLimit } from '../message.ts';
import { bodyBytes } from '../request-memory.ts';
import type { RawRequest } from '../serve.ts';
import { IncomingBody } from './incoming-body.ts';

const EMPTY = Buffer.alloc(0);
const EXPECTS_CONTINUE = /(?:^|\W)100-continue(?:$|\W)/i;

/** What a request needs from its connection. */
export interface RequestConnection {
  readonly remoteAddress: string;
  readonly closing: AbortSignal;
  /** Aborted when the client disconnects. */
  readonly signal: AbortSignal;
  /** Calls `gone` when the client disconnects. Returns a function that cancels this. */
  onDisconnect(gone: () => void): () => void;
  /** Sends `100 Continue` to a client that waits with its body. */
  sendContinue(): void;
  /** Called when there is room for more of the body. */
  readOn(): void;
  /** As `HttpRequest.hold`. */
  hold(bytes: number): void;
  noteToken(token: string): void;
}

export class Http1Request implements RawRequest {
  readonly method: string;
  readonly target: string;
  readonly headers: RequestHead['headers'];
  readonly version: RequestHead['version'];
  /** Whether the client wants to send more requests over its connection. */
  readonly keepsAlive: boolean;
  /** The body; `null` when the request has none. */
  readonly incoming: IncomingBody | null;
  /** The client waits for `100 Continue` before it sends its body. */
  expects: boolean;
  readonly #connection: RequestConnection;
  #body: Promise<Buffer> | null = null;

  constructor(head: RequestHead, connection: RequestConnection) {
    this.method = head.method;
    this.target = head.target;
    this.headers = head.headers;
    this.version = head.version;
    this.keepsAlive =
      head.version === '1.1' ? head.connection !== 'close' : head.connection === 'keep-alive';
    this.#connection = connection;
    this.incoming = head.framing === 0 ? null : new IncomingBody(() => connection.readOn());
    const expect = head.headers['expect'];
    this.expects = expect !== undefined && head.version === '1.1' && EXPECTS_CONTINUE.test(expect);
  }

  get remoteAddress(): string {
    return this.#connection.remoteAddress;
  }

  get closing(): AbortSignal {
    return this.#connection.closing;
  }

  get signal(): AbortSignal {
    return this.#connection.signal;
  }

  onDisconnect(gone: () => void): () => void {
    return this.#connection.onDisconnect(gone);
  }

  hold(bytes: number): void {
    this.#connection.hold(bytes);
  }

  noteToken(token: string): void {
    this.#connection.noteToken(token);
  }

  get contentLength(): number | null {
    const length = this.headers['content-length'];
    return length === undefined ? null : Number(length);
  }

  body(limit?: BodyLimit): Promise<Buffer> {
    const bytesMax = limit?.bytesMax ?? JSON_BYTES_MAX;
    const length = this.contentLength;
    if (length !== null && length > bytesMax) return Promise.reject(tooLarge(length, limit));
    this.#meetExpectation();
    this.#body ??= this.#whole(bytesMax, limit);
    return this.#body;
  }

  async #whole(bytesMax: number, limit: BodyLimit | undefined): Promise<Buffer> {
    if (this.incoming === null) return EMPTY;
    const body = await this.incoming.whole(bytesMax, () => tooLarge(null, limit));
    this.hold(bodyBytes(body, limit));
    return body;
  }

  chunks(): AsyncIterable<Uint8Array> {
    this.#meetExpectation();
    return this.incoming?.chunks() ?? nothing();
  }

  #meetExpectation(): void {
    if (!this.expects) return;
    this.expects = false;
    this.#connection.sendContinue();
  }
}

async function* nothing(): AsyncGenerator<Uint8Array> {}
