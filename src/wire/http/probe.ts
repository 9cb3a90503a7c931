/**
 * Sends one HTTP/1.1 request over a stream, for health checks and Vault: no keep-alive, limited
 * response size.
 */

import type { ByteStream } from '../../world/world.ts';
import { AnswerStream } from './answer-stream.ts';
import type { HeaderField } from './hpack.ts';

export interface ProbeRequest {
  readonly method: string;
  /** Path with query. */
  readonly target: string;
  /** `host[:port]`, unless a header overrides it. */
  readonly host: string;
  readonly header: Readonly<Record<string, readonly string[]>>;
  readonly body: string;
}

export interface ProbeAnswer {
  readonly status: number;
  /** `200 OK` */
  readonly statusText: string;
  readonly location: string | null;
  readonly retryAfter: string | null;
  /** The end of the body, limited to the requested number of bytes. */
  readonly body: Buffer;
}

export const HEAD_BYTES_MAX = 1024 * 1024;
/** The headers of a request that sets none of them itself. */
const DEFAULT_HEADERS = {
  'User-Agent': 'Consul Health Check',
  Accept: 'text/plain, text/*, */*',
} as const;
/** The rest of a longer body is not read. */
export const BODY_BYTES_MAX = 1024 * 1024;
/** Strict servers refuse these methods without a length, even of 0 (RFC 9110, 8.6). */
const WITH_CONTENT = ['POST', 'PUT', 'PATCH'];
const SWITCHING_PROTOCOLS = 101;

/**
 * Rejects if the stream ends before the response headers do, or if the response is not HTTP. Once
 * they are there the status counts, however the stream ends.
 */
export async function probeHttp(
  stream: ByteStream,
  request: ProbeRequest,
  bodyBytesMax: number,
): Promise<ProbeAnswer> {
  const answer = new AnswerStream(stream);
  try {
    stream.write(Buffer.from(requestText(request)));
    let head = await answer.head(HEAD_BYTES_MAX);
    while (isInterim(head.status)) head = await answer.head(HEAD_BYTES_MAX);
    const hasBody = request.method !== 'HEAD' && head.status !== SWITCHING_PROTOCOLS;
    const body = Buffer.concat(hasBody ? await readWhatArrives(answer.body(head)) : []);
    return {
      status: head.status,
      statusText: head.statusText,
      location: head.headers.get('location') ?? null,
      retryAfter: head.headers.get('retry-after') ?? null,
      body: body.subarray(Math.max(body.length - bodyBytesMax, 0)),
    };
  } finally {
    stream.destroy();
  }
}

function isInterim(status: number): boolean {
  return status >= 100 && status < 200 && status !== SWITCHING_PROTOCOLS;
}

async function readWhatArrives(body: AsyncIterable<Buffer>): Promise<readonly Buffer[]> {
  const parts: Buffer[] = [];
  let bytes = 0;
  try {
    for await (const part of body) {
      parts.push(part);
      bytes += part.length;
      if (bytes >= BODY_BYTES_MAX) break;
    }
  } catch {
    // The status counts also if the body breaks off. A caller that parses the body reports that.
  }
  return parts;
}

export function requestText(request: ProbeRequest): string {
  const fields = requestFields(request).map(([name, value]) => `${name}: ${value}\r\n`);
  return `${request.method} ${request.target} HTTP/1.1\r\n${fields.join('')}\r\n${request.body}`;
}

/** The headers of a request, for both versions of HTTP. */
export function requestFields({
  method,
  host,
  header,
  body,
}: ProbeRequest): readonly HeaderField[] {
  const given = new Set(Object.keys(header).map((name) => name.toLowerCase()));
  const hasLength = body !== '' || WITH_CONTENT.includes(method);
  const usual = {
    Host: host,
    ...DEFAULT_HEADERS,
    Connection: 'close',
    ...(hasLength && { 'Content-Length': String(Buffer.byteLength(body)) }),
  };
  return [
    ...Object.entries(usual).filter(([name]) => !given.has(name.toLowerCase())),
    ...Object.entries(header).flatMap(([name, values]) =>
      values.map((value) => [name, value.replace(/[\r\n]+/g, ' ').trim()] as const),
    ),
  ];
}
