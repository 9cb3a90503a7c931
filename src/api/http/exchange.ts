/**
 * What HTTP/1 and HTTP/2 have in common: limits of request bodies, and how a response is sent at
 * the pace of the client.
 */

import type { Writable } from 'node:stream';
import { constants, createGzip } from 'node:zlib';
import { gzipped } from '../../wire/gzip.ts';
import { after } from '../../world/maybe-promise.ts';
import { WritePace } from '../../world/write-pace.ts';
import { GZIP_LEVEL, isWorthPacking, PackedBodies } from './gzip-bodies.ts';
import {
  type AnswerStream,
  type BodyLimit,
  type HttpAnswer,
  HttpError,
  isJson,
} from './message.ts';
import type { RawRequest } from './serve.ts';

/**
 * Limit for bodies that have none of their own. These are JSON: services, config entries, queries.
 * Larger ones would block other requests while they are parsed, written to the Raft log and sent in
 * responses.
 */
export const JSON_BYTES_MAX = 4 * 1024 * 1024;
/** zlib takes a quarter of a megabyte for each long response. Further ones are sent uncompressed. */
export const PACKED_RESPONSES_MAX = 128;
/** Bytes of a stream that may wait for a slow client; further pieces are dropped. */
const STREAM_BYTES_MAX = 1024 * 1024;

/** An error with Consul's text, which includes the length when it is known. */
export function tooLarge(length: number | null, limit?: BodyLimit): HttpError {
  const size = length === null ? '' : `(${length} bytes)`;
  const bytesMax = limit?.bytesMax ?? JSON_BYTES_MAX;
  const text = `Request body${size} too large, max size: ${bytesMax} bytes`;
  if (limit === undefined) return new HttpError(413, text);
  const manual = `https://www.consul.io/docs/agent/options.html#${limit.setting}`;
  return new HttpError(413, `${text}. See ${manual}.`);
}

/** What a connection calls for each request. */
export interface Serve {
  /** Never throws or rejects: errors become responses. */
  readonly answer: (request: RawRequest) => HttpAnswer | Promise<HttpAnswer>;
  /** Aborted when the server is about to close. */
  readonly closing: AbortSignal;
  /** Called when a response that has begun cannot be completed. */
  readonly failed: (request: RawRequest, error: unknown) => void;
}

/** Sends one response to a client. */
export interface Outgoing {
  readonly acceptsGzip: boolean;
  /** Sends a response with a complete body: text, or bytes that may be compressed. */
  send(answer: HttpAnswer, body: string | Uint8Array, packing: Packing): void;
  /** Sends the head of a response. The returned stream takes its body. */
  open(answer: HttpAnswer, packing: Packing): Writable;
  /** Calls `gone` when the client ends its side, if that means that it has disconnected. */
  onClientEnd(gone: () => void): void;
}

export type Packing = 'plain' | 'gzip';

const packedBodies = new PackedBodies();
/** The long responses that are being compressed. */
let packedResponses = 0;

/**
 * Sends a response. A short one is sent before this returns. For others the promise resolves when
 * everything has been written, and rejects with the error of the body's source.
 */
export function respond(
  answer: HttpAnswer,
  outgoing: Outgoing,
  closing: AbortSignal,
): Promise<void> | undefined {
  if (answer.chunks !== undefined) return sendChunks(answer, answer.chunks, outgoing);
  if (answer.stream !== undefined) {
    sendOn(answer, answer.stream, outgoing, closing);
    return undefined;
  }
  const body = answer.body ?? '';
  if (answer.isCompressed || !outgoing.acceptsGzip || !isWorthPacking(body) || isPacked(answer)) {
    outgoing.send(answer, body, answer.isCompressed ? 'gzip' : 'plain');
    return undefined;
  }
  return after(packedBodies.pack(body), (packed) => void outgoing.send(answer, packed, 'gzip'));
}

function isPacked(answer: HttpAnswer): boolean {
  return answer.headers['Content-Encoding'] !== undefined;
}

export function byteLength(body: string | Uint8Array): number {
  return typeof body === 'string' ? Buffer.byteLength(body) : body.length;
}

async function sendChunks(
  answer: HttpAnswer,
  chunks: AsyncIterable<Uint8Array>,
  outgoing: Outgoing,
): Promise<void> {
  const mayPack = isJson(answer) && outgoing.acceptsGzip && packedResponses < PACKED_RESPONSES_MAX;
  const packing = mayPack ? 'gzip' : 'plain';
  const body = outgoing.open(answer, packing);
  if (answer.clientEnded !== undefined) outgoing.onClientEnd(answer.clientEnded);
  const pace = new WritePace();
  body.on('drain', () => pace.drained());
  body.once('close', () => pace.end());
  if (mayPack) packedResponses += 1;
  try {
    for await (const chunk of packing === 'gzip' ? gzipped(chunks, GZIP_LEVEL) : chunks) {
      // The client has disconnected.
      if (body.destroyed) return;
      if (!body.write(chunk)) await pace.room();
    }
    body.end();
  } catch (error) {
    // The response is cut off, so that a partial body does not look complete.
    body.destroy(new Error('the response is incomplete', { cause: error }));
    throw error;
  } finally {
    if (mayPack) packedResponses -= 1;
  }
}

/** Sends each piece of a stream at once, until the client disconnects or the server closes. */
function sendOn(
  answer: HttpAnswer,
  stream: AnswerStream,
  outgoing: Outgoing,
  closing: AbortSignal,
): void {
  const packed = outgoing.acceptsGzip ? createGzip({ flush: constants.Z_SYNC_FLUSH }) : null;
  const body = outgoing.open(answer, packed === null ? 'plain' : 'gzip');
  packed?.pipe(body);
  const target = packed ?? body;
  const finish = (): void => {
    target.end();
  };
  const end = stream((text) => {
    if (target.writableEnded) return;
    if (body.writableLength + target.writableLength < STREAM_BYTES_MAX) target.write(text);
  }, finish);
  if (closing.aborted) finish();
  else closing.addEventListener('abort', finish, { once: true });
  // While there is nothing to send, writes cannot show that the client has disconnected.
  outgoing.onClientEnd(finish);
  body.once('close', () => {
    closing.removeEventListener('abort', finish);
    end();
    packed?.destroy();
  });
}
