// Services with sidecars of either kind in a federation of real processes, and calls between them.

import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { NETWORK, pause, until } from './program.ts';
import { envoyArgs, RunningFederation, type RunningOptions } from './running-federation.ts';

/** The program of a sidecar or gateway. */
export type ProxyKind = 'built-in' | 'envoy';

/** A TCP address, or the path of a unix socket. */
export type Place = { readonly host: string; readonly port: number } | { readonly path: string };

export interface MeshOptions
  extends Pick<RunningOptions, 'servers' | 'gateways' | 'builtIn' | 'token'> {
  readonly envoy: string;
  /** A real Consul, and the datacenters whose server it is. */
  readonly consul?: { readonly path: string; readonly datacenters: readonly number[] };
}

export interface ServiceOptions {
  readonly dc: number;
  readonly name: string;
  readonly sidecar: ProxyKind;
  /** Each gets the next port from 9191 on, unless it has a socket. */
  readonly upstreams?: readonly object[];
  /** The service listens here, and not on a port. */
  readonly socket?: string;
}

export const PATIENT_MS = 90_000;
const CALL_PACE_MS = 20;
const ANSWER_LIMIT_MS = 10_000;
const FIRST_HOST = 50;
const FIRST_UPSTREAM_PORT = 9191;
const SERVICE_PORT = 9090;
const SIDECAR_PORT = 21_000;

export class MeshLab {
  readonly federation: RunningFederation;
  readonly #envoy: string;
  readonly #hasAcls: boolean;
  readonly #apps: Server[] = [];

  private constructor(federation: RunningFederation, { envoy, token }: MeshOptions) {
    this.federation = federation;
    this.#envoy = envoy;
    this.#hasAcls = token !== undefined;
  }

  static async start({ consul, ...options }: MeshOptions): Promise<MeshLab> {
    const isConsul = (id: string) =>
      consul?.datacenters.some((dc) => id.startsWith(`dc${dc}-server`)) === true;
    const ofConsul = {
      disable_update_check: true,
      ports: { grpc: 8502, grpc_tls: 8503 },
      // Only mobius has this key.
      server_allowed_cidrs: undefined,
      // Consul applies it to the addresses of members, also of those behind gateways.
      serf_wan_allowed_cidrs: undefined,
    };
    const federation = await RunningFederation.start({
      ...options,
      config: ({ id, dc }) => ({ ...(isConsul(id) && ofConsul), ...aclsOf(dc, options.token) }),
      consulFor: (id) => (isConsul(id) ? consul?.path : undefined),
    });
    return new MeshLab(federation, options);
  }

  async put(dc: number, path: string, body: object): Promise<string> {
    const { federation } = this;
    const { status, text } = await federation.ask(
      federation.server(dc),
      path,
      JSON.stringify(body),
    );
    if (status !== 200) throw new Error(`${path}: ${status} ${text}`);
    return text;
  }

  /** The secret of a new token of the primary with a templated policy, once `dc` accepts it. */
  async templatedToken(dc: number, TemplateName: string, Name?: string): Promise<string> {
    const TemplatedPolicies = [{ TemplateName, ...(Name && { TemplateVariables: { Name } }) }];
    const made = JSON.parse(await this.put(1, '/v1/acl/token', { TemplatedPolicies }));
    const headers = { 'X-Consul-Token': made.SecretID };
    await until(`the copy of a token in dc${dc}`, PATIENT_MS, async () => {
      const { http } = this.federation.server(dc);
      return (await fetch(`${http}/v1/acl/token/self`, { headers })).ok;
    });
    return made.SecretID;
  }

