/** Goal: the hub reports the metrics and the load of a spoke, and says when it cannot. */

import { expect, test } from 'vitest';
import { diagnosisToken } from '../../../src/acl/diagnosis.ts';
import { DAY_MS, SECOND_MS } from '../../../src/base/time.ts';
import { ManagedNode } from '../../../src/federation/joining/node-folder.ts';
import type { Load } from '../../../src/model/cluster/load.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

const SCRAPE = '/v1/federation/metrics';
const READS = 'service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }';

test.each(seeds([1]))('a hub and a spoke, seed %i', { timeout: 600_000 }, async (seed) => {
  const simulation = createSimulation({ seed });
  const hub = new InvitedHost(simulation, 'hub-1', '10.1.0.11', 'gateway');
  const shop = new InvitedHost(simulation, 'shop-1', '10.2.0.11', 'dials out');
  const app = new InvitedHost(simulation, 'app-1', '10.2.0.12', 'none');
  const root = await hub.found('hub', DAY_MS);
  await shop.join(await hub.invite(root, 'name=shop'));
  await hub.until(root, '/v1/catalog/nodes?dc=shop');
  await app.join(await hub.invite(root, 'kind=client&name=app-1&dc=shop'));
  const put = async (host: InvitedHost, path: string, body: object) => {
    const { status, text } = await host.ask(root, 'PUT', path, JSON.stringify(body));
    expect(status, text).toBe(200);
    return JSON.parse(text);
  };
  const tokenWith = async (Name: string, Rules: string, Local = false) => {
    await put(hub, '/v1/acl/policy', { Name, Rules });
    return put(hub, '/v1/acl/token', { Description: `of ${Name}`, Policies: [{ Name }], Local });
  };
  const scraper = await tokenWith('metrics', `operator = "read" ${READS}`);
  const local = await tokenWith('local', `operator = "read" ${READS}`, true);
  const narrow = await tokenWith('narrow', 'operator = "read"');
  const shows = (token: string, ...lines: readonly string[]) =>
    hub.until(token, SCRAPE, (text) => lines.every((line) => text.includes(`\nconsul_${line}`)));

  // A scrape that hid services would look healthy.
  expect((await hub.ask(narrow.SecretID, 'GET', SCRAPE)).status).toBe(403);
  await shows(local.SecretID, 'datacenter_reporting{dc="shop",reason="denied"} 0');

  await put(shop, '/v1/agent/expose/stock', { Port: 5432 });
  await put(hub, '/v1/agent/reach/15432', { As: 'guest', Service: 'stock' });
  const stock = 'service_instances_critical{dc="shop",service="stock",kind=""}';
  await shows(scraper.SecretID, `${stock} 1`, 'server_isLeader{dc="shop",server="shop-1"} 1');
  const at = { address: '127.0.0.1', port: 5432 };
  await simulation.settle(shop.host.world.network.listenTcp(at, (stream) => stream.destroy()));
  await shows(scraper.SecretID, `${stock} 0`);
  const call = () =>
    hub.host.world.network
      .connectTcp({ host: '127.0.0.1', port: 15_432, timeoutMs: SECOND_MS })
      .then(
        (stream) => stream.listen({ data: () => {}, end: () => stream.end() }),
        () => {},
      );
  await hub.until(scraper.SecretID, SCRAPE, (text) => {
    void call();
    return /^consul_service_refusals\{dc="shop",source="guest".*destination="stock".*\} [1-9]/m.test(
      text,
    );
  });

  const { SecretID: secret, AccessorID } = narrow;
  await app.until(secret, '/v1/acl/token/self');
  const left = app.request(secret, 'GET', '/v1/catalog/nodes?index=99999999&wait=20s');
  const reads = Array.from({ length: 300 }, () => app.request(secret, 'GET', '/v1/kv/price'));
  await simulation.settle(Promise.all(reads));
  await app.ask('mistyped-secret', 'GET', '/v1/kv/price');
  const loadFor = async (token: string): Promise<Load> => {
    const { text } = await hub.ask(token, 'GET', '/v1/operator/load?dc=shop');
    for (const one of [root, secret, scraper.SecretID, 'mistyped']) expect(text).not.toContain(one);
    return JSON.parse(text);
  };
  const load = await loadFor(root);
  const busy = { Name: AccessorID, Description: 'of narrow', Mostly: 'KVS.Get', Waiting: 1 };
  expect(load.Tokens[0]).toMatchObject(busy);
  expect(load.Tokens.map(({ Name }) => Name)).toContain('(unknown token)');
  expect(load.Nodes[0]).toMatchObject({ Name: app.address, Description: 'app-1' });
  expect(load.Nodes.map(({ Name }) => Name)).toContain('datacenter hub');
  expect(load.Operations[0]).toMatchObject({ Name: 'KVS.Get', Mostly: app.address });
  const withoutNames = await loadFor(secret);
  expect([withoutNames.Tokens[0]?.Description, withoutNames.Nodes[0]?.Description]).toEqual([
    '',
    '',
  ]);
  await simulation.settle(left);
  expect((await loadFor(root)).Tokens.find(({ Name }) => Name === AccessorID)?.Waiting).toBe(0);
  expect((await hub.ask('', 'GET', '/v1/operator/load')).status).toBe(403);

  // On a client agent, the command has only the diagnosis token of the data directory.
  const node = await simulation.settle(ManagedNode.open(app.files));
  for (const dc of ['shop', 'hub']) {
    await app.until(
      diagnosisToken(node?.record.agentToken ?? ''),
      `/v1/operator/load?dc=${dc}`,
      (text) => (JSON.parse(text) as Load).Servers.every((one) => one.Error === ''),
    );
  }

  app.crash();
  await shows(scraper.SecretID, 'node_critical{dc="shop",node="app-1"} 1');

  // A datacenter that is cut off has no other series, also after a restart of the hub.
  shop.crash();
  hub.crash();
  await hub.start();
  await shows(scraper.SecretID, 'datacenter_up{dc="shop"} 0', 'datacenter_has_leader{dc="hub"} 1');
  const { text } = await hub.ask(scraper.SecretID, 'GET', SCRAPE);
  expect(text.split('\n').filter((line) => line.includes('{dc="shop"'))).toEqual([
    'consul_datacenter_up{dc="shop"} 0',
    'consul_datacenter_reporting{dc="shop",reason="unreachable"} 0',
  ]);
});

