/** The federation of the fault table in one process, with whole agents and gateways. */

import type { RunningAgent } from '../../../actors/assembly/start.ts';
import { startGatewayProcess } from '../../../actors/gateway/gateway-process.ts';
import { buildPlan } from '../../../src/config/build.ts';
import { mergeFragments } from '../../../src/config/fragment.ts';
import { failureOf } from '../../../src/config/issues.ts';
import { parseSource } from '../../../src/config/sources.ts';
import { createAgentClient } from '../../../src/federation/gateway/agent-client.ts';
import { makeRegistration } from '../../../src/federation/gateway/registration.ts';
import type { Explanation } from '../../../src/model/federation/federation-explain.ts';
import { systemError } from '../../../src/world/errors.ts';
import { createMemoryLog, type MemoryLog } from '../../../src/world/log/log.ts';
import { pause } from '../../../src/world/pause.ts';
import {
  createSimulation,
  type SimulatedHost,
  type Simulation,
} from '../../../src/world/simulated/simulation.ts';
import type { ByteStream, World } from '../../../src/world/world.ts';
import { startSimulatedAgent } from '../agents/simulated-agent.ts';
import { type AgentAtWork, createSimulatedClient } from '../whole/agent-client.ts';
import {
  type Answer,
  type Ask,
  Lab,
  numbers,
  PORT,
  type Shape,
  SITES,
  type Site,
  TOKENS,
} from './lab.ts';

const PACKET_BYTES_MAX = 1_400;
const EXPLAIN_MS_MAX = 10_000;

interface Running extends AgentAtWork {
  readonly agent: RunningAgent;
  end(): void;
}

export class SimulatedLab extends Lab {
  readonly simulation: Simulation;
  readonly logs = new Map<string, MemoryLog>();
  readonly #hosts = new Map<string, SimulatedHost>();
  readonly #agents = new Map<string, Running>();
  readonly #names = new Map<string, string | null>();
  readonly #operator: World;

  constructor(seed: number | string, shape: Omit<Shape, 'network'>) {
    const simulation = createSimulation({ seed });
    const { world } = simulation.host({ name: 'operator', addresses: ['10.9.0.1'] });
    super({ ...shape, network: '10.0' }, world.random);
    this.simulation = simulation;
    this.#operator = world;
    const add = (name: string, addresses: readonly string[]) =>
      this.#hosts.set(name, simulation.host({ name, addresses }));
    for (const site of SITES) {
      for (const n of numbers(shape.servers)) add(`${site}-${n}`, [this.serverAddress(site, n)]);
      for (const n of numbers(shape.gateways)) {
        add(`${site}-gateway-${n}`, [
          this.gatewayAddress(site, n, 'lan'),
          this.gatewayAddress(site, n, 'wan'),
        ]);
      }
    }
    this.wanLoss(0);
  }

  /** A round trip takes about 85 ms. */
  wanLoss(loss: number): void {
    const hostsOf = (site: Site) => [...this.#hosts.keys()].filter((name) => name.startsWith(site));
    this.simulation.network.link(hostsOf('east'), hostsOf('west'), { latencyMs: [38, 46], loss });
  }

  host(name: string): SimulatedHost {
    const host = this.#hosts.get(name);
    if (host === undefined) throw new Error(`there is no host ${name}`);
    return host;
  }

  agent(name: string): RunningAgent | undefined {
    return this.#agents.get(name)?.agent;
  }

  now(): number {
    return this.#operator.clock.now();
  }

  pause(ms: number): Promise<void> {
    return this.simulation.run(ms);
  }

  ask(site: Site, path: string, ask: Ask = {}): Promise<Answer> {
    return this.simulation.settle(this.request(site, path, ask));
  }

  /** Like `ask`, but the caller runs the simulation. */
  request(site: Site, path: string, ask: Ask = {}): Promise<Answer> {
    const { method = 'GET', token = TOKENS.management, body, server = 1 } = ask;
    const client = this.#client(`${site}-${server}`, this.#operator, token);
    const asked = client.request({
      method,
      path,
      timeoutMs: 15_000,
      ...(body && { body: JSON.stringify(body) }),
    });
    return asked.then(
      (answer) => ({ status: answer.status, body: answer.body.toString('utf8') }),
      (error: unknown) => ({ status: 0, body: String(error) }),
    );
  }

  async explain(site: Site, from: string, to: string, token: string): Promise<Explanation> {
    const startMs = this.now();
    const path = `/v1/federation/explain?from=${from}&to=${to}`;
    const { status, body } = await this.ask(site, path, { token });
    if (status !== 200) throw new Error(`${path} in ${site}: ${status} ${body}`);
    const tookMs = this.now() - startMs;
    if (tookMs > EXPLAIN_MS_MAX) throw new Error(`${path} in ${site} took ${tookMs} ms`);
    return JSON.parse(body) as Explanation;
  }

  name(host: string, address: string | null): void {
    this.#names.set(host, address);
  }

  async startServer(site: Site, number: number): Promise<void> {
    const name = `${site}-${number}`;
    const read = () => this.#read(site, number);
    const readAgain = async () => ({ ...read(), warnings: [], taken: [], waiting: [] });
    const world = this.#behindWalls(site, this.host(name).world);
    const agent = await this.simulation.settle(
      startSimulatedAgent(world, this.#log(name), read(), { readAgain }),
    );
    const gone = new AbortController();
    this.#agents.set(name, {
      agent,
      context: agent.context,
      gone: gone.signal,
      end: () => gone.abort(),
    });
  }

