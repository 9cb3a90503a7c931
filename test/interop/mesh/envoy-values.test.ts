/**
 * Goal: each generated value is refused by mobius or accepted by a real Envoy, as a sidecar and as
 * each of the three gateways, and a denial for another service takes effect meanwhile.
 *
 * Each value is first written alone, where no proxy reads it. Those that are accepted are then
 * written together, for the services of the proxies.
 */

import { writeFileSync } from 'node:fs';
import { createServer, get } from 'node:http';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { oddValues } from '../../support/mesh/odd-values.ts';
import { envoyPeer, pathOr } from '../peers/find.ts';
import {
  figure,
  killProgram,
  NETWORK,
  type Program,
  startProgram,
  temporaryFolder,
  until,
} from '../program.ts';
import { envoyArgs } from '../running-federation.ts';

const envoy = pathOr('generated values on real Envoys', envoyPeer());
const SEED = Number(process.env['SEED'] ?? 1);
const WAITING = { timeout: 90_000, interval: 200 };
const AGENT = `${NETWORK}.1.1`;
const OUTSIDE = `${NETWORK}.1.20`;
const PROXIES = {
  web: `${NETWORK}.1.10`,
  mesh: `${NETWORK}.1.11`,
  ingress: `${NETWORK}.1.12`,
  terminating: `${NETWORK}.1.13`,
};
const SERVICES = 48;
const WRITERS = 32;
/** The entry is checked, but not stored, so that no watch is woken. */
const TRIAL = 'config?cas=1';

const values = await oddValues(SEED);
const folder = temporaryFolder();
const running: Program[] = [];
const legacy = createServer((_, answer) => answer.end());
const counts = { given: 0, accepted: 0 };

const text = async (url: string) => (await fetch(url)).text();
const put = async (path: string, body: object) => {
  const answer = await fetch(`http://${AGENT}:8500/v1/${path}`, {
    method: 'PUT',
    body: JSON.stringify(body),
  });
  return { isOk: answer.ok, text: await answer.text() };
};

async function write(path: string, body: object): Promise<void> {
  const answer = await put(path, body);
  expect(answer.isOk, answer.text).toBe(true);
}

const entry = (Kind: string, Name: string, fields: object) => ({ Kind, Name, ...fields });
const instance = (Service: object) => ({ Node: 'outside', Address: OUTSIDE, Service });
const router = (Name: string, Routes: readonly object[]) =>
  entry('service-router', Name, { Routes });
const intentions = (Name: string, Sources: readonly object[]) =>
  entry('service-intentions', Name, { Sources });
const denying = (Name: string, HTTP: object) => ({ Name, Permissions: [{ Action: 'deny', HTTP }] });

/** The values whose write succeeds. */
async function accepted<Value>(
  all: readonly Value[],
  path: string,
  bodyOf: (value: Value) => object,
): Promise<readonly Value[]> {
  const kept: Value[] = [];
  for (let at = 0; at < all.length; at += WRITERS) {
    const some = all.slice(at, at + WRITERS);
    const answers = await Promise.all(some.map((value) => put(path, bodyOf(value))));
    kept.push(...some.filter((_, index) => answers[index]?.isOk));
  }
  counts.given += all.length;
  counts.accepted += kept.length;
  expect(kept.length, 'values that are accepted').toBeGreaterThan(all.length / 10);
  return kept;
}

function status(host: string, port: number, service: string): Promise<number | string> {
  const headers = { host: `${service}.ingress.consul:${port}` };
  return new Promise((resolve) => {
    const asked = get({ host, port, headers, agent: false, timeout: 5_000 }, (answer) =>
      resolve(answer.resume().statusCode ?? 0),
    );
    asked.on('timeout', () => asked.destroy(new Error('no answer')));
    asked.on('error', ({ message }) => resolve(message));
  });
}

const webToLegacy = () => status(PROXIES.web, 9191, 'legacy');
const ingressTo = (service: string) => status(PROXIES.ingress, 8080, service);

