// Operations on a whole datacenter, through a client agent: run in order, not in parallel.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Agent, MixedDatacenter, Outcome } from '../mixed-datacenter.ts';
import { isConsulSince } from '../peers/find.ts';
import { servicesOf, untilEqual } from './catalog.ts';

const NEXT_KEY = Buffer.alloc(32, 9).toString('base64');
/** A server that resets the connection after its answer truncates about one of 75 snapshots. */
const SAVES = 30;
const QUERIES_MAX = 4;

/**
 * Among five agents, about one query in 200 misses one of them: each passes it on four times, to
 * members that it picks at random. Only that failure is answered as an operator would, by repeating.
 */
async function keyring(agent: Agent, ...args: readonly string[]): Promise<Outcome> {
  for (let queries = 1; ; queries++) {
    const outcome = await agent.consul('keyring', ...args);
    if (queries === QUERIES_MAX || !outcome.err.includes('nodes reported success')) return outcome;
  }
}

export function operationTests(datacenter: () => MixedDatacenter): void {
  const agents = (): { client: Agent; server: Agent } => {
    const { clients, servers } = datacenter();
    const [client, server] = [clients[0], servers[0]];
    if (client === undefined || server === undefined) throw new Error('too few agents');
    return { client, server };
  };

  test('transactions through the agent are applied completely or not at all', async () => {
    const { client, server } = agents();
    const value = Buffer.from('1').toString('base64');
    const set = (key: string) => ({ KV: { Verb: 'set', Key: key, Value: value, Flags: 3 } });
    const done = await client.put('/v1/txn', [
      set('txn/a'),
      set('txn/b'),
      { KV: { Verb: 'get-tree', Key: 'txn/' } },
    ]);
    expect(done.status, done.text).toBe(200);
    expect((JSON.parse(done.text) as { readonly Results: unknown[] }).Results).toHaveLength(4);
    const exists = { KV: { Verb: 'check-not-exists', Key: 'txn/a' } };
    const refused = await client.put('/v1/txn', [set('txn/c'), exists]);
    expect(refused.status).toBe(409);
    expect(JSON.parse(refused.text)).toMatchObject({ Errors: [{ OpIndex: 1 }] });
    expect((await server.ask('/v1/kv/txn/c')).status).toBe(404);
    expect((await server.ask('/v1/kv/txn/a?raw')).text).toBe('1');
  });

  test('prepared queries through the agent', async () => {
    const { client, server } = agents();
    await client.succeed('services', 'register', '-name=asked', '-port=4712', '-tag=v1');
    await untilEqual(
      'the service in the catalog',
      async () => [...(await servicesOf(server, client.name)).keys()].includes('asked'),
      true,
    );
    const query = { Name: 'find', Service: { Service: 'asked', Tags: ['v1'] } };
    const created = await client.ask('/v1/query', { method: 'POST', body: query });
    expect(created.status, created.text).toBe(200);
    const { ID } = JSON.parse(created.text) as { readonly ID: string };
    for (const agent of [client, server]) {
      expect(await agent.json('/v1/query')).toMatchObject([{ ID, Name: 'find' }]);
      const found = await agent.json<{ readonly Nodes: readonly object[] }>(
        '/v1/query/find/execute?near=_agent',
      );
      expect(found.Nodes).toMatchObject([{ Service: { Port: 4712 } }]);
      expect(await agent.json('/v1/query/find/explain')).toMatchObject({ Query: { ID } });
    }
    const changed = { ...query, Service: { Service: 'asked', Tags: ['v2'] } };
    expect((await client.put(`/v1/query/${ID}`, changed)).status).toBe(200);
    expect(await server.json(`/v1/query/${ID}/execute`)).toMatchObject({ Nodes: [] });
    expect((await client.ask(`/v1/query/${ID}`, { method: 'DELETE' })).status).toBe(200);
    expect((await server.ask(`/v1/query/${ID}`)).status).toBe(404);
    await client.succeed('services', 'deregister', '-id=asked');
  });

  test('a snapshot is saved, inspected and restored', async () => {
    const { client, server } = agents();
    const file = join(datacenter().folder, 'state.snap');
    await client.succeed('kv', 'put', 'kept/key', 'as it was');
    await client.succeed('snapshot', 'save', file);
    expect(existsSync(file)).toBe(true);
    // Before 1.9, Consul's command does not count the records.
    const summary = isConsulSince(datacenter().consul, 1, 9) ? /KVS +\d+/ : /Index +\d+/;
    expect(await client.succeed('snapshot', 'inspect', file)).toMatch(summary);
    await client.succeed('kv', 'put', 'kept/key', 'changed');
    await client.succeed('kv', 'put', 'kept/new', 'too new');
    expect(await client.succeed('snapshot', 'restore', file)).toContain('Restored snapshot');
    for (const agent of [client, server]) {
      expect(await agent.succeed('kv', 'get', 'kept/key')).toBe('as it was\n');
      expect((await agent.consul('kv', 'get', 'kept/new')).code).toBe(1);
    }
    await datacenter().healthy();
  });

  test('every snapshot arrives whole', async () => {
    const { client } = agents();
    // With `stale`, the first server answers itself, whichever one leads.
    for (let saved = 0; saved < SAVES; saved++) {
      const { status, text } = await client.ask('/v1/snapshot?stale');
      expect(status, text.slice(0, 200)).toBe(200);
    }
  });

  test('gossip keys are rotated', async () => {
    const { client, server } = agents();
    const { encrypt } = datacenter();
    if (encrypt === null) {
      const { code, err } = await server.consul('keyring', '-list');
      expect([code, err]).toEqual([1, expect.stringContaining('Keyring is empty')]);
      return;
    }
    // Client agents of Consul forward these requests since 1.12.
    const forwarded = client.maker === 'mobius';
    const { out, err } = await keyring(client, '-list');
    expect(out + err).toContain(forwarded ? encrypt : 'must run against a server node');
    const succeed = async (...args: readonly string[]): Promise<string> => {
      const outcome = await keyring(server, ...args);
      expect(outcome.code, outcome.err).toBe(0);
      return outcome.out;
    };
    expect(await succeed('-list')).toContain(encrypt);
    await succeed('-install', NEXT_KEY);
    await succeed('-use', NEXT_KEY);
    await succeed('-remove', encrypt);
    const left = await succeed('-list');
    expect(left).toContain(NEXT_KEY);
    expect(left).not.toContain(encrypt);
    await datacenter().healthy();
  });
}
