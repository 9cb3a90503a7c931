// A real Prometheus scrapes only the hub, with the files of deploy/monitoring, and `top` finds one
// busy client. The sidecars run in child processes, and their counts must still arrive.

import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, get } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Load } from '../../../src/model/cluster/load.ts';
import { debianPeer, newerConsulPeer, pathOr } from '../peers/find.ts';
import { figure, killProgram, NETWORK, until } from '../program.ts';
import { Hosts, READY_MS, untilReaches } from '../started-nodes.ts';

const prometheus = pathOr('the scrape of a federation', debianPeer('prometheus', 'prometheus'));
const consul = pathOr('the scrape of Consul', newerConsulPeer());

const at = (number: number): string => `${NETWORK}.${120 + number}.1`;
const [HUB, SHOP, WEST, PROMETHEUS] = [at(1), at(2), at(4), `${at(5)}:9090`];
const STOCK = `${at(6)}:15432`;
const shipped = (name: string): string => join('deploy/monitoring', name);

const hosts = new Hosts();
const [hub, shop] = [hosts.host('hub'), hosts.host('shop')];
const stock = createServer((_, answer) => answer.end('pears'));
let scraper = '';

async function put(path: string, body: object) {
  const headers = { 'X-Consul-Token': hub.managementToken() };
  const request = { method: 'PUT', headers, body: JSON.stringify(body) };
  const answer = await fetch(`http://${HUB}:8500${path}`, request);
  return (await answer.json()) as { readonly AccessorID: string; readonly SecretID: string };
}

async function scrape(): Promise<string> {
  const headers = { Authorization: `Bearer ${scraper}` };
  return (await fetch(`http://${HUB}:8500/v1/federation/metrics`, { headers })).text();
}

beforeAll(async () => {
  await hub.start(`-datacenter=hub -node=hub-1 -address=${HUB} -wan-address=${HUB}:8443`);
  await shop.start(
    `-join=${await hub.output('federation invite -trusted shop')} -node=shop-1 -address=${SHOP}`,
  );
  await untilReaches(HUB, 'shop', hub.managementToken());
  const all = (kind: string): string => `${kind}_prefix "" { policy = "read" }`;
  const Rules = `operator = "read" ${all('service')} ${all('node')}`;
  await put('/v1/acl/policy', { Name: 'metrics', Rules });
  scraper = (await put('/v1/acl/token', { Policies: [{ Name: 'metrics' }] })).SecretID;
}, 3 * READY_MS);

afterAll(async () => {
  stock.close();
  await hosts.close();
});

async function query(expression: string): Promise<readonly { metric: Record<string, string> }[]> {
  const url = `http://${PROMETHEUS}/api/v1/query?query=${encodeURIComponent(expression)}`;
  const answer = await fetch(url).catch(() => undefined);
  return answer?.ok ? JSON.parse(await answer.text()).data.result : [];
}

test.skipIf(!prometheus)('Prometheus alerts for a spoke, and has data for each panel', async () => {
  stock.listen(15_432, at(6));
  await shop.output(`expose -allow=till stock ${STOCK}`);
  await hub.output(`reach -as=till stock ${at(7)}:15433`);
  await hub.output(`reach -as=guest stock ${at(7)}:15434`);
  // One odd name must not fail the whole scrape.
  await put('/v1/catalog/register', {
    Node: 'odd',
    Address: at(8),
    Service: { Service: 'a\t"\\b' },
  });
  const host = hosts.host('prometheus');
  copyFileSync(shipped('alerts.yml'), join(host.folder, 'alerts.yml'));
  writeFileSync(join(host.folder, 'metrics.token'), scraper);
  const settings = readFileSync(shipped('prometheus.yml'), 'utf8');
  writeFileSync(
    join(host.folder, 'prometheus.yml'),
    settings.replace('127.0.0.1', HUB).replaceAll('15s', '3s'),
  );
  host.launch([
    prometheus ?? '',
    '--config.file=prometheus.yml',
    '--storage.tsdb.path=data',
    `--web.listen-address=${PROMETHEUS}`,
  ]);

  await until('counted calls and refusals', READY_MS, async () => {
    for (const port of [15_433, 15_434]) {
      const options = { signal: AbortSignal.timeout(3_000), headers: { Connection: 'close' } };
      await fetch(`http://${at(7)}:${port}`, options).then((answer) => answer.text(), String);
    }
    const found = await Promise.all([
      query('rate(consul_service_calls{dc="hub",source="till",destination="stock"}[1m]) > 0'),
      query('rate(consul_service_refusals{dc="shop",source="guest",destination="stock"}[1m]) > 0'),
    ]);
    return found.every(({ length }) => length > 0);
  });
  expect(await query('consul_child_process_memory_bytes{dc="shop",kind="sidecars"}')).toHaveLength(
    1,
  );

  const { panels } = JSON.parse(readFileSync(shipped('dashboard.json'), 'utf8')) as {
    readonly panels: readonly { readonly targets: readonly { readonly expr: string }[] }[];
  };
  for (const { expr } of panels.flatMap(({ targets }) => targets)) {
    const filled = expr.replaceAll('$__rate_interval', '1m').replaceAll('$dc', '.+');
    expect(await query(filled), expr).not.toEqual([]);
  }
  // These exist only with a peer, an untrusted site, and a dead node.
  const rare = /^consul_(peering_|imported_|federation_site_|node_)/;
  for (const name of new Set(readFileSync(shipped('alerts.yml'), 'utf8').match(/consul_\w+/g))) {
    if (!rare.test(name)) expect(await query(name), name).not.toEqual([]);
  }
  expect(await query('ALERTS{alertstate="firing",severity="critical"}')).toEqual([]);
  figure(`series of two datacenters: ${(await query('{dc!=""}')).length}`);

  stock.close();
  const stoppedMs = Date.now();
  const firing = () => query('ALERTS{alertstate="firing",alertname="ServiceDown"}');
  await until('the alert', READY_MS, async () => (await firing()).length > 0);
  figure(`from the stop of the service to the alert: ${Date.now() - stoppedMs} ms`);
  expect(await firing()).toMatchObject([{ metric: { dc: 'shop', service: 'stock' } }]);
});