function ingress(site: object = {}, Hosts = ['*']): object {
  const Services = [
    { Name: '*' },
    { Name: 'legacy' },
    { Name: 'web' },
    { Name: 'site', Hosts, ...site },
  ];
  const Listeners = [{ Port: 8080, Protocol: 'http', Services }];
  return entry('ingress-gateway', 'ingress-gateway', { Listeners });
}

const terminating = (...links: readonly object[]) =>
  entry('terminating-gateway', 'terminating-gateway', { Services: [{ Name: '*' }, ...links] });

/** Without an instance of `web` itself, which the terminating gateway would serve too. */
function web(upstreams: readonly string[]): object {
  const Upstreams = ['legacy', 'site', 'stored', ...upstreams].map((DestinationName, at) => ({
    DestinationName,
    LocalBindAddress: PROXIES.web,
    LocalBindPort: 9191 + at,
  }));
  const local = { LocalServiceAddress: OUTSIDE, LocalServicePort: 9090 };
  const proxy = { DestinationServiceName: 'web', DestinationServiceID: 'web', ...local, Upstreams };
  return {
    Kind: 'connect-proxy',
    Name: 'web-sidecar-proxy',
    Address: PROXIES.web,
    Port: 21_000,
    Proxy: proxy,
  };
}

/** Entries from files are not checked for Envoy, like those of an earlier version or of Consul. */
const STORED = [
  entry('proxy-defaults', 'global', { Config: { protocol: 'http' } }),
  router('stored', [{ Match: { HTTP: { PathRegex: '(' } } }]),
  intentions('stored', [denying('*', { PathRegex: '/(?!public).*' })]),
  entry('service-resolver', 'filtered', { Subsets: { a: { Filter: 'no filter' } } }),
  entry('service-resolver', 'balanced', {
    LoadBalancer: { Policy: 'least_request', LeastRequestConfig: { ChoiceCount: 1 } },
  }),
];

/** The proxies start first: they wait for the agent. */
async function start(): Promise<void> {
  legacy.listen({ host: OUTSIDE, port: 9090 });
  const run = (address: string, ...flags: readonly string[]) => {
    const at = [`-http-addr=${AGENT}:8500`, ...envoyArgs(envoy ?? '', 1, address)];
    const own = ['--', '--concurrency', '1', '-l', 'warn', '--drain-time-s', '1'];
    running.push(startProgram(['connect', 'envoy', ...flags, ...at, ...own]));
  };
  run(PROXIES.web, '-sidecar-for=web');
  for (const kind of ['mesh', 'ingress', 'terminating'] as const) {
    run(PROXIES[kind], `-gateway=${kind}`, '-register', `-address=${PROXIES[kind]}:8443`);
  }
  const waiting = () => running.filter(({ lines }) => /^Waiting for the agent/.test(`${lines[0]}`));
  await until('the wait for the agent', WAITING.timeout, () => waiting().length === running.length);
  const proxy = { destination_service_name: 'web', destination_service_id: 'web' };
  const service = {
    kind: 'connect-proxy',
    name: 'web-sidecar-proxy',
    address: PROXIES.web,
    port: 21_000,
    proxy,
  };
  const file = `${folder.path}/agent.json`;
  writeFileSync(file, JSON.stringify({ service, config_entries: { bootstrap: STORED } }));
  const flags = [`-bind=${AGENT}`, `-client=${AGENT}`, '-log-level=warn', `-config-file=${file}`];
  running.push(startProgram(['agent', '-dev', ...flags]));
  const last = () => text(`http://${AGENT}:8500/v1/config/service-resolver/balanced`).catch(String);
  await until('the stored entries', WAITING.timeout, async () => (await last()).includes('least_'));
  await write('agent/service/register', web([]));
  await write('config', terminating());
  await write('config', ingress());
  for (const Service of ['legacy', 'site', 'stored', 'filtered', 'balanced']) {
    await write('catalog/register', instance({ Service, Port: 9090 }));
  }
  for (const Service of ['stored', 'filtered', 'balanced']) {
    await write(
      'catalog/register',
      instance({ ID: `${Service}-2`, Service: `${Service}-proxy`, ...proxyOf(Service) }),
    );
  }
}

