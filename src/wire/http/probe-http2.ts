/** Sends the one request of `probe.ts` over HTTP/2, to a server that has chosen that protocol. */

import { STATUS_CODES } from 'node:http';
import type { Http2Client, Http2Headers } from '../../world/world.ts';
import { BODY_BYTES_MAX, DEFAULT_HEADERS, type ProbeAnswer, type ProbeRequest } from './probe.ts';

/** Headers of one HTTP/1.1 connection, which HTTP/2 forbids (RFC 9113, 8.2.2). `Host` has a new name. */
const LEFT_OUT = [
  'connection',
  'keep-alive',
  'proxy-connection',
  'transfer-encoding',
  'upgrade',
  'host',
];

/** Closes the client. Once the response headers are there the status counts, however the rest ends. */
export function probeHttp2(
  client: Http2Client,
  request: ProbeRequest,
  bodyBytesMax: number,
): Promise<ProbeAnswer> {
  return new Promise<ProbeAnswer>((resolve, reject) => {
    let head: Http2Headers | undefined;
    const parts: Uint8Array[] = [];
    let bytes = 0;
    const finish = (error?: Error): void => {
      if (head === undefined) reject(error ?? new Error('unexpected end of the answer'));
      else
        resolve(answerOf(head, Buffer.concat(parts).subarray(Math.max(bytes - bodyBytesMax, 0))));
    };
    const call = client.open(headersOf(request), 'streamed', {
      headers: (received) => {
        head = received;
      },
      data: (chunk) => {
        parts.push(chunk);
        bytes += chunk.length;
        if (bytes >= BODY_BYTES_MAX) finish();
      },
      ended: (_, error) => finish(error),
    });
    if (request.body !== '') call.write(Buffer.from(request.body));
    call.end();
  }).finally(() => client.close());
}

function headersOf({ method, target, host, header, body }: ProbeRequest): Http2Headers {
  const given = Object.entries(header).map(([name, values]) => [name, values.join(', ')] as const);
  const all = new Map(
    [...Object.entries(DEFAULT_HEADERS), ...given].map(([name, value]) => [
      name.toLowerCase(),
      value.replace(/[\r\n]+/g, ' '),
    ]),
  );
  return {
    ...{ ':method': method, ':scheme': 'https', ':authority': all.get('host') ?? host },
    ':path': target,
    ...(body !== '' && { 'content-length': String(Buffer.byteLength(body)) }),
    ...Object.fromEntries([...all].filter(([name]) => !LEFT_OUT.includes(name))),
  };
}

function answerOf(head: Http2Headers, body: Buffer): ProbeAnswer {
  const status = Number(head[':status']);
  // HTTP/2 sends no words with the status. Go adds the usual ones, which operators search for.
  return {
    status,
    statusText: `${status} ${STATUS_CODES[status] ?? ''}`.trimEnd(),
    location: head['location'] ?? null,
    retryAfter: head['retry-after'] ?? null,
    body,
  };
}