  async stopServer(site: Site, number: number): Promise<void> {
    const name = `${site}-${number}`;
    this.#agents.get(name)?.end();
    this.#agents.delete(name);
    this.host(name).kill();
  }

  async startGateway(site: Site, number: number): Promise<void> {
    const name = `${site}-gateway-${number}`;
    const world = this.#behindWalls(site, this.host(name).world);
    const plan = this.gatewayPlan(site, number);
    const log = this.#log(name);
    const client = this.#client(`${site}-${number}`, world, plan.token);
    const listenAt = (['lan', 'wan'] as const).map((side) => ({
      host: this.gatewayAddress(site, number, side),
      port: PORT,
    }));
    startGatewayProcess({
      world,
      log,
      agent: createAgentClient({ client, clock: world.clock, log }),
      listenAt,
      own: listenAt,
      exposesServers: plan.exposesServers,
      drainMs: 1_000,
      registration: makeRegistration(
        { ...plan, service: 'mesh-gateway', bindAddresses: plan.bind, deregisterAfter: '6h' },
        world.network.interfaces(),
      ),
    });
    await this.pause(1_000);
  }

  async killGateway(site: Site, number: number): Promise<void> {
    this.host(`${site}-gateway-${number}`).kill();
  }

  protected forget(site: Site, number: number, path: string): Promise<void> {
    const { disk } = this.host(`${site}-${number}`).world;
    return this.simulation.settle(disk.remove(path === '' ? '/data' : `/data/${path}`));
  }

  /** A reload reads the settings themselves. */
  protected writeFiles(): void {}

  /** Each connection looks at the walls when it is opened and when it sends. */
  protected wallsChanged(): void {}

  #log(name: string): MemoryLog {
    const log = this.logs.get(name) ?? createMemoryLog();
    this.logs.set(name, log);
    return log;
  }

  #client(server: string, { clock }: World, token: string) {
    return createSimulatedClient(() => this.#agents.get(server), clock, token);
  }

  #read(site: Site, number: number) {
    const { config, caPem, identity } = this.serverFiles(site, number);
    const files = {
      data_dir: '/data',
      ca_file: '/ca.pem',
      cert_file: '/cert.pem',
      key_file: '/key.pem',
    };
    const text = JSON.stringify({ ...config, ...files, ports: { http: -1, dns: -1 } });
    const read = parseSource('server.json', text, 'json');
    const interfaces = [
      { name: 'eth0', address: this.serverAddress(site, number), internal: false },
    ];
    const built = buildPlan(mergeFragments([read.fragment]), 'normal', {
      hostname: 'host',
      interfaces,
    });
    const refused = failureOf([...read.issues, ...built.issues]);
    if (refused !== undefined) throw new Error(refused.text);
    return { plan: built.plan, material: { caPem: [caPem], identity } };
  }

  #behindWalls(own: Site, world: World): World {
    const { network, clock } = world;
    const resolve = async (host: string): Promise<readonly string[]> => {
      const address = this.#names.get(host);
      if (address === null) throw systemError('ENOTFOUND', `lookup ${host}`);
      return network.resolve(address ?? host);
    };
    const connectTcp: World['network']['connectTcp'] = async (options) => {
      const [host = ''] = await resolve(options.host);
      const siteOf = (side: 'lan' | 'wan') =>
        SITES.find((site) => site !== own && host.startsWith(`${this.subnet(site, side)}.`));
      const behind = siteOf('wan');
      const wall = siteOf('lan') === undefined ? behind && this.walls.get(behind) : 'drops';
      const attempt = `dial tcp ${host}:${options.port}`;
      if (wall === 'refuses' || wall === 'drops') {
        await pause(clock, wall === 'drops' ? options.timeoutMs : 80);
        throw systemError(wall === 'drops' ? 'ETIMEDOUT' : 'ECONNREFUSED', attempt);
      }
      const stream = await network.connectTcp({ ...options, host });
      if (behind === undefined) return stream;
      return stuckAtLargePackets(stream, () => this.walls.get(behind) === 'drops large packets');
    };
    return { ...world, network: { ...network, resolve, connectTcp } };
  }
}

/** Nothing passes any more after a large packet that was lost. */
function stuckAtLargePackets(stream: ByteStream, loses: () => boolean): ByteStream {
  let stuck = false;
  const write = stream.write.bind(stream);
  stream.write = (chunk) => {
    stuck ||= chunk.length > PACKET_BYTES_MAX && loses();
    return stuck || write(chunk);
  };
  return stream;
}
