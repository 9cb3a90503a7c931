/** Goal: each kind of check has the same result as in Consul, with real services on this host. */

import { createSocket } from 'node:dgram';
import { createServer as createHttp, type RequestListener } from 'node:http';
import { type AddressInfo, createServer, Socket } from 'node:net';
import { createServer as createTls } from 'node:tls';
import { afterEach, expect, it, vi } from 'vitest';
import type { ProbeTls } from '../../../src/agent/checks/probes/connect.ts';
import { probe } from '../../../src/agent/checks/probes.ts';
import { checkRegistrationInput } from '../../../src/agent/local/bodies.ts';
import { checkDefinition } from '../../../src/agent/local/check-rules.ts';
import type { ProbeRun } from '../../../src/agent/local/definitions.ts';
import { decodeJson } from '../../../src/model/json/input.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import { startGrpcHealth } from '../../support/protocols/grpc-health.ts';
import { testCa, testCertificate } from '../../support/protocols/tls-files.ts';

const world = createNodeWorld();
const closers: (() => void)[] = [];
afterEach(() => {
  for (const close of closers.splice(0)) close();
});

async function run(described: object, outputBytesMax = 4096, tls: ProbeTls = { caPem: [] }) {
  const body = { Name: 'c', Interval: '10s', Timeout: '60s', ...described };
  const own = { id: 'c', name: 'c', serviceId: '', token: '', origin: 'client' } as const;
  const input = decodeJson(checkRegistrationInput, JSON.stringify(body));
  const definition = checkDefinition(input, own);
  const { signal } = new AbortController();
  return probe({ world, tls: async () => tls }, definition.run as ProbeRun, outputBytesMax, signal);
}

