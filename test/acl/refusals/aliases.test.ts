/** Goal: an alias check shows the health of a service only while its token may read it, whichever came first. */

import { afterEach, beforeEach, expect, it } from 'vitest';
import { silentLog } from '../../../src/world/log/log.ts';
import { type AclAgent, answerOf, ROOT, startAclAgent } from '../../support/acl/acl-agent.ts';
import { startSimulatedAgent } from '../../support/agents/simulated-agent.ts';

const WRITES_WEB = 'service "web" { policy = "write" }';
const READS_DB = `${WRITES_WEB}\nservice "db" { policy = "read" }`;
const REFUSED = { Status: 'critical', Output: expect.stringContaining('Give it service:read') };
/** The time within which an agent notices a change of rights. */
const LOOKUP_MS = 16_000;

const WEB = {
  Name: 'web',
  Check: { CheckID: 'alias', AliasService: 'db-1', DeregisterCriticalServiceAfter: '1m' },
};
const OUTAGE_MS = 180_000;

let agent: AclAgent;
beforeEach(async () => {
  agent = await startAclAgent();
});
afterEach(() => agent.stop());

async function call(line: string, body?: unknown, token = ROOT) {
  const [method = '', path = ''] = line.split(' ');
  const { status, text } = await agent.ask(method, `/v1/${path}`, { token, body });
  expect([line, status]).toEqual([line, 200]);
  return JSON.parse(text || 'null');
}

/** Registers `web` with an alias of `db-1`, which does not exist yet. */
async function registerAlias(Rules: string, how: 'named' | 'default' = 'named') {
  const policy = await call('PUT acl/policy', { Name: 'web', Rules });
  const token = await call('PUT acl/token', { Policies: [{ ID: policy.ID }] });
  if (how === 'default') await call('PUT agent/token/default', { Token: token.SecretID });
  await call('PUT agent/service/register', WEB, how === 'named' ? token.SecretID : '');
  return {
    secret: token.SecretID,
    changeRules: (Rules: string) => call(`PUT acl/policy/${policy.ID}`, { Name: 'web', Rules }),
    deleteToken: () => call(`DELETE acl/token/${token.AccessorID}`),
  };
}

const registerTarget = (Name: string) =>
  call('PUT agent/service/register', {
    ...{ ID: 'db-1', Name },
    Check: { CheckID: 'up', TTL: '1h', Status: 'warning' },
  });

async function aliasAfter(ms = 100) {
  await agent.simulation.run(ms);
  return (await call('GET agent/checks')).alias;
}

it('an alias does not show a later service that its token may not read, also after a restart', async () => {
  await registerAlias(WRITES_WEB);
  await registerTarget('db');
  expect(await aliasAfter()).toMatchObject(REFUSED);
  await call('PUT agent/check/pass/up');
  expect(await aliasAfter()).toMatchObject(REFUSED);
  await agent.restart();
  expect(await aliasAfter()).toMatchObject(REFUSED);
  expect(await call('GET health/checks/web')).toMatchObject([{ Status: 'critical' }]);
});

it('an alias follows a later service that its token may read, also after a restart', async () => {
  await registerAlias(READS_DB);
  await registerTarget('db');
  expect(await aliasAfter()).toMatchObject({ Status: 'warning' });
  expect(await call('GET health/checks/web')).toMatchObject([{ Status: 'warning' }]);
  await agent.restart();
  await call('PUT agent/check/pass/up');
  expect(await aliasAfter()).toMatchObject({ Status: 'passing' });
});

it('an alias does not follow its ID to a service of another name', async () => {
  await registerAlias(READS_DB);
  await registerTarget('db');
  await registerTarget('payments');
  await call('PUT agent/check/pass/up');
  expect(await aliasAfter()).toMatchObject(REFUSED);
});

it('an alias follows the rights of its token', async () => {
  const { changeRules } = await registerAlias(WRITES_WEB);
  await registerTarget('db');
  for (const [change, expected] of [
    [() => changeRules(READS_DB), { Status: 'warning' }],
    [() => changeRules(WRITES_WEB), REFUSED],
    [() => changeRules(READS_DB), { Status: 'warning' }],
  ] as const) {
    await change();
    expect(await aliasAfter(LOOKUP_MS)).toMatchObject(expected);
  }
});

it.each([
  ['may', READS_DB, { Status: 'warning' }],
  ['may not', WRITES_WEB, REFUSED],
])('an alias without a token, whose default token %s read', async (_, rules, expected) => {
  await registerAlias(rules, 'default');
  await registerTarget('db');
  expect(await aliasAfter()).toMatchObject(expected);
});

it('a refused alias does not deregister its service', async () => {
  await registerAlias(WRITES_WEB);
  await registerTarget('db');
  expect(await aliasAfter(OUTAGE_MS)).toMatchObject(REFUSED);
});

it('a restart that loses the default token keeps the service, whose alias recovers with that token', async () => {
  const { secret } = await registerAlias(READS_DB, 'default');
  await registerTarget('db');
  await agent.restart();
  expect(await aliasAfter(OUTAGE_MS)).toMatchObject(REFUSED);
  await call('PUT agent/token/default', { Token: secret });
  expect(await aliasAfter(OUTAGE_MS)).toMatchObject({ Status: 'warning' });
  expect(await call('GET health/checks/web')).toMatchObject([{ Status: 'warning' }]);
});

it('the deletion of its token does not let an alias deregister its service', async () => {
  const { deleteToken } = await registerAlias(READS_DB);
  await registerTarget('db');
  await deleteToken();
  await agent.restart();
  expect(await aliasAfter(OUTAGE_MS)).toMatchObject({ Status: 'warning' });
});

it.each([
  ['a permission', 'extend-cache', READS_DB, { Status: 'warning' }],
  ['a refusal', 'extend-cache', WRITES_WEB, REFUSED],
  ['a refusal', 'allow', WRITES_WEB, REFUSED],
])('a client without a server keeps %s, with down_policy %s', async (_, down, Rules, expected) => {
  const { simulation } = agent;
  const { world } = simulation.host({ name: 'two', addresses: ['10.0.0.2'] });
  const settings = `node_name = "two"
    data_dir = "/data"
    bind_addr = "10.0.0.2"
    retry_join = ["10.0.0.1"]
    ports { http = -1, dns = -1 }
    acl { enabled = true, default_policy = "deny", down_policy = "${down}", tokens { agent = "${ROOT}" } }`;
  const start = () => simulation.settle(startSimulatedAgent(world, silentLog, [settings]));
  const { ID } = await call('PUT acl/policy', { Name: 'web', Rules });
  const { SecretID } = await call('PUT acl/token', { Policies: [{ ID }] });
  const first = await start();
  await simulation.run(5_000);
  const db = { ID: 'db-1', Name: 'db', Check: { TTL: '1h', Status: 'warning' } };
  for (const [body, token] of [
    [WEB, SecretID],
    [db, ROOT],
  ]) {
    await simulation.settle(answerOf(first, 'PUT', '/v1/agent/service/register', { body, token }));
  }
  await simulation.run(1_000);
  await simulation.settle(first.root.shutdown());

  simulation.network.partition('one', 'two');
  const second = await start();
  await simulation.run(OUTAGE_MS);
  expect(second.context.local.view().checks.get('alias')?.check).toMatchObject(expected);
  await simulation.settle(second.root.shutdown());
});