test('top names one busy client among 1,000 quiet ones, and no secret', async () => {
  const read = (localAddress: string, token: string) =>
    new Promise((resolve, reject) => {
      const headers = { 'X-Consul-Token': token };
      const options = {
        host: HUB,
        port: 8500,
        path: '/v1/kv/price',
        localAddress,
        headers,
        agent: false,
      };
      get(options, (answer) => answer.resume().on('end', resolve)).on('error', reject);
    });
  const busy = await put('/v1/acl/token', { Description: 'price updater' });
  const secrets: string[] = [];
  for (let batch = 0; batch < 20; batch += 1) {
    const made = await Promise.all(Array.from({ length: 50 }, () => put('/v1/acl/token', {})));
    secrets.push(...made.map(({ SecretID }) => SecretID));
  }
  for (const [n, secret] of secrets.entries()) {
    await read(`${NETWORK}.${130 + Math.floor(n / 250)}.${1 + (n % 250)}`, secret);
    await Promise.all([1, 2].map(() => read(at(9), busy.SecretID)));
  }
  const [text, json] = [await hub.output('top -rows=4'), await hub.output('top -format=json')];
  figure(text);
  const { Tokens, Nodes } = JSON.parse(json) as Load;
  expect(Tokens[0]).toMatchObject({ Name: busy.AccessorID, Description: 'price updater' });
  expect(Nodes[0]).toMatchObject({ Name: at(9), Mostly: 'GET /v1/kv/' });
  expect(text).toContain(busy.AccessorID);
  const all = [...secrets, busy.SecretID, hub.managementToken(), scraper];
  expect(all.filter((secret) => (text + json).includes(secret))).toEqual([]);
});

test('listings and reports print nothing but JSON', async () => {
  await hub.output('kv put price 12');
  const listings = [
    ...['catalog nodes', 'catalog services', 'catalog health consul', 'kv get -recurse'],
    ...['kv get -keys', 'kv get price', 'intention match stock', 'config list -kind=mesh'],
    ...['acl policy list', 'acl role list', 'backup list', 'federation members', 'top'],
    ...['federation invitations', 'operator raft list-peers', 'operator autopilot state'],
  ];
  for (const line of listings) {
    const all = JSON.parse(await hub.output(`${line} -format=json -datacenter=all`));
    const Value = expect.anything();
    expect(all, line).toEqual(['hub', 'shop'].map((Datacenter) => ({ Datacenter, Value })));
  }
  const reports = [
    ...['members', 'info', 'maint', 'keyring -list', 'expose', 'reach', 'permit -datacenter=all'],
    ...['backup now', 'backup verify', 'backup fetch hub', 'federation shape', 'federation status'],
    ...[
      'federation invite -trusted plant',
      'federation rotate -plan',
      'federation remove -plan shop',
    ],
    ...['federation promote -plan shop', 'operator restart -plan', 'intention check a b'],
    ...['operator usage instances -datacenter=all', 'operator autopilot get-config'],
  ];
  for (const line of reports) {
    const { stdout, stderr } = await hub.run(
      line.replace(/^((?:[a-z-]+ )*?[a-z-]+)( -|$| (?=hub|plant|a b))/, '$1 -format=json$2'),
    );
    expect(() => JSON.parse(stdout), `${line}: ${stdout}${stderr}`).not.toThrow();
  }
  expect((await hub.run('kv put -datacenter=all a b')).stderr).toContain('asks one datacenter');
});

test.skipIf(!consul)('Consul is reported as such', async () => {
  const west = hosts.host('west');
  const steps = await hub.output('federation invite -for-consul=../west west');
  const agent = (/consul (agent .*)/.exec(steps)?.[1] ?? '').replace('IP', WEST).split(' ');
  const server = west.launch([
    consul ?? '',
    ...agent,
    `-client=${WEST}`,
    '-hcl=disable_update_check=true',
  ]);
  await untilReaches(WEST, 'hub', hub.managementToken());
  const gateway = /mobius (connect gateway .*)/.exec(steps)?.[1] ?? '';
  west.background(`${gateway.replace(/IP|HOST/g, WEST)} -http-addr=${WEST}:8500`);
  const linesOf = async (dc: string) =>
    (await scrape())
      .split('\n')
      .filter((line) => line.includes(`{dc="${dc}"`))
      .join('\n');
  const only = (dc: string, up: number, reason: string): string =>
    `consul_datacenter_up{dc="${dc}"} ${up}\nconsul_datacenter_reporting{dc="${dc}",reason="${reason}"} 0`;
  await until(
    'west',
    READY_MS,
    async () => (await linesOf('west')) === only('west', 1, 'unsupported'),
  );
  const { code, stderr } = await hub.run('top -datacenter=all');
  expect([code, stderr]).toEqual([2, expect.stringMatching(/from west: .*Consul/)]);
  await killProgram(server);
  await until(
    'its loss',
    READY_MS,
    async () => (await linesOf('west')) === only('west', 0, 'unreachable'),
  );
  figure((await hub.run('operator raft list-peers -format=json -datacenter=all')).stdout);
});
