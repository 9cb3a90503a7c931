/** Real agents as child processes, with the configurations of the recordings' profiles. */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { reservePort } from '../support/world/reserved-port.ts';
import { sendRequest } from './client.ts';
import type { Target } from './replay.ts';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const READY_TIMEOUT_MS = 120_000;
const POLL_MS = 100;
const LOG_CHARACTERS_MAX = 4_000;

const PORT_NAMES = ['http', 'dns', 'server', 'serf_lan', 'serf_wan', 'grpc'] as const;
type Ports = Readonly<Record<(typeof PORT_NAMES)[number], number>>;

export interface RunningAgents {
  readonly target: Target;
  stop(): Promise<void>;
}

/** Builds the program if it is outdated. */
export function buildProgram(): void {
  execFileSync(process.execPath, ['src/build.mjs', '--if-needed'], { cwd: ROOT });
}

/** One server, `dc1`/`golden1`. */
export function startBaseProfile(): Promise<RunningAgents> {
  return startLoneServer({});
}

/** The same with a client agent, which relays reads. */
export async function startRelayProfile(): Promise<RunningAgents> {
  const server = await startBaseProfile();
  const client = await startAgent('dc1', 3, {
    ...{ server: false, bootstrap: false, node_name: 'client1' },
    retry_join: [`127.0.0.1:${server.target.variables['serf_lan_port']}`],
  });
  const joined = await finish([client], () =>
    client.until('/v1/catalog/node/client1', (text) => text.includes('segment')),
  ).catch(async (error: unknown) => {
    await server.stop();
    throw error;
  });
  return {
    target: { ...server.target, relayUrl: joined.target.baseUrl },
    stop: async () => void (await Promise.all([joined.stop(), server.stop()])),
  };
}

/** The same with settings of the HTTP API. */
export function startHttpProfile(): Promise<RunningAgents> {
  return startLoneServer({
    http_config: {
      block_endpoints: ['/v1/agent/self', '/v1/kv/blocked'],
      response_headers: { 'Access-Control-Allow-Origin': '*', 'X-Custom': 'yes' },
      allow_write_http_from: ['10.0.0.0/8'],
    },
    ui_config: { enabled: true },
    telemetry: { prometheus_retention_time: '60s' },
    limits: { kv_max_value_size: 20 },
  });
}

/** The same with gossip encryption. */
export function startKeyringProfile(): Promise<RunningAgents> {
  return startLoneServer({ encrypt: GOSSIP_KEY });
}

/** The management token of the recordings with ACLs. */
const ROOT_TOKEN = 'root-token';
const WITH_ACLS = {
  acl: { enabled: true, default_policy: 'deny', tokens: { master: ROOT_TOKEN } },
};

/** The same with ACLs. Its agent has no token, so that its node is never registered completely. */
export async function startAclProfile(): Promise<RunningAgents> {
  const one = await startAgent('dc1', 1, WITH_ACLS);
  return finish([one], async () => {
    await one.until('/v1/catalog/node/golden1', (text) => text.includes('"consul"'));
    await one.until('/v1/connect/ca/roots', (text) => text.includes('CERTIFICATE'));
    await one.until('/v1/internal/federation-states', (text) => text.includes('dc1'));
  });
}

/** Two datacenters with ACLs; the second replicates all tokens. */
export async function startAclFederationProfile(): Promise<RunningAgents> {
  const one = await startAgent('dc1', 1, WITH_ACLS);
  const two = await startAgent('dc2', 2, {
    primary_datacenter: 'dc1',
    retry_join_wan: [`127.0.0.1:${one.ports.serf_wan}`],
    retry_interval_wan: '1s',
    acl: {
      enabled: true,
      default_policy: 'deny',
      enable_token_replication: true,
      enable_key_list_policy: true,
      tokens: { replication: ROOT_TOKEN },
    },
  });
  return finish([one, two], async () => {
    const both = (text: string): boolean => text.includes('dc1') && text.includes('dc2');
    await one.until('/v1/catalog/node/golden1', (text) => text.includes('"consul"'));
    await one.until('/v1/internal/federation-states', both);
    await one.until('/v1/acl/replication?dc=dc2', (text) =>
      /"ReplicatedTokenIndex": ?[1-9]/.test(text),
    );
  });
}

async function startLoneServer(more: Readonly<Record<string, unknown>>): Promise<RunningAgents> {
  const one = await startAgent('dc1', 1, more);
  return finish([one], async () => {
    await one.until('/v1/status/leader', (text) => text !== '""');
    await one.until(
      '/v1/catalog/node/golden1',
      (text) => text.includes('"consul"') && text.includes('segment'),
    );
    await one.until('/v1/internal/federation-states', (text) => text.includes('dc1'));
  });
}

const GOSSIP_KEY = 'pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=';

/** Two datacenters that share a WAN pool; requests go to the first. */
export interface WanAgents extends RunningAgents {
  /** Starts `client1` in the first datacenter. */
  startClient(): Promise<RunningAgents>;
}

