/**
 * Goal: calls pass through real Envoys from outside the mesh to outside the mesh: an ingress gateway
 * in dc1, a mesh gateway of dc2 that is known by its host name, and a terminating gateway there.
 */

import { createSocket } from 'node:dgram';
import { writeFileSync } from 'node:fs';
import { createServer, get as httpGet, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTlsServer, get as httpsGet, type RequestOptions } from 'node:https';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { createCa, createCertificate } from '../../../src/wire/tls/pki/certificate.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import { reservePort } from '../../support/world/reserved-port.ts';
import { envoyPeer, pathOr } from '../peers/find.ts';
import {
  killProgram,
  NETWORK,
  type Program,
  startProgram,
  temporaryFolder,
  until,
} from '../program.ts';
import { envoyArgs } from '../running-federation.ts';

const envoy = pathOr('calls through ingress and terminating gateways', envoyPeer());
const WAITING = { timeout: 240_000, interval: 250 };
const [INGRESS, MESH, TERMINATING, OUTSIDE] = ['1.10', '2.10', '2.11', '2.20'].map(
  (end) => `${NETWORK}.${end}`,
) as [string, string, string, string];
/** `localhost` is the only name that resolves everywhere, and other tests listen there too. */
const [NAMED_PORT, BANK_PORT] = [await reservePort(), await reservePort()];

/** Callers apply the filter of a subset to the gateway, and the gateway to the instances. */
const IS_GATEWAY = 'Service.Kind == "terminating-gateway"';

const { random, clock } = createNodeWorld();
const folder = temporaryFolder();
const running: Program[] = [];
const making = { random, nowMs: clock.now() };
const ca = createCa({ days: 1 }, making);
const issued = (name: string) => {
  const names = { commonName: name, dnsNames: [name], ipAddresses: [] };
  const extendedUsage = ['serverAuth', 'clientAuth'] as const;
  return createCertificate({ ...names, days: 1, extendedUsage }, ca, making);
};

function file(name: string, text: string): string {
  writeFileSync(join(folder.path, name), text);
  return join(folder.path, name);
}

const answering = (name: string) => (request: IncomingMessage, answer: ServerResponse) =>
  answer.end(
    `${name} ${request.headers.host} ${request.url} ${request.headers['x-via'] ?? ''}`.trim(),
  );
const { certPem: cert, keyPem: key } = issued('bank.example');
const bank = createTlsServer({ cert, key, ca: ca.certPem, requestCert: true }, answering('bank'));
const [one, two] = [createServer(answering('v1')), createServer(answering('v2'))];
const statsd = createSocket('udp4');
let hasMetrics = false;

/** The status and text of the answer, or the error. With `ca` it uses TLS. */
function call(port: number, host: string, path = '/', more: RequestOptions = {}): Promise<string> {
  return new Promise((resolve) => {
    const to = {
      host: INGRESS,
      port,
      path,
      headers: { host },
      agent: false,
      timeout: 5_000,
      ...more,
    };
    const asked = (more.ca === undefined ? httpGet : httpsGet)(to, async (answer) => {
      const pieces = await answer.toArray().catch(() => []);
      resolve(`${answer.statusCode} ${pieces.join('')}`);
    });
    asked.on('timeout', () => asked.destroy(new Error('no answer')));
    asked.on('error', (error) => resolve(error.message));
  });
}

const api = (dc: number, path: string) => `http://${NETWORK}.${dc}.1:8500/v1/${path}`;
const read = (dc: number, path: string) => fetch(api(dc, path)).then((one) => one.text(), String);

async function put(dc: number, path: string, body: object): Promise<void> {
  const answer = await fetch(api(dc, path), { method: 'PUT', body: JSON.stringify(body) });
  expect(answer.status, await answer.text()).toBe(200);
}

const entry = (Kind: string, Name: string, fields: object) =>
  put(1, 'config', { Kind, Name, ...fields });

