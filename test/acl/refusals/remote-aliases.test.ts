/** Goal: an alias of another node has the rights of whoever registered it, and deregisters only for what it sees. */

import { afterEach, beforeEach, expect, it } from 'vitest';
import { type AclAgent, ROOT, startAclAgent } from '../../support/acl/acl-agent.ts';

const WRITES_WEB = 'service "web" { policy = "write" }';
const READS_NODE = `${WRITES_WEB}\nnode "far" { policy = "read" }`;
const READS_DB = `${READS_NODE}\nservice "db" { policy = "read" }`;
const SEEN = { Status: 'warning', Output: 'Aliased check "up" failing: secret' };
const HIDDEN = { Status: 'critical', Output: expect.stringContaining('Give it node:read') };
const NO_NODE = { Status: 'critical', Output: 'Node gone could not be found' };
/** Long enough for a change of rights to be noticed, and for a deregistration after that. */
const LONG_MS = 240_000;

const ALIAS = { CheckID: 'alias', AliasNode: 'far', AliasService: 'db-1' };
const WEB = { Name: 'web', Check: { ...ALIAS, DeregisterCriticalServiceAfter: '1m' } };
const IN_FILE = 'check { id = "of-file", name = "db", alias_node = "far", alias_service = "db-1" }';

let agent: AclAgent;
beforeEach(async () => {
  agent = await startAclAgent(`acl { tokens { agent = "${ROOT}" } }\n${IN_FILE}`);
  await registerTarget('warning');
});
afterEach(() => agent.stop());

async function call(line: string, body?: unknown, token = ROOT) {
  const [method = '', path = ''] = line.split(' ');
  const { status, text } = await agent.ask(method, `/v1/${path}`, { token, body });
  expect([line, status]).toEqual([line, 200]);
  return JSON.parse(text || 'null');
}

const registerTarget = (Status: string) =>
  call('PUT catalog/register', {
    ...{ Node: 'far', Address: '10.0.0.9', Service: { ID: 'db-1', Service: 'db' } },
    Check: { Name: 'up', ServiceID: 'db-1', Status, Output: 'secret' },
  });

async function registerAlias(Rules: string, how: 'named' | 'default' = 'named', web: object = WEB) {
  const policy = await call('PUT acl/policy', { Name: 'web', Rules });
  const token = await call('PUT acl/token', { Policies: [{ ID: policy.ID }] });
  if (how === 'default') await call('PUT agent/token/default', { Token: token.SecretID });
  await call('PUT agent/service/register', web, how === 'named' ? token.SecretID : '');
  return { policy: `acl/policy/${policy.ID}`, token: `acl/token/${token.AccessorID}` };
}

async function checkAfter(ms: number, id = 'alias') {
  await agent.simulation.run(ms);
  return (await call('GET agent/checks'))[id];
}

it.each([
  ['named', 'nothing', WRITES_WEB, HIDDEN],
  ['named', 'the service', READS_DB, SEEN],
  ['default', 'nothing', WRITES_WEB, HIDDEN],
  ['default', 'only the node', READS_NODE, HIDDEN],
  ['default', 'the service', READS_DB, SEEN],
] as const)('an alias whose %s token may read %s', async (how, _, rules, expected) => {
  await registerAlias(rules, how);
  expect(await checkAfter(LONG_MS)).toMatchObject(expected);
});

it.each([
  ['may read', 'far', READS_NODE, { Status: 'passing' }],
  ['may not read', 'far', WRITES_WEB, HIDDEN],
  ['would see', 'gone', `${WRITES_WEB}\nnode "gone" { policy = "read" }`, NO_NODE],
])(
  'an alias of a whole node, whose token %s the node %s',
  async (_, AliasNode, rules, expected) => {
    await registerAlias(rules, 'named', { Name: 'web', Check: { CheckID: 'alias', AliasNode } });
    expect(await checkAfter(1_000)).toMatchObject(expected);
  },
);

it('an alias in a file reads with the token of the agent', async () => {
  expect(await checkAfter(1_000, 'of-file')).toMatchObject(SEEN);
});

type Paths = Awaited<ReturnType<typeof registerAlias>>;

it.each<[string, (paths: Paths) => Promise<unknown>]>([
  ['a withdrawn right', ({ policy }) => call(`PUT ${policy}`, { Name: 'web', Rules: READS_NODE })],
  ['a deleted token', ({ token }) => call(`DELETE ${token}`)],
  ['a restart that loses the default token', () => agent.restart()],
])('%s makes an alias critical, and deregisters nothing', async (_, happen) => {
  const paths = await registerAlias(READS_DB, 'default');
  expect(await checkAfter(1_000)).toMatchObject(SEEN);
  await happen(paths);
  expect(await checkAfter(LONG_MS)).toMatchObject({ Status: 'critical' });
});

it.each<[string, () => Promise<unknown>]>([
  ['is critical', () => registerTarget('critical')],
  ['is gone', () => call('PUT catalog/deregister', { Node: 'far', ServiceID: 'db-1' })],
  ['is gone with its node', () => call('PUT catalog/deregister', { Node: 'far' })],
])('an alias deregisters its service if its target %s', async (_, happen) => {
  await registerAlias(READS_DB);
  expect(await checkAfter(1_000)).toMatchObject(SEEN);
  await happen();
  expect(await checkAfter(LONG_MS)).toBeUndefined();
});
