/**
 * Goal: with ACLs and default policy `deny`, Envoys work with tokens that have only the documented
 * rights. A service in dc1 calls one in dc2 through two sidecars and two mesh gateways. An Envoy
 * whose token lacks a right gets no configuration, and one whose token is deleted loses its listeners.
 */

import { writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { envoyPeer, pathOr } from '../peers/find.ts';
import {
  killProgram,
  NETWORK,
  type Program,
  startProgram,
  temporaryFolder,
  until,
} from '../program.ts';
import { realAgent } from '../real-agent.ts';
import { envoyArgs } from '../running-federation.ts';

const envoy = pathOr('Envoys with ACLs', envoyPeer());
const LIMIT_MS = 300_000;
/** Gateways are checked every 10 s, and reported to the other datacenter after that. */
const STEP_LIMIT_MS = 80_000;
const CALL_LIMIT_MS = 1_000;

const ROOT = '5ec2e700-0000-4000-8000-00000000000a';
const WEB = `${NETWORK}.1.50`;
const API = `${NETWORK}.2.50`;
const UPSTREAM_PORT = 9191;
const GREETING = 'hello from dc2';
const GATEWAY_RULES = `
  service "mesh-gateway" { policy = "write" }
  service_prefix "" { policy = "read" }
  node_prefix "" { policy = "read" }`;

const folder = temporaryFolder();
const running: Program[] = [];
const api = createServer((_, answer) => answer.end(GREETING));
let agents: readonly Program[] = [];

function run(args: readonly string[]): Program {
  const program = startProgram(args);
  running.push(program);
  return program;
}

function startAgent(dc: number): Program {
  const address = `${NETWORK}.${dc}.1`;
  const settings = {
    datacenter: `dc${dc}`,
    primary_datacenter: 'dc1',
    server: true,
    bootstrap: true,
    ...(dc !== 1 && { retry_join_wan: [`${NETWORK}.1.1`], retry_interval_wan: '1s' }),
    connect: { enabled: true },
    ports: { dns: -1, grpc: 8502 },
    performance: { raft_multiplier: 1 },
    acl: {
      enabled: true,
      default_policy: 'deny',
      enable_token_replication: true,
      tokens: { initial_management: ROOT, agent: ROOT, replication: ROOT },
    },
  };
  const dataDir = join(folder.path, `dc${dc}`);
  const agent = realAgent({ node: 'server', address, dataDir, settings });
  running.push(agent);
  return agent;
}

async function ask(dc: number, method: string, path: string, token: string, body?: object) {
  const response = await fetch(`http://${NETWORK}.${dc}.1:8500/v1/${path}`, {
    method,
    headers: { 'X-Consul-Token': token },
    ...(body !== undefined && { body: JSON.stringify(body) }),
  });
  return { status: response.status, text: await response.text() };
}

async function put(dc: number, path: string, body: object, token = ROOT): Promise<string> {
  const { status, text } = await ask(dc, 'PUT', path, token, body);
  expect(`${path}: ${status} ${text}`).toContain(': 200 ');
  return text;
}

/** Resolves when the token is valid in both datacenters. */
async function validEverywhere(token: string): Promise<void> {
  await until('a token in both datacenters', STEP_LIMIT_MS, async () => {
    const known = [1, 2].map((dc) => ask(dc, 'GET', 'acl/token/self', token));
    const answers = await Promise.all(known).catch(() => []);
    return answers.length === 2 && answers.every(({ status }) => status === 200);
  });
}

interface Made {
  readonly AccessorID: string;
  readonly SecretID: string;
}

async function createToken(options: object): Promise<Made> {
  const token = JSON.parse(await put(1, 'acl/token', options)) as Made;
  await validEverywhere(token.SecretID);
  return token;
}

const forService = (ServiceName: string) => createToken({ ServiceIdentities: [{ ServiceName }] });

function runEnvoy(dc: number, address: string, token: string, args: readonly string[]): Program {
  const file = join(folder.path, `token-${running.length}`);
  writeFileSync(file, `${token}\n`);
  const at = [`-http-addr=${NETWORK}.${dc}.1:8500`, `-token-file=${file}`];
  return run([
    ...['connect', 'envoy', ...args, ...at, ...envoyArgs(envoy ?? '', dc, address)],
    ...['--', '--concurrency', '1'],
  ]);
}

function runGateway(dc: number, token: string): void {
  const address = `${NETWORK}.${dc}.100`;
  const places = [`-address=${address}:8443`, `-wan-address=${address}:8444`];
  runEnvoy(dc, address, token, ['-gateway=mesh', '-register', ...places]);
}

/** Registers a service and its sidecar with the token of the service. */
async function register(dc: number, name: string, Upstreams: readonly object[], token: string) {
  const Address = `${NETWORK}.${dc}.50`;
  const SidecarService = { Proxy: { LocalServiceAddress: Address, Upstreams } };
  const Connect = { SidecarService };
  await put(dc, 'agent/service/register', { Name: name, Address, Port: 9090, Connect }, token);
}

/** Sends one request on a new connection; returns its result. */
function call(): Promise<string> {
  return new Promise((resolve) => {
    const to = { host: WEB, port: UPSTREAM_PORT, agent: false, timeout: CALL_LIMIT_MS };
    const asked = request(to, (answer) => {
      let text = '';
      answer.on('data', (chunk) => {
        text += String(chunk);
      });
      answer.on('end', () => resolve(text));
      answer.on('error', (error) => resolve(error.message));
    });
    asked.on('timeout', () => asked.destroy(new Error('no answer')));
    asked.on('error', (error) => resolve(error.message));
    asked.end();
  });
}

const passes = async (): Promise<boolean> => (await call()) === GREETING;

/** Waits for a line of the program that contains the text. */
async function prints({ lines }: Program, text: string): Promise<void> {
  const hasLine = (): boolean => lines.some((line) => line.includes(text));
  await until(text, STEP_LIMIT_MS, hasLine).catch((cause: Error) => {
    throw new Error([cause.message, ...lines.slice(-10)].join('\n'), { cause });
  });
}

beforeAll(async () => {
  if (envoy === null) return;
  api.listen(9090, API);
  agents = [1, 2].map(startAgent);
  await validEverywhere(ROOT);
}, LIMIT_MS);

afterAll(async () => {
  await Promise.all(running.map(killProgram));
  api.close();
  api.closeAllConnections();
  folder.remove();
});

test.skipIf(envoy === null)('Envoys need exactly their rights', { timeout: LIMIT_MS }, async () => {
  const local = { Kind: 'proxy-defaults', Name: 'global', MeshGateway: { Mode: 'local' } };
  await put(1, 'config', local);
  const Sources = [{ Name: 'web', Action: 'allow' }];
  await put(1, 'config', { Kind: 'service-intentions', Name: 'api', Sources });
  await put(1, 'acl/policy', { Name: 'gateway', Rules: GATEWAY_RULES });
  const gateway = await createToken({ Policies: [{ Name: 'gateway' }] });
  const [ofApi, ofWeb, ofEnvoy] = [
    await forService('api'),
    await forService('web'),
    await forService('web'),
  ];
  for (const dc of [1, 2]) runGateway(dc, gateway.SecretID);
  await register(2, 'api', [], ofApi.SecretID);
  runEnvoy(2, API, ofApi.SecretID, ['-sidecar-for=api']);
  const upstream = {
    DestinationName: 'api',
    Datacenter: 'dc2',
    LocalBindAddress: WEB,
    LocalBindPort: UPSTREAM_PORT,
  };
  await register(1, 'web', [upstream], ofWeb.SecretID);
  const sidecar = runEnvoy(1, WEB, ofEnvoy.SecretID, ['-sidecar-for=web']);
  await until('a call', STEP_LIMIT_MS, passes);

  const wrong = runEnvoy(1, `${NETWORK}.1.51`, ofApi.SecretID, ['-sidecar-for=web']);
  await prints(wrong, `lacks permission 'service:write' on "web"`);
  await killProgram(wrong);

  await ask(1, 'DELETE', `acl/token/${ofEnvoy.AccessorID}`, ROOT);
  await prints(sidecar, 'ACL not found');
  await until('a refused call', STEP_LIMIT_MS, async () => !(await passes()));
  const refused = agents.flatMap(({ lines }) => lines).filter((line) => line.includes('refuses'));
  expect(refused).toEqual([]);
});
