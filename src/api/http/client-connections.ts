/** The connections of a server, and how many each client address has. */

import type { Socket } from 'node:net';

const TOO_MANY =
  'Your IP is issuing too many concurrent connections, please rate limit your calls\n';
const REFUSAL =
  'HTTP/1.1 429 Too Many Requests\r\nContent-Type: text/plain\r\n' +
  `Content-Length: ${TOO_MANY.length}\r\nConnection: close\r\n\r\n${TOO_MANY}`;

export interface ConnectionLimits {
  /** Connections from one address; 0 is no limit. */
  readonly connectionsPerClientMax: () => number;
  /** Set for TLS: a refused client is then disconnected without an HTTP response. */
  readonly tls?: unknown;
}

export class ClientConnections {
  readonly #limits: ConnectionLimits;
  readonly #counts = new Map<string, number>();
  readonly #sockets = new Set<Socket>();

  constructor(limits: ConnectionLimits) {
    this.#limits = limits;
  }

  /** Counts a new connection; returns `false` when it is refused. */
  admit(socket: Socket): boolean {
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    // Clients of a unix socket have no address, and are not limited.
    const address = socket.remoteAddress;
    if (address === undefined) return true;
    const count = (this.#counts.get(address) ?? 0) + 1;
    this.#counts.set(address, count);
    socket.once('close', () => {
      const left = (this.#counts.get(address) ?? 1) - 1;
      if (left > 0) this.#counts.set(address, left);
      else this.#counts.delete(address);
    });
    const max = this.#limits.connectionsPerClientMax();
    if (max <= 0 || count <= max) return true;
    if (this.#limits.tls === undefined) {
      // Unread bytes would reset the connection before the client gets the refusal.
      socket.on('error', () => {}).resume();
      socket.end(REFUSAL);
    }
    socket.destroySoon();
    return false;
  }

  dropAll(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}
