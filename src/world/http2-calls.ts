/** What HTTP/2 has in common in the real and in the simulated world. */

import type { Http2Answer, Http2Client, Http2Headers } from './world.ts';

/** Limit of open requests per connection of `Network.http2Server`. */
export const HTTP2_STREAMS_MAX = 65_536;

/** Interval of a server's keepalive pings, and the time that the peer has to answer one. */
export const HTTP2_KEEPALIVE_MS = 30_000;

/** Size limit of a response that is collected; a streamed one has no limit. */
const BODY_BYTES_MAX = 1024 * 1024;

export function collectedAnswer(
  client: Pick<Http2Client, 'open'>,
  headers: Http2Headers,
  body: Uint8Array,
): Promise<Http2Answer> {
  return new Promise((resolve, reject) => {
    const chunks: Uint8Array[] = [];
    let size = 0;
    let answer: Http2Headers = {};
    const call = client.open(headers, body, {
      headers: (received) => {
        answer = { ...answer, ...received };
      },
      data: (chunk) => {
        size += chunk.length;
        if (size <= BODY_BYTES_MAX) chunks.push(chunk);
        else call.cancel();
      },
      ended: (trailers, error) => {
        if (error !== undefined) reject(error);
        else resolve({ headers: { ...answer, ...trailers }, body: Buffer.concat(chunks) });
      },
    });
  });
}
