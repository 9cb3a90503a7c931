// A federation of the last release is upgraded host by host under calls: a hub of three servers, two spokes
// and two untrusted sites, which follow a fleet's file. Places of a release that is too old are critical until they
// are upgraded too.

import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { MOBIUS_VERSION } from '../../../src/base/version.ts';
import { earlierMobiusPeer, LAST_RELEASE, RELEASE_1_0_0 } from '../earlier-builds.ts';
import { pathOr } from '../peers/find.ts';
import { BUNDLE, figure, pause, until } from '../program.ts';
import { Hosts, READY_MS, untilReaches } from '../started-nodes.ts';
import { answerAt, ReleaseNode } from './release-node.ts';
import { SteadyCalls } from './steady-calls.ts';

const [STOCK_PORT, FLEET_PORT, REACH_PORT] = [15_462, 15_463, 15_464];
/** What the second promise allows for the loss of a host. */
const GAP_MS_MAX = 60_000;

const FLEET = `
hub = "hub"
group "shops" {
  sites = ["kiosk", "depot"]
  keys  = ["offers/"]
  reach "ledger.hub" { as = "till", port = ${FLEET_PORT} }
}
service "ledger" { allow = ["till@kiosk", "till@depot"] }
`;

const UPGRADES = [
  { what: 'the hub first', order: ['third', 'second', 'hub', 'shop', 'kiosk', 'plant', 'depot'] },
  { what: 'the sites first', order: ['kiosk', 'depot', 'shop', 'plant', 'third', 'second', 'hub'] },
] as const;

/** A local port that leads from one host to a service of another. */
interface Route {
  readonly from: ReleaseNode;
  readonly to: ReleaseNode;
  readonly port: number;
  /** The arguments of `reach`; none for a port that the fleet's file opens. */
  readonly words?: string;
}

function newFederation() {
  const hosts = new Hosts();
  onTestFinished(() => hosts.close());
  const nodes = {
    hub: new ReleaseNode(hosts, 'hub-1', 1),
    second: new ReleaseNode(hosts, 'hub-2', 2),
    third: new ReleaseNode(hosts, 'hub-3', 3),
    shop: new ReleaseNode(hosts, 'shop-1', 4),
    plant: new ReleaseNode(hosts, 'plant-1', 5),
    kiosk: new ReleaseNode(hosts, 'kiosk-1', 6),
    depot: new ReleaseNode(hosts, 'depot-1', 7),
  };
  const { hub, second, third, shop, plant, kiosk, depot } = nodes;
  const sites = [kiosk, depot];
  const byHand = [
    { from: shop, to: plant, words: '-as=till parts.plant' },
    { from: plant, to: second, words: '-as=till stock.hub' },
    { from: kiosk, to: second, words: '-as=till stock.hub' },
    { from: third, to: depot, words: '-as=office printer.depot' },
  ].map((route, at) => ({ ...route, port: REACH_PORT + at }));
  const byFile = sites.map((from) => ({ from, to: third, port: FLEET_PORT }));
  const routes: readonly Route[] = [...byHand, ...byFile];
  const port = REACH_PORT + byHand.length;
  const denied: Route = { from: kiosk, to: second, words: '-as=stranger stock.hub', port };
  return { ...nodes, hosts, servers: [hub, second, third], sites, routes, denied };
}
type Federation = ReturnType<typeof newFederation>;

/** All hosts share 127.0.0.1, so each site opens the ports of the fleet at its own address. */
const isReached = async ({ from, port, words }: Route): Promise<boolean> =>
  (await answerAt(port, words === undefined ? from.address : undefined)) === 'pears';
const nameOf = ({ from, words }: Route): string =>
  `the call of ${from.name} ${words ?? "by the fleet's port"}`;
const runAt = (node: ReleaseNode, program: string, command: string, rest = '') =>
  node.run(program, command, `-token=${node.token} ${rest}`);

async function federate(federation: Federation, earlier: string): Promise<void> {
  const { hub, second, third, shop, plant, kiosk, depot, servers, sites } = federation;
  await hub.start(earlier, `-datacenter=hub ${hub.gateway}`);
  for (const node of [...servers, shop, plant]) node.token = hub.host.managementToken();
  for (const site of sites)
    site.configure({ follow: { shops: { address: site.address, ports: '15000-15999' } } });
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
  for (const site of sites) site.token = site.host.managementToken();
  await untilLinked(federation);

  await runAt(plant, earlier, 'expose', `-allow=till parts ${STOCK_PORT}`);
  await runAt(second, earlier, 'expose', `-allow=till -allow=till@kiosk stock ${STOCK_PORT}`);
  await runAt(depot, earlier, 'expose', `-allow=office@hub printer ${STOCK_PORT}`);
  for (const { from, words, port } of [...federation.routes, federation.denied])
    if (words !== undefined) await runAt(from, earlier, 'reach', `${words} ${port}`);
  await hub.call('PUT /v1/kv/prices/first', '1');
  await hub.run(earlier, 'kv share', 'prices/ kiosk depot');
  await runAt(shop, earlier, 'backup to', 'hub');
  await hub.run(earlier, 'backup to', 'plant');
  await hub.run(earlier, 'backup to', '-datacenter=kiosk -recovery-key=kiosk.key hub');
  await runAt(third, earlier, 'expose', `ledger ${STOCK_PORT}`);
  writeFileSync(join(hub.host.folder, 'fleet.hcl'), FLEET);
  await hub.run(earlier, 'apply', '-yes fleet.hcl');
}

