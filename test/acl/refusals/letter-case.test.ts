/** Goal: a `deny` holds however a request spells the name, wherever the store ignores letter case. */

import { afterAll, beforeAll, expect, it } from 'vitest';
import { type AclAgent, ROOT, startAclAgent } from '../../support/acl/acl-agent.ts';

const RULES = `operator = "write"
  ${['node', 'session'].map((of) => `${of}_prefix "" { policy = "write" }\n${of} "vault" { policy = "deny" }`).join('\n')}
  service_prefix "" { policy = "write", intentions = "write" }
  service "payments" { policy = "deny" }
  service "gone" { policy = "deny" }
  service "ledger" { policy = "read" }`;

let agent: AclAgent;
let token: string;

const ask = (line: string, body?: unknown, secret = token) => {
  const [method = '', path = ''] = line.split(' ');
  return agent.ask(method, `/v1/${path}`, { token: secret, body });
};

async function root(line: string, body?: unknown) {
  const { status, text } = await ask(line, body, ROOT);
  expect([line, status]).toEqual([line, 200]);
  return JSON.parse(text || 'null');
}

beforeAll(async () => {
  agent = await startAclAgent('connect { enabled = true }');
  const { ID } = await root('PUT acl/policy', { Name: 'most', Rules: RULES });
  token = (await root('PUT acl/token', { Policies: [{ ID }] })).SecretID;
  await root('PUT catalog/register', { Node: 'vault', Address: '10.9.0.1' });
  for (const Name of ['payments', 'gone', 'ledger', 'Open'])
    await root('PUT config', { Kind: 'service-defaults', Name, Protocol: 'grpc' });
  await root('DELETE config/service-defaults/gone');
  await root('PUT connect/intentions/exact?source=web&destination=payments', { Action: 'deny' });
});
afterAll(() => agent.stop());

const ERASE = 'PUT history/erase?kind=config&name=';

it.each<[string, unknown?]>([
  ['GET config/service-defaults/PAYMENTS'],
  ['GET config/service-intentions/PAYMENTS'],
  ['GET discovery-chain/PAYMENTS'],
  ['PUT config', { Kind: 'service-defaults', Name: 'Payments' }],
  ['POST config-dry-run', { Kind: 'service-defaults', Name: 'Payments' }],
  ['DELETE config/service-defaults/Payments'],
  ['PUT connect/intentions/exact?source=web&destination=Payments', { Action: 'allow' }],
  ['DELETE connect/intentions/exact?source=web&destination=Payments'],
  [`${ERASE}Service-Defaults/payments`],
  [`${ERASE}service-defaults/PAYMENTS`],
  [`${ERASE}SERVICE-DEFAULTS/Gone`],
  [`${ERASE}service-defaults/ledger`],
  ['GET coordinate/node/Vault'],
  ['PUT coordinate/update', { Node: 'Vault', Coord: { Vec: [0, 0, 0, 0, 0, 0, 0, 0] } }],
  ['PUT session/create', { Node: 'Vault', Checks: [] }],
])('refuses %s', async (line, body) => {
  expect((await ask(line, body)).status).toBe(403);
});

it.each([
  'GET config/service-defaults/open',
  'GET discovery-chain/OPEN',
  `${ERASE}Service-Defaults/open`,
])('allows %s, where the token has the right to both spellings', async (line) => {
  expect((await ask(line)).status).toBe(200);
});
