// What each earlier release has stored or issued opens whole: data directories, snapshots, backups, histories,
// recordings and invitations. A federation with spokes and keepers is upgraded host by host under calls, and goes back
// in the same way. A hub and its untrusted sites are upgraded under calls in either order.

import { copyFileSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import type { Flight, FlightNode } from '../../../src/api/inspector/recorded/flight.ts';
import type { History } from '../../../src/model/history/entry.ts';
import { newIdentity, recipientOf } from '../../../src/wire/age.ts';
import { programOf, RELEASES } from '../earlier-builds.ts';
import { BUNDLE, figure, pause, until } from '../program.ts';
import { Hosts, READY_MS, untilReaches } from '../started-nodes.ts';
import { answerAt, ReleaseNode } from './release-node.ts';
import { SteadyCalls } from './steady-calls.ts';

const [STOCK_PORT, REACH_PORT] = [15_442, 15_443];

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

test('a federation with spokes and keepers is upgraded under calls, and goes back', async () => {
  const earlier = programOf('18dcdde0');
  const [hub, second, third] = [
    new ReleaseNode(hosts, 'hub-1', 1),
    new ReleaseNode(hosts, 'hub-2', 2),
    new ReleaseNode(hosts, 'hub-3', 3),
  ];
  const [shop, plant, heir] = [
    new ReleaseNode(hosts, 'shop-1', 4),
    new ReleaseNode(hosts, 'plant-1', 5),
    new ReleaseNode(hosts, 'shop-2', 6),
  ];
  await hub.start(earlier, `-datacenter=hub ${hub.gateway}`);
  const token = hub.host.managementToken();
  for (const node of [hub, second, third, shop, plant, heir]) node.token = token;
  for (const [node, whom, place] of [
    [second, '-server hub-2', second.gateway],
    [third, '-server hub-3', third.gateway],
    [shop, 'shop', shop.place],
    [plant, 'plant', plant.place],
  ] as const) {
    await node.start(
      earlier,
      `-join=${await hub.run(earlier, 'federation invite', whom)} ${place}`,
    );
  }
  for (const spoke of ['shop', 'plant']) await untilReaches(hub.address, spoke, token);

  const stock = createServer((_, answer) => answer.end('pears')).listen(STOCK_PORT, '127.0.0.1');
  onTestFinished(() => void stock.close());
  await plant.run(earlier, 'expose', `-token=${token} -allow=till stock ${STOCK_PORT}`);
  await shop.run(earlier, 'reach', `-token=${token} -as=till stock.plant ${REACH_PORT}`);
  const isStockReached = async (): Promise<boolean> => {
    const options = { signal: AbortSignal.timeout(5_000), headers: { Connection: 'close' } };
    const text = fetch(`http://127.0.0.1:${REACH_PORT}`, options).then((one) => one.text());
    return (await text.catch(String)) === 'pears';
  };
  const untilWhole = async (): Promise<void> => {
    await until('three healthy voters', READY_MS, async () => {
      await pause(300);
      return second.answers('GET /v1/operator/autopilot/health', /"FailureTolerance": ?1/);
    });
    for (const dc of ['hub', 'shop', 'plant']) await untilReaches(shop.address, dc, token);
    await until('a call between the spokes', READY_MS, isStockReached);
  };
  await untilWhole();
  // The hub keeps the copies of a spoke, and a spoke those of the hub.
  await shop.call('PUT /v1/kv/made', 'by the earlier release');
  await shop.run(earlier, 'backup to', `-token=${token} hub`);
  const copy = join(heir.host.folder, 'shop.snap.age');
  await hub.run(earlier, 'backup fetch', `-output=${copy} shop`);
  await hub.run(earlier, 'backup to', 'plant');

  // A call counts unless it needs the spoke that is being restarted.
  const written: [ReleaseNode, string][] = [];
  const calls = { isOver: false, away: undefined as ReleaseNode | undefined, made: 0, failed: 0 };
  const calling = (async () => {
    for (let round = 0; !calls.isOver; await pause(200)) {
      const [from, path] = [round % 2 === 0 ? shop : plant, `/v1/kv/calls/${round++}?dc=hub`];
      const isSpared = () => calls.away !== shop && calls.away !== plant;
      const wasSpared = isSpared();
      const [isWritten, isReached] = await Promise.all([
        from.answers(`PUT ${path}`, /true/),
        isStockReached(),
      ]);
      if (isWritten) written.push([from, path]);
      if (!wasSpared || !isSpared()) continue;
      calls.made += 2;
      calls.failed += Number(!isWritten) + Number(!isReached);
    }
  })();
  const moveTo = async (program: string): Promise<void> => {
    for (const node of [shop, third, second, hub, plant]) {
      calls.away = node;
      await node.start(program);
      await untilWhole();
      calls.away = undefined;
      for (const owner of [shop, hub]) {
        expect(await owner.run(BUNDLE, 'backup now', `-token=${token}`)).toMatch(
          /datacenter:\w+ +saved and verified/,
        );
      }
    }
  };
  for (const program of [BUNDLE, earlier]) await moveTo(program);
  calls.isOver = true;
  await calling;
  figure(`${calls.failed} of ${calls.made} calls failed; ${written.length} writes`);
  for (const [from, path] of written) await from.call(`GET ${path}`);
  // A call that is under way in a gateway when that stops ends with an error.
  expect.soft(calls.failed).toBeLessThanOrEqual(calls.made / 10);

  await shop.call('PUT /v1/kv/made', 'later');
  await shop.stop('SIGKILL');
  copyFileSync(join(shop.host.folder, 'recovery.key'), join(heir.host.folder, 'recovery.key'));
  await until('the loss of the spoke', READY_MS, async () => {
    return !(await hub.answers('GET /v1/catalog/nodes?dc=shop'));
  });
  await heir.start(BUNDLE, `-restore=${copy} -datacenter=shop -dial-out ${heir.place}`);
  await untilReaches(hub.address, 'shop', token);
  expect(await hub.json('GET /v1/kv/made?raw&dc=shop')).toBe('by the earlier release');
});

test.for(['hub', 'sites'])(
  'a hub and its sites are upgraded under calls, the %s first',
  async (first) => {
    const earlier = programOf('dff5078a');
    const [hub, shop, plant] = [
      new ReleaseNode(hosts, 'hub-1', 1),
      new ReleaseNode(hosts, 'shop-1', 2),
      new ReleaseNode(hosts, 'plant-1', 3),
    ];
    await hub.start(earlier, `-datacenter=hub ${hub.gateway}`);
    hub.token = hub.host.managementToken();
    for (const [site, name] of [
      [shop, 'shop'],
      [plant, 'plant'],
    ] as const) {
      const invitation = await hub.run(earlier, 'federation invite', `-untrusted ${name}`);
      await site.start(earlier, `-join=${invitation} ${site.place}`);
      site.token = site.host.managementToken();
      await untilReaches(hub.address, name, hub.token);
    }
    const stock = createServer((_, answer) => answer.end('pears')).listen(STOCK_PORT, '127.0.0.1');
    onTestFinished(() => void stock.close());
    await hub.run(earlier, 'expose', `-allow=till@shop -allow=till@plant stock ${STOCK_PORT}`);
    await plant.run(earlier, 'expose', `-allow=office@hub printer ${STOCK_PORT}`);
    const routes = [
      { from: shop, to: hub, words: '-as=till stock.hub', port: REACH_PORT },
      { from: plant, to: hub, words: '-as=till stock.hub', port: REACH_PORT + 1 },
      { from: hub, to: plant, words: '-as=office printer.plant', port: REACH_PORT + 2 },
    ];
    const denied = { from: shop, words: '-as=stranger stock.hub', port: REACH_PORT + 3 };
    for (const { from, words, port } of [...routes, denied])
      await from.run(earlier, 'reach', `${words} ${port}`);
    await hub.call('PUT /v1/kv/prices/first', '1');
    await hub.run(earlier, 'kv share', 'prices/ shop plant');
    await hub.run(earlier, 'backup to', '-datacenter=shop -recovery-key=shop.key hub');
    const untilWhole = async (): Promise<void> => {
      for (const { port } of routes)
        await until(`a call of ${port}`, READY_MS, async () => (await answerAt(port)) === 'pears');
    };
    await untilWhole();

    // Whatever does not need the host that is being restarted must go on without a failure.
    const written: string[] = [];
    const calls = new SteadyCalls([
      ...routes.map(({ from, to, port }) => ({
        ...{ what: `a call of ${port}`, needs: [from, to] },
        works: async () => (await answerAt(port)) === 'pears',
      })),
      ...[shop, plant].map((site) => ({
        ...{ what: `a read at ${site.name}`, needs: [site] },
        works: () => site.answers('GET /v1/kv/prices/first'),
      })),
      {
        ...{ what: 'the refusal of a call', needs: [] },
        works: async () => (await answerAt(denied.port)) !== 'pears',
      },
      {
        ...{ what: 'a write', needs: [hub] },
        works: async (round) => {
          const isWritten = await hub.answers(`PUT /v1/kv/prices/${round}`, /true/);
          if (isWritten) written.push(`prices/${round}`);
          return isWritten;
        },
      },
    ]);
    onTestFinished(() => calls.stop());
    for (const node of first === 'hub' ? [hub, shop, plant] : [shop, plant, hub]) {
      await calls.without(node, async () => {
        await node.start(BUNDLE);
        await untilWhole();
      });
      // The copies that either release has sent or stored open with the ticket of the recovery key.
      const source = `-recovery-key=shop.key hub@${hub.address}:8443`;
      expect(await hub.run(BUNDLE, 'backup verify', source)).toContain('The backup was loaded');
      expect(await shop.run(BUNDLE, 'backup now')).toMatch(/datacenter:hub +saved and verified/);
    }
    await calls.stop();
    figure(`${calls.wrong.length} of ${calls.made} calls failed; ${written.length} writes`);
    expect(calls.wrong).toEqual([]);
    for (const site of [shop, plant]) {
      await until(`all shared keys at ${site.name}`, READY_MS, async () => {
        const keys = await site.json<string[]>('GET /v1/kv/prices/?keys');
        return written.every((key) => keys.includes(key));
      });
    }
  },
);