function proxyOf(DestinationServiceName: string): object {
  return { Kind: 'connect-proxy', Port: 1, Proxy: { DestinationServiceName } };
}

async function giveNames(): Promise<void> {
  const { ports, addresses } = values;
  const places = [...ports.map((Port) => ({ Port })), ...addresses.map((Address) => ({ Address }))];
  for (const kind of [{ Service: 'placed' }, { Service: 'placed-proxy', ...proxyOf('placed') }]) {
    await accepted(places, 'catalog/register', (place) =>
      instance({ ID: JSON.stringify([kind.Service, place]), ...kind, ...place }),
    );
  }
  // Each service costs every gateway a cluster or a certificate.
  const names = values.names.slice(0, SERVICES);
  await accepted(names, 'catalog/register', (Service) => instance({ Service, Port: 9090 }));
  await accepted(names, 'catalog/register', (name) =>
    instance({ ID: `proxy ${name}`, Service: 'proxy', ...proxyOf(name) }),
  );
  const upstreams = await accepted(names, 'agent/service/register', (DestinationName) => ({
    Name: 'unused',
    Connect: { SidecarService: { Proxy: { Upstreams: [{ DestinationName, LocalBindPort: 1 }] } } },
  }));
  await write('agent/service/register', web(upstreams));
}

/** Returns the sources of intentions with all accepted conditions. */
async function giveRequestRules(): Promise<readonly object[]> {
  const { expressions, headerNames, headerValues, names } = values;
  const tests = [
    ...expressions.map((Regex) => ({ Name: 'x-a', Regex })),
    ...headerNames.map((Name) => ({ Name, Present: true })),
  ];
  const Header = await accepted(tests, TRIAL, (one) =>
    intentions('unused', [denying('a', { Header: [one] })]),
  );
  const sets = [
    ...headerValues.map((value, at) => ({ [`x-${at}`]: value })),
    ...headerNames.map((name) => ({ [name]: 'a' })),
  ];
  const added = await accepted(sets, TRIAL, (headers) =>
    router('unused', [{ Destination: { RequestHeaders: { Set: headers } } }]),
  );
  const hosts = await accepted(names, TRIAL, (host) => ({
    ...ingress({}, [host]),
    Name: 'unused',
  }));
  const RequestHeaders = { Set: Object.assign({}, ...added) };
  const paths = Header.flatMap((one) => ('Regex' in one ? [one.Regex] : []));
  await write(
    'config',
    router('site', [
      ...paths.map((PathRegex) => ({ Match: { HTTP: { PathRegex, CaseInsensitive: true } } })),
      { Match: { HTTP: { Header } }, Destination: { RequestHeaders } },
    ]),
  );
  await write('config', ingress({ RequestHeaders }, [...new Set([...hosts, '*'])]));
  const sources = [...names, 'x'.repeat(1_024)].filter((name) => !/[*\ud800]/u.test(name));
  return [denying('caller', { Header }), ...sources.map((Name) => ({ Name, Action: 'deny' }))];
}

async function rejections(): Promise<readonly string[]> {
  const urls = Object.values(PROXIES).map(
    (at) => `http://${at}:19000/stats?filter=update_rejected`,
  );
  const lines = (await Promise.all(urls.map(text))).flatMap((all) => all.split('\n'));
  return lines.filter((line) => /update_rejected: [1-9]/.test(line));
}

const logged = (pattern: RegExp) =>
  running.flatMap(({ lines }) => lines).filter((line) => pattern.test(line));

