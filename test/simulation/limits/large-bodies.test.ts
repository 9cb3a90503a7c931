/** Goal: no route decodes a large body for an unknown caller, and all who may write can still send one. */

import { beforeAll, expect, it } from 'vitest';
import { LARGE_BODY_BYTES } from '../../../src/api/http/message.ts';
import { API_ROUTES } from '../../../src/api/http/routes.ts';
import { type AclAgent, ROOT, startAclAgent } from '../../support/acl/acl-agent.ts';
import { startSimulatedAgent } from '../../support/agents/simulated-agent.ts';

const ID = '00000000-1111-4000-8000-000000000009';
/** Whoever decodes it answers 400. */
const BROKEN = '{'.repeat(LARGE_BODY_BYTES);
const ENTRY = JSON.stringify({ Kind: 'service-defaults', Name: 'web' }).padEnd(LARGE_BODY_BYTES);

let agent: AclAgent;
beforeAll(async () => {
  agent = await startAclAgent('primary_datacenter = "dc1"');
}, 60_000);

async function write(path: string, body: object): Promise<{ SecretID: string }> {
  const { status, text } = await agent.ask('PUT', `/v1/${path}`, { token: ROOT, body });
  expect(status, text).toBe(200);
  return JSON.parse(text || '{}');
}

it.each(['', 'anonymous', ID])('no operation decodes it for the token "%s"', async (token) => {
  const operations = API_ROUTES.flatMap((route) => route.operations).filter(
    ({ body }) => body !== undefined && body !== 'application/octet-stream',
  );
  expect(operations.length).toBeGreaterThan(30);
  const decoded: string[] = [];
  for (const { verb, template } of operations) {
    const target = `${template.replaceAll(/\{.*?\}/g, ID)}?source=a&destination=b`;
    const { status, text } = await agent.ask(verb, target, { token, body: BROKEN });
    if (status !== 403 && /decod|pars|invalid character/.test(text)) decoded.push(template);
  }
  expect(decoded).toEqual([]);
});

it('is decoded for a token without rights, but not if that is only the default token', async () => {
  const { SecretID } = await write('acl/token', {});
  await write('agent/token/default', { Token: SecretID });
  const send = (token: string) => agent.ask('PUT', '/v1/txn', { token, body: BROKEN });
  expect(await send(SecretID)).toMatchObject({
    status: 400,
    text: expect.stringContaining('pars'),
  });
  expect((await send('')).text).toContain('send a token with the request');
  await write('agent/token/default', { Token: '' });
});

it('is decoded for a token that only the named datacenter knows', async () => {
  const { simulation, log } = agent;
  const { world } = simulation.host({ name: 'two', addresses: ['10.0.0.2'] });
  const config = `
    server = true
    bootstrap = true
    datacenter = "dc2"
    primary_datacenter = "dc1"
    data_dir = "/data"
    bind_addr = "10.0.0.2"
    retry_join_wan = ["10.0.0.1"]
    ports { http = -1, dns = -1 }
    acl { enabled = true, default_policy = "deny", enable_token_replication = true, tokens { replication = "${ROOT}" } }`;
  await simulation.settle(startSimulatedAgent(world, log, [config]));
  await simulation.run(30_000);
  const rights = { Local: true, Policies: [{ Name: 'global-management' }] };
  const { SecretID } = await write('acl/token?dc=dc2', rights);
  const body = JSON.stringify([{ KV: { Verb: 'set', Key: 'a' } }]).padEnd(LARGE_BODY_BYTES);
  const path = '/v1/txn?dc=dc2';
  expect((await agent.ask('PUT', path, { token: SecretID, body })).status).toBe(200);
  expect((await agent.ask('PUT', path, { token: ID, body: BROKEN })).status).toBe(403);
}, 60_000);

it('is decoded without a token once callers without one may write', async () => {
  const anonymous = 'acl/token/00000000-0000-0000-0000-000000000002';
  await write(anonymous, { ServiceIdentities: [{ ServiceName: 'web' }] });
  expect((await agent.ask('PUT', '/v1/config', { body: ENTRY })).status).toBe(200);
});
