/**
 * Two datacenters of whole agents, servers and clients, with ACLs, TLS and the service mesh. Tests
 * reach them as users do, only through simulated sockets: HTTP/1, HTTP/2, DNS, xDS and gRPC.
 */

// Agents load these when they first need them. Loading takes real time, which no seed determines.
import '../../../actors/mesh/proxy-streams.ts';
import '../../../actors/mesh/served-proxies.ts';
import type { RunningAgent } from '../../../actors/assembly/start.ts';
import { createCa, createCertificate, type Issued } from '../../../src/wire/tls/pki/certificate.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import {
  createSimulation,
  type SimulatedHost,
  type Simulation,
} from '../../../src/world/simulated/simulation.ts';
import { ROOT } from '../acl/acl-agent.ts';
import { startSimulatedAgent } from '../agents/simulated-agent.ts';
import { type Answer, type Place, User } from './user.ts';

const READY_LIMIT_MS = 120_000;
const WARNINGS_SHOWN = 3;
const LOOK_EVERY_MS = 1_000;

export interface TwoDatacentersOptions {
  readonly seed: number;
  /** Servers of `dc1`; `dc2` has one. */
  readonly servers: number;
  /** Further configuration of every agent. */
  readonly more?: object;
  /** `connect.ca_config` of all servers. */
  readonly ca?: object;
  /** `acl.enable_token_replication` in `dc2`; on by default. */
  readonly copiesTokens?: boolean;
}

export class DatacenterAgent implements Place {
  readonly name: string;
  readonly dc: string;
  readonly address: string;
  readonly isServer: boolean;
  readonly host: SimulatedHost;
  readonly log = createMemoryLog();
  running: RunningAgent | undefined;
  readonly #config: readonly object[];
  readonly #files: Readonly<Record<string, string>>;
  #isUp = false;

  constructor(
    simulation: Simulation,
    place: Place & { readonly isServer: boolean },
    config: readonly object[],
    files: Readonly<Record<string, string>>,
  ) {
    ({ name: this.name, dc: this.dc, address: this.address, isServer: this.isServer } = place);
    this.host = simulation.host({ name: place.name, addresses: [place.address] });
    this.#config = config;
    this.#files = files;
  }

