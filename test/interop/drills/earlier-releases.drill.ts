// What each earlier release has stored or issued opens whole: data directories, snapshots, backups, histories,
// recordings and invitations.

import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Flight, FlightNode } from '../../../src/api/inspector/recorded/flight.ts';
import type { History } from '../../../src/model/history/entry.ts';
import { newIdentity, recipientOf } from '../../../src/wire/age.ts';
import { programOf, RELEASES } from '../earlier-builds.ts';
import { BUNDLE, until } from '../program.ts';
import { Hosts, READY_MS, untilReaches } from '../started-nodes.ts';
import { ReleaseNode } from './release-node.ts';

let hosts: Hosts;
beforeEach(() => {
  hosts = new Hosts();
});
afterEach(() => hosts.close());

const READS = [
  '/v1/kv/?recurse',
  '/v1/session/list',
  '/v1/health/service/stock',
  '/v1/config/service-defaults/stock',
  '/v1/connect/ca/roots',
];

test.for(RELEASES)('the data directory and the snapshots of %s', async (commit) => {
  const earlier = programOf(commit);
  const [node, bare] = [new ReleaseNode(hosts, 'n1', 1), new ReleaseNode(hosts, 'n2', 2)];
  const settings = {
    ...{ server: true, bootstrap_expect: 1, node_name: 'n1', data_dir: 'data' },
    ...{ bind_addr: node.address, client_addr: node.address, connect: { enabled: true } },
  };
  writeFileSync(join(node.host.folder, 'agent.json'), JSON.stringify(settings));
  const run = (program: string) =>
    node.launch(program, 'agent -config-file=agent.json', async () => {
      const hasRoot = await node.answers('GET /v1/connect/ca/roots?consistent', /BEGIN/);
      return hasRoot && node.answers('GET /v1/health/node/n1', /passing/);
    });
  const read = (at: ReleaseNode) => Promise.all(READS.map((path) => at.json(`GET ${path}`)));
  const write = async (round: string): Promise<void> => {
    for (let at = 0; at < 50; at++)
      await node.call(`PUT /v1/kv/${round}/${at}?flags=${at}`, Uint8Array.of(at, 0, 255));
    await node.call(`PUT /v1/kv/${round}/large`, new Uint8Array(500_000).fill(200));
    await node.call(`DELETE /v1/kv/${round}/1?recurse`);
    const far = { Node: round, Address: '127.0.0.9', Check: { Name: 'up', Status: 'passing' } };
    await node.call('PUT /v1/catalog/register', { ...far, Service: { Service: 'stock' } });
    const session = { Node: round, NodeChecks: ['up'] };
    const { ID } = await node.json<{ ID: string }>('PUT /v1/session/create', session);
    await node.call(`PUT /v1/kv/${round}/lock?acquire=${ID}`, round);
    await node.call('PUT /v1/config', { Kind: 'service-defaults', Name: 'stock', Meta: { round } });
  };

  await run(earlier);
  await node.call('PUT /v1/agent/service/register', { Name: 'till', Port: 80, Tags: ['a'] });
  await write('saved');
  const [saved, snapshot] = [await read(node), await node.call('GET /v1/snapshot')];
  await write('logged');
  const [logged, services] = [await read(node), await node.json('GET /v1/agent/services')];
  await node.stop('SIGKILL');

  await run(BUNDLE);
  expect(await read(node)).toMatchObject(logged);
  expect(await node.json('GET /v1/agent/services')).toMatchObject(services);
  await node.call('PUT /v1/snapshot', snapshot);
  expect(await read(node)).toMatchObject(saved);

  writeFileSync(join(bare.host.folder, 'saved.snap'), snapshot);
  await node.stop('SIGTERM');
  const restore = `start -restore=saved.snap -address=${bare.address}`;
  await bare.launch(BUNDLE, restore, (log) => log.includes('"msg":"ready"'));
  expect(await read(bare)).toMatchObject(saved);
});

test.for(RELEASES.slice(1))('the directories and invitations of start of %s', async (commit) => {
  const earlier = programOf(commit);
  const [east, west, north] = [
    new ReleaseNode(hosts, 'east-1', 1),
    new ReleaseNode(hosts, 'west-1', 2),
    new ReleaseNode(hosts, 'north-1', 3),
  ];
  const [second, app] = [new ReleaseNode(hosts, 'east-2', 4), new ReleaseNode(hosts, 'app-1', 5)];
  await east.start(earlier, `-datacenter=east ${east.gateway}`);
  const token = east.host.managementToken();
  for (const node of [east, west, north, second, app]) node.token = token;
  const invited = async (whom: string) =>
    `-join=${await east.run(earlier, 'federation invite', whom)}`;
  await west.start(earlier, `${await invited('west')} ${west.gateway}`);
  await untilReaches(east.address, 'west', token);
  for (const dc of ['east', 'west']) await east.call(`PUT /v1/kv/name?dc=${dc}`, dc);
  // A host of this release joins the earlier one, and the others join after the upgrade.
  await app.start(BUNDLE, `${await invited('-client app-1')} ${app.place}`);
  const [ofNorth, ofSecond] = [await invited('north'), await invited('-server east-2')];

  for (const node of [west, east]) await node.start(BUNDLE);
  await north.start(BUNDLE, `${ofNorth} ${north.gateway}`);
  await second.start(BUNDLE, `${ofSecond} ${second.place}`);
  for (const node of [north, second, app]) {
    for (const dc of ['east', 'west']) {
      await untilReaches(node.address, dc, token);
      expect(await node.json(`GET /v1/kv/name?raw&dc=${dc}`)).toBe(dc);
    }
  }
});

