// The page of Consul 1.16 as a client: its files come from a real Consul, and /v1 from mobius.

import { randomUUID } from 'node:crypto';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { CONSUL_VERSION } from '../../../src/base/version.ts';
import { CHROMIUM, openTab, startBrowser } from '../page/browser.ts';
import { newerConsulPeer, pathOr } from '../peers/find.ts';
import { killProgram, NETWORK, type Program, temporaryFolder, until } from '../program.ts';
import { LONE_SERVER, realAgent } from '../real-agent.ts';

const CONSUL = pathOr('the page of a real Consul', newerConsulPeer()) ?? '';
const [REAL, OURS, FRONT] = [`${NETWORK}.47.1`, `${NETWORK}.47.2`, `${NETWORK}.47.3`];
const TOKEN = randomUUID();
const LIMIT_MS = 120_000;

const temporary = temporaryFolder();
const programs: Program[] = [];
/** Requests of the page that mobius has answered with an error. */
const refused: string[] = [];
let browser: Browser;
let page: Page;
let faults: readonly string[];

const front = createServer((asked, answer) => {
  const isApi = asked.url?.startsWith('/v1/') === true;
  const headers = { ...asked.headers, 'x-consul-partition': 'default' };
  const to = { host: isApi ? OURS : REAL, port: 8500, path: asked.url, method: asked.method };
  const passed = request({ ...to, headers: isApi ? headers : asked.headers }, (got) => {
    const status = got.statusCode ?? 500;
    if (isApi && status >= 400) refused.push(`${status} ${asked.method} ${asked.url}`);
    got.pipe(answer.writeHead(status, got.headers));
  });
  passed.on('error', () => answer.destroy());
  answer.on('close', () => passed.destroy());
  asked.pipe(passed);
});

function startServer(consul: string | null, address: string): Program {
  const tokens = { initial_management: TOKEN, agent: TOKEN };
  const settings = {
    ...LONE_SERVER,
    connect: { enabled: true },
    ui_config: { enabled: address === REAL },
    acl: { enabled: true, default_policy: 'deny', tokens },
  };
  const dataDir = join(temporary.path, address);
  return realAgent({ consul, node: 'n1', address, dataDir, settings });
}

async function put(path: string, body: unknown): Promise<{ readonly ID?: string }> {
  const init = { method: 'PUT', headers: { 'X-Consul-Token': TOKEN }, body: JSON.stringify(body) };
  const answer = await fetch(`http://${OURS}:8500/v1/${path}`, init);
  const text = await answer.text();
  if (!answer.ok) throw new Error(`${path}: ${text}`);
  return JSON.parse(text || '{}');
}

const IDS = { policy: '', role: '', token: randomUUID() };

async function fill(): Promise<void> {
  await put('config', { Kind: 'proxy-defaults', Name: 'global', Config: { protocol: 'http' } });
  const Subsets = { v1: { Filter: 'Service.Meta.v == 1' }, v2: { Filter: 'Service.Meta.v == 2' } };
  await put('config', { Kind: 'service-resolver', Name: 'api', Subsets });
  const Splits = ['v1', 'v2'].map((ServiceSubset) => ({ Weight: 50, ServiceSubset }));
  await put('config', { Kind: 'service-splitter', Name: 'api', Splits });
  const Listeners = [{ Port: 8080, Protocol: 'http', Services: [{ Name: 'web' }] }];
  await put('config', { Kind: 'ingress-gateway', Name: 'front', Listeners });
  await put('config', { Kind: 'terminating-gateway', Name: 'exit', Services: [{ Name: 'api' }] });
  const Upstreams = [{ DestinationName: 'api', LocalBindPort: 9191 }];
  const Check = { Name: 'heartbeat', TTL: '1h', Status: 'passing' };
  const web = { Name: 'web', Port: 80, Tags: ['blue'], Meta: { team: 'shop' }, Check };
  const sidecar = { Checks: [Check], Proxy: { Upstreams } };
  for (const service of [
    { ...web, Connect: { SidecarService: sidecar } },
    { Name: 'api', Port: 81, Connect: { SidecarService: { Checks: [Check] } } },
    { Name: 'front', Kind: 'ingress-gateway', Port: 82 },
    { Name: 'exit', Kind: 'terminating-gateway', Port: 83 },
  ]) {
    await put('agent/service/register', service);
  }
  await put('connect/intentions/exact?source=web&destination=api', { Action: 'allow' });
  await put('kv/shop/colour', 'green');
  await put('session/create', { Name: 'held', Checks: [] });
  IDS.policy = (await put('acl/policy', { Name: 'readers', Rules: 'operator = "read"' })).ID ?? '';
  IDS.role = (await put('acl/role', { Name: 'staff', Policies: [{ Name: 'readers' }] })).ID ?? '';
  await put('acl/token', {
    AccessorID: IDS.token,
    Description: 'robot',
    Roles: [{ Name: 'staff' }],
  });
}

