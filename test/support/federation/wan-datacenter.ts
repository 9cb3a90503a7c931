/**
 * Datacenters of whole servers with ACLs in one simulation, joined by plain WAN gossip. Their disks
 * can be lost and copied, their settings changed, and two of them can have the same name.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { RunningAgent } from '../../../actors/assembly/start.ts';
import {
  SNAPSHOT_RESTORE,
  SNAPSHOT_SAVE,
  SnapshotRequest,
} from '../../../src/model/cluster/operator.ts';
import { NO_ARCHIVE } from '../../../src/rpc/snapshots.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import type { SimulatedHost, Simulation } from '../../../src/world/simulated/simulation.ts';
import type { Disk } from '../../../src/world/world.ts';
import { type Answered, answerOf, ROOT } from '../acl/acl-agent.ts';
import { startSimulatedAgent } from '../agents/simulated-agent.ts';
import { leadsTo, readCertificates, readChain } from '../protocols/certificate-chain.ts';
import { once } from '../store/store-harness.ts';

export interface WanDatacenterOptions {
  readonly datacenter: string;
  /** Second byte of its addresses, and part of its node names. */
  readonly number: number;
  readonly servers?: number;
  /** `number` of the sites whose first server it joins. */
  readonly joins?: readonly number[];
  readonly pace?: 'default' | 'quick';
}

/** The files of each server, by path. */
export type Disks = readonly ReadonlyMap<string, Uint8Array>[];

const ALL_TOKENS = { agent: ROOT, replication: ROOT, initial_management: ROOT };

const QUICK = {
  performance: { raft_multiplier: 1 },
  raft_snapshot_threshold: 40,
  raft_snapshot_interval: '5s',
  raft_trailing_logs: 20,
  retry_interval_wan: '3s',
};
const ANSWER_LIMIT_MS = 120_000;
const LOOK_EVERY_MS = 500;

export class WanDatacenter {
  readonly simulation: Simulation;
  readonly hosts: readonly SimulatedHost[];
  /** Of all its servers and their restarts. */
  readonly log = createMemoryLog();
  /** Replaces top-level settings from the next start on. */
  settings: Readonly<Record<string, unknown>> = {};
  readonly #options: WanDatacenterOptions;
  readonly #agents = new Map<number, RunningAgent>();

  constructor(simulation: Simulation, options: WanDatacenterOptions) {
    this.simulation = simulation;
    this.#options = options;
    this.hosts = Array.from({ length: options.servers ?? 1 }, (_, at) =>
      simulation.host({
        name: `s${options.number}-${at}`,
        addresses: [address(options.number, at)],
      }),
    );
  }

  get names(): readonly string[] {
    return this.hosts.map(({ name }) => name);
  }

  /** One of the running servers. */
  get agent(): RunningAgent {
    const [agent] = this.#agents.values();
    if (agent === undefined) throw new Error(`${this.#options.datacenter} is not running`);
    return agent;
  }