async function startAgent(dc: number): Promise<void> {
  const address = `${NETWORK}.${dc}.1`;
  const joins = dc === 1 ? [] : [`-retry-join-wan=${NETWORK}.1.1`];
  const flags = [`-bind=${address}`, `-client=${address}`, `-datacenter=dc${dc}`, ...joins];
  const server = ['-server', '-bootstrap', `-data-dir=${folder.path}/dc${dc}`, '-grpc-port=8502'];
  const settings =
    '-hcl=primary_datacenter="dc1" connect { enabled = true } performance { raft_multiplier = 1 }';
  running.push(startProgram(['agent', ...server, ...flags, settings]));
  await until('a CA', WAITING.timeout, async () =>
    (await read(dc, 'agent/connect/ca/leaf/any')).includes('BEGIN'),
  );
}

function startGateway(dc: number, kind: string, address: string, ...more: readonly string[]): void {
  const flags = [`-gateway=${kind}`, '-register', `-address=${address}:8443`, ...more];
  const at = [`-http-addr=${NETWORK}.${dc}.1:8500`, ...envoyArgs(envoy ?? '', dc, address)];
  running.push(
    startProgram(['connect', 'envoy', ...flags, ...at, '--', '--concurrency', '1', '-l', 'warn']),
  );
}

async function describeServices(): Promise<void> {
  const Config = {
    protocol: 'http',
    envoy_statsd_url: `udp://${OUTSIDE}:8125`,
    envoy_stats_flush_interval: '1s',
  };
  await entry('proxy-defaults', 'global', { Config, MeshGateway: { Mode: 'remote' } });
  const Subsets = Object.fromEntries(
    ['v1', 'v2'].map((name) => [name, { Filter: `${name} in Service.Tags or ${IS_GATEWAY}` }]),
  );
  await entry('service-resolver', 'site', { Subsets, DefaultSubset: 'v1' });
  for (const name of ['raw', 'to-raw']) await entry('service-defaults', name, { Protocol: 'tcp' });
  const redirect = (name: string, Service: string, ServiceSubset = '') =>
    entry('service-resolver', name, { Redirect: { Service, ServiceSubset, Datacenter: 'dc2' } });
  for (const name of ['site', 'bank', 'impostor', 'raw']) await redirect(`to-${name}`, name);
  await redirect('to-new-site', 'site', 'v2');
  const Destination = { Service: 'to-new-site', PrefixRewrite: '/' };
  await entry('service-router', 'to-site', {
    Routes: [{ Match: { HTTP: { PathPrefix: '/new/' } }, Destination }],
  });
  const instances = [
    { ID: 'v1', Service: 'site', Tags: ['v1'], Port: 9001 },
    { ID: 'v2', Service: 'site', Tags: ['v2'], Port: 9002 },
    { Service: 'raw', Port: 9001 },
    ...['bank', 'impostor'].map((Service) => ({
      Service,
      Address: 'localhost',
      Port: BANK_PORT,
    })),
  ];
  for (const Service of instances)
    await put(2, 'catalog/register', { Node: 'outside', Address: OUTSIDE, Service });
}

async function describeGateways(): Promise<void> {
  const own = issued('gateway.example');
  const files = {
    CAFile: file('ca.pem', ca.certPem),
    CertFile: file('cert.pem', own.certPem),
    KeyFile: file('key.pem', own.keyPem),
  };
  await entry('terminating-gateway', 'terminating-gateway', {
    Services: [
      { Name: '*' },
      { Name: 'bank', ...files, SNI: 'bank.example' },
      { Name: 'impostor', ...files, SNI: 'other.example' },
    ],
  });
  const site = {
    Name: 'to-site',
    Hosts: ['www.example'],
    RequestHeaders: { Set: { 'x-via': 'ingress' } },
  };
  await entry('ingress-gateway', 'ingress-gateway', {
    Listeners: [
      {
        Port: 8080,
        Protocol: 'http',
        Services: [site, { Name: 'to-bank' }, { Name: 'to-impostor' }],
      },
      { Port: 8081, Protocol: 'tcp', Services: [{ Name: 'to-raw' }] },
      {
        Port: 8082,
        Protocol: 'http',
        Services: [site],
        TLS: { Enabled: true, TLSMinVersion: 'TLSv1_3' },
      },
    ],
  });
}