test.each(seeds([1]))('three servers that fail, seed %i', { timeout: 600_000 }, async (seed) => {
  const simulation = createSimulation({ seed });
  const first = new InvitedHost(simulation, 'hub-1', '10.1.0.11', 'gateway');
  const second = new InvitedHost(simulation, 'hub-2', '10.1.0.12', 'none');
  const third = new InvitedHost(simulation, 'hub-3', '10.1.0.13', 'none');
  const root = await first.found('hub', DAY_MS);
  for (const host of [second, third]) {
    await host.join(await first.invite(root, `kind=server&name=${host.name}`));
  }
  await first.until(root, '/v1/status/peers', (text) => JSON.parse(text).length === 3);
  const shows = (...lines: readonly string[]) =>
    second.until(root, SCRAPE, (text) => lines.every((line) => text.includes(`\nconsul_${line}`)));
  const reporting = (server: string, reason: string): string =>
    `server_reporting{dc="hub",server="${server}",reason="${reason}"} ${reason === '' ? 1 : 0}`;
  const silentServers = async (): Promise<readonly string[]> => {
    const { text } = await second.ask(root, 'GET', '/v1/operator/load');
    return (JSON.parse(text) as Load).Servers.flatMap((one) => (one.Error ? [one.Node] : []));
  };
  await shows(
    ...['hub-1', 'hub-2', 'hub-3'].map((server) => reporting(server, '')),
    'service_instances{dc="hub",service="consul",kind=""} 3',
    'datacenter_counts_calls{dc="hub"} 1',
    'nodes_release{dc="hub",release="',
  );
  expect(await silentServers()).toEqual([]);

  // Without a leader, the one server still reports, and says nothing about services.
  first.crash();
  third.crash();
  await shows(
    'datacenter_has_leader{dc="hub"} 0',
    reporting('hub-1', 'unreachable'),
    reporting('hub-2', ''),
  );
  expect((await second.ask(root, 'GET', SCRAPE)).text).not.toContain('consul_service_instances');
  expect(await silentServers()).toEqual(['hub-1', 'hub-3']);
});
