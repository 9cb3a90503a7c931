// One server with a steady writer, for tests of side jobs that hang. Its API is a unix socket, which
// the test reaches in whatever namespaces the server runs.

import { request } from 'node:http';
import { join } from 'node:path';
import { expect } from 'vitest';
import { KeyWriter } from './key-writer.ts';
import { BUNDLE, NETWORK, pause, until } from './program.ts';
import { agentCommand, LONE_SERVER } from './real-agent.ts';

export const LIMIT_MS = 60_000;
const WRITE_PACE_MS = 20;

export class SteadyServer {
  /** The command line that starts it. */
  readonly words: readonly string[];
  /** The path of its API. */
  readonly socket: string;
  readonly #writer = new KeyWriter({
    prefix: 'steady',
    write: async (key, value) => {
      await pause(WRITE_PACE_MS);
      return (await this.call('PUT', `kv/${key}`, value).catch(() => '')).trim() === 'true';
    },
  });
  #term = '';

  constructor(folder: string, settings: object = {}) {
    this.socket = join(folder, 'api');
    const own = {
      ...LONE_SERVER,
      client_addr: '127.0.0.1',
      addresses: { http: `unix://${this.socket}` },
      ports: { dns: -1, grpc: -1, grpc_tls: -1 },
      performance: { raft_multiplier: 1, leave_drain_time: '1ms' },
    };
    const place = { node: 'steady', address: `${NETWORK}.53.1`, dataDir: join(folder, 'data') };
    this.words = agentCommand({ ...place, settings: { ...own, ...settings } });
  }

  /** The command line of a command that calls this server. */
  command(...words: readonly string[]): readonly string[] {
    return ['env', `CONSUL_HTTP_ADDR=unix://${this.socket}`, process.execPath, BUNDLE, ...words];
  }

  /** Resolves with the body of the answer. `path` is below `/v1/`. */
  call(method: string, path: string, body = ''): Promise<string> {
    const signal = AbortSignal.timeout(LIMIT_MS);
    const options = { socketPath: this.socket, method, path: `/v1/${path}`, signal, agent: false };
    return new Promise((resolve, reject) => {
      request(options, (answer) => {
        answer.toArray().then((chunks) => resolve(Buffer.concat(chunks).toString()), reject);
      })
        .on('error', reject)
        .end(body);
    });
  }

  async beginWrites(): Promise<void> {
    const writes = async () => (await this.call('PUT', 'kv/first').catch(String)).trim() === 'true';
    await until('the first write', LIMIT_MS, writes);
    this.#term = await this.#currentTerm();
    this.#writer.begin();
  }

  /** Waits for ten more writes. None may have failed, and no election may have happened. */
  async expectSteady(): Promise<void> {
    const { acknowledged } = this.#writer;
    const goal = acknowledged.size + 10;
    await until('further writes', LIMIT_MS, () => acknowledged.size >= goal);
    expect([this.#writer.refused, await this.#currentTerm()]).toEqual([0, this.#term]);
  }

  get longestGapMs(): number {
    return Math.round(this.#writer.longestGapMs);
  }

  endWrites(): Promise<void> {
    return this.#writer.end();
  }

  async #currentTerm(): Promise<string> {
    const { term } = JSON.parse(await this.call('GET', 'agent/self')).Stats.raft;
    expect(term).toMatch(/^\d+$/);
    return term;
  }
}
