// Goal: a real Envoy enforces intentions by path and header, however a request spells them, and
// treats requests as the config entries say.

import { createServer } from 'node:http';
import { Agent, request } from 'node:https';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { HTTP_FILTER_TYPE } from '../../../src/mesh/xds/sidecar/http.ts';
import { envoyPeer, pathOr } from '../peers/find.ts';
import { killProgram, NETWORK, type Program, startProgram, until } from '../program.ts';
import { envoyArgs } from '../running-federation.ts';

const envoy = pathOr('intentions that an Envoy enforces', envoyPeer());
const LIMIT_MS = 60_000;
/** Address at which `envoyArgs` expects the agent of dc1. */
const AGENT = `${NETWORK}.1.1`;
const API = `${NETWORK}.1.61`;
const PORT = 21_000;
const DENIED = '403 RBAC: access denied';

/** How many of the next requests fail. */
let failures = 0;
const app = createServer({ maxHeaderSize: 200_000 }, ({ url, headers }, answer) => {
  if (headers['x-hang'] !== undefined) return;
  failures -= 1;
  answer.writeHead(failures >= 0 ? 503 : 200, { 'x-seen': headers['x-from'] ?? '', 'x-app': '1' });
  answer.end(url);
});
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

function register(Config: object = {}, Upstreams: readonly object[] = []): Promise<void> {
  const SidecarService = { Port: PORT, Proxy: { LocalServiceAddress: API, Config, Upstreams } };
  return put('agent/service/register', {
    Name: 'api',
    Address: API,
    Port: 9090,
    Connect: { SidecarService },
  });
}

async function drainingChains(): Promise<number> {
  const answer = await fetch(`http://${API}:19000/stats?filter=total_filter_chains_draining`);
  return Number((await answer.text()).split(':')[1]);
}

async function expectAdminDenied(): Promise<void> {
  for (const path of ['/admin', '/x/../admin', '/./admin', '/%61dmin', '/x/%2e%2e/admin']) {
    expect(await ask(path), path).toBe(DENIED);
  }
}