describe.skipIf(envoy === null)(
  'from an ingress gateway to a terminating gateway',
  { timeout: 400_000 },
  () => {
    beforeAll(async () => {
      one.listen(9001, OUTSIDE);
      two.listen(9002, OUTSIDE);
      bank.listen(BANK_PORT, '127.0.0.1');
      statsd.bind(8125, OUTSIDE).on('message', (text) => {
        hasMetrics ||= String(text).startsWith('envoy.');
      });
      await startAgent(1);
      await startAgent(2);
      await describeServices();
      await describeGateways();
      startGateway(2, 'terminating', TERMINATING);
      const binds = [`-bind-address=lan=${MESH}:8443`, `-bind-address=wan=127.0.0.1:${NAMED_PORT}`];
      startGateway(2, 'mesh', MESH, `-wan-address=localhost:${NAMED_PORT}`, ...binds);
      startGateway(1, 'ingress', INGRESS);
    }, 300_000);

    afterAll(async () => {
      await Promise.all(running.map(killProgram));
      for (const server of [one, two, bank, statsd]) server.close();
      folder.remove();
    });

    afterEach(({ task }) => {
      if (task.result?.state !== 'fail') return;
      for (const { lines } of running) process.stderr.write(`${lines.slice(-12).join('\n')}\n`);
    });

    const answers = (...to: Parameters<typeof call>) => expect.poll(() => call(...to), WAITING);

    test('hosts, routes and subsets select the instance', async () => {
      await answers(8080, 'www.example').toMatch(/^200 v1 \S+ \/ ingress$/);
      await answers(8080, 'www.example:8080', '/new/page').toMatch(/^200 v2 \S+ \/page ingress$/);
      expect(await call(8080, 'other.example')).toBe('404 ');
    });

    test('a TCP listener passes the bytes', () => answers(8081, 'any').toBe('200 v1 any /'));

    test('a listener with TLS has a certificate for its hosts, and only the allowed versions', async () => {
      const trusting = { ca: JSON.parse(await read(1, 'connect/ca/roots')).Roots[0].RootCert };
      await answers(8082, 'www.example', '/', trusting).toMatch(/^200 v1/);
      expect(await call(8082, 'other.example', '/', trusting)).toContain("cert's altnames");
      expect(
        await call(8082, 'www.example', '/', { ...trusting, maxVersion: 'TLSv1.2' }),
      ).toContain('protocol version');
    });

    test('a service with a host name gets mutual TLS, and must have the expected name', async () => {
      await answers(8080, 'to-bank.ingress.consul').toMatch(/^200 bank localhost(:\d+)? \/$/);
      await answers(8080, 'to-impostor.ingress.consul').toMatch(/^503 upstream connect error/);
    });

    test('intentions hold at the terminating gateway, for requests and for connections', async () => {
      const Permissions = [{ Action: 'deny', HTTP: { PathPrefix: '/admin' } }];
      await entry('service-intentions', 'site', {
        Sources: [{ Name: 'ingress-gateway', Permissions }],
      });
      await entry('service-intentions', 'raw', { Sources: [{ Name: '*', Action: 'deny' }] });
      await answers(8081, 'any').toMatch(/socket hang up|ECONNRESET/);
      await answers(8080, 'www.example', '/x/../admin').toBe('403 RBAC: access denied');
      await answers(8080, 'www.example').toMatch(/^200 v1/);
    });

    test('the ingress gateway is ready and healthy, sends metrics, and no Envoy complains', async () => {
      expect(await call(8443, 'any', '/ready')).toBe('200 LIVE\n');
      expect(await call(8443, 'any', '/config_dump')).toBe('404 ');
      await expect
        .poll(() => read(1, 'health/ingress/to-site?passing'), WAITING)
        .toContain(INGRESS);
      await expect.poll(() => hasMetrics, WAITING).toBe(true);
      const lines = running.flatMap((program) => program.lines);
      expect(lines.filter((line) => /refuses|rejected|deprecated/i.test(line))).toEqual([]);
    });
  },
);
