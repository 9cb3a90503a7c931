/** One request over HTTP/2 and its answer. */

import type { ApiHeaders, ApiStream } from '../../world/api-sockets.ts';
import type { Clock } from '../../world/world.ts';
import {
  byteLength,
  JSON_BYTES_MAX,
  type Outgoing,
  type Packing,
  respond,
  type Serve,
  tooLarge,
} from './exchange.ts';
import { type BodyLimit, type HttpAnswer, textAnswer } from './message.ts';
import { isGzipAccepted } from './options.ts';
import {
  bodyBytes,
  headBytes,
  KeptPieces,
  type MemoryShare,
  NO_MEMORY,
  noMemory,
  REQUEST_BYTES,
  type RequestMemory,
} from './request-memory.ts';
import type { RawRequest } from './serve.ts';

/** HTTP/2 forbids them (RFC 9113, 8.2.2), but `http_config.response_headers` may have them. */
const CONNECTION_HEADERS = /^(connection|keep-alive|proxy-connection|transfer-encoding|upgrade)$/;

interface Http2Request {
  readonly stream: ApiStream;
  readonly headers: ApiHeaders;
  readonly remoteAddress: string;
}

/** A stream has more objects than a request of HTTP/1. */
const STREAM_BYTES = REQUEST_BYTES * 1.5;

/** Never rejects. */
export async function exchangeHttp2(
  request: Http2Request,
  serve: Serve,
  memory: RequestMemory,
  clock: Clock,
): Promise<void> {
  const { stream } = request;
  const gone = new AbortController();
  const giveWay = (): void => {
    share.release();
    gone.abort(new Error('client disconnected'));
    outgoing.refuse(clock);
  };
  const share = memory.share(request.remoteAddress, () => {
    // A write may still take effect, which 429 would deny.
    if (raw.method !== 'GET') stream.destroy(noMemory());
    giveWay();
  });
  stream.once('close', share.release);
  const held = new Held(share);
  const raw = toRawRequest(request, held, gone.signal, serve.closing);
  const outgoing = new Http2Outgoing(stream, raw);
  if (!held.add(STREAM_BYTES + headBytes(lengthOf(raw.headers)))) return giveWay();
  const disconnected = (): void => {
    if (!outgoing.isSent) gone.abort(new Error('client disconnected'));
  };
  stream.once('aborted', disconnected).once('close', disconnected);
  const { expect = '100-continue' } = raw.headers;
  const answered =
    expect.toLowerCase() === '100-continue'
      ? await serve.answer(raw)
      : textAnswer(417, 'Expect: only 100-continue is supported');
  if (gone.signal.aborted && answered.chunks === undefined) return;
  try {
    await respond(answered, outgoing, serve.closing);
  } catch (error) {
    if (!gone.signal.aborted) serve.failed(raw, error);
    stream.destroy(new Error('the response is incomplete', { cause: error }));
  }
  // Discards the unread rest of the request.
  stream.resume();
}

function lengthOf(headers: RawRequest['headers']): number {
  let length = 0;
  for (const name in headers) length += name.length + (headers[name]?.length ?? 0);
  return length;
}

/** The memory of one request. */
class Held {
  readonly share: MemoryShare;
  #bytes = 0;

  constructor(share: MemoryShare) {
    this.share = share;
  }

