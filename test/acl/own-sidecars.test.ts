/** Goal: an API that is open to other hosts does not open the ports of 127.0.0.1 to them. */

import { expect, it } from 'vitest';
import { createMemoryLog } from '../../src/world/log/log.ts';
import { createSimulation } from '../../src/world/simulated/simulation.ts';
import { answerOf, type RequestOptions, ROOT } from '../support/acl/acl-agent.ts';
import { startSimulatedAgent } from '../support/agents/simulated-agent.ts';
import { WanDatacenter } from '../support/federation/wan-datacenter.ts';

async function agentWith(acl: object) {
  const site = new WanDatacenter(createSimulation({ seed: 1 }), { datacenter: 'east', number: 1 });
  site.settings = { acl };
  await site.start();
  await site.until('a root', async () =>
    (await site.ask('GET', '/v1/connect/ca/roots')).text.includes('BEGIN CERTIFICATE'),
  );
  const statusOf = async (method: string, path: string, options: RequestOptions) =>
    (await site.simulation.settle(answerOf(site.agent, method, path, options), 60_000)).status;
  const expose = (options: RequestOptions) =>
    statusOf('PUT', '/v1/agent/expose/db', { body: { Port: 6379 }, ...options });
  return { site, statusOf, expose };
}

const from = '10.1.0.99';
const tokens = { initial_management: ROOT, agent: ROOT };

it('without ACLs, only the host itself exposes a port', async () => {
  const { expose } = await agentWith({ enabled: false });
  expect(await expose({ from })).toBe(403);
  expect(await expose({ from, token: 'any' })).toBe(403);
  expect(await expose({})).toBe(200);
});

it('another host needs a token, also if ACLs allow by default', async () => {
  const { expose } = await agentWith({ enabled: true, default_policy: 'allow', tokens });
  expect(await expose({ from })).toBe(403);
  expect(await expose({ from, token: 'anonymous' })).toBe(403);
  expect(await expose({ from, token: ROOT })).toBe(200);
});

it('the anonymous token gets no code for the web page', async () => {
  const { statusOf } = await agentWith({ enabled: true, default_policy: 'allow', tokens });
  expect(await statusOf('POST', '/v1/acl/one-time-code', { token: 'anonymous' })).toBe(400);
  expect(await statusOf('POST', '/v1/acl/one-time-code', { token: ROOT })).toBe(200);
});

it('a token that no server can confirm does not make another host known', async () => {
  const simulation = createSimulation({ seed: 1 });
  const { world } = simulation.host({ name: 'alone', addresses: ['10.0.0.2'] });
  const settings = `
    data_dir = "/data"
    bind_addr = "10.0.0.2"
    ports { http = -1, dns = -1 }
    acl { enabled = true, default_policy = "allow" }`;
  const client = await simulation.settle(startSimulatedAgent(world, createMemoryLog(), [settings]));
  const options = { from, token: 'made-up', body: { Port: 6379 } };
  const asked = answerOf(client, 'PUT', '/v1/agent/expose/db', options);
  expect(await simulation.settle(asked, 120_000)).toMatchObject({
    status: 403,
    text: expect.stringContaining('a token that the servers can confirm'),
  });
});

it('a request without a token is not that of the agent, whatever the default token is', async () => {
  const { site, statusOf } = await agentWith({ enabled: true, default_policy: 'deny', tokens });
  const NodeIdentities = [{ NodeName: site.names[0], Datacenter: 'east' }];
  const { SecretID: token } = await site.json<{ SecretID: string }>('PUT', '/v1/acl/token', {
    NodeIdentities,
  });
  for (const name of ['agent', 'default'])
    await site.json('PUT', `/v1/agent/token/${name}`, { Token: token });
  expect(await statusOf('GET', '/v1/agent/sidecars', {})).toBe(403);
  expect(await statusOf('GET', '/v1/agent/sidecars', { token })).toBe(200);
});

it('another address than 127.0.0.1 needs the right of an operator', async () => {
  const { site, statusOf, expose } = await agentWith({
    enabled: true,
    default_policy: 'deny',
    tokens,
  });
  const tokenWith = async (Name: string, more: string): Promise<string> => {
    const Rules = `${['agent', 'service'].map((of) => `${of}_prefix "" { policy = "write" }`).join('\n')}\n${more}`;
    await site.json('PUT', '/v1/acl/policy', { Name, Rules });
    return (await site.json<{ SecretID: string }>('PUT', '/v1/acl/token', { Policies: [{ Name }] }))
      .SecretID;
  };
  const [owner, operator] = [
    await tokenWith('owner', ''),
    await tokenWith('operator', 'operator = "write"'),
  ];
  const reach = (token: string, Host: string) =>
    statusOf('PUT', '/v1/agent/reach/9000', { token, body: { As: 'web', Service: 'db', Host } });
  const target = (Host: string) => ({ Port: 6379, Host });
  expect(await expose({ token: owner, body: target('db.internal') })).toBe(403);
  expect(await expose({ token: owner, body: target('127.0.0.1') })).toBe(200);
  expect(await reach(owner, '0.0.0.0')).toBe(403);
  for (const host of ['0.0.0.0', 'a b', 'db:1', '10.1', '-x']) {
    expect(await expose({ token: operator, body: target(host) }), host).toBe(400);
  }
  expect(await reach(operator, 'db.internal')).toBe(400);
  expect(await expose({ token: operator, body: target('db.internal') })).toBe(200);
  expect(await reach(operator, '0.0.0.0')).toBe(200);
  expect(await reach(operator, '')).toBe(409);
  expect(await site.json('GET', '/v1/agent/sidecars')).toMatchObject([
    { Kind: 'expose', Host: 'db.internal', Port: 6379 },
    { Kind: 'reach', Host: '0.0.0.0', State: 'listening' },
  ]);
});
