// The federation of the fault table as real processes. If it is permitted, they run in network and
// mount namespaces of their own, with a firewall and a hosts file that no other process sees.

import { execFileSync, spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Explanation } from '../../src/model/federation/federation-explain.ts';
import { HttpClient } from '../../src/wire/http/client.ts';
import { createNodeRandom } from '../../src/world/node/random.ts';
import {
  type Answer,
  type Ask,
  Lab,
  type Order,
  type Shape,
  SITES,
  type Site,
  TOKENS,
} from '../support/faults/lab.ts';
import {
  killProgram,
  NETWORK,
  type Program,
  pause,
  startCommand,
  temporaryFolder,
  until,
} from './program.ts';
import { MOBIUS } from './real-agent.ts';

const ENVIRONMENT = { ...process.env, CHECKPOINT_DISABLE: '1', NO_COLOR: '1' };
const GRPC_PORT = 8502;
const ADMIN_PORT = 19_000;
const EXPLAIN_MS_MAX = 10_000;
const CONSUL_PINGS_MS_MAX = 200_000;
/** The number of a site's client agent. */
export const CLIENT = 9;

export const HAS_NAMESPACES =
  spawnSync('unshare', ['-n', '-m', 'sh', '-c', 'nft list tables && ip link && nsenter -V'])
    .status === 0;

/** A process that does nothing holds the namespaces; all others `enter` them. */
export async function openNamespaces(hostsFile: string) {
  writeFileSync(hostsFile, '');
  const script =
    'ip link set lo up && mount --bind "$0" /etc/hosts && echo ready && exec sleep 3600';
  const holder = startCommand('unshare', ['-n', '-m', 'sh', '-c', script, hostsFile]);
  await until('the namespaces', 10_000, () => holder.lines.includes('ready'));
  const pid = holder.child.pid;
  if (readlinkSync(`/proc/${pid}/ns/net`) === readlinkSync('/proc/self/ns/net')) {
    throw new Error('unshare has made no network namespace');
  }
  return { holder, enter: ['nsenter', `--target=${pid}`, '--net', '--mount'] };
}

export interface Peers {
  /** The Envoy that runs as each gateway. */
  readonly envoy?: string;
  /** The Consul that runs as the servers of a site. */
  readonly consul?: { readonly path: string; readonly site: Site };
}

export class ProcessLab extends Lab {
  /** The longest time that the route of `explain` has taken. */
  slowestMs = 0;
  readonly #peers: Peers;
  readonly #folder = temporaryFolder();
  readonly #programs = new Map<string, Program>();
  #enter: readonly string[] = [];

  constructor(shape: Pick<Shape, 'servers' | 'gateways'>, peers: Peers = {}) {
    super({ ...shape, network: NETWORK, pace: 'quick' }, createNodeRandom());
    this.#peers = peers;
  }

