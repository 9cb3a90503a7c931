// One datacenter of servers and client agents, each a process of mobius or of a real Consul.

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createCa, createCertificate, type Issued } from '../../src/wire/tls/pki/certificate.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import { AUTHORIZATION, introToken } from './intro-tokens.ts';
import { NETWORK, pause, temporaryFolder, until } from './program.ts';
import { agentCommand, type Command } from './real-agent.ts';

export type Maker = 'mobius' | 'consul';
export type Role = 'server' | 'client';

const DATACENTER = 'dc1';
const LAN_PORT = 8301;
const READY_LIMIT_MS = 60_000;
const LEAVE_LIMIT_MS = 30_000;
const ANSWER_LIMIT_MS = 30_000;
const CERTIFICATE_DAYS = 30;
const ALIVE = 1;

export interface Outcome {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

export interface Answer {
  readonly status: number;
  readonly text: string;
  readonly headers: Headers;
}

export interface Request {
  readonly method?: string;
  readonly body?: string | object;
}

export interface MixedOptions {
  /** Path of the real Consul. */
  readonly consul: string;
  /** Third byte of all addresses: it separates two datacenters of one run. */
  readonly subnet: number;
  readonly servers: readonly Maker[];
  readonly clients: readonly Maker[];
  /**
   * `closed`: gossip keys, and mutual TLS for all agents. `given`: the same, but clients start
   * without a certificate and get theirs from the servers: the first one by `auto_encrypt`, the
   * others by `auto_config`, with the gossip key and the addresses of the servers.
   */
  readonly security: 'open' | 'closed' | 'given';
  /** Additional settings of the clients, which replace those with the same names. */
  readonly clientSettings?: Readonly<Record<string, unknown>>;
}

/** An agent that can be stopped and restarted with the same disk. */
export class Agent {
  readonly name: string;
  readonly maker: Maker;
  readonly role: Role;
  readonly address: string;
  /** All its output, of all runs. */
  readonly lines: string[] = [];
  readonly #command: Command;
  readonly #consul: string;
  #child: ChildProcess | null = null;
  #ended: Promise<void> = Promise.resolve();

  constructor(
    facts: Pick<Agent, 'name' | 'maker' | 'role' | 'address'> & {
      readonly consul: string;
      readonly command: Command;
    },
  ) {
    this.name = facts.name;
    this.maker = facts.maker;
    this.role = facts.role;
    this.address = facts.address;
    this.#consul = facts.consul;
    this.#command = facts.command;
  }

  get http(): string {
    return `http://${this.address}:8500`;
  }

  get running(): boolean {
    return this.#child !== null && this.#child.exitCode === null && this.#child.signalCode === null;
  }

