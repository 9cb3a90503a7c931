/**
 * The quota of the store, with whole servers in a simulated world: what is refused, what still works,
 * what callers and operators are told, and how the refusal ends.
 */

import { describe, expect, it } from 'vitest';
import type { FederationStatus } from '../../../src/model/federation/federation-status.ts';
import { answerOf } from '../../support/acl/acl-agent.ts';
import { QuietDatacenter, type QuietServer } from '../../support/agents/quiet-datacenter.ts';
import { LONE_SERVER, startReloadingAgent } from '../../support/agents/reloading-agent.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

const LIMIT_BYTES = 400_000;
const VALUE = 'x'.repeat(8_000);
const ROOT = '11111111-1111-1111-1111-111111111111';
const SLOW = { timeout: 600_000 };

type Ask = (
  line: string,
  body?: unknown,
  token?: string,
) => Promise<{ status: number; text: string }>;

/** Returns the refusal, and the number of writes before it. */
async function fill(write: (at: number) => ReturnType<Ask>) {
  for (let count = 0; count < 5_000; count++) {
    const { status, text } = await write(count);
    if (status === 507) return { text, count };
    expect(status, text).toBe(200);
  }
  throw new Error('no write was refused');
}

async function statusIds(ask: Ask): Promise<readonly string[]> {
  const { Findings, Warnings }: FederationStatus = JSON.parse(
    (await ask('GET /v1/federation/status')).text,
  );
  const ids = [...Findings, ...Warnings].map(({ Fault }) => Fault?.ID ?? '');
  return ids.filter((id) => id.startsWith('store.'));
}

async function loneServer(seed: number) {
  const acl = { enabled: true, default_policy: 'deny', tokens: { master: ROOT, default: ROOT } };
  const settings = (bytes: number) => ({ ...LONE_SERVER, acl, limits: { store_max_bytes: bytes } });
  const agent = await startReloadingAgent(seed, settings(LIMIT_BYTES));
  const { simulation, running } = agent;
  const ask: Ask = (line, body, token = ROOT) => {
    const [method = '', target = ''] = line.split(' ');
    return simulation.settle(answerOf(running, method, target, { body, token }));
  };
  const ok = async (...given: Parameters<Ask>): Promise<string> => {
    const { status, text } = await ask(...given);
    expect(status, `${given[0]}: ${text}`).toBe(200);
    return text;
  };
  await simulation.run(10_000);
  const limitTo = async (bytes: number): Promise<void> => {
    expect((await agent.reload(settings(bytes))).status).toBe(200);
    await simulation.run(2_000);
  };
  return { ...agent, ask, ok, limitTo };
}

const instance = (ID: string, more: object = {}) => ({
  ...{ Node: 'far', Address: '10.9.9.9', ...more },
  Service: { ID, Service: 'job', Meta: { note: 'x'.repeat(500) } },
});
const check = (Status: string, Output: string) =>
  instance('first', { Check: { CheckID: 'c', Name: 'c', ServiceID: 'first', Status, Output } });
const setKey = (Key: string, Value: string) => ({ KV: { Verb: 'set', Key, Value: btoa(Value) } });

