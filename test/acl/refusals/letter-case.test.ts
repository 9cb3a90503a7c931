/** Goal: a `deny` holds however a request spells the name, wherever the store ignores letter case. */

import { afterAll, beforeAll, expect, it } from 'vitest';
import { type AclAgent, ROOT, startAclAgent } from '../../support/acl/acl-agent.ts';

const RULES = `operator = "write"
  ${['node', 'session'].map((of) => `${of}_prefix "" { policy = "write" }\n${of} "vault" { policy = "deny" }`).join('\n')}
  service_prefix "" { policy = "write", intentions = "write" }
  service "payments" { policy = "deny" }
  service "gone" { policy = "deny" }
  service "Former" { policy = "deny" }
  service "db" { policy = "deny" }
  service "Db" { policy = "write" }
  service_prefix "hr-" { policy = "read" }
  query_prefix "" { policy = "write" }
  query "salaries" { policy = "deny" }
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
  for (const Name of ['Former', 'Own']) {
    await root('PUT config', { Kind: 'service-defaults', Name, Protocol: 'grpc' });
    await root(`DELETE config/service-defaults/${Name}`);
  }
  await root('PUT connect/intentions/exact?source=web&destination=Own', { Action: 'deny' });
  await root('DELETE connect/intentions/exact?source=web&destination=Own');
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
  [`${ERASE}service-defaults/former`],
  ['PUT agent/service/register', { Name: 'DB' }],
  ['PUT agent/service/register', { Name: 'HR-files' }],
  ['PUT catalog/register', { Node: 'n', Address: '10.9.0.2', Service: { Service: 'DB' } }],
  ['GET agent/connect/ca/leaf/DB'],
  ['PUT config', { Kind: 'service-resolver', Name: 'DB' }],
  ['PUT connect/intentions/exact?source=web&destination=DB', { Action: 'allow' }],
  ['POST query', { Name: 'Salaries', Service: { Service: 'web' } }],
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

it('allows the spelling that has a rule of its own', async () => {
  expect((await ask('PUT agent/service/register', { Name: 'Db' })).status).toBe(200);
});

it.each([
  ['Own', 200],
  ['own', 403],
])('answers the erasure of a deleted "Own" by a token for "%s" with %i', async (name, status) => {
  const Rules = `operator = "write"\nservice "${name}" { policy = "write", intentions = "write" }`;
  const { ID } = await root('PUT acl/policy', { Name: `for-${status}`, Rules });
  const { SecretID } = await root('PUT acl/token', { Policies: [{ ID }] });
  for (const kind of ['service-defaults', 'service-intentions']) {
    expect((await ask(`${ERASE}${kind}/${name}`, undefined, SecretID)).status, kind).toBe(status);
  }
});

it('a token for "Billing" does not open "billing", and no denial is lost in its entry', async () => {
  const Rules = 'service "Billing" { policy = "write", intentions = "write" }';
  const { ID } = await root('PUT acl/policy', { Name: 'billing', Rules });
  const { SecretID } = await root('PUT acl/token', { Policies: [{ ID }] });
  const allow = 'PUT connect/intentions/exact?source=web&destination=Billing';
  expect((await ask(allow, { Action: 'allow' }, SecretID)).status).toBe(200);
  const check = await root('GET connect/intentions/check?source=web&destination=billing');
  expect(check.Allowed).toBe(false);

  const denial = { Action: 'deny' };
  const answers = [
    await ask('PUT connect/intentions/exact?source=api&destination=billing', denial, ROOT),
    await ask('PUT connect/intentions/exact?source=till@shop&destination=billing', denial, ROOT),
    await ask(
      'POST connect/intentions',
      { ...denial, SourceName: 'api', DestinationName: 'billing' },
      ROOT,
    ),
  ];
  for (const { text } of answers) expect(text).toContain('applies only to that spelling');
});

it('a token for the prefix "M" adds no instance and no proxy to "mail"', async () => {
  const Rules = 'service_prefix "M" { policy = "write" }';
  const { ID } = await root('PUT acl/policy', { Name: 'upper', Rules });
  const { SecretID } = await root('PUT acl/token', { Policies: [{ ID }] });
  const node = { Node: 'vault', SkipNodeUpdate: true };
  const register = async (Service: object) =>
    (await ask('PUT catalog/register', { ...node, Service }, SecretID)).status;
  await root('PUT catalog/register', { ...node, Service: { Service: 'mail' } });
  const instance = { ID: 'other', Service: 'Mail' };
  const proxy = { Kind: 'connect-proxy', Port: 1, Proxy: { DestinationServiceName: 'Mail' } };
  expect(await register(instance)).toBe(403);
  expect(await register({ Service: 'Mine', ...proxy })).toBe(403);
  await ask('PUT txn', [{ Service: { Verb: 'set', Node: 'vault', Service: instance } }], SecretID);
  await ask('PUT agent/service/register', { Name: 'Mail' }, SecretID);
  expect(await root('GET catalog/service/mail')).toHaveLength(1);

  // A proxy that is stored already can be updated, but gives no right to add anything.
  await root('PUT catalog/register', { ...node, Service: { Service: 'Mine', ...proxy } });
  expect(await register({ Service: 'Mine', ...proxy, Port: 2 })).toBe(200);
  expect(await register({ ID: 'Mine', Service: 'Mail', ...proxy })).toBe(403);

  const proxyFor = (DestinationServiceName: string) => ({
    ...proxy,
    Proxy: { DestinationServiceName },
  });
  await root('PUT catalog/register', { ...node, Service: { Service: 'p', ...proxyFor('maps') } });
  expect(await register({ Service: 'Mp', ...proxyFor('Maps') })).toBe(403);
  expect(await register({ Service: 'Mp', ...proxyFor('Map') })).toBe(200);
  expect(await register({ Service: 'Map' })).toBe(200);

  expect(await register({ Service: 'Mai' })).toBe(200);
  await root('PUT catalog/register', { ...node, Service: instance });
  expect(await register({ ...instance, Port: 25 })).toBe(200);
});
