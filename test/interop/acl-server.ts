// One server with ACLs and default policy `deny`, a process of mobius or of a real Consul.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Maker } from './mixed-datacenter.ts';
import { killProgram, NETWORK, type Program, until } from './program.ts';
import { realAgent } from './real-agent.ts';

const START_LIMIT_MS = 60_000;
const REPEATED = /reset index: (\d+)/;

export interface Answer {
  readonly status: number;
  readonly text: string;
}

export interface AclServerOptions {
  readonly maker: Maker;
  /** Path of the real Consul. */
  readonly consul: string;
  /** Third byte of the address. */
  readonly subnet: number;
  readonly folder: string;
  /** Additional settings. */
  readonly more?: Readonly<Record<string, unknown>>;
  /** Additional flags. */
  readonly args?: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
}

export class AclServer {
  readonly maker: Maker;
  readonly address: string;
  readonly program: Program;
  readonly #data: string;

  private constructor(options: AclServerOptions) {
    const { maker, consul, subnet, folder, more = {}, args = [], env } = options;
    this.maker = maker;
    this.address = `${NETWORK}.${subnet}.1`;
    this.#data = join(folder, `${maker}-${subnet}`);
    const settings = {
      server: true,
      bootstrap: true,
      connect: { enabled: true },
      ports: { dns: -1, grpc: -1, serf_wan: -1 },
      performance: { raft_multiplier: 1 },
      acl: { enabled: true, default_policy: 'deny' },
      ...more,
    };
    const place = { node: 'server1', address: this.address, dataDir: this.#data };
    const setup = { ...place, consul: maker === 'consul' ? consul : null, settings };
    this.program = realAgent(setup, args, env);
  }

  /** Resolves when the server enforces ACLs. */
  static async start(options: AclServerOptions): Promise<AclServer> {
    const server = new AclServer(options);
    await until(`ACLs of ${options.maker}`, START_LIMIT_MS, async () => {
      const { text } = await server.ask('GET', '/v1/acl/policies').catch(NO_ANSWER);
      return text.startsWith('Permission denied');
    }).catch(async (cause: Error) => {
      await server.stop();
      throw new Error([cause.message, ...server.program.lines.slice(-20)].join('\n'), { cause });
    });
    return server;
  }

  async ask(method: string, path: string, token = '', body?: object): Promise<Answer> {
    const response = await fetch(`http://${this.address}:8500${path}`, {
      method,
      headers: { 'X-Consul-Token': token },
      ...(body !== undefined && { body: JSON.stringify(body) }),
    });
    return { status: response.status, text: await response.text() };
  }

  /** Resolves when the leader has registered its own node and issued the first root certificate. */
  async complete(root: string): Promise<void> {
    await until(`a complete server of ${this.maker}`, START_LIMIT_MS, async () => {
      const checks = await this.ask('GET', '/v1/health/node/server1', root);
      const roots = await this.ask('GET', '/v1/connect/ca/roots', root);
      return checks.text.includes('serfHealth') && roots.text.includes('BEGIN CERTIFICATE');
    });
  }

  /** Permits one more bootstrap, which operators need after the loss of the first token. */
  async permitBootstrap(): Promise<void> {
    let index = '';
    // The very first call succeeds. Only the next one returns the index.
    await until('a refused bootstrap', START_LIMIT_MS, async () => {
      index = REPEATED.exec((await this.ask('PUT', '/v1/acl/bootstrap')).text)?.[1] ?? '';
      return index !== '';
    });
    writeFileSync(join(this.#data, 'acl-bootstrap-reset'), index);
  }

  stop(): Promise<void> {
    return killProgram(this.program);
  }
}

const NO_ANSWER = (): Answer => ({ status: 0, text: '' });
