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

it('an alias behind a refused one does not deregister its service', async () => {
  await registerAlias(WRITES_WEB);
  await registerTarget('db');
  const Check = { ...WEB.Check, CheckID: 'behind', AliasService: 'web' };
  await call('PUT agent/service/register', { Name: 'front', Check });
  await agent.simulation.run(OUTAGE_MS);
  expect(await call('GET agent/checks')).toMatchObject({ behind: { Status: 'critical' } });
});

it('the time of a refusal does not count toward a deregistration', async () => {
  const { changeRules } = await registerAlias(WRITES_WEB);
  await registerTarget('db');
  await agent.simulation.run(OUTAGE_MS);
  await call('PUT agent/check/fail/up');
  await changeRules(READS_DB);
  expect(await aliasAfter(55_000)).toMatchObject({ Status: 'critical' });
  expect(await aliasAfter(OUTAGE_MS)).toBeUndefined();
});

it('an alias that was refused deregisters its service when its target is gone', async () => {
  await registerAlias(WRITES_WEB);
  await registerTarget('db');
  expect(await aliasAfter()).toMatchObject(REFUSED);
  await call('PUT agent/service/deregister/db-1');
  expect(await aliasAfter(OUTAGE_MS)).toBeUndefined();
});

it('an alias that gets no verdict on a later service does not deregister its own', async () => {
  const { deleteToken } = await registerAlias(READS_DB);
  await deleteToken();
  await registerTarget('db');
  expect(await aliasAfter(OUTAGE_MS)).toMatchObject({ Status: 'critical' });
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

const DB = { ID: 'db-1', Name: 'db', Check: { TTL: '1h', Status: 'warning' } };

/** Starts a client agent, on which `web` has an alias of `db-1`, with a token that has these rules. */
async function startClient(down: string, Rules: string) {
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
  let running = await start();
  const stop = () => simulation.settle(running.root.shutdown());
  const register = (body: unknown, token: string) =>
    simulation.settle(answerOf(running, 'PUT', '/v1/agent/service/register', { body, token }));
  await simulation.run(5_000);
  await register(WEB, SecretID);
  await register(DB, ROOT);
  await simulation.run(1_000);
  return {
    register,
    stop,
    async restartWithoutServer() {
      await stop();
      simulation.network.partition('one', 'two');
      running = await start();
    },
    async aliasAfter(ms: number) {
      await simulation.run(ms);
      return running.context.local.view().checks.get('alias')?.check;
    },
  };
}

it.each([
  ['a permission', 'extend-cache', READS_DB, { Status: 'warning' }],
  ['a refusal', 'extend-cache', WRITES_WEB, REFUSED],
  ['a refusal', 'allow', WRITES_WEB, REFUSED],
])('a client without a server keeps %s, with down_policy %s', async (_, down, rules, expected) => {
  const client = await startClient(down, rules);
  await client.restartWithoutServer();
  expect(await client.aliasAfter(OUTAGE_MS)).toMatchObject(expected);
  await client.stop();
});

it('down_policy allow decides about a service that returns under another name', async () => {
  const client = await startClient('allow', READS_DB);
  await client.restartWithoutServer();
  const Check = { ...DB.Check, CheckID: 'new', Status: 'critical' };
  await client.register({ ...DB, Name: 'db2', Check }, ROOT);
  expect(await client.aliasAfter(40_000)).toMatchObject({ Status: 'critical' });
  await client.stop();
});

it('a refusal ends when the servers have no ACLs any more', async () => {
  const client = await startClient('extend-cache', WRITES_WEB);
  expect(await client.aliasAfter(0)).toMatchObject(REFUSED);
  await agent.restart('acl { enabled = false }');
  expect(await client.aliasAfter(OUTAGE_MS)).toMatchObject({ Status: 'warning' });
  await client.stop();
});
