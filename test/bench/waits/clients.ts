/** Clients that send the same request at the same time, each on its own connection. */

import { once } from 'node:events';
import type { Socket } from 'node:net';
import { openConnection, requestText } from '../reads/connection.ts';
import type { Request } from '../reads/rows.ts';

/** Connections opened at the same time: a listener drops those beyond its backlog. */
const AT_ONCE = 100;

export class Clients {
  readonly #host: string;
  readonly #sockets: Socket[] = [];
  #answered = (): void => {};

  private constructor(host: string) {
    this.#host = host;
  }

  static async open(host: string, count: number): Promise<Clients> {
    const clients = new Clients(host);
    for (let left = count; left > 0; left -= AT_ONCE) {
      await Promise.all(Array.from({ length: Math.min(AT_ONCE, left) }, () => clients.#connect()));
    }
    return clients;
  }

  /** Resolves with the time at which the last response was complete. */
  ask(request: Request): Promise<number> {
    const text = requestText(request, this.#host);
    let left = this.#sockets.length;
    return new Promise((resolve) => {
      this.#answered = () => {
        left -= 1;
        if (left === 0) resolve(performance.now());
      };
      for (const socket of this.#sockets) socket.write(text);
    });
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  async #connect(): Promise<void> {
    const socket = openConnection(this.#host, () => this.#answered());
    socket.once('end', () => socket.destroy(new Error('closed by the server')));
    this.#sockets.push(socket);
    await once(socket, 'connect');
  }
}
