// Goal: a real Envoy enforces intentions by path and header, however a request spells them.

import { createServer } from 'node:http';
import { request } from 'node:https';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { HTTP_FILTER_TYPE } from '../../src/mesh/xds/sidecar/http.ts';
import { envoyPeer, pathOr } from './peers/find.ts';
import { killProgram, NETWORK, type Program, startProgram, until } from './program.ts';
import { envoyArgs } from './running-federation.ts';

const envoy = pathOr('intentions that an Envoy enforces', envoyPeer());
const LIMIT_MS = 60_000;
/** Address at which `envoyArgs` expects the agent of dc1. */
const AGENT = `${NETWORK}.1.1`;
const API = `${NETWORK}.1.61`;
const PORT = 21_000;
const DENIED = '403 RBAC: access denied';

const app = createServer(({ url }, answer) => answer.end(url));
const programs: Program[] = [];
let web = { CertPEM: '', PrivateKeyPEM: '' };

async function put(path: string, body: object): Promise<void> {
  const answer = await fetch(`http://${AGENT}:8500/v1/${path}`, {
    method: 'PUT',
    body: JSON.stringify(body),
  });
  expect(answer.status, await answer.text()).toBe(200);
}

/** Calls the sidecar as `web`, with the path as it is written. */
function ask(
  path: string,
  headers: Record<string, string | string[]> = {},
  more = {},
): Promise<string> {
  const tls = { cert: web.CertPEM, key: web.PrivateKeyPEM, rejectUnauthorized: false, ...more };
  return new Promise((resolve) => {
    request({ host: API, port: PORT, path, headers, agent: false, ...tls }, (answer) => {
      let text = `${answer.statusCode} `;
      answer.on('data', (chunk) => {
        text += String(chunk);
      });
      answer.on('end', () => resolve(text));
    })
      .on('error', () => resolve('failed'))
      .end();
  });
}

const becomes = (path: string, text: string) =>
  until(`${path} gives ${text}`, LIMIT_MS, async () => (await ask(path)) === text);

function register(Config: object = {}): Promise<void> {
  const SidecarService = { Port: PORT, Proxy: { LocalServiceAddress: API, Config } };
  return put('agent/service/register', {
    Name: 'api',
    Address: API,
    Port: 9090,
    Connect: { SidecarService },
  });
}

async function expectAdminDenied(): Promise<void> {
  for (const path of ['/admin', '/x/../admin', '/./admin', '/%61dmin', '/x/%2e%2e/admin']) {
    expect(await ask(path), path).toBe(DENIED);
  }
}

describe.skipIf(envoy === null)('a sidecar', { timeout: 2 * LIMIT_MS }, () => {
  beforeAll(async () => {
    app.listen(9090, API);
    programs.push(startProgram(['agent', '-dev', `-bind=${AGENT}`, `-client=${AGENT}`]));
    await until('a certificate', LIMIT_MS, async () => {
      const leaf = await fetch(`http://${AGENT}:8500/v1/agent/connect/ca/leaf/web`).catch(
        () => null,
      );
      if (leaf?.ok) web = (await leaf.json()) as typeof web;
      return web.CertPEM !== '';
    });
    await put('config', { Kind: 'service-defaults', Name: 'api', Protocol: 'http' });
    const header = (Action: string, rule: object, PathPrefix = '/') => ({
      Action,
      HTTP: { PathPrefix, Header: [rule] },
    });
    const Permissions = [
      { Action: 'deny', HTTP: { PathPrefix: '/admin' } },
      header('deny', { Name: 'x-mode', Exact: 'test', IgnoreCase: true }),
      header('deny', { Name: 'x-role', Contains: 'guest' }),
      header('allow', { Name: 'x-role', Contains: 'staff' }, '/staff'),
      { Action: 'deny', HTTP: { PathPrefix: '/staff' } },
      { Action: 'allow', HTTP: { PathPrefix: '/' } },
    ];
    await put('config', {
      Kind: 'service-intentions',
      Name: 'api',
      Sources: [{ Name: 'web', Permissions }],
    });
    await register();
    programs.push(
      startProgram([
        ...['connect', 'envoy', '-sidecar-for=api', `-http-addr=${AGENT}:8500`],
        ...envoyArgs(envoy ?? '', 1, API),
        ...['--', '--concurrency', '1'],
      ]),
    );
    await becomes('/open', '200 /open');
  }, 2 * LIMIT_MS);

  afterAll(async () => {
    for (const program of programs.toReversed()) await killProgram(program);
    app.close();
    app.closeAllConnections();
  });

  test('normalizes paths by default, and leaves slashes as they are', async () => {
    await expectAdminDenied();
    expect(await ask('/x/../open')).toBe('200 /open');
    expect(await ask('//admin')).toBe('200 //admin');
    expect(await ask('/x/..%2fadmin')).toMatch(/^200 \/x\/\.\.%2fadmin$/i);
  });

  test('matches parts of headers, and headers in any case', async () => {
    expect(await ask('/', { 'x-mode': 'TEST' })).toBe(DENIED);
    expect(await ask('/', { 'x-mode': 'live' })).toBe('200 /');
    expect(await ask('/', { 'x-role': ['staff', 'guest'] })).toBe(DENIED);
    expect(await ask('/staff', { 'x-role': 'visitor' })).toBe(DENIED);
    expect(await ask('/staff', { 'x-role': 'night-staff' })).toBe('200 /staff');
  });

  test('follows the mesh entry', async () => {
    const RequestNormalization = {
      MergeSlashes: true,
      PathWithEscapedSlashesAction: 'REJECT_REQUEST',
      HeadersWithUnderscoresAction: 'REJECT_REQUEST',
    };
    const TLS = { Incoming: { TLSMinVersion: 'TLSv1_3' } };
    expect(await ask('/', {}, { maxVersion: 'TLSv1.2' })).toBe('200 /');
    await put('config', { Kind: 'mesh', TLS, HTTP: { Incoming: { RequestNormalization } } });
    await becomes('//admin', DENIED);
    expect(await ask('/x/..%2fadmin')).toMatch(/^400/);
    expect(await ask('/', { x_role: 'guest' })).toMatch(/^400/);
    expect(await ask('/', {}, { maxVersion: 'TLSv1.2' })).toBe('failed');
    const insecure = { RequestNormalization: { InsecureDisablePathNormalization: true } };
    await put('config', { Kind: 'mesh', HTTP: { Incoming: insecure } });
    await becomes('/x/../admin', '200 /x/../admin');
    await put('config', { Kind: 'mesh' });
    await becomes('/x/../admin', DENIED);
  });

  test("guards the user's own listener, also its default chain", async () => {
    const route = {
      match: { prefix: '/' },
      route: { cluster: 'local_app', prefix_rewrite: '/own/' },
    };
    const router = {
      '@type': 'type.googleapis.com/envoy.extensions.filters.http.router.v3.Router',
    };
    const manager = {
      '@type': HTTP_FILTER_TYPE,
      stat_prefix: 'own',
      route_config: { virtual_hosts: [{ name: 'own', domains: ['*'], routes: [route] }] },
      http_filters: [{ name: 'router', typed_config: router }],
    };
    const listener = {
      name: `public_listener:${API}:${PORT}`,
      address: { socket_address: { address: API, port_value: PORT } },
      default_filter_chain: { filters: [{ name: 'http', typed_config: manager }] },
    };
    await register({ envoy_public_listener_json: JSON.stringify(listener) });
    await becomes('/open', '200 /own/open');
    await expectAdminDenied();
    expect(await ask('/open', {}, { cert: undefined, key: undefined })).toBe('failed');
  });
});