async function untilLinked({ hub, second, shop, plant }: Federation): Promise<void> {
  await until('three healthy voters', READY_MS, async () => {
    await pause(300);
    return second.answers('GET /v1/operator/autopilot/health', /"FailureTolerance": ?1/);
  });
  for (const dc of ['shop', 'plant', 'kiosk', 'depot'])
    await untilReaches(hub.address, dc, hub.token);
  for (const spoke of [shop, plant]) await untilReaches(spoke.address, 'hub', hub.token);
}

async function untilWhole(federation: Federation): Promise<void> {
  await untilLinked(federation);
  for (const route of federation.routes)
    await until(nameOf(route), READY_MS, () => isReached(route));
  for (const site of federation.sites)
    await until('the shared key', READY_MS, () => site.answers('GET /v1/kv/prices/first'));
}

/** `written` gets each key whose write was acknowledged. */
function beginCalls(federation: Federation, written: string[]): SteadyCalls {
  const { shop, plant, servers, sites, routes, denied } = federation;
  return new SteadyCalls([
    ...routes.map((route) => ({
      ...{ what: nameOf(route), needs: [route.from, route.to], passes: servers },
      works: () => isReached(route),
    })),
    ...sites.map((site) => ({
      ...{ what: `a read at ${site.name}`, needs: [site] },
      works: () => site.answers('GET /v1/kv/prices/first'),
    })),
    ...[shop, plant].map((spoke) => ({
      ...{ what: `a write of ${spoke.name}`, needs: [spoke], passes: servers },
      works: async (round: number) => {
        const key = `prices/${spoke.name}/${round}`;
        const isWritten = await spoke.answers(`PUT /v1/kv/${key}?dc=hub`, /true/);
        if (isWritten) written.push(key);
        return isWritten;
      },
    })),
    { what: 'the refusal of a call', needs: [], works: async () => !(await isReached(denied)) },
  ]);
}

/** The critical problems that the hub reports, and the release of each datacenter that is online. */
async function readStatus(hub: ReleaseNode) {
  // Places with one server get warnings, with which the command fails.
  const text = await hub.run(BUNDLE, 'status', '-all').catch(String);
  const rows = text.match(/^\S+(?: \(primary\)| \(site of hub\))? +online .*/gm) ?? [];
  const column = /^Name .*/m.exec(text)?.[0].indexOf('Release');
  return {
    critical: text.match(/^Critical: .*/gm) ?? [],
    releases: rows.map((row) => row.slice(column).split('  ')[0]),
    text,
  };
}

/** The upgraded hub takes the earlier release's record of the file for its own, and its sites still follow it. */
async function expectFleetKept({ hub, sites }: Federation): Promise<void> {
  expect(await hub.run(BUNDLE, 'apply', '-yes fleet.hcl')).toContain(
    'The hub is as the file says.',
  );
  await hub.call('PUT /v1/kv/offers/today', 'pears');
  for (const site of sites)
    await until("the fleet's key", READY_MS, () => site.answers('GET /v1/kv/offers/today'));
}

async function startFederation(earlier: string): Promise<Federation> {
  const stock = createServer((_, answer) => answer.end('pears')).listen(STOCK_PORT, '127.0.0.1');
  onTestFinished(() => void stock.close());
  const federation = newFederation();
  await federate(federation, earlier);
  await untilWhole(federation);
  return federation;
}

test('places that are too old are critical, until each is restarted with this release', async ({
  skip,
}) => {
  const earlier = pathOr('places of 1.0.0', earlierMobiusPeer(RELEASE_1_0_0)) ?? skip();
  const federation = await startFederation(earlier);
  const { hub, second, third, shop, plant, kiosk, depot } = federation;
  const expectCritical = (at: ReleaseNode, ...causes: readonly RegExp[]) =>
    expect
      .poll(async () => [...(await readStatus(at)).critical].sort(), {
        timeout: 2 * READY_MS,
        interval: 3_000,
      })
      .toEqual(causes.map((cause) => expect.stringMatching(cause)));
  await kiosk.start(BUNDLE);
  await expectCritical(kiosk, /The hub hub answers no report/);
  for (const node of [third, second, hub]) {
    await node.start(BUNDLE);
    await untilLinked(federation);
  }
  await expectCritical(
    hub,
    /In plant, .* too old/,
    /In shop, .* too old/,
    /The site depot .* too old/,
  );
  for (const node of [shop, plant, depot]) await node.start(BUNDLE);
  await untilWhole(federation);
  for (const node of [hub, kiosk]) await expectCritical(node);
  await expectFleetKept(federation);
});

test.for(UPGRADES)('the upgrade with $what', async ({ what, order }, { skip }) => {
  const earlier = pathOr(`the upgrade with ${what}`, earlierMobiusPeer(LAST_RELEASE)) ?? skip();
  const federation = await startFederation(earlier);
  const { hosts, hub, shop, kiosk, servers, sites } = federation;

  const written: string[] = [];
  const calls = beginCalls(federation, written);
  onTestFinished(() => calls.stop());
  for (const node of order.map((name) => federation[name])) {
    await calls.without(node, async () => {
      await node.start(BUNDLE);
      await untilWhole(federation);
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

  for (const node of [...servers, ...sites]) {
    await until(`all acknowledged keys at ${node.name}`, READY_MS, async () => {
      const keys = new Set(await node.json<string[]>('GET /v1/kv/prices/?keys&stale'));
      return written.every((key) => keys.has(key));
    });
  }
  await expectFleetKept(federation);
  // The command fails unless all three servers are equal.
  await hub.run(BUNDLE, 'operator raft compare');
  const revision = /^Revision (\S+)/m.exec(await hosts.host('any').output('version'))?.[1];
  await expect
    .poll(() => readStatus(hub), { timeout: READY_MS, interval: 3_000 })
    .toMatchObject({ critical: [], releases: Array(5).fill(`${MOBIUS_VERSION} (${revision})`) });
});
