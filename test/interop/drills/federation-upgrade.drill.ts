// A federation of 0.2.0 is upgraded host by host under calls: a hub of three servers, two spokes and two
// untrusted sites. One spoke and one site go before the hub, and the others after it.

import { createServer } from 'node:http';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { MOBIUS_VERSION } from '../../../src/base/version.ts';
import { earlierMobiusPeer, RELEASE_0_2_0 } from '../earlier-builds.ts';
import { pathOr } from '../peers/find.ts';
import { BUNDLE, figure, pause, until } from '../program.ts';
import { Hosts, READY_MS, untilReaches } from '../started-nodes.ts';
import { answerAt, ReleaseNode } from './release-node.ts';
import { SteadyCalls } from './steady-calls.ts';

const earlier = pathOr('the upgrade of a federation', earlierMobiusPeer(RELEASE_0_2_0)) ?? '';
const [STOCK_PORT, REACH_PORT] = [15_462, 15_463];
/** What the second promise allows for the loss of a host. */
const GAP_MS_MAX = 60_000;

const hosts = new Hosts();
afterAll(() => hosts.close());

const [hub, second, third] = [
  new ReleaseNode(hosts, 'hub-1', 1),
  new ReleaseNode(hosts, 'hub-2', 2),
  new ReleaseNode(hosts, 'hub-3', 3),
];
const [shop, plant] = [new ReleaseNode(hosts, 'shop-1', 4), new ReleaseNode(hosts, 'plant-1', 5)];
const [kiosk, depot] = [new ReleaseNode(hosts, 'kiosk-1', 6), new ReleaseNode(hosts, 'depot-1', 7)];
const SERVERS = [hub, second, third];
const SITES = [kiosk, depot];

const ROUTES = [
  { from: shop, to: plant, words: '-as=till parts.plant' },
  { from: plant, to: second, words: '-as=till stock.hub' },
  { from: kiosk, to: second, words: '-as=till stock.hub' },
  { from: third, to: depot, words: '-as=office printer.depot' },
].map((route, at) => ({ ...route, port: REACH_PORT + at }));
const DENIED = { from: kiosk, words: '-as=stranger stock.hub', port: REACH_PORT + ROUTES.length };

const isReached = async (port: number): Promise<boolean> => (await answerAt(port)) === 'pears';
const runAt = (node: ReleaseNode, program: string, command: string, rest = '') =>
  node.run(program, command, `-token=${node.token} ${rest}`);

async function federate(): Promise<void> {
  await hub.start(earlier, `-datacenter=hub ${hub.gateway}`);
  for (const node of [...SERVERS, shop, plant]) node.token = hub.host.managementToken();
  for (const [node, whom, place] of [
    [second, '-server hub-2', second.gateway],
    [third, '-server hub-3', third.gateway],
    [shop, 'shop', shop.place],
    [plant, 'plant', plant.place],
    [kiosk, '-untrusted kiosk', kiosk.place],
    [depot, '-untrusted depot', depot.place],
  ] as const) {
    const invitation = await hub.run(earlier, 'federation invite', whom);
    await node.start(earlier, `-join=${invitation} ${place}`);
  }
  for (const site of SITES) site.token = site.host.managementToken();
  await untilLinked();

  await runAt(plant, earlier, 'expose', `-allow=till parts ${STOCK_PORT}`);
  await runAt(second, earlier, 'expose', `-allow=till -allow=till@kiosk stock ${STOCK_PORT}`);
  await runAt(depot, earlier, 'expose', `-allow=office@hub printer ${STOCK_PORT}`);
  for (const { from, words, port } of [...ROUTES, DENIED])
    await runAt(from, earlier, 'reach', `${words} ${port}`);
  await hub.call('PUT /v1/kv/prices/first', '1');
  await hub.run(earlier, 'kv share', 'prices/ kiosk depot');
  await runAt(shop, earlier, 'backup to', 'hub');
  await hub.run(earlier, 'backup to', 'plant');
  await hub.run(earlier, 'backup to', '-datacenter=kiosk -recovery-key=kiosk.key hub');
}

