/**
 * Client agents with ACLs, policy `deny`, and a server of the other program: a token of the servers
 * has its rights at the agent, and loses them soon after it is deleted.
 */

import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { consulPeer, pathOr } from '../peers/find.ts';
import { killProgram, NETWORK, type Program, temporaryFolder, until } from '../program.ts';
import { realAgent } from '../real-agent.ts';

const CONSUL = pathOr('client agents with ACLs', consulPeer()) ?? '';
const installed = CONSUL !== '';

const ROOT = '5ec2e700-0000-4000-8000-000000000001';
/** A Consul client checks whether its servers support its ACLs, with pauses that grow to 30 s. */
const READY_MS = 70_000;
const TTL = '1s';
const FORGOTTEN_MS = 5_000;

type Maker = 'mobius' | 'consul';
const folder = temporaryFolder();
const running: Program[] = [];

/** Starts an agent at address `number`; 1 is the server. Returns the URL of its API. */
function start(maker: Maker, subnet: number, number: number): string {
  const dataDir = join(folder.path, `${subnet}-${number}`);
  const [address, server] = [`${NETWORK}.${subnet}.${number}`, `${NETWORK}.${subnet}.1`];
  const isServer = number === 1;
  const tokens = { agent: ROOT, ...(isServer && { master: ROOT }) };
  const ttls = { token_ttl: TTL, policy_ttl: TTL, role_ttl: TTL };
  const settings = {
    server: isServer,
    ...(isServer ? { bootstrap_expect: 1 } : { retry_join: [server], retry_interval: '1s' }),
    ports: { dns: -1 },
    acl: { enabled: true, default_policy: 'deny', ...ttls, tokens },
  };
  const consul = maker === 'consul' ? CONSUL : null;
  running.push(realAgent({ consul, node: `agent${number}`, address, dataDir, settings }));
  return `http://${address}:8500`;
}

async function ask(url: string, token: string, method = 'GET', body?: object) {
  const headers = { 'X-Consul-Token': token };
  const sent = body === undefined ? {} : { body: JSON.stringify(body) };
  const response = await fetch(url, { method, headers, ...sent });
  return { status: response.status, text: await response.text() };
}

afterAll(async () => {
  await Promise.all(running.map(killProgram));
  folder.remove();
});

describe.skipIf(!installed)('a client agent', () => {
  it.each<[Maker, Maker, number]>([
    ['mobius', 'consul', 71],
    ['consul', 'mobius', 72],
  ])('of %s with a server of %s enforces the rights of a token', async (client, server, subnet) => {
    start(server, subnet, 1);
    const agent = start(client, subnet, 2);
    const status = async (path: string, token: string): Promise<number> =>
      (await ask(`${agent}${path}`, token).catch(() => ({ status: 0 }))).status;
    await until(
      'the agent knowing its token',
      READY_MS,
      async () => (await status('/v1/agent/self', ROOT)) === 200,
    );
    await until(
      'an answer of the server',
      READY_MS,
      async () => (await status('/v1/catalog/nodes', ROOT)) === 200,
    );

    const rules = { Name: 'web', Rules: 'service "web" { policy = "write" }' };
    expect((await ask(`${agent}/v1/acl/policy`, ROOT, 'PUT', rules)).status).toBe(200);
    const options = { Policies: [{ Name: 'web' }] };
    const made = await ask(`${agent}/v1/acl/token`, ROOT, 'PUT', options);
    const { SecretID, AccessorID } = JSON.parse(made.text) as Record<string, string>;
    const register = async (Name: string): Promise<number> =>
      (await ask(`${agent}/v1/agent/service/register`, SecretID ?? '', 'PUT', { Name })).status;
    expect([await register('web'), await register('db')]).toEqual([200, 403]);
    expect(await status('/v1/agent/self', SecretID ?? '')).toBe(403);

    await ask(`${agent}/v1/acl/token/${AccessorID}`, ROOT, 'DELETE');
    await until('a refusal', FORGOTTEN_MS, async () => (await register('web')) === 403);
  });
});
