/** The connections of a server, and how many connections and HTTP/2 requests each address has. */

import { unmapped } from '../../world/addresses.ts';
import type { ApiSession, ApiSocket, ApiStream } from '../../world/api-sockets.ts';
import type { Clock } from '../../world/world.ts';

/** Open requests of one HTTP/2 connection, as in Go's server. */
export const STREAMS_MAX = 250;
/**
 * An address may have this many HTTP/2 requests open for each connection that it is allowed: 10,000
 * by default. With `STREAMS_MAX` alone, one client could make the agent hold 50,000.
 */
export const STREAMS_PER_ALLOWED_CONNECTION = 50;
/** Refused connections that wait for their 429 at once. With TLS, each costs a handshake. */
export const REFUSALS_MAX = 32;
/** Time in which a refused connection can get its 429. */
const REFUSAL_MS = 2_000;

const SETTING = 'limits.http_max_conns_per_client';
/** Consul's text. */
const TOO_MANY =
  'Your IP is issuing too many concurrent connections, please rate limit your calls\n';
const REFUSAL =
  'HTTP/1.1 429 Too Many Requests\r\nContent-Type: text/plain\r\n' +
  `Content-Length: ${TOO_MANY.length}\r\nConnection: close\r\n\r\n${TOO_MANY}`;

export interface ConnectionLimits {
  /** Connections from one address; 0 is no limit. Called for each connection. */
  readonly connectionsPerClientMax: () => number;
  readonly refused: (address: string, why: string) => void;
}

export class ClientConnections {
  readonly #limits: ConnectionLimits;
  readonly #clock: Clock;
  readonly #connections = new Counts();
  readonly #streams = new Counts();
  readonly #sockets = new Set<ApiSocket>();
  /** Connections above the limit, by address and port: TLS hands out other sockets for them. */
  readonly #refused = new Set<string>();

  constructor(limits: ConnectionLimits, clock: Clock) {
    this.#limits = limits;
    this.#clock = clock;
  }

  /** Counts a new connection. One above the limit is closed soon. */
  count(socket: ApiSocket): void {
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    // Clients of a unix socket have no address, and are not limited.
    if (socket.remoteAddress === undefined) return;
    const address = unmapped(socket.remoteAddress);
    const max = this.#limits.connectionsPerClientMax();
    if (this.#connections.admit(address, socket, max)) return;
    this.#limits.refused(address, `it has ${max} connections open already; ${SETTING} allows more`);
    if (this.#refused.size >= REFUSALS_MAX) {
      socket.destroy();
      return;
    }
    const client = clientOf(socket);
    this.#refused.add(client);
    const timer = this.#clock.setTimeout(() => socket.destroy(), REFUSAL_MS);
    socket.once('close', () => {
      this.#clock.clearTimeout(timer);
      this.#refused.delete(client);
    });
  }

  /** Returns `false` for a connection above the limit, and answers it. */
  admitHttp1(socket: ApiSocket): boolean {
    if (!this.#isRefused(socket)) return true;
    // Unread bytes would reset the connection before the client gets the refusal.
    socket.on('error', () => {}).resume();
    socket.end(REFUSAL);
    socket.destroySoon();
    return false;
  }

  /** A function that returns `false` for each request above a limit, and answers it. */
  streamGuard(socket: ApiSocket, session: ApiSession): (stream: ApiStream) => boolean {
    if (this.#isRefused(socket)) {
      return (stream) => {
        refuse(stream, TOO_MANY);
        session.close();
        return false;
      };
    }
    const address = unmapped(socket.remoteAddress ?? '');
    return (stream) => {
      const max = this.#limits.connectionsPerClientMax() * STREAMS_PER_ALLOWED_CONNECTION;
      if (this.#streams.admit(address, stream, max)) return true;
      const why = `has ${max} HTTP/2 requests open already; ${SETTING} allows more`;
      this.#limits.refused(address, `it ${why}`);
      refuse(stream, `Your IP ${why}\n`);
      return false;
    };
  }

  dropAll(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  #isRefused(socket: ApiSocket): boolean {
    return this.#refused.size > 0 && this.#refused.has(clientOf(socket));
  }
}

function clientOf({ remoteAddress, remotePort }: ApiSocket): string {
  return `${remoteAddress} ${remotePort}`;
}

function refuse(stream: ApiStream, text: string): void {
  if (stream.closed || stream.destroyed) return;
  stream.respond({ ':status': '429', 'content-type': 'text/plain' });
  // The response to a HEAD has ended with its headers.
  if (stream.writable) stream.end(text);
  stream.resume();
}

/** How many things each address has open. */
class Counts {
  readonly #counts = new Map<string, number>();

  /** Counts `open` until it closes, unless the address has `max` already; 0 is no limit. */
  admit(address: string, open: ApiSocket | ApiStream, max: number): boolean {
    const count = this.#counts.get(address) ?? 0;
    if (max > 0 && count >= max) return false;
    this.#counts.set(address, count + 1);
    open.once('close', () => {
      const left = (this.#counts.get(address) ?? 1) - 1;
      if (left > 0) this.#counts.set(address, left);
      else this.#counts.delete(address);
    });
    return true;
  }
}
