// A federation of real processes that a test runs, kills and restarts, with the plan of the demo.

import { randomBytes } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { createDemoFiles } from '../../src/federation/demo/files.ts';
import { type DemoPlan, type DemoServer, planDemo } from '../../src/federation/demo/plan.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import {
  killProgram,
  NETWORK,
  type Program,
  pause,
  startCommand,
  startProgram,
  temporaryFolder,
  until,
} from './program.ts';

export interface RunningOptions {
  /** Servers of each datacenter, dc1 first. */
  readonly servers: readonly number[];
  /** Gateways of each datacenter; one each when absent. */
  readonly gateways?: readonly number[];
  /** Additional configuration of a server. */
  readonly config?: (server: DemoServer) => Readonly<Record<string, unknown>>;
  /** Path of the Envoy for the gateways; without it they are the built-in ones. */
  readonly envoy?: string;
  /** With `envoy`: the datacenters that start with built-in gateways all the same. */
  readonly builtIn?: readonly number[];
  /** Path of a real Consul that runs in place of this process. */
  readonly consulFor?: (id: string) => string | undefined;
  /** With ACLs: the token of the gateways, and of `ask`. */
  readonly token?: string;
}

const GATEWAY_HOST = 100;
const STAND_LIMIT_MS = 90_000;
const ANSWER_LIMIT_MS = 30_000;
const ALIVE = 1;

export interface Answer {
  readonly status: number;
  readonly text: string;
  readonly tookMs: number;
}

/** The address where gateway `number` (0 is the first) of a datacenter listens on the WAN. */
export function wanAddress(dc: number, number = 0): string {
  return `${NETWORK}.${dc}.${GATEWAY_HOST + number}:8444`;
}

/** Arguments for an Envoy with its own address to connect to its agent. */
export function envoyArgs(binary: string, dc: number, address: string): readonly string[] {
  return [
    `-envoy-binary=${binary}`,
    `-grpc-addr=${NETWORK}.${dc}.1:8502`,
    `-admin-bind=${address}:19000`,
  ];
}

export class RunningFederation {
  readonly plan: DemoPlan;
  readonly #options: RunningOptions;
  readonly #folder = temporaryFolder();
  readonly #arguments = new Map<string, readonly string[]>();
  readonly #programs = new Map<string, Program>();
  readonly #files: ReturnType<typeof createDemoFiles>;
  readonly #token: string | undefined;

  private constructor(options: RunningOptions) {
    this.#options = options;
    this.#token = options.token;
    const plan = planDemo({
      network: NETWORK,
      datacenters: options.servers.length,
      servers: Math.max(...options.servers),
      folder: `${this.#folder.path}/federation`,
      encrypt: randomBytes(32).toString('base64'),
      inspect: false,
      ...(options.envoy !== undefined && { envoy: options.envoy }),
    });
    mkdirSync(plan.settings.folder);
    const servers = plan.servers
      .filter(({ dc, node }) => numberOf(node) <= (options.servers[numberOf(dc) - 1] ?? 0))
      .map((server) => ({
        ...server,
        config: {
          ...server.config,
          bootstrap_expect: options.servers[numberOf(server.dc) - 1],
          ...options.config?.(server),
        },
      }));
    this.plan = { ...plan, servers };
    this.#files = createDemoFiles(createNodeWorld(), plan.settings.folder, 'remove');
    for (const { id, args } of servers) this.#arguments.set(id, args);
    options.servers.forEach((_, index) => {
      const count = options.gateways?.[index] ?? 1;
      for (let number = 0; number < count; number += 1) this.addGateway(index + 1, number);
    });
  }

