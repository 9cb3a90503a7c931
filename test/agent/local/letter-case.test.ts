/** Goal: no service or check displaces another in the catalog unnoticed, where IDs have no letter case. */

import { afterEach, expect, it } from 'vitest';
import { ROOT } from '../../support/acl/acl-agent.ts';
import {
  LONE_SERVER,
  type ReloadingAgent,
  startReloadingAgent,
} from '../../support/agents/reloading-agent.ts';

const SETTLE_MS = 4_000;
const SERVICE = 'service/register';
const CHECK = 'check/register';
const ttl = (CheckID: string) => ({ CheckID, TTL: '1h' });
const BOTH = ['Web', 'web'].map((name) => ({ name, check: { ttl: '1h' } }));
const WARNING = /Web.+web.+differ only in letter case/;

let agent: ReloadingAgent;
afterEach(() => agent.stop());

async function start(settings: object = {}): Promise<void> {
  agent = await startReloadingAgent(1, { ...LONE_SERVER, ...settings });
  await agent.simulation.run(SETTLE_MS);
}

const put = (path: string, body?: object) => agent.ask('PUT', `/v1/agent/${path}`, body);

/** The IDs in the catalog, without those that the leader maintains. */
async function listCatalog(): Promise<readonly string[]> {
  await agent.simulation.run(SETTLE_MS);
  const { Services } = await agent.json<{ Services: object }>('/v1/catalog/node/one');
  const checks = await agent.json<{ CheckID: string }[]>('/v1/health/node/one');
  const ids = [...Object.keys(Services), ...checks.map(({ CheckID }) => CheckID)];
  return ids.filter((id) => id !== 'consul' && id !== 'serfHealth');
}

it.each([
  [SERVICE, { ID: 'web', Name: 'other' }, 'the service IDs "Web" and "web"'],
  [SERVICE, { Name: 'db', Check: ttl('UP') }, 'the check IDs "UP" and "Up"'],
  [SERVICE, { Name: 'db', Checks: [ttl('a'), ttl('A')] }, 'the check IDs "A" and "a"'],
  [CHECK, { Name: 'up', TTL: '1h' }, 'the check IDs "Up" and "up"'],
])('refuses %s with %j, and changes nothing', async (path, body, ids) => {
  await start();
  await put(SERVICE, { Name: 'Web', Check: ttl('Up') });
  const text = expect.stringContaining(`${ids} differ only in letter case`);
  expect(await put(path, body)).toMatchObject({ status: 400, text });
  expect(Object.keys(await agent.json('/v1/agent/checks'))).toEqual(['Up']);
  expect(await listCatalog()).toEqual(['Web', 'Up']);
});

it('keeps a check in the catalog that a registration replaces with another spelling', async () => {
  await start();
  await put(SERVICE, { Name: 'web', Check: ttl('Up') });
  const body = { Name: 'web', Check: ttl('up') };
  expect(await put(`${SERVICE}?replace-existing-checks`, body)).toMatchObject({ status: 200 });
  expect(await listCatalog()).toEqual(['web', 'up']);
});

it('starts with both spellings in its files, warns of them, and lets each be replaced', async () => {
  await start({ services: BOTH });
  expect(JSON.stringify(agent.log.lines)).toMatch(WARNING);
  expect(await put(SERVICE, { Name: 'Web', Port: 80 })).toMatchObject({ status: 200 });
  expect(await put(SERVICE, { Name: 'db' })).toMatchObject({ status: 200 });
});

it('warns at the reload that brings both spellings, and lets each go into maintenance', async () => {
  await start();
  await agent.reload({ ...LONE_SERVER, services: BOTH });
  expect(JSON.stringify(agent.log.lines)).toMatch(WARNING);
  for (const { name } of BOTH) {
    expect(await put(`service/maintenance/${name}?enable=true`)).toMatchObject({ status: 200 });
  }
});

it.each(BOTH)('has $name in the catalog when the other spelling is removed', async (kept) => {
  await start({ services: BOTH });
  await agent.reload({ ...LONE_SERVER, services: [kept] });
  expect(await listCatalog()).toEqual([kept.name, `service:${kept.name}`]);
});

it.each([
  ['may write it', 'beta', ['app', 'service:app']],
  ['may not write it', 'other', []],
])('removes the old spelling if the token of the new one %s', async (_, ServiceName, ids) => {
  const tokens = { initial_management: ROOT, default: ROOT };
  const settings = { ...LONE_SERVER, acl: { enabled: true, default_policy: 'deny', tokens } };
  const check = { ttl: '1h' };
  await start({ ...settings, services: [{ id: 'App', name: 'alpha', check }] });
  const body = { ServiceIdentities: [{ ServiceName }] };
  const token = JSON.parse((await agent.ask('PUT', '/v1/acl/token', body)).text).SecretID;
  await agent.reload({ ...settings, services: [{ id: 'app', name: 'beta', check, token }] });
  expect(await listCatalog()).toEqual(ids);
});
