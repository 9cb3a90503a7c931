/** Clients that follow blocking queries, each on its own connection. They discard the bodies. */

import { Agent, get } from 'node:http';

export class Watchers {
  readonly #agent = new Agent({ keepAlive: true, maxFreeSockets: Infinity });
  #answers = 0;
  #waiting: { readonly answers: number; resolve(): void; reject(error: Error): void } | undefined;
  #failure: Error | undefined;

  /** Each path must have a query. Each watcher is answered once at its start. */
  constructor(host: string, paths: readonly string[]) {
    for (const path of paths) this.#follow(host, path, '0');
  }

  /** Resolves when there have been so many answers in all. One caller at a time. */
  answered(answers: number): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting = { answers, resolve, reject };
      this.#tell();
    });
  }

  close(): void {
    this.#waiting = undefined;
    this.#failure ??= new Error('closed');
    this.#agent.destroy();
  }

  #follow(host: string, path: string, index: string): void {
    const failed = (error: Error): void => {
      this.#failure ??= error;
      this.#tell();
    };
    const options = { host, port: 8500, path: `${path}&index=${index}`, agent: this.#agent };
    get(options, (answer) => {
      if (answer.statusCode !== 200) failed(new Error(`${path}: ${answer.statusCode}`));
      answer.on('error', failed).resume();
      answer.on('end', () => {
        const next = String(answer.headers['x-consul-index']);
        if (next !== index) this.#answers += 1;
        if (this.#failure === undefined) this.#follow(host, path, next);
        this.#tell();
      });
    }).on('error', failed);
  }

  #tell(): void {
    if (this.#waiting === undefined) return;
    if (this.#failure !== undefined) this.#waiting.reject(this.#failure);
    else if (this.#answers >= this.#waiting.answers) this.#waiting.resolve();
  }
}
