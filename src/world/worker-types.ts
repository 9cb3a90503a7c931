/**
 * Further cores for traffic with TLS. A TLS connection cannot move to another process, so it must
 * begin in a worker. The process that owns the worker still takes every decision: it gets the result
 * of the handshake, and a stream that it can join with another. The bytes then stay in the worker.
 */

import type { ByteStream, TlsClientOptions, TlsServerOptions } from './stream-types.ts';

export interface HostCores {
  /** The cores that this process and its children may use. */
  readonly available: number;
  /** The memory of the host, or the limit of the container if that is lower. */
  readonly memoryBytes: number;
  /** The value of `MOBIUS_TRAFFIC_CORES`, or ''. */
  readonly wanted: string;
}

export interface Workers {
  /** The worker whose turn it is, if the joins of this process have overloaded it lately. */
  spare(): Worker | undefined;
  /** The same worker for the same number, unless that is this process or cannot take `stream`. */
  numbered(number: number, stream: ByteStream): Worker | undefined;
}

/** The handshakes are those of `Network`. Their streams must have been opened for `join`. */
export interface Worker {
  tlsClient(stream: ByteStream, options: TlsClientOptions): Promise<ByteStream>;
  tlsServer(stream: ByteStream, options: TlsServerOptions): Promise<ByteStream>;
  startLane(listener: LaneListener): Lane;
}

/** Carries many streams over one TLS connection at a time. `src/wire/tunnel/lane.ts` implements it. */
export interface Lane {
  /** Goes on over this connection, which must be one of the lane's own worker. */
  attach(connection: ByteStream, side: 'dialer' | 'acceptor'): void;
  /** Closes the connection. The streams wait for the next one. */
  detach(): void;
  open(visited: readonly string[]): ByteStream | Error;
  /** Reports `idle` if the lane has no stream. */
  askIdle(): void;
  /** Resets all streams. The listener is not called again. */
  close(reason: string): void;
}

/** `lost`: the connection is silent or closed. `failed`: the worker has ended, with all streams. */
export type LaneChange = 'heard' | 'lost' | 'idle' | 'failed';

export interface LaneListener {
  opened(stream: ByteStream, visited: readonly string[]): void;
  changed(change: LaneChange): void;
}
