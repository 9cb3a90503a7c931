// A client that writes keys without a pause over one connection, which it keeps open.

import { Agent, request } from 'node:http';
import { KeyWriter } from './key-writer.ts';
import { pause, until } from './program.ts';

const LIMIT_MS = 90_000;
const END_LIMIT_MS = 5_000;
const WRITE_PACE_MS = 20;
/** Together more than a segment of raft's log, which has 16 MiB. */
const LARGE_WRITES = 36;
const LARGE_VALUE = 'x'.repeat(500_000);

export class SteadyWriter {
  readonly keys = new KeyWriter({
    prefix: 'steady',
    write: (key, value) => pause(WRITE_PACE_MS).then(() => this.#put(key, value)),
  });
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 1 });
  readonly #address: string;
  readonly #token: string;

  /** Begins at once, at port 8500 of `address`. */
  constructor(address: string, token = '') {
    this.#address = address;
    this.#token = token;
    this.keys.begin();
  }

  /** Resolves when several more writes have been acknowledged. */
  goesOn(): Promise<void> {
    const { acknowledged } = this.keys;
    const wanted = acknowledged.size + 5;
    return until('five more writes', LIMIT_MS, () => acknowledged.size >= wanted);
  }

  /** Makes raft open a new file for its log. Rejects if a write fails. */
  async fillSegment(): Promise<void> {
    for (let count = 0; count < LARGE_WRITES; count++) {
      if (!(await this.#put('large', LARGE_VALUE))) throw new Error(`large write ${count} failed`);
    }
  }

  async end(): Promise<void> {
    const ended = this.keys.end();
    await Promise.race([ended, pause(END_LIMIT_MS)]);
    this.#agent.destroy();
  }

  #put(key: string, value: string): Promise<boolean> {
    return new Promise((resolve) => {
      const headers = { 'X-Consul-Token': this.#token };
      const options = { method: 'PUT', agent: this.#agent, headers, timeout: LIMIT_MS };
      const sent = request(`http://${this.#address}:8500/v1/kv/${key}`, options, (answer) => {
        answer.resume().on('close', () => resolve(answer.statusCode === 200));
      });
      sent.on('timeout', () => sent.destroy()).on('error', () => resolve(false));
      sent.end(value);
    });
  }
}