  start(): void {
    if (this.running) throw new Error(`${this.name} runs already`);
    const [program, ...args] = this.#command;
    const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] });
    this.#child = child;
    running.add(child);
    for (const stream of [child.stdout, child.stderr]) collectLines(stream, this.lines);
    this.#ended = new Promise((resolve) =>
      child.once('close', () => {
        running.delete(child);
        resolve();
      }),
    );
  }

  async end(signal: 'SIGINT' | 'SIGTERM' | 'SIGKILL'): Promise<void> {
    this.#child?.kill(signal);
    await this.ended();
  }

  /** Resolves when the process has ended; on a timeout it kills the process and logs that. */
  async ended(): Promise<void> {
    const late = pause(LEAVE_LIMIT_MS).then(() => 'late' as const);
    if ((await Promise.race([this.#ended, late])) === undefined) return;
    this.#child?.kill('SIGKILL');
    throw new Error(`${this.name} did not end by itself:\n${this.lines.slice(-20).join('\n')}`);
  }

  /** Calls its API; returns status 0 when the connection breaks. */
  async ask(path: string, { method = 'GET', body }: Request = {}): Promise<Answer> {
    try {
      const answer = await fetch(`${this.http}${path}`, {
        method,
        signal: AbortSignal.timeout(ANSWER_LIMIT_MS),
        ...(body === undefined
          ? {}
          : { body: typeof body === 'string' ? body : JSON.stringify(body) }),
      });
      return { status: answer.status, text: await answer.text(), headers: answer.headers };
    } catch (error) {
      return { status: 0, text: String(error), headers: new Headers() };
    }
  }

  put(path: string, body: string | object = ''): Promise<Answer> {
    return this.ask(path, { method: 'PUT', body });
  }

  /** The JSON of a successful response. */
  async json<T>(path: string): Promise<T> {
    const { status, text } = await this.ask(path);
    if (status !== 200) throw new Error(`${this.name} ${path}: ${status} ${text}`);
    return JSON.parse(text) as T;
  }

  /** Runs the real command line against its API. */
  consul(...args: readonly string[]): Promise<Outcome> {
    return new Promise((resolve) => {
      const env = { ...process.env, CONSUL_HTTP_ADDR: this.http };
      const options = { env, encoding: 'utf8' as const, timeout: ANSWER_LIMIT_MS };
      execFile(this.#consul, [...args], options, (error, out, err) => {
        const code = typeof error?.code === 'number' ? error.code : error === null ? 0 : -1;
        resolve({ code, out, err });
      });
    });
  }

  /** Returns the output of the command; rejects when it failed. */
  async succeed(...args: readonly string[]): Promise<string> {
    const { code, out, err } = await this.consul(...args);
    if (code !== 0)
      throw new Error(`consul ${args.join(' ')} at ${this.name}: ${code} ${out}${err}`);
    return out;
  }
}

const running = new Set<ChildProcess>();
process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

export class MixedDatacenter {
  readonly servers: readonly Agent[];
  readonly clients: readonly Agent[];
  readonly folder: string;
  readonly consul: string;
  /** The gossip key; `null` without encryption. */
  readonly encrypt: string | null;
  readonly #options: MixedOptions;
  readonly #ca: Issued | null;
  readonly #temporary = temporaryFolder();

  private constructor(options: MixedOptions) {
    this.#options = options;
    this.folder = this.#temporary.path;
    this.consul = options.consul;
    const closed = options.security !== 'open';
    this.encrypt = closed ? randomBytes(32).toString('base64') : null;
    this.#ca = closed ? createCa({ days: CERTIFICATE_DAYS }, making()) : null;
    if (this.#ca !== null) writeFileSync(join(this.folder, 'ca.pem'), this.#ca.certPem);
    this.servers = options.servers.map((maker, at) => this.#agent(maker, 'server', at + 1));
    this.clients = options.clients.map((maker, at) => this.#agent(maker, 'client', at + 1));
  }

  /** Starts all agents; resolves when all see each other, and the catalog has all clients. */
  static async start(options: MixedOptions): Promise<MixedDatacenter> {
    const datacenter = new MixedDatacenter(options);
    for (const agent of datacenter.agents) agent.start();
    await datacenter.healthy().catch(async (error) => {
      await datacenter.stop();
      throw error;
    });
    return datacenter;
  }

  get agents(): readonly Agent[] {
    return [...this.servers, ...this.clients];
  }

  /** Conditions that do not hold yet: all alive everywhere, one leader, all nodes registered. */
  async missing(): Promise<readonly string[]> {
    const missing: string[] = [];
    const all = this.agents.map(({ name }) => name).toSorted();
    await Promise.all(
      this.agents.map(async (agent) => {
        const members = await list(agent, '/v1/agent/members');
        const alive = members.filter(({ Status }) => Status === ALIVE).map(({ Name }) => Name);
        if (alive.toSorted().join() !== all.join()) missing.push(`${agent.name} sees ${alive}`);
        const leader = await agent.ask('/v1/status/leader');
        if (leader.status !== 200 || leader.text.length < 5) {
          missing.push(`${agent.name} knows no leader: ${leader.text}`);
        }
        const nodes = await list(agent, '/v1/catalog/nodes');
        const names = nodes.map(({ Node }) => Node).toSorted();
        if (names.join() !== all.join()) missing.push(`${agent.name} lists ${names}`);
        const health = await list(agent, '/v1/health/state/critical');
        const serf = health.filter(({ CheckID }) => CheckID === 'serfHealth');
        if (serf.length > 0) missing.push(`${agent.name} has ${serf.length} failed nodes`);
      }),
    );
    return missing;
  }

  async healthy(limitMs = READY_LIMIT_MS): Promise<void> {
    let missing: readonly string[] = [];
    await until('a healthy datacenter', limitMs, async () => {
      missing = await this.missing();
      return missing.length === 0;
    }).catch((error: Error) => {
      const last = this.agents.map(({ name, lines }) => `${name}: ${lines.slice(-8).join('\n  ')}`);
      throw new Error([error.message, ...missing, ...last].join('\n'));
    });
  }

  /** Waits for a leader and returns it. */
  async leader(): Promise<Agent> {
    let found: Agent | undefined;
    await until('a leader', READY_LIMIT_MS, async () => {
      for (const server of this.servers.filter((each) => each.running)) {
        const { status, text } = await server.ask('/v1/status/leader');
        const address = status === 200 ? String(JSON.parse(text)).split(':')[0] : '';
        found = this.servers.find((each) => each.running && each.address === address);
        if (found !== undefined) return true;
      }
      return false;
    });
    if (found === undefined) throw new Error('no leader');
    return found;
  }

  async stop(): Promise<void> {
    await Promise.all(this.agents.map((agent) => agent.end('SIGKILL')));
    this.#temporary.remove();
  }

  #agent(maker: Maker, role: Role, number: number): Agent {
    const { consul, subnet, servers } = this.#options;
    const name = `${role}${number}`;
    const address = `${NETWORK}.${subnet}.${role === 'server' ? number : 100 + number}`;
    const isSent = this.#options.security === 'given' && role === 'client' && number > 1;
    const settings = {
      datacenter: DATACENTER,
      ...(role === 'server' ? { server: true, bootstrap_expect: servers.length } : {}),
      ...(isSent ? {} : { retry_join: this.#servers.map((at) => `${at}:${LAN_PORT}`) }),
      retry_interval: '1s',
      enable_script_checks: true,
      connect: { enabled: true },
      log_level: 'info',
      performance: { ...timersOf(subnet), leave_drain_time: '1s' },
      ports: { dns: -1, grpc: -1, ...(role === 'server' ? {} : { serf_wan: -1 }) },
      ...(this.encrypt === null || isSent ? {} : { encrypt: this.encrypt }),
      ...this.#tls(name, role, number),
      ...(role === 'client' ? this.#options.clientSettings : {}),
    };
    const place = { node: name, address, dataDir: join(this.folder, name) };
    const command = agentCommand({
      ...place,
      consul: maker === 'consul' ? consul : null,
      settings,
    });
    return new Agent({ name, maker, role, address, consul, command });
  }

  get #servers(): readonly string[] {
    const { subnet, servers } = this.#options;
    return servers.map((_, at) => `${NETWORK}.${subnet}.${at + 1}`);
  }

  #tls(name: string, role: Role, number: number): Readonly<Record<string, unknown>> {
    if (this.#ca === null) return {};
    const given = this.#options.security === 'given';
    const common = {
      ca_file: join(this.folder, 'ca.pem'),
      verify_incoming: true,
      verify_outgoing: true,
      verify_server_hostname: true,
    };
    if (given && role === 'client') {
      if (number === 1) return { ...common, auto_encrypt: { tls: true } };
      const server_addresses = this.#servers;
      const auto_config = { enabled: true, intro_token: introToken(name), server_addresses };
      return { ...common, auto_config };
    }
    const own = `${role}.${DATACENTER}.consul`;
    const request = {
      commonName: own,
      days: CERTIFICATE_DAYS,
      dnsNames: [own, 'localhost', ...(role === 'server' ? [`${name}.${own}`] : [])],
      ipAddresses: ['127.0.0.1'],
      extendedUsage: ['serverAuth', 'clientAuth'] as const,
    };
    const issued = createCertificate(request, this.#ca, making());
    const [certFile, keyFile] = [
      join(this.folder, `${name}.pem`),
      join(this.folder, `${name}-key.pem`),
    ];
    writeFileSync(certFile, issued.certPem);
    writeFileSync(keyFile, issued.keyPem);
    return {
      ...common,
      ...(given && {
        auto_encrypt: { allow_tls: true },
        auto_config: { authorization: AUTHORIZATION },
      }),
      cert_file: certFile,
      key_file: keyFile,
    };
  }
}

/** Half of the datacenters use the default timers, the others those for fast machines. */
function timersOf(subnet: number): { readonly raft_multiplier?: number } {
  return subnet % 2 === 0 ? {} : { raft_multiplier: 1 };
}

const world = createNodeWorld();

function making(): { readonly random: typeof world.random; readonly nowMs: number } {
  return { random: world.random, nowMs: world.clock.now() };
}

async function list(
  agent: Agent,
  path: string,
): Promise<readonly Readonly<Record<string, unknown>>[]> {
  const { status, text } = await agent.ask(path);
  const parsed: unknown = status === 200 ? JSON.parse(text) : [];
  return Array.isArray(parsed) ? parsed : [];
}

function collectLines(stream: NodeJS.ReadableStream, lines: string[]): void {
  let rest = '';
  stream.on('data', (chunk: Buffer) => {
    const parts = (rest + chunk.toString('utf8')).split('\n');
    rest = parts.pop() ?? '';
    lines.push(...parts);
  });
  stream.on('end', () => {
    if (rest !== '') lines.push(rest);
  });
}
