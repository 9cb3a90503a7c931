/** Goal: an HTTP check accepts the servers that Go's client accepts. These are real ones on loopback. */

import { once } from 'node:events';
import { createSecureServer, type Http2ServerRequest, type Http2ServerResponse } from 'node:http2';
import { createServer } from 'node:https';
import { type AddressInfo, createServer as createTcpServer, type Server } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { probeHttpCheck } from '../../../../src/agent/checks/probes/http.ts';
import { createCa } from '../../../../src/wire/tls/pki/certificate.ts';
import { createNodeWorld } from '../../../../src/world/node/node-world.ts';

const world = { ...createNodeWorld(), proxies: { http: '', https: '', except: '' } };
const { certPem, keyPem } = createCa({ days: 1 }, { random: world.random, nowMs: Date.now() });
const TLS = { cert: certPem, key: keyPem };

type Run = Parameters<typeof probeHttpCheck>[1];

async function check(server: Server, over: Partial<Run> = {}, login = '') {
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `https://${login}127.0.0.1:${(server.address() as AddressInfo).port}/health`;
  const run: Run = {
    ...{ kind: 'http', url, method: 'GET', body: '', header: {}, redirects: 'follow' },
    ...{ tlsSkipVerify: true, tlsServerName: '', intervalMs: 60_000, timeoutMs: 60_000 },
    ...over,
  };
  const deps = { world, tls: async () => ({ caPem: [] }) };
  const { status, output } = await probeHttpCheck(deps, run, 100);
  return [status, output.replace(url, 'URL')];
}

const onlyHttp2 = (answer: (request: Http2ServerRequest, response: Http2ServerResponse) => void) =>
  createSecureServer(TLS, answer);

it('passes for a server that speaks only HTTP/2, and follows its redirect', async () => {
  const server = onlyHttp2(({ url }, response) => {
    if (url === '/health') response.writeHead(302, { location: '/up' });
    response.end(url);
  });
  expect(await check(server)).toEqual(['passing', 'HTTP GET URL: 200 OK Output: /up']);
});

it('keeps the password of its URL out of its output, which the catalog shows', async () => {
  const server = createServer(TLS, (_, response) => void response.end());
  const [, output] = await check(server, {}, 'me:secret@');
  expect(output).toContain('HTTP GET https://me:***@127.0.0.1:');
});

it.each(['/', '?', '#'])('hides a password whose %s makes the URL invalid', async (sign) => {
  const [status, output] = await check(createServer(TLS), {}, `me:secret${sign}secret@`);
  expect([status, output]).toEqual(['critical', expect.not.stringContaining('secret')]);
});

it('hides the password of a URL without a scheme', async () => {
  const [, output] = await check(createServer(TLS), { url: 'me:secret@127.0.0.1/health' });
  expect(output).not.toContain('secret');
});

it('sends method, body and headers over HTTP/2, without those that it forbids', async () => {
  const server = onlyHttp2(async (request, response) => {
    const body = Buffer.concat(await request.toArray());
    response.writeHead(429).end(`${request.authority} ${request.headers['x-token']} ${body}`);
  });
  const header = { Host: ['shop'], 'X-Token': ['a'], Connection: ['close'] };
  expect(await check(server, { method: 'POST', body: 'ping', header })).toEqual([
    'warning',
    'HTTP POST URL: 429 Too Many Requests Output: shop a ping',
  ]);
});

it('ends a body without end, and closes the connection of a server that does not answer', async () => {
  const endless = onlyHttp2((_, response) => void response.write('x'.repeat(2 ** 21)));
  expect((await check(endless))[0]).toBe('passing');
  const silent = onlyHttp2(() => {});
  const closed = once(silent, 'connection').then(([socket]) => once(socket, 'close'));
  expect(await check(silent, { timeoutMs: 300 })).toEqual([
    'critical',
    expect.stringMatching(/deadline exceeded|timeout|timed out/i),
  ]);
  await closed;
});

it('uses HTTP/1.1 with a server that has nothing else, whose headers may be long', async () => {
  const server = createServer(TLS, ({ httpVersion }, response) => {
    response.writeHead(200, { 'Content-Security-Policy': 'x'.repeat(100_000) }).end(httpVersion);
  });
  expect(await check(server)).toEqual(['passing', 'HTTP GET URL: 200 OK Output: 1.1']);
});

it('sends the target of a redirect as it is written', async () => {
  const server = createServer(TLS, ({ url }, response) => {
    if (url === '/health') response.writeHead(302, { location: `/%2e%2e/up?q='a'` });
    response.end(url);
  });
  expect(await check(server)).toEqual(['passing', `HTTP GET URL: 200 OK Output: /%2e%2e/up?q='a'`]);
});

it('goes on with a server that lacks secure renegotiation', async () => {
  // Node's servers always have it. This is a ServerHello of TLS 1.2 without extensions, and then the
  // alert `access_denied`, which only a client that has accepted the first can report.
  const hello = `160303002a020000260303${'07'.repeat(32)}00c02f00`;
  const server = createTcpServer((socket) => {
    socket.on('error', () => {});
    socket.once('data', () => socket.end(Buffer.from(`${hello}15030300020231`, 'hex')));
  });
  expect(await check(server)).toEqual(['critical', expect.stringMatching(/access.denied/i)]);
});

it.each([
  [200, 'passing', ['1.1']],
  [403, 'critical', ['1.1']],
  [503, 'critical', ['1.1']],
  [505, 'passing', ['1.1', '2.0']],
])(
  'is, after a %i over HTTP/1.1 from a server with both versions, %s',
  async (code, status, asked) => {
    const versions: string[] = [];
    const server = createSecureServer({ ...TLS, allowHTTP1: true }, ({ httpVersion }, response) => {
      versions.push(httpVersion);
      response.writeHead(httpVersion === '1.1' ? code : 200).end();
    });
    expect([(await check(server))[0], versions]).toEqual([status, asked]);
  },
);

it('names the certificate of a server with only HTTP/2, if that is the fault', async () => {
  const result = await check(
    onlyHttp2(() => {}),
    { tlsSkipVerify: false },
  );
  expect(result).toEqual(['critical', expect.stringContaining('certificate')]);
});

it('sends a body that is larger than the window of HTTP/2, also with a GET', async () => {
  const server = onlyHttp2(async (request, response) => {
    response.end(`${Buffer.concat(await request.toArray()).length}`);
  });
  expect((await check(server, { body: 'x'.repeat(200_000) }))[1]).toContain('Output: 200000');
});
