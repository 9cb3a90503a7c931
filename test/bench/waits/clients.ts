/** Many clients that watch one key, each on its own connection. */

import { connect, type Socket } from 'node:net';

/** Connections opened at the same time: a listener drops those beyond its backlog. */
const AT_ONCE = 100;

export class Watchers {
  readonly #sockets: readonly Socket[];
  readonly #path: string;

  private constructor(sockets: readonly Socket[], path: string) {
    this.#sockets = sockets;
    this.#path = path;
  }

  static async open(host: string, path: string, count: number): Promise<Watchers> {
    const sockets: Socket[] = [];
    while (sockets.length < count) {
      const length = Math.min(AT_ONCE, count - sockets.length);
      sockets.push(...(await Promise.all(Array.from({ length }, () => connected(host)))));
    }
    return new Watchers(sockets, path);
  }

  /** Sends all blocking queries with `index`; returns the milliseconds until each response. */
  wait(index: number): { readonly answered: Promise<readonly number[]> } {
    const request = `GET ${this.#path}?index=${index}&wait=60s HTTP/1.1\r\nHost: x\r\n\r\n`;
    const answered = Promise.all(
      this.#sockets.map(
        (socket) =>
          new Promise<number>((resolve, reject) => {
            socket.once('data', () => resolve(performance.now()));
            socket.once('close', () => reject(new Error('a watcher was cut off')));
            socket.write(request);
          }),
      ),
    );
    return { answered };
  }

  close(): void {
    for (const socket of this.#sockets) socket.removeAllListeners('close').destroy();
  }
}

function connected(host: string): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect(8500, host, () => resolve(socket));
    socket.setNoDelay(true).setMaxListeners(0).once('error', reject);
  });
}
