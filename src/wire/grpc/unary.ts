/** Makes a gRPC call with one request and one response. */

import type { Http2Client, Http2Headers } from '../../world/world.ts';
import { framed, MessageReader } from './frames.ts';
import { GrpcError, statusOf } from './status.ts';

export function callHeaders(path: string, more: Http2Headers = {}): Http2Headers {
  const type = { 'content-type': 'application/grpc', te: 'trailers' };
  return { ':method': 'POST', ':path': path, ...type, ...more };
}

export interface UnaryAnswer {
  readonly headers: Http2Headers;
  readonly message: Uint8Array;
}

/** Rejects with a `GrpcError`. Closing the client ends the call. */
export function unaryCall(
  client: Pick<Http2Client, 'open'>,
  headers: Http2Headers,
  request: Uint8Array,
  answerBytesMax: number,
): Promise<UnaryAnswer> {
  return new Promise((resolve, reject) => {
    const reader = new MessageReader(answerBytesMax);
    let head: Http2Headers = {};
    let message: Uint8Array | undefined;
    const call = client.open(headers, framed(request), {
      headers: (received) => {
        head = received;
      },
      data: (chunk) => {
        try {
          message ??= reader.feed(chunk)[0];
        } catch (error) {
          reject(error);
          call.cancel();
        }
      },
      ended: (trailers, error) => {
        const failure = failureOf({ ...head, ...trailers }, error);
        if (failure === null && message !== undefined) resolve({ headers: head, message });
        else reject(failure ?? new GrpcError('Internal', 'the response has no message'));
      },
    });
  });
}

/** `null` for a call that has ended with the status `OK`. */
export function failureOf(headers: Http2Headers, cause: Error | undefined): GrpcError | null {
  const status = statusOf(headers);
  if (status !== null) return status.code === 'OK' ? null : new GrpcError(status.code, status.text);
  return new GrpcError('Unavailable', cause?.message ?? 'the connection was closed', { cause });
}
