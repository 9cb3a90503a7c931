/** The federation of `started-lab.ts` in the simulator. */

import { diagnosisToken } from '../../../src/acl/diagnosis.ts';
import { DAY_MS, SECOND_MS } from '../../../src/base/time.ts';
import type { ShownOverview } from '../../../src/cli/status-text.ts';
import { ManagedNode, writeNodeRecord } from '../../../src/federation/joining/node-folder.ts';
import { createSimulation, type Simulation } from '../../../src/world/simulated/simulation.ts';
import type { Disk } from '../../../src/world/world.ts';
import { InvitedHost } from '../federation/invited-hosts.ts';
import { type HostName, type Settings, StartedLab, type Verb } from './started-lab.ts';

const PLACES = {
  'hub-1': ['10.1.0.11', 'gateway'],
  'hub-2': ['10.1.0.12', 'gateway'],
  'hub-3': ['10.1.0.13', 'gateway'],
  'app-1': ['10.1.0.21', 'none'],
  'shop-1': ['10.2.0.11', 'dials out'],
  'plant-1': ['10.3.0.11', 'gateway'],
  'acme-1': ['10.4.0.11', 'gateway'],
  twin: ['10.9.0.11', 'dials out'],
} as const;
/** Idle gossip is most of the cost of a simulation. Probes keep their pace, which finds dead nodes. */
const FEWER_PACKETS = { 'gossip_lan.gossip_interval': '1s', 'gossip_wan.gossip_interval': '2s' };
const BACKUPS = { 'backup.enabled': true, 'backup.keeper_max_mb': 64 };

export class SimulatedStartedLab extends StartedLab {
  readonly simulation: Simulation;
  readonly #hosts = new Map<HostName, InvitedHost>();
  readonly #programs = new Map<string, { close(): unknown }>();
  readonly #tokens = { hub: '', acme: '' };