  /** Does nothing while its process runs. */
  start(): void {
    if (this.#isUp) return;
    this.#isUp = true;
    void this.#begin();
  }

  end(how: 'kill' | 'crash'): void {
    this.#isUp = false;
    this.running = undefined;
    this.host[how]();
  }

  async #begin(): Promise<void> {
    const { world } = this.host;
    for (const [path, text] of Object.entries(this.#files)) {
      await world.disk.writeFileAtomic(path, Buffer.from(text));
    }
    this.running = await startSimulatedAgent(world, this.log, this.#config.map(hcl));
  }
}

/** JSON values are valid HCL, apart from objects. */
function hcl(config: object): string {
  const line = ([key, value]: [string, unknown]): string =>
    typeof value === 'object' && value !== null && !Array.isArray(value)
      ? `${key} { ${hcl(value)} }`
      : `${key} = ${JSON.stringify(value)}`;
  return Object.entries(config).map(line).join('\n');
}

export class TwoDatacenters {
  readonly simulation: Simulation;
  readonly agents: readonly DatacenterAgent[];
  /** At 10.9.0.1 and 10.9.0.2. */
  readonly users: readonly [User, User];
  /** What happened, for the report of a failure. */
  readonly #story: string[] = [];
  #policies = 0;

  private constructor(options: TwoDatacentersOptions) {
    const simulation = createSimulation({ seed: options.seed });
    this.simulation = simulation;
    const world = (n: number) =>
      simulation.host({ name: `user${n}`, addresses: [`10.9.0.${n}`] }).world;
    const [one, two] = [world(1), world(2)];
    const making = { random: simulation.random.fork('tls'), nowMs: one.clock.now() };
    const ca = createCa({ days: 30 }, making);
    const issue = (commonName: string): Issued => {
      const extendedUsage = ['serverAuth', 'clientAuth'] as const;
      const names = { commonName, dnsNames: [commonName], ipAddresses: [] };
      return createCertificate({ ...names, days: 30, extendedUsage }, ca, making);
    };
    const tls = { caPem: [ca.certPem], identity: issue('client.dc1.consul') };
    this.users = [new User(one, '10.9.0.1', tls), new User(two, '10.9.0.2', tls)];
    this.agents = placesOf(options.servers).map((place) => {
      const own = place.isServer ? issue(`server.${place.dc}.consul`) : undefined;
      const files = own && { '/cert.pem': own.certPem, '/key.pem': own.keyPem };
      const config = [...configOf(place, options), options.more ?? {}];
      return new DatacenterAgent(simulation, place, config, { '/ca.pem': ca.certPem, ...files });
    });
  }

  /** Resolves when every agent can get a certificate and call the other datacenter. */
  static async start(options: TwoDatacentersOptions): Promise<TwoDatacenters> {
    const sites = new TwoDatacenters(options);
    for (const agent of sites.agents) agent.start();
    await sites.eventually(READY_LIMIT_MS, () => sites.#unready());
    return sites;
  }

  async #unready(): Promise<readonly string[]> {
    for (const agent of this.agents) {
      const other = agent.dc === 'dc1' ? 'dc2' : 'dc1';
      for (const path of [`catalog/nodes?dc=${other}`, 'agent/connect/ca/leaf/ready']) {
        const { status, text } = await this.ask(agent, `GET /v1/${path}`, ROOT);
        if (status !== 200) return [`${agent.name}: ${path}: ${status} ${text}`];
      }
      const nodes = await this.root<unknown[]>(agent, 'GET /v1/health/state/passing');
      const count = this.agents.filter(({ dc }) => dc === agent.dc).length;
      if (nodes.length < count) return [`${agent.dc} has ${nodes.length} of ${count} nodes`];
    }
    return [];
  }

  /** `server1` … `server3` and `client1` in dc1, `server9` and `client9` in dc2. */
  agent(name: string): DatacenterAgent {
    const found = this.agents.find((one) => one.name === name);
    if (found === undefined) throw new Error(`there is no agent ${name}`);
    return found;
  }

  hostsOf(dc: string): readonly string[] {
    return this.agents.filter((agent) => agent.dc === dc).map(({ name }) => name);
  }

  /** `line` is method and target, as in `GET /v1/kv/a`. Runs the simulation until the answer. */
  ask(at: Place, line: string, token: string, body?: unknown): Promise<Answer> {
    return this.simulation.settle(this.users[0].http1(at, { line, token, body }));
  }

  /** Asks with all rights; throws unless the answer is 200. Returns the JSON. */
  async root<T = unknown>(at: Place, line: string, body?: unknown): Promise<T> {
    const { status, text } = await this.ask(at, line, ROOT, body);
    this.expectNone(status === 200 ? [] : [`${at.name}: ${line}: ${status} ${text}`]);
    return JSON.parse(text || 'null') as T;
  }

  /** Creates a token with a policy of its own. `more`: further fields of the token. */
  async token(Rules: string, more: object = {}, at: Place = this.agent('server1')) {
    this.#policies += 1;
    const Name = `policy-${this.#policies}`;
    const primary = this.agent('server1');
    const { ID } = await this.root<{ ID: string }>(primary, 'PUT /v1/acl/policy', { Name, Rules });
    // A local token of the secondary needs the copy of the policy.
    if (at.dc !== 'dc1') await this.simulation.run(5_000);
    const fields = { Policies: [{ ID }], ...more };
    const made = await this.root<Record<string, string>>(at, 'PUT /v1/acl/token', fields);
    return {
      secret: made['SecretID'] ?? '',
      accessor: made['AccessorID'] ?? '',
      setRules: (rules: string) =>
        this.root(primary, `PUT /v1/acl/policy/${ID}`, { Name, Rules: rules }),
    };
  }

  note(text: string): void {
    this.#story.push(`${(this.simulation.nowMs / 1000).toFixed(1)} s: ${text}`);
  }

  /** Throws if `found` has entries; the error has the seed and the events. */
  expectNone(found: readonly string[]): void {
    if (found.length === 0) return;
    const now = `wrong at ${(this.simulation.nowMs / 1000).toFixed(1)} s:`;
    const lines = [now, ...found.slice(0, 12), `MOBIUS_SEED=${this.simulation.seed}`];
    const warnings = this.agents.flatMap(({ name, log }) =>
      log.lines
        .filter(({ level }) => level === 'warn' || level === 'error')
        .slice(-WARNINGS_SHOWN)
        .map(({ text, fields }) => `${name}: ${text} ${JSON.stringify(fields)}`),
    );
    throw new Error([...lines, ...this.#story, ...warnings].join('\n  '));
  }

  /** Runs until `wrong` returns nothing; throws what it returns at the limit. */
  async eventually(
    limitMs: number,
    wrong: () => readonly string[] | Promise<readonly string[]>,
  ): Promise<void> {
    const untilMs = this.simulation.nowMs + limitMs;
    for (;;) {
      await this.simulation.run(LOOK_EVERY_MS);
      const found = await wrong();
      if (found.length === 0) return;
      if (this.simulation.nowMs >= untilMs) this.expectNone(found);
    }
  }
}

function placesOf(servers: number) {
  const place = (name: string, dc: string, address: string) => ({
    ...{ name, dc, address },
    isServer: name.startsWith('server'),
  });
  return [
    ...Array.from({ length: servers }, (_, at) =>
      place(`server${at + 1}`, 'dc1', `10.1.0.${at + 1}`),
    ),
    place('client1', 'dc1', '10.1.1.1'),
    place('server9', 'dc2', '10.2.0.1'),
    place('client9', 'dc2', '10.2.1.1'),
  ];
}

function configOf(
  { name, dc, address, isServer }: ReturnType<typeof placesOf>[number],
  { servers, copiesTokens = true, ca = {} }: TwoDatacentersOptions,
): readonly object[] {
  const serversOf = (of: string): readonly string[] =>
    placesOf(servers)
      .filter((place) => place.isServer && place.dc === of)
      .map((place) => place.address);
  const common = {
    ...{ node_name: name, datacenter: dc, primary_datacenter: 'dc1', data_dir: '/data' },
    ...{ bind_addr: address, client_addr: address, ports: { https: 8501, grpc: 8502 } },
    ...{ ca_file: '/ca.pem', verify_outgoing: true, verify_server_hostname: true },
    ...{ retry_join: serversOf(dc), retry_interval: '2s' },
    limits: { http_max_conns_per_client: 0 },
    acl: { enabled: true, default_policy: 'deny', tokens: { agent: ROOT } },
  };
  if (!isServer) return [common, { auto_encrypt: { tls: true } }];
  const server = {
    ...{ server: true, bootstrap_expect: serversOf(dc).length, verify_incoming_rpc: true },
    ...{ cert_file: '/cert.pem', key_file: '/key.pem', auto_encrypt: { allow_tls: true } },
    connect: { enabled: true, ca_config: ca },
  };
  if (dc === 'dc1') return [common, server, { acl: { tokens: { initial_management: ROOT } } }];
  const acl = { enable_token_replication: copiesTokens, tokens: { replication: ROOT } };
  const joins = { retry_join_wan: serversOf('dc1'), retry_interval_wan: '2s' };
  return [common, server, { acl, ...joins }];
}
