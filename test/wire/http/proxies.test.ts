/** Goal: checks, logins and requests to Vault use the proxy variables as Go's programs do. */

import { once } from 'node:events';
import { createServer } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import * as fc from 'fast-check';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { askProvider } from '../../../src/acl/login/fetch.ts';
import { probeHttpCheck } from '../../../src/agent/checks/probes/http.ts';
import { askVault } from '../../../src/server/ca/vault/request.ts';
import { proxyFor } from '../../../src/wire/http/proxy-choice.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import type { World } from '../../../src/world/world.ts';
import { testCa, testCertificate } from '../../support/protocols/tls-files.ts';

describe('the choice', () => {
  const chosen = (url: string, except: string): string | undefined =>
    proxyFor(new URL(url), { http: 'plain:3128', https: 'https://secure', except })?.href;

  it('follows the scheme of the request', () => {
    expect(chosen('http://a.test', '')).toBe('http://plain:3128/');
    expect(chosen('https://a.test', '')).toBe('https://secure/');
    expect(proxyFor(new URL('https://a.test'), { http: 'p', https: '', except: '' })).toBe(
      undefined,
    );
  });

  it.each([
    ['http://localhost:80', ''],
    ['http://127.9.9.9', ''],
    ['http://[::1]', ''],
    ['http://a.test', '*'],
    ['http://a.test', 'b.test, A.Test'],
    ['http://x.a.test', 'a.test'],
    ['http://x.a.test', '.a.test'],
    ['http://x.a.test', '*.a.test'],
    ['https://a.test', 'a.test:443'],
    ['http://10.1.2.3', '10.1.2.3'],
    ['http://10.1.2.3', 'fd00::/8,10.0.0.0/8'],
    ['http://[fd00::1]', 'fd00:0::1'],
    ['http://[fd00::1]:81', '[fd00::1]:81'],
  ])('%s is asked directly with NO_PROXY=%s', (url, except) => {
    expect(chosen(url, except)).toBeUndefined();
  });

  it.each([
    ['http://a.test', ',,'],
    ['http://a.test', '.a.test'],
    ['http://xa.test', 'a.test'],
    ['http://a.test', 'a.test:443'],
    ['http://a.test', '10.0.0.0/8'],
    ['http://10.1.2.3', '2.3,11.0.0.0/8,10/99'],
  ])('%s goes to the proxy with NO_PROXY=%s', (url, except) => {
    expect(chosen(url, except)).toBeDefined();
  });

  it.each([
    ['http://plant:100%sure@p:3128', 'plant', '100%sure'],
    ['http://plant:100%25sure@p:3128/', 'plant', '100%sure'],
    ['http://plant:50%beef@p:3128', 'plant', '50%beef'],
    ['http://DOMAIN\\user:pass@p:3128', 'DOMAIN\\user', 'pass'],
    ['DOMAIN%5Cuser:a://b@p:3128', 'DOMAIN\\user', 'a://b'],
    ['HTTP://me@firm.test:12#a/b?c@d: ü@p:3128', 'me@firm.test', '12#a/b?c@d: ü'],
    ['"http://me:pass@p:3128"\r', 'me', 'pass'],
  ])('reads the login of %s', (https, user, password) => {
    const proxy = proxyFor(new URL('https://a.test'), { http: '', https, except: '' });
    const login = [proxy?.username, proxy?.password].map((one) => decodeURIComponent(one ?? ''));
    expect([proxy?.host, ...login]).toEqual(['p:3128', user, password]);
  });

  it('reads any escaped login as a URL has it', async () => {
    const text = fc.string({ unit: 'grapheme' }).map(encodeURIComponent);
    await fc.assert(
      fc.property(text, text, (username, password) => {
        const https = `http://${username}:${password}@p:3128`;
        const proxy = proxyFor(new URL('https://a.test'), { http: '', https, except: '' });
        expect(proxy?.href).toBe(new URL(https).href);
      }),
    );
  });

  it.each(['http://DOMAIN\\user:secret', 'http://me:secret@', 'p:port'])('refuses %s', (https) => {
    const choose = () => proxyFor(new URL('https://a.test'), { http: '', https, except: '' });
    expect(choose).toThrow(/^HTTPS_PROXY is no URL of http or https$/);
  });

  it('names a variable that is not usable, without its password', () => {
    const variables = { http: 'socks5://me:secret@p', https: '', except: '' };
    expect(() => proxyFor(new URL('http://a.test'), variables)).toThrow(
      /^HTTP_PROXY is no URL of http or https$/,
    );
  });
});