  constructor(seed: number) {
    super();
    this.simulation = createSimulation({ seed });
    for (const [name, [address, gateway]] of Object.entries(PLACES)) {
      const node = name === 'twin' ? 'shop-1' : name;
      this.#hosts.set(
        name as HostName,
        new InvitedHost(this.simulation, node, address, gateway, name),
      );
      this.#configure(name as HostName, {});
    }
    this.simulation.network.partition('shop-1', 'twin');
  }

  host(name: HostName): InvitedHost {
    return this.#hosts.get(name) as InvitedHost;
  }

  now(): number {
    return this.simulation.nowMs;
  }

  pause(ms: number): Promise<void> {
    return this.simulation.run(ms);
  }

  ask(host: HostName, verb: Verb, path: string, body = '') {
    return this.host(host).ask(this.#tokens[host === 'acme-1' ? 'acme' : 'hub'], verb, path, body);
  }

  async diagnosisToken(host: HostName): Promise<string> {
    const node = await this.simulation.settle(ManagedNode.open(this.host(host).files));
    return diagnosisToken(node?.record.agentToken ?? '');
  }

  async overview(host: HostName): Promise<ShownOverview> {
    const token = await this.diagnosisToken(host);
    const { status, text } = await this.host(host).ask(token, 'GET', '/v1/overview');
    if (status !== 200) throw new Error(`${status} ${text}`);
    return JSON.parse(text);
  }

  protected async setUp(): Promise<void> {
    const hub = this.host('hub-1');
    this.#tokens.hub = await hub.found('hub', 365 * DAY_MS);
    this.#tokens.acme = await this.host('acme-1').found('acme', 365 * DAY_MS);
    const invitations = [
      ['hub-2', 'name=hub-2&kind=server'],
      ['hub-3', 'name=hub-3&kind=server'],
      ['app-1', 'name=app-1&kind=client'],
      ['shop-1', 'name=shop'],
      ['plant-1', 'name=plant'],
    ] as const;
    for (const [name, query] of invitations) {
      await this.host(name).join(await hub.invite(this.#tokens.hub, query));
    }
  }

  #configure(name: HostName, more: Settings): void {
    const { settings } = this.host(name);
    settings.clear();
    const all = {
      ...FEWER_PACKETS,
      ...(name !== 'app-1' && name !== 'acme-1' && BACKUPS),
      ...more,
    };
    for (const [key, value] of Object.entries(all)) settings.set(key, value);
  }

  async start(name: HostName, settings: Settings = {}): Promise<void> {
    if (this.host(name).agent !== undefined) await this.kill(name);
    this.#configure(name, settings);
    // The simulator ends all programs of a host together.
    for (const key of this.#programs.keys()) {
      const [host, port] = key.split(' ');
      if (host === name) await this.setProgram(name, Number(port), 'running');
    }
    await this.host(name).start();
  }

  async kill(name: HostName): Promise<void> {
    this.host(name).kill();
  }

  stop(name: HostName): Promise<void> {
    return this.host(name).stop();
  }

  async setNetwork(name: HostName, state: 'cut' | 'whole'): Promise<void> {
    const { network } = this.simulation;
    if (state === 'cut') return network.isolate(name);
    network.heal();
    network.partition('shop-1', 'twin');
  }

  async setDisk(name: HostName, state: 'full' | 'nearly full' | 'roomy'): Promise<void> {
    const { disk } = this.host(name).host;
    // That leaves more than the 16 MiB below which a server tries its disk at every look.
    const filler = 200 * 2 ** 20;
    const { world } = this.host(name).host;
    const write = world.disk.writeFileAtomic;
    if (state === 'nearly full')
      await this.simulation.settle(write('/filler', new Uint8Array(filler)));
    const free = { full: 0, 'nearly full': filler / 10, roomy: Number.POSITIVE_INFINITY }[state];
    disk.settings = { ...disk.settings, capacityBytes: disk.usedBytes + free };
  }

  async setProgram(name: HostName, port: number, state: 'running' | 'stopped'): Promise<void> {
    const key = `${name} ${port}`;
    if (state === 'stopped') {
      this.#programs.get(key)?.close();
      this.#programs.delete(key);
      return;
    }
    const listening = this.host(name).host.world.network.listenTcp(
      { address: '127.0.0.1', port },
      (stream) => stream.listen({ data: () => {}, end: () => stream.end() }),
    );
    this.#programs.set(key, await this.simulation.settle(listening));
  }

  async call(name: HostName, port: number): Promise<void> {
    const { network } = this.host(name).host.world;
    const dialed = network.connectTcp({ host: '127.0.0.1', port, timeoutMs: SECOND_MS });
    const stream = await this.simulation.settle(dialed);
    stream.listen({ data: () => {}, end: () => {} });
    await this.pause(500);
    stream.destroy();
  }

  async startTwin(): Promise<void> {
    const twin = this.host('twin');
    const copy = async (): Promise<void> => {
      await copyFolder(this.host('shop-1').host.world.disk, twin.host.world.disk, '/data');
      const node = await ManagedNode.open(twin.files);
      if (node) await writeNodeRecord(twin.files, node, { address: twin.address });
    };
    await this.simulation.settle(copy());
    await twin.start();
  }

  async blockedPath(name: HostName): Promise<string> {
    const { disk } = this.host(name).host;
    disk.fault = ({ path }) => (path.startsWith('/blocked') ? 'EACCES' : undefined);
    return '/blocked/backups';
  }
}

async function copyFolder(from: Disk, to: Disk, path: string): Promise<void> {
  await to.makeDirectory(path);
  for (const name of await from.list(path)) {
    const bytes = await from.readFile(`${path}/${name}`).catch(() => undefined);
    if (bytes === undefined) await copyFolder(from, to, `${path}/${name}`);
    else await to.writeFileAtomic(`${path}/${name}`, bytes);
  }
  await to.syncDirectory('/');
}
