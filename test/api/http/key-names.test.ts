/** Goal: new keys follow Consul's rules for names, and keys from before the rules stay usable. */

import { expect, it } from 'vitest';
import { answerOf, ROOT, startAclAgent } from '../../support/acl-agent.ts';

it('refuses to create such a key, but reads, changes and deletes one that exists', async () => {
  const [checking, lax] = [
    await startAclAgent(),
    await startAclAgent('disable_kv_key_validation = true'),
  ];
  const set = (Key: string) => ({ token: ROOT, body: [{ KV: { Verb: 'set', Key } }] });
  for (const [key, fault] of [
    ['/a', 'must not begin'],
    ['a ', 'spaces'],
    [' a', 'spaces'],
    ['a/../b', 'traversal'],
  ] as const) {
    expect(await checking.ask('PUT', '/v1/txn', set(key))).toMatchObject({
      status: 400,
      text: expect.stringContaining(fault),
    });
    expect((await lax.ask('PUT', '/v1/txn', set(key))).status).toBe(200);
  }
  const ask = (method: string, key: string) =>
    checking.ask(method, `/v1/kv/${key}`, { token: ROOT, body: '1' });
  expect((await ask('PUT', 'old%20')).text).toContain('disable_kv_key_validation');
  const context = { ...checking.running.context, keyNames: 'any' } as const;
  await checking.simulation.settle(answerOf({ context }, 'PUT', '/v1/kv/old%20', { token: ROOT }));
  for (const method of ['PUT', 'GET', 'DELETE'])
    expect((await ask(method, 'old%20')).status).toBe(200);

  for (const key of ['a..b', 'a/%20b', 'c%2Fd', 'e%2F%2Ff'])
    expect((await ask('PUT', key)).text).toBe('true');
  expect(JSON.parse((await ask('GET', '?keys')).text)).toEqual(['a..b', 'a/ b', 'c/d', 'e/f']);
  // These would name the whole store.
  for (const key of ['%2F', 'a%2F..%2F', '%2E%2F'])
    expect((await ask('DELETE', `${key}?recurse`)).status).toBe(301);
  await Promise.all([checking.stop(), lax.stop()]);
});