  /** Starts all processes, and waits for nothing. */
  static async begin(options: RunningOptions): Promise<RunningFederation> {
    const begun = new RunningFederation(options);
    await begun.#files.write(begun.plan);
    for (const id of begun.#arguments.keys()) begun.up(id);
    return begun;
  }

  /** Starts all processes; resolves when all see each other and answer for all datacenters. */
  static async start(options: RunningOptions): Promise<RunningFederation> {
    const standing = await RunningFederation.begin(options);
    await standing.healthy(STAND_LIMIT_MS).catch(async (error: unknown) => {
      await standing.stop();
      throw error;
    });
    return standing;
  }

  /** Adds a gateway to the plan: `dc1-gateway`, `dc1-gateway-1`, …; each has its own address. */
  addGateway(
    dc: number,
    number: number,
    proxyId = 'mesh-gateway',
    builtIn = this.#options.builtIn?.includes(dc) ?? false,
  ): string {
    const id = number === 0 ? `dc${dc}-gateway` : `dc${dc}-gateway-${number}`;
    const address = `${NETWORK}.${dc}.${GATEWAY_HOST + number}`;
    const envoy = builtIn ? undefined : this.plan.settings.envoy;
    this.plans(id, [
      'connect',
      ...(envoy === undefined ? ['gateway'] : ['envoy', ...envoyArgs(envoy, dc, address)]),
      '-gateway=mesh',
      '-register',
      '-expose-servers',
      `-proxy-id=${number === 0 ? proxyId : `${proxyId}-${number}`}`,
      `-http-addr=${NETWORK}.${dc}.1:8500`,
      `-address=${address}:8443`,
      `-wan-address=${address}:8444`,
      ...(this.#token === undefined ? [] : [`-token=${this.#token}`]),
    ]);
    return id;
  }

  /** Adds another process to the plan. */
  plans(id: string, args: readonly string[]): void {
    this.#arguments.set(id, args);
  }

  get ids(): readonly string[] {
    return [...this.#arguments.keys()];
  }

  up(id: string): void {
    const args = this.#arguments.get(id);
    if (args === undefined) throw new Error(`no process ${id} is planned`);
    if (this.#programs.has(id)) throw new Error(`${id} runs already`);
    const consul = this.#options.consulFor?.(id);
    this.#programs.set(id, consul === undefined ? startProgram(args) : startCommand(consul, args));
  }

  async kill(id: string): Promise<void> {
    const program = this.#programs.get(id);
    if (program === undefined) throw new Error(`${id} does not run`);
    this.#programs.delete(id);
    await killProgram(program);
  }

  lines(id: string): readonly string[] {
    return this.#programs.get(id)?.lines ?? [];
  }

  pid(id: string): number | undefined {
    return this.#programs.get(id)?.child.pid;
  }

  /** Processes that ended without being killed, with their last output. */
  fallen(): readonly string[] {
    return [...this.#programs].flatMap(([id, { child, lines }]) =>
      child.exitCode === null && child.signalCode === null
        ? []
        : [`${id}: ${child.exitCode ?? child.signalCode}: ${lines.slice(-5).join('\n')}`],
    );
  }

  server(dc: number, number = 1): DemoServer {
    const found = this.plan.servers.find(({ id }) => id === `dc${dc}-server${number}`);
    if (found === undefined) throw new Error(`no server ${number} in dc${dc}`);
    return found;
  }

  /** Calls a server's API; returns status 0 when the connection breaks. */
  async ask(server: DemoServer, path: string, put?: string): Promise<Answer> {
    const began = performance.now();
    const done = (status: number, text: string): Answer => ({
      status,
      text,
      tookMs: performance.now() - began,
    });
    try {
      const answer = await fetch(`${server.http}${path}`, {
        signal: AbortSignal.timeout(ANSWER_LIMIT_MS),
        headers: this.#token === undefined ? {} : { 'X-Consul-Token': this.#token },
        ...(put === undefined ? {} : { method: 'PUT', body: put }),
      });
      return done(answer.status, await answer.text());
    } catch (error) {
      const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
      return done(0, cause instanceof Error ? cause.message : String(cause));
    }
  }

  /** Conditions that do not hold yet: all alive, all federation states, all datacenters answer. */
  async missing(): Promise<readonly string[]> {
    const missing: string[] = [];
    const servers = this.plan.servers;
    const states = this.plan.datacenters;
    await Promise.all(
      servers.map(async (server) => {
        const members = await this.#list(server, '/v1/agent/members?wan=1');
        const alive = members.filter((member) => member['Status'] === ALIVE).length;
        if (alive !== servers.length) missing.push(`${server.id}: ${alive} alive in the WAN`);
        const known = await this.#list(server, '/v1/internal/federation-states?stale');
        const complete = known.filter((state) => Array.isArray(state['MeshGateways']));
        if (complete.length !== states.length) {
          missing.push(`${server.id}: ${complete.length} federation states`);
        }
        for (const dc of states) {
          const answer = await this.ask(server, `/v1/catalog/nodes?dc=${dc}`);
          if (answer.status !== 200) missing.push(`${server.id} for ${dc}: ${answer.text}`);
        }
      }),
    );
    return missing;
  }

  async healthy(limitMs: number): Promise<void> {
    let missing: readonly string[] = [];
    await until('a healthy federation', limitMs, async () => {
      if (this.#token !== undefined) this.#restartRefusedGateways();
      missing = await this.missing();
      return missing.length === 0;
    }).catch((error: Error) => {
      const logs = this.ids.flatMap((id) => [id, ...this.lines(id).slice(-6)]);
      throw new Error([error.message, ...missing, ...this.fallen(), ...logs].join('\n'));
    });
  }

  /** `connect envoy -register` ends if its secondary cannot check the token yet. */
  #restartRefusedGateways(): void {
    for (const [id, { child, lines }] of [...this.#programs]) {
      if (!id.includes('gateway') || child.exitCode === null) continue;
      if (!lines.some((line) => line.includes('response code: 403'))) continue;
      this.#programs.delete(id);
      this.up(id);
    }
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#programs.keys()].map((id) => this.kill(id)));
    this.#folder.remove();
  }

  async #list(
    server: DemoServer,
    path: string,
  ): Promise<readonly Readonly<Record<string, unknown>>[]> {
    const { status, text } = await this.ask(server, path);
    const parsed: unknown = status === 200 ? JSON.parse(text) : [];
    return Array.isArray(parsed) ? parsed : [];
  }
}

function numberOf(name: string): number {
  return Number(/\d+$/.exec(name)?.[0]);
}

export interface Polling {
  readonly failures: readonly Answer[];
  readonly slowestMs: number;
  /** Milliseconds from the start until all later requests succeeded; undefined: not yet. */
  healedAfterMs(): number | undefined;
  stop(): Promise<void>;
}

/** Requests another datacenter's nodes repeatedly, without waiting for earlier requests. */
export function poll(
  standing: RunningFederation,
  from: DemoServer,
  path: string,
  everyMs: number,
): Polling {
  const began = performance.now();
  const failures: Answer[] = [];
  let slowestMs = 0;
  let goodSince: number | undefined;
  let stopped = false;
  const run = (async () => {
    while (!stopped) {
      const askedAt = performance.now();
      const answer = await standing.ask(from, path);
      slowestMs = Math.max(slowestMs, answer.tookMs);
      if (answer.status === 200) goodSince ??= performance.now();
      else {
        goodSince = undefined;
        failures.push(answer);
      }
      // The pace of the requests.
      await pause(Math.max(0, everyMs - (performance.now() - askedAt)));
    }
  })();
  return {
    failures,
    get slowestMs() {
      return slowestMs;
    },
    healedAfterMs: () =>
      failures.length > 0 && goodSince !== undefined ? goodSince - began : undefined,
    stop: () => {
      stopped = true;
      return run;
    },
  };
}