async function http(listener: RequestListener): Promise<string> {
  const server = createHttp(listener);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  closers.push(() => server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

it('runs programs, and takes their exit code as the status', async () => {
  const script = (text: string, more = {}) => run({ Args: ['/bin/sh', '-c', text], ...more });
  expect(await script('echo fine')).toEqual({ status: 'passing', output: 'fine\n' });
  expect(await script('echo so so >&2; exit 1')).toEqual({ status: 'warning', output: 'so so\n' });
  expect(await script('exit 2')).toEqual({ status: 'critical', output: '' });
  expect(await script('echo begun; sleep 60', { Timeout: '3s' })).toEqual({
    status: 'critical',
    output: 'Timed out (3s) running check\n\nbegun\n',
    counts: 'at once',
  });
  expect(await run({ Args: ['/bin/sh', '-c', 'echo 0123456789'] }, 5)).toEqual({
    status: 'passing',
    output: 'Captured 5 of 11 bytes\n...\n6789\n',
  });
  expect(await run({ Args: ['no-such-program'] })).toMatchObject({
    output: 'exec: "no-such-program": executable file not found in $PATH',
  });
  expect(await run({ Args: ['/no/such'] })).toMatchObject({
    output: 'fork/exec /no/such: no such file or directory',
  });
});

it('sends HTTP requests with all settings, and follows redirects as Go does', async () => {
  const asked: (string | undefined)[] = [];
  const at = await http((request, response) => {
    asked.push(`${request.method} ${request.url} ${request.headers.authorization ?? '-'}`);
    if (request.url === '/moved') response.writeHead(302, { Location: '/there' });
    response.end('ok');
  });
  const described = { HTTP: `http://me:secret@${at}/moved`, Method: 'POST', Body: 'x' };
  expect(await run(described)).toMatchObject({ status: 'passing' });
  expect(asked).toEqual(['POST /moved Basic bWU6c2VjcmV0', 'GET /there Basic bWU6c2VjcmV0']);
  expect(await run({ ...described, DisableRedirects: true })).toMatchObject({
    status: 'critical',
    output: expect.stringContaining('302 Found'),
  });
});

it('sends no credentials to other hosts after a redirect', async () => {
  const asked: (string | undefined)[] = [];
  const other = await http((request, response) => {
    asked.push(request.headers.authorization, request.headers['x-kept'] as string);
    response.end();
  });
  const location = `http://localhost:${other.split(':')[1]}/`;
  const at = await http((_, response) => response.writeHead(301, { Location: location }).end());
  const Header = { Authorization: ['secret'], 'X-Kept': ['yes'] };
  expect(await run({ HTTP: `http://${at}/`, Header })).toMatchObject({ status: 'passing' });
  expect(asked).toEqual([undefined, 'yes']);
});

it('calls the health service of gRPC for a server and for one service', async () => {
  const services: Readonly<Record<string, number>> = { '': 1, good: 1, bad: 2 };
  const { address: at, close } = await startGrpcHealth((service) => services[service]);
  closers.push(close);
  expect(await run({ GRPC: at })).toEqual({
    status: 'passing',
    output: `gRPC check ${at}: success`,
  });
  expect(await run({ GRPC: `${at}/good` })).toMatchObject({ status: 'passing' });
  expect(await run({ GRPC: `${at}/bad` })).toEqual({
    status: 'critical',
    output: `gRPC ${at}/bad serving status: NOT_SERVING`,
  });
  expect(await run({ GRPC: `${at}/none` })).toEqual({
    status: 'critical',
    output: 'rpc error: code = NotFound desc = unknown service',
  });
  expect(await run({ H2PING: at, H2PingUseTLS: false })).toEqual({
    status: 'passing',
    output: 'HTTP2 ping was successful',
  });
});

it('reports targets that do not answer', async () => {
  expect(await run({ GRPC: '127.0.0.1:1' })).toEqual({
    status: 'critical',
    output:
      'rpc error: code = Unavailable desc = connection error: ' +
      'desc = "transport: Error while dialing dial tcp 127.0.0.1:1: connect: connection refused"',
  });
  expect(await run({ H2PING: '127.0.0.1:1', H2PingUseTLS: false })).toMatchObject({
    status: 'critical',
  });
  const mute = await http(() => {});
  expect(await run({ GRPC: mute, Timeout: '300ms' })).toMatchObject({ status: 'critical' });
  expect(await run({ H2PING: mute, H2PingUseTLS: false, Timeout: '300ms' })).toMatchObject({
    status: 'critical',
  });
});

it('treats silence of a UDP service as passing, and a closed port as critical', async () => {
  const socket = createSocket('udp4');
  await new Promise<void>((resolve) => socket.bind(0, '127.0.0.1', resolve));
  const at = `127.0.0.1:${socket.address().port}`;
  expect(await run({ UDP: at, Timeout: '100ms' })).toEqual({
    status: 'passing',
    output: `UDP connect ${at}: Success`,
  });
  await new Promise<void>((resolve) => socket.close(resolve));
  expect(await run({ UDP: at })).toMatchObject({ status: 'critical' });
});

/** A server that answers with bytes of its own choice, and leaves the connection open. */
async function raw(answer: (socket: Socket, request: string) => void): Promise<number> {
  const server = createServer((socket) => {
    socket.on('error', () => {}).once('data', (request) => answer(socket, String(request)));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  closers.push(() => server.close());
  return (server.address() as AddressInfo).port;
}

const OK = 'HTTP/1.1 200 OK\r\n';

it.each([
  [
    'interim answers',
    `HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early\r\nLink: x\r\n\r\n${OK}Content-Length: 2\r\n\r\nok`,
    'GET',
    'ok',
  ],
  ['lines that end in LF', 'HTTP/1.1 200 OK\nContent-Length: 2\n\nok', 'GET', 'ok'],
  ['status 204', 'HTTP/1.1 204 No Content\r\n\r\n', 'GET', ''],
  ['the length of a body that HEAD leaves out', `${OK}Content-Length: 9\r\n\r\n`, 'HEAD', ''],
  ['no chunks', `${OK}Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n`, 'GET', ''],
])('passes at once a service that answers with %s', async (_, answer, Method, output) => {
  const port = await raw((socket) => socket.write(answer));
  const result = await run({ HTTP: `http://127.0.0.1:${port}/`, Method, Timeout: '10m' });
  expect([result.status, result.output.split('Output: ')[1]]).toEqual(['passing', output]);
});

it('goes by the status when the body is cut off or never ends', async () => {
  const begun = `${OK}Content-Length: 9\r\n\r\nok`;
  const reads = vi.spyOn(Socket.prototype, 'push');
  closers.push(() => reads.mockRestore());
  const reset = await raw(async (socket) => {
    socket.write(begun);
    const isProbe = (one: unknown) => (one as Socket).localPort === socket.remotePort;
    await vi.waitUntil(() => reads.mock.contexts.some(isProbe), { timeout: 60_000, interval: 5 });
    socket.resetAndDestroy();
  });
  const endless = await raw((socket) => socket.write(begun));
  const silent = await raw(() => {});
  const results = await Promise.all(
    [reset, endless, silent].map((port) =>
      run({ HTTP: `http://127.0.0.1:${port}/`, Timeout: '5s' }),
    ),
  );
  expect(results.map(({ status }) => status)).toEqual(['passing', 'passing', 'critical']);
  expect(results[2]?.output).toContain('context deadline exceeded');
});

it('sends the length of an empty POST, and dials this host if the address names none', async () => {
  const port = await raw((socket, request) =>
    socket.end(request.includes('Content-Length: 0\r\n') ? `${OK}\r\n` : 'HTTP/1.1 411 No\r\n\r\n'),
  );
  expect(await run({ HTTP: `http://:${port}/`, Method: 'POST' })).toMatchObject({
    status: 'passing',
  });
});

it('passes a TCP check with TLS only after the handshake', async () => {
  const { certPem: cert, keyPem: key } = testCertificate('db.example');
  const server = createTls({ cert, key }, (socket) => socket.on('error', () => {}));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  closers.push(() => server.close());
  const TCP = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const status = async (more: object) => {
    const described = { TCP, TCPUseTLS: true, ...more };
    return (await run(described, 4096, { caPem: [testCa.certPem] })).status;
  };
  expect(await status({ TLSServerName: 'db.example' })).toBe('passing');
  expect(await status({ TLSServerName: 'other.example' })).toBe('critical');
  expect(await status({ TLSServerName: 'other.example', TLSSkipVerify: true })).toBe('passing');
  expect(await status({ TCP: await http(() => {}), TLSSkipVerify: true })).toBe('critical');
});
