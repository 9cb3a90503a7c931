/** One request over HTTP/2 and its answer. */

import type { Http2ServerRequest, Http2ServerResponse } from 'node:http2';
import {
  byteLength,
  JSON_BYTES_MAX,
  type Outgoing,
  type Packing,
  respond,
  type Serve,
  tooLarge,
} from './exchange.ts';
import type { BodyLimit, HttpAnswer } from './message.ts';
import { isGzipAccepted } from './options.ts';
import type { RawRequest } from './serve.ts';

export async function exchangeHttp2(
  incoming: Http2ServerRequest,
  outgoing: Http2ServerResponse,
  { answer, closing, failed }: Serve,
): Promise<void> {
  const gone = new AbortController();
  outgoing.once('close', () => {
    if (!outgoing.writableFinished) gone.abort(new Error('client disconnected'));
  });
  incoming.on('error', () => gone.abort(new Error('client disconnected')));
  const raw = toRawRequest(incoming, outgoing, gone.signal, closing);
  const answered = await answer(raw);
  if (gone.signal.aborted && answered.chunks === undefined) return;
  try {
    await respond(answered, new Http2Outgoing(incoming, outgoing), closing);
  } catch (error) {
    if (!gone.signal.aborted) failed(raw, error);
  }
  // Discards the unread rest of the request.
  if (!incoming.complete) incoming.resume();
}

class Http2Outgoing implements Outgoing {
  readonly acceptsGzip: boolean;
  readonly #isHead: boolean;
  readonly #outgoing: Http2ServerResponse;

  constructor({ headers, method }: Http2ServerRequest, outgoing: Http2ServerResponse) {
    this.acceptsGzip = isGzipAccepted(headers['accept-encoding']);
    this.#isHead = method === 'HEAD';
    this.#outgoing = outgoing;
  }

  send(answer: HttpAnswer, body: string | Uint8Array, packing: Packing): void {
    this.#setHead(answer, packing);
    this.#outgoing.setHeader('Content-Length', byteLength(body));
    if (this.#isHead) this.#outgoing.end();
    else this.#outgoing.end(body);
  }

  open(answer: HttpAnswer, packing: Packing) {
    this.#setHead(answer, packing);
    this.#outgoing.writeHead(answer.status);
    return this.#outgoing.stream;
  }

  /** Not needed: the stream closes when the client disconnects. */
  onClientEnd(): void {}

  #setHead({ status, headers }: HttpAnswer, packing: Packing): void {
    this.#outgoing.statusCode = status;
    for (const [name, value] of Object.entries(headers)) this.#outgoing.setHeader(name, value);
    if (packing === 'gzip') this.#outgoing.setHeader('Content-Encoding', 'gzip');
  }
}

function toRawRequest(
  incoming: Http2ServerRequest,
  outgoing: Http2ServerResponse,
  signal: AbortSignal,
  closing: AbortSignal,
): RawRequest {
  const headers: Record<string, string | undefined> = {};
  for (const [name, value] of Object.entries(incoming.headers)) {
    headers[name] = Array.isArray(value) ? value.join(', ') : value;
  }
  const length = incoming.headers['content-length'];
  const contentLength = length === undefined ? null : Number(length);
  let expected = incoming.headers.expect !== undefined;
  const goOn = (): void => {
    if (expected) outgoing.writeContinue();
    expected = false;
  };
  let body: Promise<Buffer> | null = null;
  return {
    method: incoming.method,
    target: incoming.url,
    headers,
    remoteAddress: incoming.socket.remoteAddress ?? '',
    signal,
    closing,
    contentLength,
    body: (limit) => {
      const bytesMax = limit?.bytesMax ?? JSON_BYTES_MAX;
      if (contentLength !== null && contentLength > bytesMax) {
        return Promise.reject(tooLarge(contentLength, limit));
      }
      goOn();
      body ??= readBody(incoming, bytesMax, limit);
      return body;
    },
    chunks: () => {
      goOn();
      // Leaving the iterator early must not close the stream: the response is still to be sent.
      return incoming.iterator({ destroyOnReturn: false }) as AsyncIterable<Uint8Array>;
    },
  };
}

/** Uses events: for a small request, an async iterator costs more than everything else. */
function readBody(
  incoming: Http2ServerRequest,
  bytesMax: number,
  limit: BodyLimit | undefined,
): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const gone = (): void => {
      if (!incoming.readableEnded) reject(new Error('client disconnected'));
    };
    if (incoming.destroyed) gone();
    const chunks: Buffer[] = [];
    let size = 0;
    const take = (chunk: Buffer): void => {
      size += chunk.length;
      if (size <= bytesMax) {
        chunks.push(chunk);
        return;
      }
      incoming.off('data', take).pause();
      reject(tooLarge(null, limit));
    };
    incoming.on('data', take);
    incoming.once('end', () => resolve(Buffer.concat(chunks, size)));
    incoming.once('error', reject);
    incoming.once('close', gone);
  });
}
