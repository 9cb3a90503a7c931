/**
 * The connections of the HTTP API at one address: a port or a unix socket, in clear text or with
 * TLS, which also offers HTTP/2. `Serve` answers their requests.
 */

import { wakeQueue } from '../../state/store/wake-turns.ts';
import { unmapped } from '../../world/addresses.ts';
import type { ApiAcceptor, ApiSession } from '../../world/api-sockets.ts';
import { findFairQueue } from '../../world/queue/fair-queue.ts';
import type { ApiListenOptions, Clock, Endpoint, World } from '../../world/world.ts';
import { ClientConnections, type ConnectionLimits, STREAMS_MAX } from './client-connections.ts';
import type { Serve } from './exchange.ts';
import { Http1Connection } from './http1/connection.ts';
import { RequestBatch } from './http1/request-batch.ts';
import { intervalOf, type Timeouts } from './http1/time-limits.ts';
import { exchangeHttp2 } from './http2.ts';
import { dropIdle, Http2Activity } from './idle-connections.ts';
import { REQUEST_BYTES, type RequestMemory } from './request-memory.ts';

interface ServerOptions extends Pick<ApiListenOptions, 'at' | 'tls'>, ConnectionLimits {
  readonly world: Pick<World, 'clock' | 'network'>;
  /** Larger header blocks are answered with 431. */
  readonly headerBytesMax: number;
  readonly timeoutsMs: Timeouts;
  readonly memory: RequestMemory;
}

export interface OpenServer {
  /** For a unix socket, the address is `unix://` with its path. */
  readonly endpoint: Endpoint;
  /** Stops accepting connections, closes idle ones, and resolves when the others have ended. */
  drain(): Promise<void>;
  /** Stops listening and drops all connections. */
  close(): Promise<void>;
}

/** Rejects when the address cannot be used (`EADDRINUSE`, `EADDRNOTAVAIL`, `EACCES`). */
export async function openServer(options: ServerOptions, serve: Serve): Promise<OpenServer> {
  const { at, tls, world, memory } = options;
  const { clock } = world;
  const clients = new ClientConnections(options, clock);
  const connections = new Set<Http1Connection>();
  const sessions = new Map<ApiSession, Http2Activity>();
  const settings = {
    headerBytesMax: options.headerBytesMax,
    memory,
    dateLine: createDateLine(clock),
    clock,
    inTurn: (run: () => void) => wakeQueue(clock).inTurn(run),
    queue: findFairQueue(clock),
    batch: new RequestBatch((run) => clock.setTimeout(run, 0)),
  };
  const acceptor: ApiAcceptor = {
    connected: (socket) => clients.count(socket),
    http1: (socket) => {
      if (!clients.admitHttp1(socket)) return;
      const connection = new Http1Connection(socket, serve, settings);
      connections.add(connection);
      socket.once('close', () => connections.delete(connection));
    },
    http2: (socket, session) => {
      const activity = new Http2Activity(socket, clock);
      sessions.set(session, activity);
      socket.once('close', () => sessions.delete(session));
      const remoteAddress = unmapped(socket.remoteAddress ?? '');
      const share = memory.share(remoteAddress, () => socket.destroy());
      socket.once('close', share.release);
      if (!share.hold(REQUEST_BYTES)) socket.destroy();
      const admit = clients.streamGuard(socket, session);
      return (stream, headers) => {
        // `close` reports the end of a stream, whatever the reason.
        stream.on('error', () => {});
        activity.began(stream);
        if (!admit(stream)) return;
        void exchangeHttp2({ stream, headers, remoteAddress }, serve, memory, clock);
      };
    },
    dropIdle: (count) => dropIdle([...connections, ...sessions.values()], count, clock.monotonic()),
  };
  const listener = await world.network.listenApi({ at, tls, streamsMax: STREAMS_MAX }, acceptor);
  const intervalMs = intervalOf(options.timeoutsMs);
  const enforceTimeouts = (): void => {
    for (const connection of connections) connection.enforce(options.timeoutsMs, intervalMs);
    timer = clock.setTimeout(enforceTimeouts, intervalMs);
  };
  let timer = clock.setTimeout(enforceTimeouts, intervalMs);
  /** Resolves once all connections are gone. */
  const closed = (): Promise<void> => {
    clock.clearTimeout(timer);
    return listener.close();
  };
  return {
    endpoint: listener.endpoint,
    drain: () => {
      const gone = closed();
      for (const connection of connections) connection.closeIdle();
      for (const session of sessions.keys()) session.close();
      return gone;
    },
    close: () => {
      const gone = closed();
      clients.dropAll();
      return gone;
    },
  };
}

/** The `Date` header, renewed each second. */
function createDateLine(clock: Clock): () => string {
  let second = 0;
  let line = '';
  return () => {
    const nowMs = clock.now();
    const now = Math.trunc(nowMs / 1000);
    if (now !== second) {
      second = now;
      line = `Date: ${new Date(nowMs).toUTCString()}\r\n`;
    }
    return line;
  };
}