describe.each(seeds([1]))('seed %i', (seed) => {
  it('a full store refuses data, and serves all that a datacenter needs', SLOW, async () => {
    const { ask, ok, simulation, log } = await loneServer(seed);
    await ok('PUT /v1/catalog/register', check('passing', 'fine'));
    const Rules = 'key_prefix "own/" { policy = "write" }';
    await ok('PUT /v1/acl/policy', { Name: 'own', Rules });
    const narrow = JSON.parse(await ok('PUT /v1/acl/token', { Policies: [{ Name: 'own' }] }));
    await ok('PUT /v1/agent/check/register', { Name: 'beat', TTL: '1h' });
    const { text } = await fill((at) => ask(`PUT /v1/kv/secret/jobs/${at}`, VALUE));
    expect(text).toMatch(/no room.*server one allows.*keys \(.*store_max_bytes.*"secret\/jobs\/"/);
    const hidden = await ask('PUT /v1/kv/own/a', 'a', narrow.SecretID);
    expect(hidden.status).toBe(507);
    expect(hidden.text).not.toMatch(/secret|job/);
    expect(await statusIds(ask)).toEqual(['store.full']);
    expect(JSON.stringify(log.lines)).toMatch(/near its limit.*store is full/);
    expect(JSON.stringify(log.lines)).not.toContain('secret/');

    for (const [line, body] of [
      ['PUT /v1/kv/secret/jobs/0', `${VALUE}more`],
      ['PUT /v1/txn', [setKey('a', 'a')]],
      ['POST /v1/query', { Name: 'q', Service: { Service: 'job' } }],
    ] as const) {
      expect((await ask(line, body)).status, line).toBe(507);
    }
    await ok('PUT /v1/kv/secret/jobs/0', VALUE.replaceAll('x', 'y'));
    await ok('PUT /v1/txn', [{ KV: { Verb: 'delete', Key: 'secret/jobs/1' } }, setKey('a', 'a')]);
    await ok('PUT /v1/catalog/register', check('critical', 'a much longer output'));
    await ok('PUT /v1/catalog/register', instance('second'));
    await ok('PUT /v1/txn', [
      { Node: { Verb: 'set', Node: { Node: 'new', Address: '10.1.1.1' } } },
    ]);
    const session = JSON.parse(await ok('PUT /v1/session/create', { TTL: '60s' })).ID;
    await ok(`PUT /v1/session/renew/${session}`);
    expect(await ok(`PUT /v1/kv/lock?acquire=${session}`, 'me')).toMatch(/true/);
    expect(await ok(`PUT /v1/kv/lock?release=${session}`, 'me')).toMatch(/true/);
    await ok('PUT /v1/acl/token', {});
    await ok('PUT /v1/acl/policy', { Name: 'deny', Rules: 'key_prefix "" { policy = "deny" }' });
    await ok('PUT /v1/config', { Kind: 'service-defaults', Name: 'job', Protocol: 'http' });

    await ok('PUT /v1/agent/service/register', { Name: 'late', Check: { TTL: '1h' } });
    await simulation.run(2_000);
    await ok('PUT /v1/agent/check/pass/service:late');
    await ok('PUT /v1/agent/check/pass/beat');
    await ok('PUT /v1/agent/maintenance?enable=true');
    await simulation.run(2_000);
    const checks = JSON.parse(await ok('GET /v1/health/node/one'));
    expect(checks).toContainEqual(expect.objectContaining({ CheckID: 'beat', Status: 'passing' }));
    expect(checks).toContainEqual(expect.objectContaining({ CheckID: '_node_maintenance' }));

    // Below the limit, but not yet by a tenth.
    await ok('DELETE /v1/kv/secret/jobs/2');
    await ok('DELETE /v1/kv/secret/jobs/3');
    expect((await ask('PUT /v1/kv/b', 'b')).status).toBe(507);
    await ok('DELETE /v1/kv/secret/jobs/1?recurse');
    await ok('PUT /v1/kv/b', 'b');
    expect(await statusIds(ask)).toEqual(['store.filling']);
    await ok('DELETE /v1/kv/secret?recurse');
    expect(await statusIds(ask)).toEqual([]);
    await simulation.run(150_000);
    expect(await ok('GET /v1/catalog/service/late')).toContain('late');
  });

  it('a flood of sessions is rationed, and never stops repairs or health', SLOW, async () => {
    const { ask, ok, simulation } = await loneServer(seed);
    await ok('PUT /v1/catalog/register', check('passing', 'fine'));
    const create = (Node: string) =>
      ask('PUT /v1/session/create', { Node, Name: 'x'.repeat(1_000), Checks: [] });
    expect((await fill(() => create('far'))).text).toContain('sessions of node "far"');
    expect((await create('one')).status).toBe(200);
    await simulation.run(1_100);
    expect((await create('far')).status).toBe(200);
    for (let count = 1; count > 0; count = (await fill(() => create('far'))).count) {
      await simulation.run(10_000);
    }
    await ok('PUT /v1/acl/token', {});
    await ok('PUT /v1/catalog/register', check('critical', 'long'.repeat(15_000)));
    expect(JSON.parse(await ok('GET /v1/health/node/far'))).toMatchObject([
      { Status: 'critical', Output: 'long' },
    ]);
  });

  it('data far above a new limit leave sessions working, and a reload lifts it', SLOW, async () => {
    const { ask, ok, limitTo } = await loneServer(seed);
    for (let at = 0; at < 30; at++) await ok(`PUT /v1/kv/${at}`, VALUE);
    await limitTo(LIMIT_BYTES / 4);
    expect((await ask('PUT /v1/kv/b', 'b')).status).toBe(507);
    await ok('PUT /v1/session/create', {});
    await limitTo(-1);
    await ok('PUT /v1/kv/b', 'b');
  });

  it('deleted keys without values free their room soon', SLOW, async () => {
    const { ask, ok, simulation } = await loneServer(seed);
    const path = (at: number): string => `/v1/kv/${at}${'k'.repeat(4_000)}`;
    const { count } = await fill((at) => ask(`PUT ${path(at)}`));
    for (let at = 0; at < count; at++) await ok(`DELETE ${path(at)}`);
    await simulation.run(25_000);
    await ok('PUT /v1/kv/b', 'b');
  });

  it('each leader keeps to the smallest voter, under many writes at once', SLOW, async () => {
    const datacenter = await QuietDatacenter.start(seed, 3);
    const { simulation, servers } = datacenter;
    const small = servers.find((server) => server !== datacenter.leader()) as QuietServer;
    const restart = async (server: QuietServer): Promise<void> => {
      await datacenter.stop(server, 'kill -9');
      await simulation.run(simulation.random.between(0, 20_000));
      await datacenter.startAgain(server);
      await datacenter.allVote(120_000);
      await simulation.run(15_000);
    };
    const send = (method: string, target: string, body?: string) => {
      const { agent } = servers[simulation.random.uint32() % servers.length] as QuietServer;
      if (agent === undefined) throw new Error('the server is down');
      return answerOf(agent, method, target, { body });
    };
    const flood = async (folder: string) => {
      const writes = Array.from({ length: 100 }, (_, at) =>
        send('PUT', `/v1/kv/${folder}/${at}`, VALUE),
      );
      const answers = await simulation.settle(Promise.all(writes));
      const refusals = answers.filter(({ status }) => status !== 200);
      for (const { text } of refusals) expect(text).toContain(`server ${small.host.name} allows`);
      return (answers.length - refusals.length) * VALUE.length;
    };
    small.settings = `limits { store_max_bytes = ${LIMIT_BYTES} }`;
    await restart(small);
    let bytes = await flood('a');
    await restart(datacenter.leader() as QuietServer);
    bytes += await flood('b');
    expect(bytes).toBeGreaterThan(0.8 * LIMIT_BYTES);
    expect(bytes).toBeLessThan(1.03 * LIMIT_BYTES);
    expect((await simulation.settle(send('DELETE', '/v1/kv/?recurse'))).status).toBe(200);
    expect(await flood('c')).toBeGreaterThan(0.7 * LIMIT_BYTES);
  });
});
