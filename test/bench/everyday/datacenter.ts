/** Three servers and a client agent of one program, with ACLs, HTTPS and TLS between agents. */

import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createSecureContext, type SecureContext } from 'node:tls';
import { fileURLToPath } from 'node:url';
import {
  BUNDLE,
  killProgram,
  NETWORK,
  type Program,
  pause,
  startCommand,
  temporaryFolder,
  until,
} from '../../interop/program.ts';
import { HTTPS_PORT } from '../reads/connection.ts';
import { fill, MANAGEMENT_TOKEN } from './mix.ts';

const SERVERS = [1, 2, 3];
const CLIENT = 4;
const BARE = 5;
const BARE_SCRIPT = fileURLToPath(new URL('bare.cjs', import.meta.url));
const START_LIMIT_MS = 60_000;
/** Stale reads. Only a follower reports a time since its last contact to the leader. */
const PROBES = 10;
const PROBE_PAUSE_MS = 5;

export class Datacenter {
  readonly title: string;
  readonly trust: SecureContext;
  readonly #command: readonly [string, ...string[]];
  readonly #subnet: number;
  readonly #settings: object;
  readonly #folder = temporaryFolder();
  readonly #running = new Map<string, Program>();

  /** `settings` are added to the configuration of each agent. */
  constructor(
    title: string,
    command: readonly [string, ...string[]],
    subnet: number,
    settings: object = {},
  ) {
    this.#settings = settings;
    this.title = title;
    this.#command = command;
    this.#subnet = subnet;
    for (const words of ['ca create', 'cert create -server', 'cert create -client']) {
      const args = [BUNDLE, 'tls', ...words.split(' ')];
      execFileSync(process.execPath, args, { cwd: this.#folder.path });
    }
    this.trust = createSecureContext({ ca: readFileSync(this.#file('consul-agent-ca.pem')) });
  }

  get client(): string {
    return this.#host(CLIENT);
  }

  get bare(): string {
    return this.#host(BARE);
  }

  /** The servers, and the client agent or what stands in for it. */
  pidsWith(client: string): readonly number[] {
    return [...this.#servers, client].map((host) => this.pidOf(host));
  }

  dataDirOf(host: string): string {
    return this.#file(`data-${host.split('.').at(-1)}`);
  }

  pidOf(host: string): number {
    return this.#running.get(host)?.child.pid ?? 0;
  }

  /** `writeData` fills the store; by default with the data of the everyday mix. */
  async start(writeData = fill): Promise<void> {
    for (const server of SERVERS) this.#run(server);
    for (const host of this.#servers) await this.#ready(host);
    const leader = await this.leader();
    await writeData(async (path, body) => {
      const answer = await ask(leader, path, JSON.stringify(body));
      const text = await answer.text();
      if (!answer.ok) throw new Error(`${this.title} has answered ${path} with ${text}`);
    });
    await this.restartClient();
  }

  /** Resolves as soon as the new client agent reaches a server. */
  async restartClient(): Promise<void> {
    await this.#kill(this.client);
    this.#run(CLIENT);
    await this.#ready(this.client);
  }

  /** Starts the bare program, which forwards to a follower. */
  async restartBare(): Promise<void> {
    await this.#kill(this.bare);
    const args = [BARE_SCRIPT, this.bare, await this.follower(), this.#folder.path];
    const program = startCommand(process.execPath, args);
    this.#running.set(this.bare, program);
    await until('the bare program', START_LIMIT_MS, () => program.lines.includes('ready'));
  }

  async leader(): Promise<string> {
    const answer = await ask(this.#host(1), '/v1/status/leader');
    return String(await answer.json()).replace(/:\d+$/, '');
  }

  async follower(): Promise<string> {
    const leader = await this.leader();
    return this.#servers.find((host) => host !== leader) ?? '';
  }

  /** A client agent selects its server at random, and the leader saves it one hop. */
  async clientAsksFollower(): Promise<boolean> {
    for (let probe = 0; probe < PROBES; probe++) {
      const answer = await ask(this.client, '/v1/kv/none?stale');
      await answer.text();
      if (Number(answer.headers.get('X-Consul-LastContact')) > 0) return true;
      await pause(PROBE_PAUSE_MS);
    }
    return false;
  }

  async end(): Promise<void> {
    await Promise.all([...this.#running.values()].map(killProgram));
    this.#folder.remove();
  }

  get #servers(): readonly string[] {
    return SERVERS.map((server) => this.#host(server));
  }

  #host(agent: number): string {
    return `${NETWORK}.${this.#subnet}.${agent}`;
  }

  #file(name: string): string {
    return join(this.#folder.path, name);
  }

  async #kill(host: string): Promise<void> {
    const program = this.#running.get(host);
    if (program !== undefined) await killProgram(program);
  }

  async #ready(host: string): Promise<void> {
    const answers = async (): Promise<boolean> => {
      const answer = await ask(host, '/v1/acl/token/self').catch(() => null);
      await answer?.text();
      return answer?.ok === true;
    };
    await until(`an answer of ${this.title}`, START_LIMIT_MS, answers).catch((cause: unknown) => {
      throw new Error(this.#running.get(host)?.lines.slice(-10).join('\n'), { cause });
    });
  }

  #run(agent: number): void {
    const host = this.#host(agent);
    const server = agent !== CLIENT;
    const own = `dc1-${server ? 'server' : 'client'}-consul-0`;
    const tokens = {
      agent: MANAGEMENT_TOKEN,
      ...(server && { initial_management: MANAGEMENT_TOKEN }),
    };
    const config = {
      ...this.#settings,
      ...(server && { server, bootstrap_expect: SERVERS.length }),
      node_name: `agent-${agent}`,
      data_dir: this.#file(`data-${agent}`),
      bind_addr: host,
      client_addr: host,
      retry_join: this.#servers,
      retry_interval: '1s',
      log_level: 'warn',
      disable_update_check: true,
      ports: { https: HTTPS_PORT },
      acl: { enabled: true, default_policy: 'deny', tokens },
      tls: {
        defaults: {
          ca_file: this.#file('consul-agent-ca.pem'),
          cert_file: this.#file(`${own}.pem`),
          key_file: this.#file(`${own}-key.pem`),
          verify_outgoing: true,
        },
        internal_rpc: { verify_incoming: true, verify_server_hostname: true },
      },
    };
    const path = this.#file(`${agent}.json`);
    writeFileSync(path, JSON.stringify(config));
    const [program, ...args] = this.#command;
    this.#running.set(host, startCommand(program, [...args, 'agent', '-config-file', path]));
  }
}

function ask(host: string, path: string, put?: string): Promise<Response> {
  return fetch(`http://${host}:8500${path}`, {
    headers: { 'X-Consul-Token': MANAGEMENT_TOKEN },
    ...(put !== undefined && { method: 'PUT', body: put }),
  });
}
