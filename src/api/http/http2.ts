/** One request over HTTP/2 and its answer. */

import type { ApiHeaders, ApiStream } from '../../world/api-sockets.ts';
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
import type { RawRequest } from './serve.ts';

/** HTTP/2 forbids them (RFC 9113, 8.2.2), but `http_config.response_headers` may have them. */
const CONNECTION_HEADERS = /^(connection|keep-alive|proxy-connection|transfer-encoding|upgrade)$/;

interface Http2Request {
  readonly stream: ApiStream;
  readonly headers: ApiHeaders;
  readonly remoteAddress: string;
}

/** Never rejects. */
export async function exchangeHttp2(request: Http2Request, serve: Serve): Promise<void> {
  const { stream } = request;
  const gone = new AbortController();
  const raw = toRawRequest(request, gone.signal, serve.closing);
  const outgoing = new Http2Outgoing(stream, raw);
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

class Http2Outgoing implements Outgoing {
  readonly acceptsGzip: boolean;
  /** Whether a complete response has been written. */
  isSent = false;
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

  /** Not needed: the stream closes when the client disconnects. */
  onClientEnd(): void {}

  #sendHead({ status, headers }: HttpAnswer, packing: Packing, more: Record<string, string>): void {
    if (this.#stream.closed || this.#stream.destroyed) return;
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
  let body: Promise<Buffer> | null = null;
  return {
    method: headers[':method'] ?? '',
    target: headers[':path'] ?? '',
    headers,
    remoteAddress,
    signal,
    closing,
    contentLength,
    body: (limit) => {
      const bytesMax = limit?.bytesMax ?? JSON_BYTES_MAX;
      if (contentLength !== null && contentLength > bytesMax) {
        return Promise.reject(tooLarge(contentLength, limit));
      }
      goOn();
      body ??= readBody(stream, signal, bytesMax, limit);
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
  gone: AbortSignal,
  bytesMax: number,
  limit: BodyLimit | undefined,
): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    gone.throwIfAborted();
    gone.addEventListener('abort', () => reject(gone.reason as Error), { once: true });
    const chunks: Buffer[] = [];
    let size = 0;
    const take = (chunk: Buffer): void => {
      size += chunk.length;
      if (size <= bytesMax) {
        chunks.push(chunk);
        return;
      }
      stream.off('data', take).pause();
      chunks.length = 0;
      reject(tooLarge(null, limit));
    };
    stream.on('data', take);
    stream.once('end', () => resolve(Buffer.concat(chunks)));
  });
}