test.for(RELEASES.slice(2))('the encrypted backups of %s', async (commit) => {
  const earlier = programOf(commit);
  const [lost, heir] = [new ReleaseNode(hosts, 'east-1', 1), new ReleaseNode(hosts, 'east-2', 2)];
  const directory = join(heir.host.folder, 'copies');
  const identity = await newIdentity();
  mkdirSync(directory);
  writeFileSync(join(heir.host.folder, 'recovery.key'), identity);
  const settings = { backup: { directory, recipients: [await recipientOf(identity)] } };
  writeFileSync(join(lost.host.folder, 'backup.json'), JSON.stringify(settings));
  await lost.start(earlier, `-config-file=backup.json -datacenter=east ${lost.gateway}`);
  for (const node of [lost, heir]) node.token = lost.host.managementToken();
  await lost.call('PUT /v1/kv/made', commit);
  await lost.run(earlier, 'intention create', '-deny till stock');
  expect(await lost.run(earlier, 'backup now')).toMatch(/directory +saved and verified/);
  await lost.stop('SIGKILL');

  const newest = readdirSync(directory)
    .filter((name) => name.endsWith('.age'))
    .sort()
    .at(-1);
  await heir.start(BUNDLE, `-restore=${directory}/${newest} -force ${heir.gateway}`);
  expect(await heir.json('GET /v1/kv/made?raw')).toBe(commit);
  expect(await heir.json('GET /v1/connect/intentions')).toMatchObject([{ Action: 'deny' }]);
  expect(await heir.run(BUNDLE, 'backup now', `-token=${heir.token}`)).toContain(
    'saved and verified',
  );
});

test.for(RELEASES.slice(3))('the history and the invitation of a site of %s', async (commit) => {
  const earlier = programOf(commit);
  const hub = new ReleaseNode(hosts, 'hub-1', 1);
  const shop = new ReleaseNode(hosts, 'shop-1', 2);
  await hub.start(earlier, `-datacenter=hub ${hub.gateway}`);
  hub.token = hub.host.managementToken();
  const readHistory = async () =>
    (await hub.json<History>('GET /v1/history?dc=hub&values&all&limit=10000')).Entries;
  const invitation = await hub.run(earlier, 'federation invite', '-untrusted shop');
  await hub.call('PUT /v1/history/exclusions?prefix=vault/');
  await hub.call('PUT /v1/kv/till/mode', 'open');
  await hub.call('PUT /v1/kv/till/mode', 'closed');
  await hub.call('PUT /v1/kv/till/logo?flags=7', Uint8Array.of(0, 255));
  await hub.call('DELETE /v1/kv/till/?recurse');
  await hub.run(earlier, 'intention create', '-deny till stock');
  // The log before a snapshot is not applied again, so those entries must come from the history's files.
  await hub.call('GET /v1/snapshot');
  await hub.call('PUT /v1/config', { Kind: 'service-defaults', Name: 'stock', Protocol: 'http' });
  const recorded = await readHistory();
  const kinds = recorded.map(({ Kind }) => Kind);
  expect(kinds).toEqual(expect.arrayContaining(['key', 'intention', 'config']));

  await hub.start(BUNDLE);
  await hub.call('PUT /v1/kv/vault/seal', 'secret');
  const opened = await readHistory();
  // The wording of an entry is for people, and may change.
  for (const { Text: _, ...entry } of recorded) {
    expect(opened).toContainEqual(expect.objectContaining(entry));
  }
  const changesOfKeys = opened.filter(({ Kind }) => Kind === 'key');
  expect(changesOfKeys).toHaveLength(kinds.filter((kind) => kind === 'key').length);
  const [deletion] = changesOfKeys[0]?.ID?.split('.') ?? [];
  await hub.call(`PUT /v1/history/undo?id=${deletion}`);
  expect(await hub.json('GET /v1/kv/till/?recurse')).toMatchObject([
    { Key: 'till/logo', Flags: 7, Value: 'AP8=' },
    { Key: 'till/mode', Value: btoa('"closed"') },
  ]);

  await shop.start(BUNDLE, `-join=${invitation} ${shop.place}`);
  await untilReaches(hub.address, 'shop', hub.token);
});

test.for(RELEASES.slice(3))('the recording of %s', async (commit) => {
  const earlier = programOf(commit);
  const node = new ReleaseNode(hosts, 'east-1', 1);
  await node.start(earlier, `-datacenter=east ${node.gateway}`);
  await node.stop('SIGTERM');
  await node.run(earlier, 'debug', '-offline -output=before');
  const { entries: archived } = await inspected(node, 'before.tar.gz');
  const changes = archived.filter((entry) => entry.kind === 'state');
  expect(changes).toContainEqual(expect.objectContaining({ cause: expect.any(String) }));
  expect(JSON.stringify(changes)).toContain('leader');

  // The upgraded node goes on with the same files.
  await node.start(BUNDLE);
  await node.stop('SIGTERM');
  const { entries } = await inspected(node, 'mobius-data');
  expect(entries.slice(0, archived.length)).toEqual(archived);
  expect(entries.slice(archived.length)).toContainEqual(expect.objectContaining({ kind: 'begin' }));
});

/** What `mobius inspect` of this release gives its page for the one node of a recording. */
async function inspected({ host }: ReleaseNode, path: string): Promise<FlightNode> {
  const program = host.background(`inspect -print ${path}`);
  const address = () => /http:\S+/.exec(program.lines.join('\n'))?.[0];
  await until('the address of the inspector', READY_MS, () => address() !== undefined);
  const { nodes, notes } = (await (await fetch(`${address()}/recording.json`)).json()) as Flight;
  expect(notes.join('\n')).not.toMatch(/left out/);
  expect(nodes).toHaveLength(1);
  return nodes[0] as FlightNode;
}
