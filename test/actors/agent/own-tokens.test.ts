/** Goal: an agent writes with its own tokens, reports what they do not allow, and stores them. */

import { afterEach, expect, test } from 'vitest';
import { type AclAgent, ROOT, startAclAgent } from '../../support/acl/acl-agent.ts';

const NODE_TOKEN = '5ec2e700-0000-4000-8000-00000000000b';
const WEB_TOKEN = '5ec2e700-0000-4000-8000-00000000000c';

const CONFIG = `
  acl { enable_token_persistence = true }
  service { name = "web" port = 80 token = "${WEB_TOKEN}" }
  service { name = "db" port = 81 }
`;

let agent: AclAgent | undefined;
afterEach(async () => {
  await agent?.stop();
  agent = undefined;
});

function blocked({ log }: AclAgent): readonly string[] {
  return log.lines
    .filter(({ text }) => text.endsWith('blocked by ACLs'))
    .map(({ text, fields }) => `${text} ${fields['service'] ?? ''} ${fields['accessorID']}`);
}

test('a rejected write is logged once, and repeated when the token has the right', async () => {
  agent = await startAclAgent(CONFIG);
  const { ask, simulation } = agent;
  const anonymous = '00000000-0000-0000-0000-000000000002';
  const refused = [
    `Node info update blocked by ACLs  ${anonymous}`,
    'Service registration blocked by ACLs web ',
    `Service registration blocked by ACLs db ${anonymous}`,
  ];
  expect(blocked(agent)).toEqual(refused);
  await simulation.run(130_000);
  expect(blocked(agent).filter((line) => !line.startsWith('Coordinate'))).toEqual(refused);

  const write = async (path: string, body: object): Promise<void> => {
    expect(await ask('PUT', path, { token: ROOT, body })).toMatchObject({ status: 200 });
  };
  await write('/v1/acl/token', {
    SecretID: NODE_TOKEN,
    NodeIdentities: [{ NodeName: 'one', Datacenter: 'dc1' }],
  });
  await write('/v1/acl/token', {
    SecretID: WEB_TOKEN,
    ServiceIdentities: [{ ServiceName: 'web' }],
  });
  // The changed token causes all writes to be repeated.
  await write('/v1/agent/token/agent', { Token: NODE_TOKEN });
  await simulation.run(1_000);
  const services = await ask('GET', '/v1/catalog/services', { token: ROOT });
  expect(JSON.parse(services.text)).toEqual({ consul: [], web: [] });
  const [node] = JSON.parse((await ask('GET', '/v1/catalog/nodes', { token: ROOT })).text);
  expect(node.TaggedAddresses).toMatchObject({ lan: '10.0.0.1' });

  await agent.restart();
  const self = await ask('GET', '/v1/agent/self', { token: ROOT });
  expect(self.status).toBe(200);
  expect(agent.running.context.acls?.tokens.own()).toBe(NODE_TOKEN);
});

test("a check whose token is deleted fails by the agent's token, but never passes by it", async () => {
  agent = await startAclAgent(`acl { tokens { agent = "${NODE_TOKEN}" } }`);
  const { ask, simulation } = agent;
  const put = async (path: string, body: object, token = ROOT) => {
    const { status, text } = await ask('PUT', path, { token, body });
    expect(status, text).toBe(200);
    await simulation.run(5_000);
    return text;
  };
  const NodeIdentities = [{ NodeName: 'one', Datacenter: 'dc1' }];
  await put('/v1/acl/token', { SecretID: NODE_TOKEN, NodeIdentities });
  const ServiceIdentities = [{ ServiceName: 'web' }];
  const made = await put('/v1/acl/token', { SecretID: WEB_TOKEN, ServiceIdentities });
  const Check = { TTL: '1h', Status: 'passing' };
  await put('/v1/agent/service/register', { Name: 'web', Check }, WEB_TOKEN);
  await ask('DELETE', `/v1/acl/token/${JSON.parse(made).AccessorID}`, { token: ROOT });
  const shown: string[] = [];
  for (const Status of ['passing', 'warning', 'critical', 'warning', 'passing']) {
    await put('/v1/agent/check/update/service:web', { Status });
    const { text } = await ask('GET', '/v1/health/checks/web', { token: ROOT });
    shown.push(JSON.parse(text)[0].Status);
  }
  expect(shown).toEqual(['passing', 'warning', 'critical', 'critical', 'critical']);
  const body = { Node: 'one', SkipNodeUpdate: true, Check: { Name: 'new', ServiceID: 'web' } };
  const added = await ask('PUT', '/v1/catalog/register', { token: NODE_TOKEN, body });
  expect(added.status).toBe(403);
});

test('a stored token has precedence over the one in the configuration', async () => {
  agent = await startAclAgent(`acl { enable_token_persistence = true tokens { agent = "given" } }`);
  const body = { Token: NODE_TOKEN };
  await agent.ask('PUT', '/v1/agent/token/agent', { token: ROOT, body });
  await agent.restart();
  expect(agent.running.context.acls?.tokens.own()).toBe(NODE_TOKEN);
  expect(agent.log.lines.map(({ text }) => text)).toContain(
    '"agent" token present in both the configuration and persisted token store, ' +
      'using the persisted token',
  );
});