async function untilLinked(): Promise<void> {
  await until('three healthy voters', READY_MS, async () => {
    await pause(300);
    return second.answers('GET /v1/operator/autopilot/health', /"FailureTolerance": ?1/);
  });
  for (const dc of ['shop', 'plant', 'kiosk', 'depot'])
    await untilReaches(hub.address, dc, hub.token);
  for (const spoke of [shop, plant]) await untilReaches(spoke.address, 'hub', hub.token);
}

async function untilWhole(): Promise<void> {
  await untilLinked();
  for (const { words, port } of ROUTES) await until(words, READY_MS, () => isReached(port));
  for (const site of SITES)
    await until('the shared key', READY_MS, () => site.answers('GET /v1/kv/prices/first'));
}

/** `written` gets each key whose write was acknowledged. */
function beginCalls(written: string[]): SteadyCalls {
  return new SteadyCalls([
    ...ROUTES.map(({ from, to, words, port }) => ({
      ...{ what: `the call of ${from.name} ${words}`, needs: [from, to], passes: SERVERS },
      works: () => isReached(port),
    })),
    ...SITES.map((site) => ({
      ...{ what: `a read at ${site.name}`, needs: [site] },
      works: () => site.answers('GET /v1/kv/prices/first'),
    })),
    ...[shop, plant].map((spoke) => ({
      ...{ what: `a write of ${spoke.name}`, needs: [spoke], passes: SERVERS },
      works: async (round: number) => {
        const key = `prices/${spoke.name}/${round}`;
        const isWritten = await spoke.answers(`PUT /v1/kv/${key}?dc=hub`, /true/);
        if (isWritten) written.push(key);
        return isWritten;
      },
    })),
    {
      what: 'the refusal of a call',
      needs: [],
      works: async () => !(await isReached(DENIED.port)),
    },
  ]);
}

/** The critical problems that the hub reports, and the release of each datacenter that is online. */
async function readStatus() {
  // Places with one server get warnings, with which the command fails.
  const text = await hub.run(BUNDLE, 'status', '-all').catch(String);
  const rows = text.matchAll(/^\S+(?: \(primary\)| \(site of hub\))? +online .* {2}(\S.*)$/gm);
  return {
    critical: text.match(/^Critical: .*/gm) ?? [],
    releases: Array.from(rows, (row) => row[1]),
    text,
  };
}

test.skipIf(earlier === '')('a federation of 0.2.0 is upgraded under calls', async () => {
  const stock = createServer((_, answer) => answer.end('pears')).listen(STOCK_PORT, '127.0.0.1');
  onTestFinished(() => void stock.close());
  await federate();
  await untilWhole();

  const written: string[] = [];
  const calls = beginCalls(written);
  onTestFinished(() => calls.stop());
  for (const node of [kiosk, shop, third, second, hub, plant, depot]) {
    await calls.without(node, async () => {
      await node.start(BUNDLE);
      await untilWhole();
    });
    for (const owner of [shop, hub, kiosk]) {
      const saved = await runAt(owner, BUNDLE, 'backup now');
      expect(saved, `${owner.name} after ${node.name}`).toMatch(
        /datacenter:\w+ +saved and verified/,
      );
    }
  }
  await calls.stop();
  figure(
    `${calls.interrupted} of ${calls.made} calls were interrupted by a server of the hub, for at most ` +
      `${Math.round(calls.longestGapMs)} ms; ${written.length} writes`,
  );
  expect.soft(calls.wrong).toEqual([]);
  expect.soft(calls.longestGapMs).toBeLessThan(GAP_MS_MAX);

  for (const node of [...SERVERS, ...SITES]) {
    await until(`all acknowledged keys at ${node.name}`, READY_MS, async () => {
      const keys = new Set(await node.json<string[]>('GET /v1/kv/prices/?keys&stale'));
      return written.every((key) => keys.has(key));
    });
  }
  // The command fails unless all three servers are equal.
  await hub.run(BUNDLE, 'operator raft compare');
  const commit = /^Revision (\S+)/m.exec(await hosts.host('any').output('version'))?.[1];
  await expect
    .poll(readStatus, { timeout: READY_MS, interval: 3_000 })
    .toMatchObject({ critical: [], releases: Array(5).fill(`${MOBIUS_VERSION} (${commit})`) });
});
