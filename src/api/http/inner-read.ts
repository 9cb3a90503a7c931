/**
 * A read of another route that a handler makes for its client. It takes the same way as a request
 * of that client, with its token and under the settings of its listener.
 */

import { textOf } from '../../base/errors/text.ts';
import type { HttpContext } from './context.ts';
import { badRequest, type HttpAnswer, HttpError, type HttpRequest, isJson } from './message.ts';
import { requestToken } from './options.ts';
import { RouteTable } from './router.ts';
import { serveRequest } from './serve.ts';
import type { ReadFailure } from './watch/protocol.ts';

/** A longer answer is refused, because it is held in memory as a whole. */
const ANSWER_BYTES_MAX = 64 * 1024 * 1024;

/** Never rejects. `target` is a path with its query. */
export type InnerRead = (target: string, signal: AbortSignal) => Promise<HttpAnswer>;

/** The table of all routes, which is complete only after the routes that use it are made. */
export type AllRoutes = () => RouteTable<HttpContext>;

/** Refused before their handlers run, which would begin the work for a body that is no JSON. */
const NO_JSON = ['/v1/snapshot', '/v1/agent/monitor', '/v1/agent/metrics/stream'];

/** Makes the `InnerRead` of a request. */
export function innerReads(all: AllRoutes): (http: HttpRequest, context: HttpContext) => InnerRead {
  let table: RouteTable<HttpContext> | undefined;
  return (http, context) => {
    table ??= readableRoutes(all());
    const routes = table;
    const { guards, remoteAddress, closing } = http;
    const headers = { 'x-consul-token': requestToken(http) };
    const options = {
      aclDefaultPolicy: 'deny',
      // One request can make hundreds of reads, so each waits for a turn of its own.
      world: { clock: context.clock },
      hasOwnTurns: context.acls?.hasOwnTurns,
      ...(guards !== undefined && { guards }),
    } as const;
    return async (target, signal) => {
      const raw = { method: 'GET', target, headers, remoteAddress, signal, closing, ...NO_BODY };
      return serveRequest(raw, routes, context, options);
    };
  };
}

const NO_BODY: Pick<HttpRequest, 'contentLength' | 'body' | 'chunks'> = {
  contentLength: 0,
  body: async () => Buffer.alloc(0),
  chunks: async function* () {},
};

function readableRoutes({ routes }: RouteTable<HttpContext>): RouteTable<HttpContext> {
  const handler = () => Promise.reject(badRequest(NOT_JSON));
  return new RouteTable(
    routes
      .filter(({ path }) => path.startsWith('/v1/'))
      .map((route) => (NO_JSON.includes(route.path) ? { ...route, handler } : route)),
  );
}

const NOT_JSON = 'this route does not answer with JSON: read it directly';

/** `null` for an answer with JSON. */
export function failureOf(answer: HttpAnswer): ReadFailure | null {
  if (answer.status === 200) return isJson(answer) ? null : { Status: 400, Message: NOT_JSON };
  const location = answer.headers['Location'];
  const text = location === undefined ? Buffer.from(answer.body ?? '').toString() : '';
  const otherwise = location === undefined ? `status ${answer.status}` : `moved to ${location}`;
  return { Status: answer.status, Message: text || otherwise };
}

/** The whole body. Rejects with an HttpError (413) if it is too long. */
export async function bodyOf({ chunks, body }: HttpAnswer, signal: AbortSignal): Promise<Buffer> {
  if (chunks === undefined) return Buffer.isBuffer(body) ? body : Buffer.from(body ?? '');
  const read: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    signal.throwIfAborted();
    bytes += chunk.length;
    if (bytes > ANSWER_BYTES_MAX) {
      const text = `the answer has more than ${ANSWER_BYTES_MAX} bytes: ask for a part of it`;
      throw new HttpError(413, text);
    }
    read.push(chunk);
  }
  return Buffer.concat(read, bytes);
}

/** The failure for an error while a body was read. */
export function failureFrom(error: unknown): ReadFailure {
  return { Status: error instanceof HttpError ? error.status : 500, Message: textOf(error) };
}