  /** Returns whether there is room. */
  add(bytes: number): boolean {
    if (!this.share.hold(this.#bytes + bytes)) return false;
    this.#bytes += bytes;
    return true;
  }
}

class Http2Outgoing implements Outgoing {
  readonly acceptsGzip: boolean;
  /** Whether a complete response has been written. */
  isSent = false;
  #hasBegun = false;
  readonly #stream: ApiStream;

  constructor(stream: ApiStream, { headers }: RawRequest) {
    this.acceptsGzip = isGzipAccepted(headers['accept-encoding']);
    this.#stream = stream;
  }

  send(answer: HttpAnswer, body: string | Uint8Array, packing: Packing): void {
    this.isSent = true;
    this.#sendHead(answer, packing, { 'content-length': String(byteLength(body)) });
    // The response to a HEAD has ended with its headers.
    if (this.#stream.writable) this.#stream.end(body);
  }

  open(answer: HttpAnswer, packing: Packing) {
    this.#sendHead(answer, packing, {});
    return this.#stream;
  }

  /** Ends the stream for lack of memory, without waiting for the client to read or to close. */
  refuse(clock: Clock): void {
    const stream = this.#stream;
    if (this.#hasBegun || stream.closed || stream.destroyed) {
      stream.destroy(noMemory());
      return;
    }
    this.#hasBegun = true;
    // The text is in a header: a client can hold back a body, and with it the stream, for ever.
    const head = { ':status': '429', 'retry-after': '1', 'x-consul-reason': NO_MEMORY.trim() };
    stream.respond(head, { endStream: true });
    // Node 26 sends a reset before headers that still wait, and then drops them.
    clock.setTimeout(() => stream.close(), 0);
    stream.resume();
  }

  /** Not needed: the stream closes when the client disconnects. */
  onClientEnd(): void {}

  #sendHead({ status, headers }: HttpAnswer, packing: Packing, more: Record<string, string>): void {
    if (this.#stream.closed || this.#stream.destroyed) return;
    this.#hasBegun = true;
    const head: Record<string, string> = { ':status': String(status) };
    for (const [name, value] of Object.entries(headers)) {
      const lower = name.toLowerCase();
      if (!CONNECTION_HEADERS.test(lower)) head[lower] = value;
    }
    if (packing === 'gzip') head['content-encoding'] = 'gzip';
    this.#stream.respond(Object.assign(head, more));
  }
}

function toRawRequest(
  { stream, headers: received, remoteAddress }: Http2Request,
  held: Held,
  signal: AbortSignal,
  closing: AbortSignal,
): RawRequest {
  const headers: Record<string, string | undefined> = {};
  for (const [name, value] of Object.entries(received)) {
    headers[name] = typeof value === 'object' ? value.join(', ') : value;
  }
  const length = headers['content-length'];
  const contentLength = length === undefined ? null : Number(length);
  let expected = headers['expect'] !== undefined;
  const goOn = (): void => {
    if (expected && stream.writable) stream.additionalHeaders({ ':status': '100' });
    expected = false;
  };
  const hold = (bytes: number): void => {
    if (!held.add(bytes)) throw noMemory();
  };
  let body: Promise<Buffer> | null = null;
  return {
    method: headers[':method'] ?? '',
    target: headers[':path'] ?? '',
    headers,
    remoteAddress,
    signal,
    closing,
    contentLength,
    hold,
    noteToken: held.share.noteToken,
    body: (limit) => {
      const bytesMax = limit?.bytesMax ?? JSON_BYTES_MAX;
      if (contentLength !== null && contentLength > bytesMax) {
        return Promise.reject(tooLarge(contentLength, limit));
      }
      goOn();
      body ??= readBody(stream, held, signal, limit).then((whole) => {
        hold(bodyBytes(whole, limit));
        return whole;
      });
      return body;
    },
    chunks: async function* () {
      goOn();
      // Leaving the iterator early must not close the stream: the response is still to be sent.
      yield* stream.iterator({ destroyOnReturn: false }) as AsyncIterable<Uint8Array>;
      signal.throwIfAborted();
    },
  };
}

/**
 * Uses events: for a small request, an async iterator costs more than everything else. A stream
 * that is reset may end like a complete one; only `gone` shows that its body is cut off.
 */
function readBody(
  stream: ApiStream,
  held: Held,
  gone: AbortSignal,
  limit: BodyLimit | undefined,
): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    gone.throwIfAborted();
    const chunks = new KeptPieces();
    let size = 0;
    let counted = 0;
    const takeAll = (): readonly Buffer[] => {
      held.add(-counted);
      counted = 0;
      return chunks.take();
    };
    const fail = (error: Error): void => {
      stream.off('data', take).pause();
      takeAll();
      reject(error);
    };
    const take = (chunk: Buffer): void => {
      size += chunk.length;
      chunks.push(chunk);
      if (size > (limit?.bytesMax ?? JSON_BYTES_MAX)) fail(tooLarge(null, limit));
      else if (held.add(chunks.bytes - counted)) counted = chunks.bytes;
      else fail(noMemory());
    };
    gone.addEventListener('abort', () => fail(gone.reason as Error), { once: true });
    stream.on('data', take);
    stream.once('end', () => resolve(Buffer.concat(takeAll())));
  });
}
