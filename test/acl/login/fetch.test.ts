/** Goal: requests to an identity provider are verified and limited, and carry credentials nowhere else. */

import { describe, expect, it, vi } from 'vitest';
import { askProvider, type ProviderRequest } from '../../../src/acl/login/fetch.ts';
import { readSystemRoots } from '../../../src/wire/tls/system-roots.ts';
import { guardedDisk } from '../../../src/world/guarded-disk.ts';
import { errorOf } from '../builders.ts';
import { loginRefusal, Provider } from './provider.ts';

const ask = (provider: Provider, more: Partial<ProviderRequest> = {}) =>
  askProvider(provider.deps, { url: 'https://id.test/a', caPem: 'the CA', ...more });
const moved = (to: string, status = 302) => ({ status: `${status} X`, header: `Location: ${to}` });
const busy = (seconds: string, status = 429) => ({
  status: `${status} X`,
  header: `Retry-After: ${seconds}`,
});

it('sends a GET to a provider whose name the given CA proves', async () => {
  const provider = new Provider({ '/a?b': { body: 'ä' } });
  const answer = await ask(provider, { url: 'https://id.test:8443/a?b' });
  expect(answer).toEqual({ status: 200, statusText: '200 OK', text: 'ä' });
  expect(provider.requests).toEqual([
    'GET /a?b HTTP/1.1\r\nHost: id.test:8443\r\nConnection: close\r\n' +
      'Accept: application/json\r\nUser-Agent: mobius\r\n\r\n',
  ]);
  expect(provider.dials).toEqual([{ host: 'id.test', port: 8443, timeoutMs: 10_000 }]);
  expect(provider.handshakes).toMatchObject([
    { caPem: ['the CA'], servername: 'id.test', verify: 'name', minVersion: 'TLSv1.2' },
  ]);
  expect(provider.clock.armed).toBe(0);
});

it('trusts the roots of this host, and no others, if no CA is given', async () => {
  const provider = new Provider();
  await ask(provider, { caPem: '' });
  expect(provider.handshakes.map(({ caPem }) => caPem)).toEqual([[]]);
});

it('sends a body as JSON by POST, with the given headers', async () => {
  const provider = new Provider();
  await ask(provider, { body: { a: 1 }, header: { Authorization: 'Bearer x' } });
  expect(provider.requests[0]).toMatch(
    /^POST \/a .*\r\nAuthorization: Bearer x\r\n\r\n\{"a":1\}$/s,
  );
});

it('reads an answer of a megabyte', async () => {
  const { text } = await ask(new Provider({ '/a': { body: 'x'.repeat(1024 * 1024) } }));
  expect(text.length).toBe(1024 * 1024);
});

it.each(['ftp://id.test/a', 'id.test'])('refuses the URL %s', async (url) => {
  expect(await loginRefusal(() => ask(new Provider(), { url }))).toBe(
    `"${url}" is no URL of http or https`,
  );
});

it.each([
  ['Get', {}],
  ['Post', { body: {} }],
])('names the request of a failed %s', async (verb, more) => {
  expect(
    await errorOf(() => ask(new Provider(), { url: 'http://down.test', ...more })),
  ).toMatchObject({
    name: 'LoginError',
    message: `${verb} "http://down.test": connection refused`,
    cause: { message: 'connection refused' },
  });
});

it('closes the connection to a provider that is silent for ten seconds', async () => {
  const provider = new Provider({ '/a': 'silence' });
  const refusal = loginRefusal(() => ask(provider));
  await provider.clock.advance(9_999);
  expect(provider.streams[0]?.destroyed).toBe(false);
  await provider.clock.advance(1);
  expect(await refusal).toBe('Get "https://id.test/a": no answer in 10 s');
  expect(provider.streams[0]?.destroyed).toBe(true);
});

describe('a redirect', () => {
  it.each([
    ['https://id.test/a', moved('/b', 301)],
    ['https://id.test/a', moved('https://other.test/b', 303)],
    ['http://id.test/a', moved('https://id.test/b', 307)],
    ['http://id.test/a', moved('b', 308)],
  ])('from %s is followed: %j', async (url, response) => {
    const provider = new Provider({ '/a': response, '/b': { body: 'there' } });
    expect((await ask(provider, { url })).text).toBe('there');
  });

  it.each([
    ['from https to http', moved('http://id.test/b'), {}],
    ['to an invalid URL', moved('https://'), {}],
    ['without a target', { status: '302 Found' }, {}],
    ['with another status', moved('/b', 201), {}],
    ['with headers', moved('/b'), { header: { Authorization: 'Bearer x' } }],
    ['with a body', moved('/b'), { body: {} }],
  ])('is not followed %s', async (_, response, more) => {
    const provider = new Provider({ '/a': response });
    await ask(provider, more);
    expect(provider.requests).toHaveLength(1);
  });

  it('ends with the fifth request', async () => {
    const provider = new Provider({ '/a': moved('/a') });
    expect([(await ask(provider)).status, provider.requests.length]).toEqual([302, 5]);
  });
});

describe('a busy provider', () => {
  it('is asked again after the five seconds that it names', async () => {
    const provider = new Provider({ '/a': [busy('5'), {}] });
    const answer = ask(provider);
    await provider.clock.advance(4_999);
    expect(provider.requests).toHaveLength(1);
    await provider.clock.advance(1);
    expect(provider.requests).toHaveLength(2);
    expect((await answer).status).toBe(200);
  });

  it.each([busy('6'), busy('tomorrow'), busy('1', 503), { status: '429 X' }])(
    'is not asked again after %j',
    async (response) => {
      const provider = new Provider({ '/a': [response, {}] });
      const answer = ask(provider);
      await provider.clock.advance(7_000);
      expect((await answer).statusText).toBe(response.status);
    },
  );
});

it('gives up after ten seconds if the connection is never made', async () => {
  const provider = new Provider();
  vi.spyOn(provider.deps.world.network, 'connectTcp').mockReturnValue(new Promise(() => {}));
  const refusal = loginRefusal(() => ask(provider));
  await provider.clock.advance(10_000);
  expect(await refusal).toBe('Get "https://id.test/a": no answer in 10 s');
});

it('takes the proxy of the environment', async () => {
  const { deps, dials, requests } = new Provider();
  const proxies = { http: 'http://127.0.0.1:3128', https: '', except: '' };
  const world = { ...deps.world, proxies };
  await askProvider({ ...deps, world }, { url: 'http://id.test/a', caPem: '' });
  expect(dials).toMatchObject([{ host: '127.0.0.1', port: 3128 }]);
  expect(requests[0]).toContain('GET http://id.test/a ');
});

it('starts no second read of the roots of this host while that of a watch hangs', async () => {
  const provider = new Provider();
  const { disk } = provider.deps.world;
  const { clock } = provider;
  const reads = vi.spyOn(disk, 'exists').mockReturnValue(new Promise(() => {}));
  const ofWatch = errorOf(() =>
    readSystemRoots(guardedDisk({ disk, clock }, 'roots of this host', 'brief')),
  );
  const refusal = loginRefusal(() => ask(provider, { caPem: '' }));
  await clock.advance(10_000);
  await ofWatch;
  expect(await refusal).toContain('the file system has not answered');
  expect(reads).toHaveBeenCalledOnce();
});
