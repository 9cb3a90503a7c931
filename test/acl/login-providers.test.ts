/** Goal: logins outlast the small troubles of an identity provider. */

import { generateKeyPairSync } from 'node:crypto';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { askProvider } from '../../src/acl/login/fetch.ts';
import { publishedKeys } from '../../src/acl/login/keys.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';

const world = createNodeWorld();
const deps = { world, clock: world.clock };
const MINUTE_MS = 60_000;

async function provider(listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

it('follows redirects, but not for ever, and never with credentials', async () => {
  const base = await provider(({ url }, response) => {
    if (url !== '/new') response.writeHead(301, { Location: url === '/old' ? '/new' : url });
    response.end(url);
  });
  expect(await askProvider(deps, { url: `${base}/old`, caPem: '' })).toMatchObject({
    text: '/new',
  });
  expect(await askProvider(deps, { url: `${base}/loop`, caPem: '' })).toMatchObject({
    status: 301,
  });
  const secret = { url: `${base}/old`, caPem: '', header: { Authorization: 'Bearer x' } };
  expect(await askProvider(deps, secret)).toMatchObject({ status: 301 });
});

it('asks again after a short Retry-After', async () => {
  const waits = ['0', undefined, '600'];
  const url = await provider((_, response) => {
    const wait = waits.shift();
    if (wait !== undefined) response.writeHead(429, { 'Retry-After': wait });
    response.end();
  });
  expect(await askProvider(deps, { url, caPem: '', body: {} })).toMatchObject({ status: 200 });
  expect(await askProvider(deps, { url, caPem: '', body: {} })).toMatchObject({ status: 429 });
});

it('keeps the last keys for a day while the provider fails, and asks it seldom', async () => {
  const key = generateKeyPairSync('ed25519').publicKey.export({ format: 'jwk' });
  let requests = 0;
  const url = await provider((_, response) => {
    requests += 1;
    response.writeHead(requests === 1 ? 200 : 503).end(JSON.stringify({ keys: [key] }));
  });
  let nowMs = 0;
  const source = publishedKeys(
    { world, clock: { ...world.clock, monotonic: () => nowMs } },
    url,
    '',
  );
  await source.keys('known');
  nowMs = 6 * MINUTE_MS;
  for (let login = 0; login < 20; login += 1) expect(await source.keys('known')).toHaveLength(1);
  expect(requests).toBe(2);
  nowMs = 25 * 60 * MINUTE_MS;
  await expect(source.keys('known')).rejects.toThrow('503');
});
