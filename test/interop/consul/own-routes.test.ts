// The routes that mobius adds, at its client agent with servers of Consul; and `cas` the other way.

import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { consulPeer, newerConsulPeer, pathOr } from '../peers/find.ts';
import { killProgram, NETWORK, type Program, temporaryFolder, until } from '../program.ts';
import { realAgent } from '../real-agent.ts';

const OLD = pathOr('own routes with servers of Consul 1.9', consulPeer());
const NEW = pathOr('own routes with a newer Consul', newerConsulPeer());
const LIMIT_MS = 120_000;
const ENTRY = 'config/service-defaults/web';

const temporary = temporaryFolder();
const programs: Program[] = [];
afterAll(async () => {
  await Promise.all(programs.map(killProgram));
  temporary.remove();
});

/** Starts a server and a client agent; `null` stands for mobius. Returns a call of the client. */
function datacenter(number: number, server: string | null, client: string | null) {
  const [first, second] = [`${NETWORK}.48.${number}1`, `${NETWORK}.48.${number}2`];
  const start = (consul: string | null, address: string, settings: object): void => {
    const [node, dataDir] = [`n${address.slice(-2)}`, join(temporary.path, address)];
    programs.push(realAgent({ consul, node, address, dataDir, settings }));
  };
  const ask = (method: string, path: string, body: string | null = null) =>
    fetch(`http://${second}:8500/v1/${path}`, { method, body });
  const json = async (...asked: Parameters<typeof ask>) =>
    JSON.parse(await (await ask(...asked)).text());
  beforeAll(async () => {
    start(server, first, { server: true, bootstrap: true });
    start(client, second, { retry_join: [first], retry_interval: '1s' });
    const entry = '{"Kind":"service-defaults","Name":"web"}';
    await until('a write passes', LIMIT_MS, () => json('PUT', 'config', entry).catch(() => false));
  }, LIMIT_MS);
  return { ask, json };
}

async function expectDeletionByIndex({ ask, json }: ReturnType<typeof datacenter>): Promise<void> {
  const { ModifyIndex } = await json('GET', ENTRY);
  expect(await json('DELETE', `${ENTRY}?cas=${ModifyIndex - 1}`)).toBe(false);
  expect((await ask('GET', ENTRY)).status).toBe(200);
  expect(await json('DELETE', `${ENTRY}?cas=${ModifyIndex}`)).toBe(true);
  expect((await ask('GET', ENTRY)).status).toBe(404);
}

for (const [number, consul] of [OLD, NEW].entries()) {
  describe.skipIf(consul === null)(`with servers of the ${number ? 'newer' : 'old'} Consul`, () => {
    const agent = datacenter(number + 1, consul, null);
    const { ask, json } = agent;

    test('keys are searched, also in a stream', async () => {
      for (const key of ['a/One', 'a/two', 'b/one']) await ask('PUT', `kv/${key}`, 'x');
      const Path = '/v1/kv-search?contains=one&limit=1&after=a/One';
      const { body } = await ask('POST', 'watch', JSON.stringify({ Watches: [{ ID: 'k', Path }] }));
      let text = '';
      for await (const chunk of body ?? []) {
        text += Buffer.from(chunk).toString();
        if (text.includes('"Next":null')) await ask('PUT', 'kv/c/one', 'x');
        if (text.includes('"Next":"b/one"')) break;
      }
      expect(text).toContain('"Value":{"Keys":["b/one"],"Next":null}');
    });

    test('an entry is checked alone, and there are no changes', async () => {
      const entry = 'Kind = "service-defaults"\nName = "web"\nProtocol = "http"';
      expect(await json('POST', 'config-dry-run', entry)).toMatchObject({
        ...{ Error: null, Checked: 'entry' },
        ...{ Entry: { Protocol: 'http' }, Current: { Name: 'web' } },
      });
      expect((await ask('GET', 'federation/changes')).status).toBe(501);
    });

    test('an entry is deleted by index', () => expectDeletionByIndex(agent));
  });
}

describe.skipIf(NEW === null)('a client agent of Consul with a server of mobius', () => {
  const agent = datacenter(3, null, NEW);
  test('deletes an entry by index', () => expectDeletionByIndex(agent));
});