/** Each view with a text that it shows only with the data of mobius. */
const VIEWS: readonly (readonly [path: string, text: string])[] = [
  ['overview/server-status', 'n1'],
  ['services', 'front'],
  ['services/web/topology', 'api'],
  ['services/web/instances', 'n1'],
  ['services/web/intentions', 'api'],
  ['services/api/routing', 'v2'],
  ['services/web/tags', 'blue'],
  ['services/front/upstreams', 'web.ingress.dc1.consul:8080'],
  ['services/exit/services', 'api'],
  ['services/web/instances/n1/web/health-checks', 'heartbeat'],
  ['services/web/instances/n1/web/upstreams', '9191'],
  ['services/web/instances/n1/web/exposed-paths', 'no individual HTTP paths'],
  ['services/web/instances/n1/web/metadata', 'shop'],
  ['nodes', `v${CONSUL_VERSION}`],
  ['nodes/n1/health-checks', 'Serf Health Status'],
  ['nodes/n1/service-instances', 'in service mesh with proxy'],
  ['nodes/n1/lock-sessions', 'held'],
  ['nodes/n1/metadata', 'consul-version'],
  ['kv', 'shop'],
  ['kv/shop/colour/edit', 'green'],
  ['intentions', 'web'],
  ['intentions/:default:web::default:api', 'Edit Intention'],
  ['acls/tokens', 'robot'],
  ['acls/tokens/{token}', 'staff'],
  ['acls/policies', 'readers'],
  ['acls/policies/{policy}', 'operator'],
  ['acls/roles', 'staff'],
  ['acls/roles/{role}', 'readers'],
  ['acls/auth-methods', 'Auth Methods'],
];
const MENU = [
  'Overview',
  'Services',
  'Nodes',
  'Key/Value',
  'Intentions',
  'Tokens',
  'Policies',
  'Roles',
  'Auth Methods',
];

describe.skipIf(CONSUL === '' || CHROMIUM === undefined)("Consul's own page", () => {
  beforeAll(async () => {
    programs.push(startServer(CONSUL, REAL), startServer(null, OURS));
    await new Promise<void>((resolve) => front.listen(8500, FRONT, resolve));
    const works = (asked: Promise<unknown>) =>
      asked.then(
        () => true,
        () => false,
      );
    await until('mobius takes writes', LIMIT_MS, () => works(put('kv/ready', 1)));
    await until('Consul serves', LIMIT_MS, () => works(fetch(`http://${REAL}:8500/ui/`)));
    await fill();
    browser = await startBrowser();
    ({ page, faults } = await openTab(browser, `http://${FRONT}:8500/v1/status/leader`));
    const stored = JSON.stringify(JSON.stringify({ AccessorID: 'a', SecretID: TOKEN }));
    await page.evaluate(`localStorage.setItem('consul:token', ${stored})`);
    await page.goto(`http://${FRONT}:8500/ui/dc1/nodes`, { timeout: LIMIT_MS });
    await page.locator('main').getByText('n1').first().waitFor({ timeout: LIMIT_MS });
  }, 3 * LIMIT_MS);

  afterAll(async () => {
    await browser?.close();
    front.close();
    front.closeAllConnections();
    await Promise.all(programs.map(killProgram));
    temporary.remove();
  });

  test.each(VIEWS)('opens %s', { timeout: LIMIT_MS }, async (path, text) => {
    const filled = path.replace(/\{(\w+)\}/, (_, name: keyof typeof IDS) => IDS[name]);
    const root = page.locator('html');
    const before = await root.getAttribute('data-route');
    // As with the browser's history: the page takes too long to load for each view.
    await page.evaluate(`{
      const state = { path: '/ui/dc1/${filled}' };
      history.pushState(state, '', state.path);
      dispatchEvent(new PopStateEvent('popstate', { state }));
    }`);
    const shown = page.locator(`html:not([data-route="${before}"]) main`).getByText(text).first();
    await shown.waitFor({ state: 'attached' }).catch(async (cause) => {
      const seen = [await root.innerText(), ...faults, ...refused.splice(0)].join('\n');
      throw new Error(`"${text}" is not shown:\n${seen}`, { cause });
    });
    const menu = await page.locator('nav a').allTextContents();
    expect(menu.map((item) => item.trim())).toEqual(expect.arrayContaining(MENU));
    expect([...faults, ...refused.splice(0)]).toEqual([]);
  });
});