export async function startWanProfile(): Promise<WanAgents> {
  const one = await startAgent('dc1', 1, { encrypt: GOSSIP_KEY, disable_remote_exec: false });
  const two = await startAgent('dc2', 2, {
    encrypt: GOSSIP_KEY,
    primary_datacenter: 'dc1',
    retry_join_wan: [`127.0.0.1:${one.ports.serf_wan}`],
    retry_interval_wan: '1s',
  });
  const servers = await finish([one, two], async () => {
    const both = (text: string): boolean => text.includes('dc1') && text.includes('dc2');
    await one.until('/v1/catalog/datacenters', both);
    await one.until('/v1/internal/federation-states', both);
    await one.until('/v1/internal/federation-states?dc=dc2', both);
    await one.until('/v1/connect/ca/roots?dc=dc2', (text) => text.includes('CERTIFICATE'));
    const synced = (text: string): boolean => text.includes('consul-network-segment');
    await one.until('/v1/catalog/nodes', synced);
    await one.until('/v1/catalog/nodes?dc=dc2', synced);
  });
  const startClient = async (): Promise<RunningAgents> => {
    const client = await startAgent('dc1', 3, {
      server: false,
      bootstrap: false,
      node_name: 'client1',
      encrypt: GOSSIP_KEY,
      retry_join: [`127.0.0.1:${one.ports.serf_lan}`],
    });
    return finish([client], () =>
      one.until('/v1/catalog/node/client1', (text) => text.includes('segment')),
    );
  };
  return { ...servers, startClient };
}

interface Agent {
  readonly ports: Ports;
  readonly number: number;
  readonly folder: string;
  readonly child: ChildProcess;
  readonly log: () => string;
  /** Repeats the request until the status is 200 and `holds` returns true. */
  until(path: string, holds: (text: string) => boolean): Promise<void>;
}

async function finish(
  agents: readonly Agent[],
  ready: () => Promise<void>,
): Promise<RunningAgents> {
  const stop = async (): Promise<void> => {
    await Promise.all(agents.map(stopAgent));
  };
  try {
    await ready();
  } catch (error) {
    await stop();
    const logs = agents.map((agent) => agent.log().slice(-LOG_CHARACTERS_MAX)).join('\n---\n');
    throw new Error(`agents did not get ready: ${error}\n${logs}`);
  }
  const [first] = agents;
  const variables = Object.assign({}, ...agents.map(variablesOf)) as Target['variables'];
  return {
    stop,
    target: { baseUrl: `http://127.0.0.1:${first?.ports.http}`, variables },
  };
}

function variablesOf({ ports, number }: Agent): Readonly<Record<string, string>> {
  const ending = number === 1 ? '' : String(number);
  return {
    [`dc${ending}`]: `dc${number}`,
    [`node${ending}`]: `golden${number}`,
    [`node_id${ending}`]: nodeId(number),
    [`http_port${ending}`]: String(ports.http),
    [`dns_port${ending}`]: String(ports.dns),
    [`rpc_port${ending}`]: String(ports.server),
    [`serf_lan_port${ending}`]: String(ports.serf_lan),
    [`serf_wan_port${ending}`]: String(ports.serf_wan),
    [`grpc_port${ending}`]: String(ports.grpc),
  };
}

function nodeId(number: number): string {
  return `${String(number).repeat(8)}-2222-4333-8444-555555555555`;
}

async function startAgent(
  datacenter: string,
  number: number,
  more: Readonly<Record<string, unknown>>,
): Promise<Agent> {
  const ports = await reservePorts();
  const folder = mkdtempSync(join(tmpdir(), 'mobius-replay-'));
  mkdirSync(join(folder, 'data'));
  const config = {
    server: true,
    bootstrap: true,
    datacenter,
    node_name: `golden${number}`,
    node_id: nodeId(number),
    bind_addr: '127.0.0.1',
    advertise_addr: '127.0.0.1',
    client_addr: '127.0.0.1',
    ports,
    connect: { enabled: true },
    disable_update_check: true,
    performance: { raft_multiplier: 1, leave_drain_time: '100ms' },
    enable_script_checks: true,
    data_dir: join(folder, 'data'),
    ...more,
  };
  writeFileSync(join(folder, 'agent.json'), JSON.stringify(config));
  const program = [join(ROOT, 'dist/main.js'), 'agent', '-config-file', join(folder, 'agent.json')];
  const child = spawn(process.execPath, program, { stdio: ['ignore', 'pipe', 'pipe'] });
  let log = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk: Buffer) => {
      log = (log + chunk.toString()).slice(-100_000);
    });
  }
  const until = async (path: string, holds: (text: string) => boolean): Promise<void> => {
    const giveUpAt = performance.now() + READY_TIMEOUT_MS;
    let last = '';
    while (performance.now() < giveUpAt) {
      last = await ask(ports.http, path);
      if (holds(last)) return;
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
    throw new Error(`${path} is still ${last}`);
  };
  return { ports, number, folder, child, log: () => log, until };
}

async function ask(port: number, path: string): Promise<string> {
  // Agents without ACLs ignore it.
  const headers = { 'X-Consul-Token': ROOT_TOKEN };
  const request = { method: 'GET', path, headers, body: null, framing: 'length' } as const;
  try {
    const answer = await sendRequest(`http://127.0.0.1:${port}`, request);
    return answer.status === 200 ? answer.body.toString() : '""';
  } catch {
    return '""';
  }
}

async function stopAgent({ child, folder }: Agent): Promise<void> {
  if (child.exitCode === null && child.signalCode === null) {
    const ended = new Promise((resolve) => child.once('exit', resolve));
    child.kill('SIGKILL');
    await ended;
  }
  rmSync(folder, { recursive: true, force: true });
}

async function reservePorts(): Promise<Ports> {
  const ports = await Promise.all(PORT_NAMES.map(reservePort));
  return Object.fromEntries(PORT_NAMES.map((name, at) => [name, ports[at]])) as Ports;
}
