/** Requests and responses of the HTTP API, independent of sockets. */

import type { HttpGuards } from './guards.ts';
import type { Query } from './query.ts';
import type { RequestTrace } from './request-trace.ts';

/** A body of this size can take much time and memory to decode, although it is within all limits. */
export const LARGE_BODY_BYTES = 128 * 1024;

/** How large a body may be. */
export interface BodyLimit {
  readonly bytesMax: number;
  /** The setting for this limit, as named in Consul's manual. */
  readonly setting: 'kv_max_value_size' | 'txn_max_req_len';
}

export interface HttpRequest {
  readonly method: string;
  /** Decoded path. */
  readonly path: string;
  /** The path with its escapes, in which each slash divides two segments. */
  readonly sentPath?: string;
  readonly query: Query;
  /** Names in lower case; repeated headers joined by `, `. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  /** Peer address without port. */
  readonly remoteAddress: string;
  /** Aborted when the client disconnects, which ends blocking queries. */
  readonly signal: AbortSignal;
  /**
   * Calls `gone` when the client disconnects, at once if it has. Returns a function that cancels
   * this. It costs less than a listener of `signal`, which is used where this is absent.
   */
  onDisconnect?(gone: () => void): () => void;
  /**
   * Counts memory that the handler keeps besides head and body, until the response ends. Throws an
   * HttpError (429) if there is no room. Absent for reads that a handler makes itself.
   */
  hold?(bytes: number): void;
  /** Aborted when the server is about to close: blocking queries then return the current state. */
  readonly closing: AbortSignal;
  /** Settings of the listener. They also apply to the reads that a handler makes for its client. */
  readonly guards?: HttpGuards | undefined;
  /** Set by the audit stream before the request is served. */
  trace?: RequestTrace | undefined;
  /** Length of the body by its header; `null` when it is chunked or unknown. */
  readonly contentLength: number | null;
  /**
   * Reads the whole body. Rejects with an HttpError (413) when it is too large; if the length is
   * known, before any byte is read. Without `limit`, the limit for JSON applies.
   */
  body(limit?: BodyLimit): Promise<Buffer>;
  /**
   * Reads a body of any size in chunks, instead of `body`. Rejects when the client disconnects
   * before the end. Unread data is discarded.
   */
  chunks(): AsyncIterable<Uint8Array>;
}

/**
 * Sends pieces as they come; pieces that a slow client cannot take are dropped. `finish` completes
 * the response. Returns a function that ends the stream.
 */
export type AnswerStream = (send: (text: string) => void, finish: () => void) => () => void;

export interface HttpAnswer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  /** Text, bytes, or nothing. */
  readonly body: string | Uint8Array | null;
  /** Set if the client accepts gzip, and `body` has been compressed with it already. */
  readonly isCompressed?: true;
  /** A response that lasts until the client disconnects; it has no `body`. */
  readonly stream?: AnswerStream;
  /** A body that is generated while it is sent, at the client's pace. JSON may be compressed. */
  readonly chunks?: AsyncIterable<Uint8Array>;
  /** An estimate of the memory that `chunks` take while they wait for a slow client. */
  readonly heldBytes?: number;
  /** For `chunks` without an end: called when the client ends its side of the connection. */
  readonly clientEnded?: () => void;
}

const JSON_TYPE = 'application/json';
const TEXT_TYPE = 'text/plain; charset=utf-8';

export function jsonAnswer(
  text: string | Uint8Array,
  headers: Readonly<Record<string, string>> = {},
  status = 200,
): HttpAnswer {
  return { status, headers: { 'Content-Type': JSON_TYPE, ...headers }, body: text };
}

/** Plain text. An empty one has no content type, because Go finds the type by the content. */
export function textAnswer(
  status: number,
  text: string,
  headers: Readonly<Record<string, string>> = {},
): HttpAnswer {
  if (text === '') return emptyAnswer(status, headers);
  return { status, headers: { 'Content-Type': TEXT_TYPE, ...headers }, body: text };
}

export function emptyAnswer(
  status = 200,
  headers: Readonly<Record<string, string>> = {},
): HttpAnswer {
  return { status, headers, body: null };
}

/** Whether an answer may be indented for `?pretty`. */
export function isJson(answer: HttpAnswer): boolean {
  return answer.headers['Content-Type'] === JSON_TYPE;
}

/** An error with a status; the message is the body. */
export class HttpError extends Error {
  override readonly name = 'HttpError';
  readonly status: number;
  /** Additional headers, e.g. the index headers of a query that already ran. */
  readonly headers: Readonly<Record<string, string>>;

  constructor(status: number, text: string, headers: Readonly<Record<string, string>> = {}) {
    super(text);
    this.status = status;
    this.headers = headers;
  }
}

/** 400 with the bare text, as in Consul's older handlers. */
export function badRequest(text: string): HttpError {
  return new HttpError(400, text);
}

/** 400 with the prefix of Consul's newer handlers. */
export function prefixedBadRequest(text: string): HttpError {
  return new HttpError(400, `Bad request: ${text}`);
}