describe.skipIf(envoy === null)('a sidecar', { timeout: 2 * LIMIT_MS }, () => {
  beforeAll(async () => {
    app.listen(9090, API);
    programs.push(
      startProgram([
        'agent',
        '-dev',
        `-bind=${AGENT}`,
        `-client=${AGENT}`,
        '-hcl=default_intention_policy="deny"',
      ]),
    );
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

  test('normalizes paths by default, also their slashes where a path is denied', async () => {
    await expectAdminDenied();
    expect(await ask('/x/../open')).toBe('200 /open');
    expect(await ask('//admin')).toBe(DENIED);
    expect(await ask('/x/..%2fadmin')).toMatch(/^400/);
  });

  test('matches parts of headers, and headers in any case', async () => {
    expect(await ask('/', { 'x-mode': 'TEST' })).toBe(DENIED);
    expect(await ask('/', { 'x-mode': 'live' })).toBe('200 /');
    expect(await ask('/', { 'x-role': ['staff', 'guest'] })).toBe(DENIED);
    expect(await ask('/staff', { 'x-role': 'visitor' })).toBe(DENIED);
    expect(await ask('/staff', { 'x-role': 'night-staff' })).toBe('200 /staff');
  });

  test('denies a caller without an intention, as default_intention_policy says', async () => {
    const leaf = await fetch(`http://${AGENT}:8500/v1/agent/connect/ca/leaf/other`);
    const { CertPEM: cert, PrivateKeyPEM: key } = (await leaf.json()) as typeof web;
    expect(await ask('/open', {}, { cert, key })).toBe(DENIED);
  });

  test('ends an open connection after its next request, when its intention changes', async () => {
    const leaf = await fetch(`http://${AGENT}:8500/v1/agent/connect/ca/leaf/former`);
    const { CertPEM: cert, PrivateKeyPEM: key } = (await leaf.json()) as typeof web;
    const intend = async (Action: string, text: string): Promise<void> => {
      const before = await drainingChains();
      await put('connect/intentions/exact?source=former&destination=api', { Action });
      await until('the drain', LIMIT_MS, async () => (await drainingChains()) > before);
      await until(text, LIMIT_MS, async () => (await ask('/', {}, { cert, key })) === text);
    };
    const open = { cert, key, agent: new Agent({ keepAlive: true }) };
    await intend('allow', '200 /');
    expect(await ask('/', {}, open)).toBe('200 /');
    await intend('deny', DENIED);
    // Envoy closes a connection only with a response.
    await ask('/', {}, open);
    expect(await ask('/', {}, open)).toBe(DENIED);
    open.agent.destroy();
  });

  test('takes no calls while it refuses a listener with stricter intentions', async () => {
    const JSONWebKeySet = { Local: { Filename: '/no/such/keys.json' } };
    await put('config', { Kind: 'jwt-provider', Name: 'login', Issuer: 'login', JSONWebKeySet });
    const entry = await (
      await fetch(`http://${AGENT}:8500/v1/config/service-intentions/api`)
    ).json();
    const { Kind, Name, Sources } = entry as Record<string, unknown>;
    await put('config', { Kind, Name, Sources, JWT: { Providers: [{ Name: 'login' }] } });
    await becomes('/open', 'failed');
    await put('config', { Kind, Name, Sources });
    await becomes('/open', '200 /open');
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
    await expect.poll(() => ask('/', { x_role: 'guest' }), { timeout: 20_000 }).toMatch(/^400/);
    expect(await ask('//admin')).toBe(DENIED);
    expect(await ask('/x/..%2fadmin')).toMatch(/^400/);
    expect(await ask('/', {}, { maxVersion: 'TLSv1.2' })).toBe('failed');
    const insecure = { RequestNormalization: { InsecureDisablePathNormalization: true } };
    await put('config', { Kind: 'mesh', HTTP: { Incoming: insecure } });
    await becomes('/x/../admin', '200 /x/../admin');
    await put('config', { Kind: 'mesh' });
    await becomes('/x/../admin', DENIED);
  });

  test('follows the headers, timeouts and retries of routers, splitters and resolvers', async () => {
    const call = (path: string, headers = {}) => fetch(`http://${API}:9191${path}`, { headers });
    const gives = (status: number, path: string, headers = {}) =>
      until(
        `${path} gives ${status}`,
        LIMIT_MS,
        async () => (await call(path, headers).catch(() => null))?.status === status,
      );
    const write = (kind: string, fields: object) =>
      put('config', { Kind: `service-${kind}`, Name: 'api', ...fields });
    const hang = { 'x-hang': '1' };
    await write('defaults', { Protocol: 'http', MaxRequestHeadersKB: 96 });
    await put('connect/intentions/exact?source=api&destination=api', { Action: 'allow' });
    await register({}, [{ DestinationName: 'api', LocalBindAddress: API, LocalBindPort: 9191 }]);
    // Without a check, this instance is healthy at once.
    await put('agent/service/register', {
      Name: 'api-direct',
      Kind: 'connect-proxy',
      Address: API,
      Port: PORT,
      Proxy: { DestinationServiceName: 'api' },
    });
    await gives(200, '/', { 'x-long': 'x'.repeat(70_000) });

    await write('resolver', { RequestTimeout: '50ms' });
    await until('the timeout of the resolver', LIMIT_MS, async () => {
      const signal = AbortSignal.timeout(1_000);
      return (
        (await fetch(`http://${API}:9191/`, { headers: hang, signal }).catch(() => null))
          ?.status === 504
      );
    });

    const from = (name: string) => ({ RequestHeaders: { Set: { 'x-from': name } } });
    await write('splitter', {
      Splits: [{ Weight: 100, ...from('split'), ResponseHeaders: { Remove: ['x-app'] } }],
    });
    await write('resolver', { Subsets: { all: {} } });
    const route = (HTTP: object, more: object) => ({
      Match: { HTTP: { ...HTTP, CaseInsensitive: true } },
      Destination: { ServiceSubset: 'all', ...more },
    });
    const Routes = [
      route({ PathPrefix: '/shop' }, { ...from('route'), RetryOn: ['5xx'], NumRetries: 2 }),
      route({ PathRegex: '/idle.*' }, { RequestTimeout: '-1s', IdleTimeout: '50ms' }),
    ];
    await write('router', { Routes });
    await until(
      'the route',
      LIMIT_MS,
      async () => (await call('/SHOP')).headers.get('x-seen') === 'route',
    );
    const { headers } = await call('/');
    expect([headers.get('x-seen'), headers.get('x-app')]).toEqual(['split', null]);
    failures = 2;
    expect((await call('/shop')).status).toBe(200);
    expect([408, 504]).toContain((await call('/IDLE', hang)).status);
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