  override async build(): Promise<void> {
    if (HAS_NAMESPACES) {
      const { holder, enter } = await openNamespaces(this.#path('hosts'));
      this.#programs.set('namespaces', holder);
      this.#enter = enter;
    }
    await super.build().catch((cause: unknown) => {
      const ends = [...this.#programs].map(([name, { lines }]) => [name, ...lines.slice(-8)]);
      throw new Error(`${cause}\n${ends.flat().join('\n')}`, { cause });
    });
  }

  async close(): Promise<void> {
    await Promise.all([...this.#programs.values()].map(killProgram));
    this.#folder.remove();
  }

  /** The log of the latest process of this name, such as `east-1`. */
  linesOf(name: string): readonly string[] {
    return this.#programs.get(name)?.lines ?? [];
  }

  now(): number {
    return Date.now();
  }

  pause(ms: number): Promise<void> {
    return pause(ms);
  }

  async ask(site: Site, path: string, ask: Ask = {}): Promise<Answer> {
    const { method = 'GET', token = TOKENS.management, body, server = 1 } = ask;
    const client = new HttpClient({ url: this.#socket(site, server), token, verify: true });
    try {
      const sent = body && { body: JSON.stringify(body) };
      const answer = await client.request({ method, path, timeoutMs: 15_000, ...sent });
      return { status: answer.status, body: answer.body.toString('utf8') };
    } catch (error) {
      return { status: 0, body: String(error) };
    } finally {
      client.close();
    }
  }

  async explain(site: Site, from: string, to: string, token: string): Promise<Explanation> {
    const startMs = this.now();
    const { status, body } = await this.ask(site, `/v1/federation/explain?from=${from}&to=${to}`, {
      token,
    });
    this.slowestMs = Math.max(this.slowestMs, this.now() - startMs);
    if (status !== 200) throw new Error(`explain in ${site}: ${status} ${body}`);
    if (this.slowestMs > 2 * EXPLAIN_MS_MAX) throw new Error(`explain took ${this.slowestMs} ms`);
    return JSON.parse(body) as Explanation;
  }

  /** If Consul's periodic ping of a datacenter falls into a fault, it sends no call until the next. */
  override healed(limitMs = this.#peers.consul && CONSUL_PINGS_MS_MAX): Promise<void> {
    return super.healed(limitMs);
  }

  override async follow(order: Order, call: () => Promise<string>): Promise<string> {
    return order.remedy === '' ? call() : this.#runQuoted(order);
  }

  /** Runs a command of mobius at an agent of a site. */
  async command(site: Site, words: readonly string[], rest: readonly string[], agent = 1) {
    const { lines, ended } = this.#run([
      ...MOBIUS,
      ...words,
      `-http-addr=${this.#socket(site, agent)}`,
      ...rest,
    ]);
    return { code: (await ended).code, text: lines.join('\n') };
  }

  name(host: string, address: string | null): void {
    writeFileSync(this.#path('hosts'), address === null ? '' : `${address} ${host}\n`);
  }

  async startServer(site: Site, number: number): Promise<void> {
    this.writeFiles(site, number);
    const { consul } = this.#peers;
    const program = consul?.site === site && number !== CLIENT ? [consul.path] : MOBIUS;
    const file = this.#path(`${site}-${number}`, 'server.json');
    this.#programs.set(
      `${site}-${number}`,
      this.#run([...program, 'agent', `-config-file=${file}`]),
    );
  }

  stopServer(site: Site, number: number): Promise<void> {
    return this.#kill(`${site}-${number}`);
  }

  async startGateway(site: Site, number: number): Promise<void> {
    const plan = this.gatewayPlan(site, number);
    const { envoy } = this.#peers;
    const flags = [
      '-gateway=mesh',
      '-register',
      ...(plan.exposesServers ? ['-expose-servers'] : []),
      `-address=${plan.address}`,
      ...(plan.wanAddress === '' ? [] : [`-wan-address=${plan.wanAddress}`]),
      ...plan.bind.map((bind) => `-bind-address=${bind}`),
      `-http-addr=${this.#socket(site, number)}`,
      `-token=${plan.token}`,
    ];
    const name = `${site}-gateway-${number}`;
    if (envoy === undefined) {
      const gateway = this.#run([...MOBIUS, 'connect', 'gateway', ...flags]);
      this.#programs.set(name, gateway);
      // One that does not get this far may have the fault of a row.
      const hasBegun = () => gateway.lines.some((line) => /egister|waits for/.test(line));
      await until(`the start of ${name}`, 15_000, hasBegun).catch(() => {});
      return;
    }
    const file = this.#path(`${name}.json`);
    const own = [
      `-grpc-addr=${this.serverAddress(site, number)}:${GRPC_PORT}`,
      `-admin-bind=${this.gatewayAddress(site, number, 'lan')}:${ADMIN_PORT}`,
      '-bootstrap',
    ];
    await this.until(`the registration of ${name}`, async () => {
      const { lines, ended } = this.#run([...MOBIUS, 'connect', 'envoy', ...flags, ...own]);
      const { code } = await ended;
      writeFileSync(file, lines.filter((line) => /^[\s{}]/.test(line)).join('\n'));
      return code === 0;
    });
    this.#programs.set(
      name,
      this.#run([envoy, '-c', file, '--disable-hot-restart', '--concurrency', '1']),
    );
  }

  killGateway(site: Site, number: number): Promise<void> {
    return this.#kill(`${site}-gateway-${number}`);
  }

  protected override get observer(): Site {
    return this.#peers.consul?.site === 'east' ? 'west' : 'east';
  }

  protected override async renewCertificate(site: Site, number: number, remedy: string) {
    const folder = mkdtempSync(this.#path('authority'));
    const { certPem, keyPem } = this.authority('Example CA');
    writeFileSync(join(folder, 'consul-agent-ca.pem'), certPem);
    writeFileSync(join(folder, 'consul-agent-ca-key.pem'), keyPem);
    const node = `${site}-${number}`;
    // The remedy names one server, and all have the fault.
    const forNode = remedy.replace(/-node \w+-\d/, `-node ${node}`);
    await this.#runQuoted({ remedy: forNode, command: 'tls cert create', site }, folder);
    copyFileSync(join(folder, `${site}-server-consul-0.pem`), this.#path(node, 'cert.pem'));
    copyFileSync(join(folder, `${site}-server-consul-0-key.pem`), this.#path(node, 'key.pem'));
  }

  protected async forget(site: Site, number: number, path: string): Promise<void> {
    rmSync(this.#path(`${site}-${number}`, 'data', path), { recursive: true, force: true });
  }

  protected writeFiles(site: Site, number: number): void {
    const { config, caPem, identity } = this.serverFiles(site, number);
    const write = (name: string, text: string): string => {
      const path = this.#path(`${site}-${number}`, name);
      writeFileSync(path, text);
      return path;
    };
    mkdirSync(this.#path(`${site}-${number}`), { recursive: true });
    const files = {
      data_dir: this.#path(`${site}-${number}`, 'data'),
      ca_file: write('ca.pem', caPem),
      cert_file: write('cert.pem', identity.certPem),
      key_file: write('key.pem', identity.keyPem),
      addresses: { http: this.#socket(site, number) },
      ports: { dns: -1, grpc: this.#peers.envoy === undefined ? -1 : GRPC_PORT },
    };
    const { bootstrap_expect, primary_gateways, connect, ...ofClient } = config;
    const own = number === CLIENT ? { ...ofClient, server: false } : config;
    write('server.json', JSON.stringify({ ...own, ...files }));
  }

  protected wallsChanged(): void {
    if (!HAS_NAMESPACES) return;
    const net = (site: Site, side: 'lan' | 'wan'): string => `${this.subnet(site, side)}.0/24`;
    const rules = SITES.flatMap((site) => {
      const others = SITES.filter((other) => other !== site).map((other) => net(other, 'lan'));
      const to = `ip daddr ${net(site, 'wan')}`;
      const wall = {
        open: [],
        refuses: [`${to} tcp flags syn reject with tcp reset`],
        drops: [`${to} drop`],
        'drops large packets': [`${to} meta length gt 1400 drop`],
      }[this.walls.get(site) ?? 'open'];
      return [`ip saddr { ${others.join(', ')} } ip daddr ${net(site, 'lan')} drop`, ...wall];
    });
    const chain = `chain input {\ntype filter hook input priority 0;\n${rules.join('\n')}\n}`;
    writeFileSync(this.#path('rules'), `flush ruleset\ntable ip walls {\n${chain}\n}\n`);
    const [command = '', ...args] = [...this.#enter, 'nft', '-f', this.#path('rules')];
    if (this.#enter.length === 0) throw new Error('the firewall is set only in its own namespace');
    execFileSync(command, args);
  }

  async #runQuoted(order: Order, folder?: string): Promise<string> {
    const { remedy, command, site, server = 1, token = TOKENS.management } = order;
    const quoted = new RegExp(`"mobius (${command}[^"]*)"`).exec(remedy)?.[1];
    if (quoted === undefined) throw new Error(`"mobius ${command}" is not in: ${remedy}`);
    const words = quoted.split(' ').map((word) => order.values?.[word] ?? word);
    const place = [`CONSUL_HTTP_ADDR=${this.#socket(site, server)}`, `CONSUL_HTTP_TOKEN=${token}`];
    const env = ['env', ...(folder === undefined ? [] : ['-C', folder]), ...place];
    const { lines, ended } = this.#run([...env, ...MOBIUS, ...words, ...(order.flags ?? [])]);
    const { code } = await ended;
    if (code !== 0) throw new Error(`"mobius ${quoted}" ended with ${code}: ${lines.join('\n')}`);
    return lines.join('\n');
  }

  #run(words: readonly string[]): Program {
    const [command = '', ...args] = [...this.#enter, ...words];
    return startCommand(command, args, ENVIRONMENT);
  }

  async #kill(name: string): Promise<void> {
    const program = this.#programs.get(name);
    if (program !== undefined) await killProgram(program);
  }

  #path(...parts: readonly string[]): string {
    return join(this.#folder.path, ...parts);
  }

  /** The test reaches the agents by sockets in the file system, which namespaces do not hide. */
  #socket(site: Site, number: number): string {
    return `unix://${this.#path(`${site}-${number}`, 'http')}`;
  }
}