  /** All running servers. */
  get agents(): readonly RunningAgent[] {
    return [...this.#agents.values()];
  }

  /** Starts the servers that are down. */
  async start(): Promise<void> {
    for (const [at, { world }] of this.hosts.entries()) {
      if (this.#agents.has(at)) continue;
      const starting = startSimulatedAgent(world, this.log, [JSON.stringify(this.#config(at))]);
      this.#agents.set(at, await this.simulation.settle(starting));
    }
  }

  #config(at: number): object {
    const { datacenter, number, joins = [], pace = 'quick' } = this.#options;
    return {
      server: true,
      bootstrap_expect: this.hosts.length,
      datacenter,
      primary_datacenter: 'east',
      node_name: this.names[at],
      data_dir: '/data',
      bind_addr: address(number, at),
      ports: { http: -1, dns: -1 },
      connect: { enabled: true },
      acl: aclSettings(ALL_TOKENS),
      retry_join: this.hosts.map((_, other) => address(number, other)),
      retry_interval: '1s',
      retry_join_wan: joins.map((other) => address(other, 0)),
      ...(pace === 'quick' && QUICK),
      ...this.settings,
    };
  }

  /** Kills one server, or all. */
  kill(only?: number): void {
    for (const [at, host] of this.hosts.entries()) {
      if ((only ?? at) === at && this.#agents.delete(at)) host.kill();
    }
  }

  /** The same by a power failure. */
  crash(only?: number): void {
    for (const [at, host] of this.hosts.entries()) {
      if ((only ?? at) === at && this.#agents.delete(at)) host.crash();
    }
  }

  get isRunning(): boolean {
    return this.#agents.size > 0;
  }

  /** The number of a server that leads; 0 if there is none. */
  get leader(): number {
    const state = (agent: RunningAgent) => agent.root.actor.system.get('leader-duties');
    return (
      [...this.#agents].find(([, agent]) => state(agent)?.getSnapshot().matches('leading'))?.[0] ??
      0
    );
  }

  async restart(): Promise<void> {
    this.kill();
    await this.start();
    await this.led();
  }

  /** Resolves when it has a leader that answers. */
  led(): Promise<void> {
    return this.until('a leader', async () => {
      const { status } = await this.ask('GET', '/v1/catalog/nodes?consistent', { token: '' });
      return status === 200;
    });
  }

  async until(
    what: string,
    holds: () => Promise<boolean> | boolean,
    limitMs = 180_000,
  ): Promise<void> {
    const endMs = this.simulation.nowMs + limitMs;
    while (!(await holds())) {
      if (this.simulation.nowMs > endMs) {
        const last = this.log.lines.filter(({ level }) => level !== 'debug').slice(-8);
        const told = last.map(({ text, fields }) => `${text} ${String(fields['error'] ?? '')}`);
        throw new Error(`${this.names[0]} waits for ${what} in vain:\n${told.join('\n')}`);
      }
      await this.simulation.run(LOOK_EVERY_MS);
    }
  }

  ask(
    method: string,
    target: string,
    { token = ROOT, body }: { readonly token?: string; readonly body?: unknown } = {},
  ): Promise<Answered> {
    const asked = answerOf(this.agent, method, target, { token, body });
    return this.simulation.settle(asked, ANSWER_LIMIT_MS);
  }

  /** Throws unless the status is 200. */
  async json<T>(method: string, target: string, body?: unknown): Promise<T> {
    const { status, text } = await this.ask(method, target, { body });
    if (status !== 200) throw new Error(`${method} ${target}: ${status} ${text}`);
    return (text === '' ? null : JSON.parse(text)) as T;
  }

  /** The texts that it has logged at these levels. */
  logged(...levels: readonly string[]): readonly string[] {
    return this.log.lines.filter(({ level }) => levels.includes(level)).map(({ text }) => text);
  }

  saveSnapshot(): Promise<Buffer> {
    return saveSnapshot(this.simulation, this.agent);
  }

  restoreSnapshot(archive: Buffer): Promise<void> {
    return restoreSnapshot(this.simulation, this.agent, archive);
  }

  /** The files as they are now, also of servers that run. */
  copyDisks(): Promise<Disks> {
    return this.simulation.settle(
      Promise.all(this.hosts.map(async ({ world }) => new Map(await filesIn(world.disk, '/data')))),
    );
  }

  /** Kills the servers and replaces their disks; without `disks` by empty ones. */
  async replaceDisks(disks: Disks = []): Promise<void> {
    this.kill();
    for (const [at, { disk, world }] of this.hosts.entries()) {
      disk.wipe();
      for (const [path, content] of disks[at] ?? []) {
        await this.simulation.settle(world.disk.makeDirectory(path.replace(/\/[^/]*$/, '')));
        await this.simulation.settle(world.disk.writeFileAtomic(path, content));
      }
    }
  }

  roots(): Promise<{ TrustDomain: string; ActiveRootID: string; Roots: { RootCert: string }[] }> {
    return this.json('GET', '/v1/connect/ca/roots');
  }

  /** Whether a new leaf certificate of this site leads to a root that `verifier` trusts. */
  async signsFor(verifier: WanDatacenter): Promise<boolean> {
    const service = `web-${Math.floor(this.simulation.nowMs * 1000)}`;
    const leaf = await this.json<{ CertPEM: string }>(
      'GET',
      `/v1/agent/connect/ca/leaf/${service}`,
    );
    const roots = (await verifier.roots()).Roots.flatMap(({ RootCert }) =>
      readCertificates(RootCert),
    );
    const nowMs = this.hosts[0]?.world.clock.now() ?? 0;
    return leadsTo(readChain(leaf.CertPEM), roots, nowMs);
  }
}

export function aclSettings(tokens: Readonly<Record<string, string>>): object {
  return { enabled: true, default_policy: 'deny', enable_token_replication: true, tokens };
}

function address(site: number, server: number): string {
  return `10.${site}.0.${server + 1}`;
}

async function filesIn(disk: Disk, folder: string): Promise<(readonly [string, Uint8Array])[]> {
  const found: (readonly [string, Uint8Array])[] = [];
  for (const name of await disk.list(folder).catch(() => [])) {
    const path = `${folder}/${name}`;
    const content = await disk.readFile(path).catch(() => undefined);
    found.push(...(content === undefined ? await filesIn(disk, path) : [[path, content] as const]));
  }
  return found;
}

export function saveSnapshot(simulation: Simulation, { context }: RunningAgent): Promise<Buffer> {
  const save = async (): Promise<Buffer> => {
    const request = SnapshotRequest.of({ Op: SNAPSHOT_SAVE, Token: ROOT });
    const { archive } = await context.snapshots.exchange(request, NO_ARCHIVE);
    const chunks: Uint8Array[] = [];
    for await (const chunk of archive) chunks.push(chunk);
    return Buffer.concat(chunks);
  };
  return withZlib(simulation, save());
}

export async function restoreSnapshot(
  simulation: Simulation,
  { context }: RunningAgent,
  archive: Buffer,
): Promise<void> {
  const request = SnapshotRequest.of({ Op: SNAPSHOT_RESTORE, Token: ROOT });
  await withZlib(simulation, context.snapshots.exchange(request, once(archive)));
}

/** Archives are packed in real time, which simulated time must not outrun. */
async function withZlib<T>(simulation: Simulation, work: Promise<T>): Promise<T> {
  let isDone = false;
  const done = (): void => {
    isDone = true;
  };
  work.then(done, done);
  // Real work ends in real time, which passes between the steps of the simulation.
  while (!isDone) await simulation.run(5).then(() => sleep(1));
  return work;
}
