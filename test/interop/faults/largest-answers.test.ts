/**
 * Goal: what a token for one service stores within the limits ends no server with a heap of 256 MB,
 * although its JSON is far larger than that heap allows: tags grow sixfold when they are escaped, all
 * instances add theirs to the list of services, and each check repeats them.
 */

import { afterAll, beforeAll, expect, it } from 'vitest';
import { BUNDLE, NETWORK } from '../program.ts';
import { Hosts, READY_MS } from '../started-nodes.ts';

const ADDRESS = `${NETWORK}.181.1`;
const hosts = new Hosts();
const host = hosts.host('hub', [], [process.execPath, '--max-old-space-size=256', BUNDLE]);
let token = '';

function ask(path: string, body?: unknown, secret = token): Promise<Response> {
  return fetch(`http://${ADDRESS}:8500/v1/${path}`, {
    headers: { 'X-Consul-Token': secret },
    ...(body !== undefined && { method: 'PUT', body: JSON.stringify(body) }),
  });
}

function instance(ID: string): object {
  const Tags = Array.from({ length: 450 }, (_, at) => `${ID}-${at}`.padEnd(1_000, '<'));
  return { Name: 'job', ID, Tags };
}

/** Writes until one is refused for lack of room, and returns how many were accepted. */
async function fill(path: string, bodyOf: (at: number) => object): Promise<number> {
  for (let at = 0; ; at++) {
    const answer = await ask(path, bodyOf(at));
    const text = await answer.text();
    if (answer.status === 507) return at;
    expect(answer.status, text).toBe(200);
  }
}

/** An answer that is composed at once has a length, if the server lives to send it. */
async function expectStreamed(path: string, status = 200, body?: object): Promise<void> {
  const answer = await ask(path, body);
  expect([answer.status, answer.headers.get('content-length')], path).toEqual([status, null]);
  await answer.body?.cancel();
}

beforeAll(async () => {
  await host.start(`-datacenter=hub -node=hub-1 -address=${ADDRESS} -wan-address=${ADDRESS}:8443`);
  const identity = { ServiceIdentities: [{ ServiceName: 'job' }] };
  const made = await ask('acl/token', identity, host.managementToken());
  ({ SecretID: token } = (await made.json()) as { SecretID: string });
}, 2 * READY_MS);
afterAll(() => hosts.close());

it('one instance with large tags and many checks', { timeout: 2 * READY_MS }, async () => {
  expect((await ask('agent/service/register', instance('one'))).status).toBe(200);
  const check = (at: number) => ({ Name: `check-${at}`, ServiceID: 'one', TTL: '1h' });
  expect(await fill('agent/check/register', check)).toBeGreaterThan(15);
  for (const path of ['agent/checks', 'health/service/job?pretty', 'internal/ui/node/hub-1']) {
    await expectStreamed(path);
  }
  await expectStreamed('agent/health/service/id/one', 503);
  await expectStreamed('agent/health/service/name/job', 503);
  const get = { Service: { Verb: 'get', Node: 'hub-1', Service: { ID: 'one' } } };
  await expectStreamed('txn', 200, Array(64).fill(get));
  expect((await ask('agent/service/deregister/one', {})).status).toBe(200);
});

it('many instances with large tags, beside a gateway', { timeout: 2 * READY_MS }, async () => {
  expect(await fill('agent/service/register', (at) => instance(`job-${at}`))).toBeGreaterThan(30);
  for (const path of ['catalog/services', 'agent/services', 'internal/ui/services']) {
    await expectStreamed(path);
  }
  expect(await (await ask('catalog/services?names-only')).json()).toMatchObject({ job: [] });
});
