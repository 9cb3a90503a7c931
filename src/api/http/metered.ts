/** Counts the requests to a server's HTTP API for `mobius top`. */

import type { LoadMeter, MeteredCall } from '../../world/load/meter.ts';
import type { HttpAnswer } from './message.ts';
import { requestToken } from './options.ts';
import { NO_QUERY, parseQuery } from './query.ts';

export interface Metering {
  readonly meter: LoadMeter;
  /** The token of requests that carry none. */
  defaultToken(): string;
}

interface Sent {
  readonly method: string;
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly remoteAddress: string;
  readonly contentLength: number | null;
}

const WRITES = ['PUT', 'POST', 'DELETE'];
const BLOCKS = /(?:^|&)(?:index=0*[1-9]|hash=[^&])/;

/** Returns the token of a request whose parameters have not been parsed yet; empty if it has none. */
export function readSentToken(headers: Sent['headers'], search: string): string {
  const query = (search.includes('token=') && parseQuery(search)) || NO_QUERY;
  return requestToken({ query, headers });
}

/** `route` is the path of the route, which has no name of a key or service. */
export function beginMetered(
  { meter, defaultToken }: Metering,
  { method, headers, remoteAddress, contentLength }: Sent,
  route: string,
  search: string,
): MeteredCall {
  const token = readSentToken(headers, search) || defaultToken();
  // The operation of a read is the path alone, since a joined text would be hashed each time.
  const operation =
    method === 'GET' ? route : `${WRITES.includes(method) ? method : 'OTHER'} ${route}`;
  return meter.begin(token, remoteAddress, operation, contentLength ?? 0);
}

/** For a request whose handler has returned without the response. */
export function pauseMetered(call: MeteredCall, search: string): void {
  call.pause();
  if (BLOCKS.test(search)) call.wait();
}

/** Bytes are counted before compression, and those of a text as its characters. */
export function endMetered(call: MeteredCall, answer: HttpAnswer): HttpAnswer {
  call.end(answer.body?.length ?? 0);
  if (answer.chunks === undefined) return answer;
  const kind = answer.clientEnded === undefined ? 'list' : 'stream';
  return { ...answer, chunks: call.sending(answer.chunks, kind) };
}