describe.skipIf(envoy === undefined)(`with the values of seed ${SEED}`, () => {
  beforeAll(start, 3 * WAITING.timeout);

  afterAll(async () => {
    legacy.close();
    for (const { child } of running.slice(0, -1)) child.kill();
    await Promise.all(running.slice(0, -1).map(({ ended }) => ended));
    await Promise.all(running.map(killProgram));
    folder.remove();
  });

  test('stored values take out their own service, which the log names', async () => {
    await expect.poll(webToLegacy, WAITING).toBe(200);
    await expect.poll(() => ingressTo('stored'), WAITING).toBe(503);
    for (const [proxy, service] of [
      ['web-sidecar-proxy', 'stored'],
      ['ingress-gateway', 'stored'],
      ['terminating-gateway', 'balanced'],
      ['mesh-gateway', 'filtered'],
    ]) {
      const line = new RegExp(`^(?=.*left out)(?=.*${proxy})(?=.*${service})`);
      await expect.poll(() => logged(line), WAITING).not.toEqual([]);
    }
  });

  test('a cluster that Envoy refuses fails a check, and holds up no other service', async () => {
    const check = async () =>
      JSON.parse(await text(`http://${AGENT}:8500/v1/health/checks/terminating-gateway`)).find(
        ({ Type }: { Type: string }) => Type === 'proxy',
      );
    expect(await rejections()).toEqual([]);
    await write('catalog/register', instance({ Service: 'late', Port: 9090 }));
    await write('config', terminating({ Name: 'site', CAFile: '/no/such/ca.pem' }));
    const Output = expect.stringContaining('/no/such/ca.pem');
    await expect.poll(check, WAITING).toMatchObject({ Status: 'warning', Output });
    await write('config', intentions('legacy', [{ Name: 'web', Action: 'deny' }]));
    await expect.poll(webToLegacy, WAITING).toBe(403);
    await write('config', terminating());
    await write('config', intentions('legacy', [{ Name: 'web', Action: 'allow' }]));
    await expect.poll(check, WAITING).toMatchObject({ Status: 'passing' });
    await expect.poll(webToLegacy, WAITING).toBe(200);
  });

  test('Envoy accepts all that mobius accepts, and denials take effect', async () => {
    const before = await rejections();
    for (const { lines } of running) lines.length = 0;
    await expect.poll(() => ingressTo('web'), WAITING).toBe(200);
    const sources = await giveRequestRules();
    await giveNames();
    await write('config', intentions('site', sources));
    await write('config', intentions('web', [...sources, { Name: '*', Action: 'deny' }]));
    await write('config', intentions('legacy', [{ Name: 'web', Action: 'deny' }]));
    await write('catalog/register', instance({ Service: 'last', Port: 9090 }));
    await write('catalog/register', instance({ Service: 'last-proxy', ...proxyOf('last') }));
    const has = (address: string, resource: string, part: string) => async () =>
      logged(/refuses its/)[0] ??
      (await text(`http://${address}:19000/${resource}`)).includes(part);
    const routes = 'config_dump?resource=dynamic_route_configs';
    await expect.poll(has(PROXIES.web, routes, '%UPSTREAM_HOST%'), WAITING).toBe(true);
    await expect.poll(has(PROXIES.ingress, routes, 'last.ingress.*'), WAITING).toBe(true);
    await expect.poll(has(PROXIES.mesh, 'clusters', 'last.default.'), WAITING).toBe(true);
    await expect.poll(webToLegacy, WAITING).toBe(403);
    await expect.poll(() => ingressTo('web'), WAITING).toBe(403);
    expect(await ingressTo('legacy')).toBe(200);
    expect(logged(/refuses its|keeps its|^(?=.*left out).*"site/)).toEqual([]);
    expect(await rejections()).toEqual(before);
    figure(`${counts.given} values, of which ${counts.accepted} were accepted`);
    expect(new Set(Object.values(values).flat()).size).toBeGreaterThan(2_000);
  });
});