  /**
   * Starts a service that answers each line with `<name> in <datacenter>`, and its sidecar, whose
   * process has the ID `<datacenter>-<name>`. Returns the places of its upstreams.
   */
  async service(options: ServiceOptions): Promise<readonly Place[]> {
    const { dc, name, sidecar, upstreams = [], socket } = options;
    const host = this.#startApp(dc, name, socket);
    const Upstreams = upstreams.map((upstream, at) =>
      'LocalBindSocketPath' in upstream
        ? upstream
        : { LocalBindAddress: host, LocalBindPort: FIRST_UPSTREAM_PORT + at, ...upstream },
    );
    const SidecarService = {
      Address: host,
      Port: SIDECAR_PORT,
      Check: { TCP: `${host}:${SIDECAR_PORT}`, Interval: '1s', Timeout: '10s' },
      Proxy: { ...(!socket && { LocalServiceAddress: host }), Upstreams },
    };
    await this.put(dc, '/v1/agent/service/register', {
      Name: name,
      ...(socket ? { SocketPath: socket } : { Address: host, Port: SERVICE_PORT }),
      Connect: { SidecarService },
    });
    const flags = [`-sidecar-for=${name}`, `-http-addr=${NETWORK}.${dc}.1:8500`];
    if (this.#hasAcls)
      flags.push(`-token=${await this.templatedToken(dc, 'builtin/service', name)}`);
    const envoy = [...envoyArgs(this.#envoy, dc, host), '--', '--concurrency', '1'];
    const id = `dc${dc}-${name}`;
    const args = sidecar === 'envoy' ? ['envoy', ...flags, ...envoy] : ['proxy', ...flags];
    this.federation.plans(id, ['connect', ...args]);
    this.federation.up(id);
    return upstreams.map((upstream, at) =>
      'LocalBindSocketPath' in upstream
        ? { path: String(upstream.LocalBindSocketPath) }
        : { host, port: FIRST_UPSTREAM_PORT + at },
    );
  }

  /** Starts a service without a sidecar, and an Envoy as its terminating gateway. */
  async outsideService(dc: number, name: string): Promise<void> {
    const host = this.#startApp(dc, name);
    const Service = { Service: name, Port: SERVICE_PORT };
    await this.put(dc, '/v1/catalog/register', { Node: 'outside', Address: host, Service });
    const Services = [{ Name: name }];
    await this.put(1, '/v1/config', { Kind: 'terminating-gateway', Name: 'exit', Services });
    const where = [`-address=${host}:8443`, `-http-addr=${NETWORK}.${dc}.1:8500`];
    const envoy = [...envoyArgs(this.#envoy, dc, host), '--', '--concurrency', '1'];
    const flags = ['-gateway=terminating', '-register', '-service=exit', ...where, ...envoy];
    this.federation.plans(`dc${dc}-exit`, ['connect', 'envoy', ...flags]);
    this.federation.up(`dc${dc}-exit`);
  }

  /** Returns its address. */
  #startApp(dc: number, name: string, socket?: string): string {
    const host = `${NETWORK}.${dc}.${FIRST_HOST + this.#apps.length}`;
    const app = createServer((caller) => {
      caller.on('error', () => {});
      caller.on('data', () => caller.write(`${name} in dc${dc}`));
    });
    this.#apps.push(app.listen(socket ? { path: socket } : { host, port: SERVICE_PORT }));
    return host;
  }

  /** Replaces the first gateway of a datacenter with one of this kind, at the same addresses. */
  async replaceGateway(dc: number, kind: ProxyKind): Promise<void> {
    const { federation } = this;
    await federation.kill(`dc${dc}-gateway`);
    federation.up(federation.addGateway(dc, 0, 'mesh-gateway', kind === 'built-in'));
  }

  /** The kind of each datacenter's first gateway, by its log. */
  gatewayKinds(): readonly ProxyKind[] {
    return this.federation.plan.datacenters.map((dc) =>
      this.federation.lines(`${dc}-gateway`).some((line) => line.includes('mesh gateway listens'))
        ? 'built-in'
        : 'envoy',
    );
  }

  /** Waits for this answer; returns the milliseconds that this took. */
  async answers(place: Place, wanted: string, limitMs = PATIENT_MS): Promise<number> {
    const began = performance.now();
    let last = '';
    await until(`the answer "${wanted}"`, limitMs, async () => {
      last = await call(place);
      return last === wanted;
    }).catch((error: Error) => {
      const { federation } = this;
      const logs = federation.ids.flatMap((id) => [id, ...federation.lines(id).slice(-4)]);
      throw new Error(
        [`${error.message} at ${JSON.stringify(place)}: ${last}`, ...logs].join('\n'),
      );
    });
    return Math.round(performance.now() - began);
  }

  /** The addresses in other datacenters to which the processes of this one are connected. */
  addressesAbroad(dc: number): readonly string[] {
    const own = this.federation.ids.filter((id) => id.startsWith(`dc${dc}-`));
    const dialed = new Set(this.#dialedBy(own));
    return [...dialed].filter((one) => !one.startsWith(`${NETWORK}.${dc}.`)).sort();
  }

  /** The open connections of a process to these addresses. */
  connections(id: string, to: RegExp): number {
    return this.#dialedBy([id]).filter((address) => to.test(address)).length;
  }

  #dialedBy(ids: readonly string[]): readonly string[] {
    const sockets = new Set(ids.flatMap((id) => socketsOf(this.federation.pid(id))));
    const rows = readFileSync('/proc/net/tcp', 'utf8').split('\n').slice(1);
    const table = rows.map((row) => row.trim().split(/\s+/));
    const listening = new Set(table.filter((row) => row[3] === LISTEN).map((row) => row[1]));
    const open = table.filter((row) => row[3] === ESTABLISHED && !listening.has(row[1]));
    // A row can appear twice while the table changes.
    const remotes = new Map(open.map((row) => [row[9] ?? '', addressOf(row[2] ?? '')]));
    return [...remotes].filter(([inode]) => sockets.has(inode)).map(([, address]) => address);
  }

  async stop(): Promise<void> {
    await this.federation.stop();
    for (const app of this.#apps) app.close();
  }
}

function aclsOf(dc: string, token: string | undefined): object {
  if (token === undefined) return {};
  const tokens = { agent: token, [dc === 'dc1' ? 'initial_management' : 'replication']: token };
  return { acl: { enabled: true, default_policy: 'deny', enable_token_replication: true, tokens } };
}

/** States of sockets in `/proc/net/tcp`. */
const [ESTABLISHED, LISTEN] = ['01', '0A'];

function addressOf(hex: string): string {
  const [address = '', port = ''] = hex.split(':');
  return `${[...Buffer.from(address, 'hex')].reverse().join('.')}:${Number.parseInt(port, 16)}`;
}

/** Inodes of the sockets of a process and of its children, such as an Envoy. */
function socketsOf(pid: number | string | undefined): readonly string[] {
  if (pid === undefined) return [];
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? [];
  const own = readdirSync(`/proc/${pid}/fd`).flatMap((fd) => {
    try {
      return /^socket:\[(\d+)]$/.exec(readlinkSync(`/proc/${pid}/fd/${fd}`))?.[1] ?? [];
    } catch {
      // It was closed in the meantime.
      return [];
    }
  });
  return [...own, ...children.flatMap(socketsOf)];
}

/** A connection on which calls are made one after the other. */
export class Line {
  readonly #socket: Socket;

  constructor(place: Place) {
    this.#socket = connect(place).on('error', () => {});
  }

  /** The answer; `closed` or `silent` if there is none. */
  call(): Promise<string> {
    const socket = this.#socket;
    if (socket.destroyed || socket.readableEnded) return Promise.resolve('closed');
    return new Promise((resolve) => {
      const done = (answer: string): void => {
        clearTimeout(timer);
        socket.off('close', closed);
        resolve(answer);
      };
      const closed = (): void => done('closed');
      const timer = setTimeout(() => done('silent'), ANSWER_LIMIT_MS);
      socket.once('data', (answer) => done(String(answer))).once('close', closed);
      socket.write('?');
    });
  }

  close(): void {
    this.#socket.destroy();
  }
}

/** One call on a new connection. */
async function call(place: Place): Promise<string> {
  const line = new Line(place);
  const answer = await line.call();
  line.close();
  return answer;
}

/** The answers to calls at all places, every 20 ms for this time. */
export async function steadyCalls(places: readonly Place[], forMs: number): Promise<string[]> {
  const answers: string[] = [];
  for (const end = performance.now() + forMs; performance.now() < end; await pause(CALL_PACE_MS)) {
    answers.push(...(await Promise.all(places.map(call))));
  }
  return answers;
}