describe('through a proxy', () => {
  const LOGIN = `Basic ${Buffer.from('me:p@ss').toString('base64')}`;
  const { certPem: cert, keyPem: key } = testCertificate('service.test');
  let seen: string[];
  let world: World;
  const origin = createSecureServer({ cert, key }, ({ url, headers }, response) => {
    seen.push(`origin: ${url} ${headers['proxy-authorization']}`);
    response.end('from the origin');
  });
  const proxy = createServer(({ method, url, headers }, response) => {
    seen.push(`${method} ${url} ${headers['proxy-authorization']}`);
    response.end('from the proxy');
  }).on('connect', ({ url, headers }, socket) => {
    seen.push(`CONNECT ${url} ${headers['proxy-authorization']}`);
    socket.on('error', () => {});
    if (url?.startsWith('closed')) socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
    else if (/^(basic|ntlm)/.test(url ?? '')) {
      socket.end(`HTTP/1.1 407 Login\r\nProxy-Authenticate: ${url?.split('.')[0]}\r\n\r\n`);
    } else if (!url?.startsWith('silent')) {
      socket.write('HTTP/1.1 200 Connection established\r\n\r\n');
      origin.emit('connection', socket);
    }
  });

  beforeAll(async () => {
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    const address = `me:p%40ss@127.0.0.1:${(proxy.address() as AddressInfo).port}`;
    world = { ...createNodeWorld(), proxies: { http: address, https: address, except: '' } };
  });
  beforeEach(() => {
    seen = [];
  });
  afterAll(() => void proxy.close());

  function check(url: string, timeoutMs = 30_000) {
    const tls = async () => ({ caPem: [testCa.certPem] });
    const request = { url, method: 'GET', header: {}, body: '', redirects: 'follow' } as const;
    const run = { ...request, timeoutMs, tlsServerName: '', tlsSkipVerify: false };
    return probeHttpCheck({ world, tls }, { kind: 'http', intervalMs: 0, ...run }, 1_000);
  }

  const askers = {
    'a check': async (url: string) => (await check(url)).output,
    'a login': async (url: string) =>
      (await askProvider({ world, clock: world.clock }, { url, caPem: testCa.certPem })).text,
  };

  it.each(Object.entries(askers))('%s names the whole URL, or opens a tunnel', async (_, ask) => {
    expect(await ask('http://service.test:81/a?b')).toContain('from the proxy');
    expect(await ask('https://service.test/a?b')).toContain('from the origin');
    expect(seen).toEqual([
      `GET http://service.test:81/a?b ${LOGIN}`,
      `CONNECT service.test:443 ${LOGIN}`,
      'origin: /a?b undefined',
    ]);
  });

  function vault(address: string, clock = world.clock) {
    const files = { caFile: '', caPath: '', certFile: '', keyFile: '' };
    const login = { namespace: '', token: 't', authMethod: null };
    const access = { address, ...files, ...login, serverName: '', skipVerify: true };
    const allowed = { configured: null, paths: [], addresses: [] };
    return askVault({ world: { ...world, allowed }, clock }, access, 't', {
      method: 'GET',
      path: 'a',
      namespace: '',
    });
  }

  it('a request to Vault names the whole URL, or opens a tunnel', async () => {
    expect(await vault('http://service.test:8200')).toBe('from the proxy');
    expect(await vault('https://service.test:8200')).toBe('from the origin');
    expect(seen).toEqual([
      `GET http://service.test:8200/v1/a ${LOGIN}`,
      `CONNECT service.test:8200 ${LOGIN}`,
      'origin: /v1/a undefined',
    ]);
  });

  it('a request to Vault ends if the proxy opens no tunnel', async () => {
    const hasty: World['clock'] = Object.create(world.clock);
    hasty.setTimeout = (run) => world.clock.setTimeout(run, 20);
    hasty.clearTimeout = (timer) => world.clock.clearTimeout(timer);
    await expect(vault('https://silent.test', hasty)).rejects.toThrow(
      /reached: .*no answer in 60 s$/,
    );
  });

  it.each([
    ['https://other.test/', 30_000, /certificate is valid for .*not other.test/],
    ['https://basic.test/', 30_000, /407 Login: check the login in HTTPS_PROXY/],
    ['https://ntlm.test/', 30_000, /407 Login: it takes no Basic login/],
    ['https://closed.test/', 30_000, /proxy 127.0.0.1:\d+: 403 Forbidden$/],
    ['https://silent.test/', 50, /deadline exceeded|i\/o timeout/],
  ])('a check of %s is critical', async (url, timeoutMs, why) => {
    const output = expect.stringMatching(why);
    expect(await check(url, timeoutMs)).toEqual({ status: 'critical', output });
  });
});
