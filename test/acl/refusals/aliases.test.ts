/** Goal: an alias check shows the health of a service only while its token may read it, whichever came first. */

import { afterEach, beforeEach, expect, it } from 'vitest';
import { type AclAgent, ROOT, startAclAgent } from '../../support/acl/acl-agent.ts';

const WRITES_WEB = 'service "web" { policy = "write" }';
const READS_DB = `${WRITES_WEB}\nservice "db" { policy = "read" }`;
const REFUSED = { Status: 'critical', Output: expect.stringContaining('Give it service:read') };
/** The time within which an agent notices a change of rights. */
const LOOKUP_MS = 16_000;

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
async function registerAlias(Rules: string) {
  const policy = await call('PUT acl/policy', { Name: 'web', Rules });
  const token = await call('PUT acl/token', { Policies: [{ ID: policy.ID }] });
  const web = { Name: 'web', Check: { CheckID: 'alias', AliasService: 'db-1' } };
  await call('PUT agent/service/register', web, token.SecretID);
  return {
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
  const { changeRules, deleteToken } = await registerAlias(WRITES_WEB);
  await registerTarget('db');
  for (const [change, expected] of [
    [() => changeRules(READS_DB), { Status: 'warning' }],
    [() => changeRules(WRITES_WEB), REFUSED],
    [() => changeRules(READS_DB), { Status: 'warning' }],
    [deleteToken, REFUSED],
  ] as const) {
    await change();
    expect(await aliasAfter(LOOKUP_MS)).toMatchObject(expected);
  }
});
