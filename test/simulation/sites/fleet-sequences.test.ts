/**
 * Goal: after any sequence of files, with offline sites and interrupted runs, exactly the planned calls
 * work, a second run writes nothing, and all that was made by hand is still there.
 *
 * Each shop also has a port made by hand for every call, so that denied calls are really tried.
 */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { createSeededRandom, type SeededRandom } from '../../../src/world/simulated/random.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { FleetScene } from './fleet-scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const ROUNDS = 6;
const SITES = ['shop-1', 'shop-2'];
const SERVICES = ['db', 'mail'];
const CALLS = SERVICES.flatMap((service) => ['till', 'scale'].map((as) => ({ as, service }))).map(
  (call, index) => ({ ...call, port: 15_000 + index, probe: 16_000 + index }),
);
/** Allowed by hand. Only a suspension stops it. */
const OWN_CALL = { as: 'till', service: 'own', probe: 15_999 };

function nameOwnCall(site: string): string {
  return `${OWN_CALL.as}@${site} ${OWN_CALL.service}`;
}

/** A file, and what it means, worked out without the product. */
function drawFile(random: SeededRandom) {
  const some = <Item>(items: readonly Item[], chance: number) =>
    items.filter(() => random.chance(chance));
  // A site that never joins gives each pattern a match.
  const sites = ['shop-9', ...some(SITES, 0.85)];
  const suspended = some(sites, 0.2);
  const grants = some(CALLS, 0.6).map((call) => ({
    ...call,
    places: random.chance(0.6) ? ['shop-*'] : some(sites, 0.5),
  }));
  const ports = some(
    grants.filter(({ places }) => places[0] === 'shop-*'),
    0.8,
  );
  const service = SERVICES.flatMap((name) => {
    const allow = grants
      .filter((one) => one.service === name)
      .flatMap(({ as, places }) => places.map((place) => `${as}@${place}`));
    return allow.length > 0 || random.chance(0.5) ? [{ [name]: { allow } }] : [];
  });
  const reach = ports.map(({ as, service, port }) => ({ [`${service}.hub`]: { as, port } }));
  const keys = some(['prices/'], 0.6);
  const active = sites.filter((site) => !suspended.includes(site));
  return {
    text: JSON.stringify({
      hub: 'hub',
      group: { shops: { sites, suspended, keys, reach } },
      service,
    }),
    sites,
    ports: ports.map(({ port }) => port),
    replicas: keys.length > 0 ? active : [],
    allowed: [
      ...grants.flatMap(({ as, service, places }) =>
        active
          .filter((site) => places.includes(site) || places[0] === 'shop-*')
          .map((site) => `${as}@${site} ${service}`),
      ),
      ...SITES.filter((site) => !suspended.includes(site)).map(nameOwnCall),
    ],
  };
}

function selectJoined(calls: readonly string[]): readonly string[] {
  return calls.filter((call) => !call.includes('shop-9')).sort();
}

function nameCalls(calls: readonly { Caller: string; Service: string }[]): readonly string[] {
  return selectJoined(calls.map(({ Caller, Service }) => `${Caller} ${Service}`));
}

test.each(seeds([1], [2, 3, 4, 5]))('seed %i', { timeout: 600_000 }, async (seed) => {
  const random = createSeededRandom(seed);
  const fleet = await FleetScene.start(seed, SERVICES);
  const { scene, hub } = fleet;
  const shops = new Map<string, InvitedHost>();
  for (const name of SITES) {
    const shop = await fleet.openShop(name);
    shops.set(name, shop);
    for (const { as, service, probe } of [...CALLS, OWN_CALL]) {
      await scene.own(shop, 'PUT', `/v1/agent/reach/${probe}`, {
        As: as,
        Service: service,
        Datacenter: 'hub',
      });
    }
  }
  await fleet.succeed('expose -allow=till@shop-1,till@shop-2 own 5432');
  await fleet.succeed('kv share prices/ depot-*');
  const tryCalls = async () => {
    const working: string[] = [];
    for (const [site, shop] of shops) {
      await scene.untilOnline(site);
      await scene.simulation.run(10 * SECOND_MS);
      for (const { as, service, probe } of [...CALLS, OWN_CALL]) {
        if (await scene.call(shop, probe)) working.push(`${as}@${site} ${service}`);
      }
    }
    return working.sort();
  };

  let working: readonly string[] = SITES.map(nameOwnCall);
  for (let round = 0; round < ROUNDS; round += 1) {
    for (let runs = 0; runs < 2 && random.chance(0.5); runs += 1) {
      const abandoned = drawFile(random);
      let writesLeft = Math.floor(random.between(1, 7));
      const { text } = await fleet.attempt(abandoned.text, '-yes', async () => {
        if (writesLeft-- <= 0) throw new Error('interrupted');
      });
      expect(text).not.toContain('by hand');
      const possible = [...working, ...abandoned.allowed];
      working = await tryCalls();
      expect(working.filter((call) => !possible.includes(call))).toEqual([]);
    }
    const file = drawFile(random);
    const offline = [...shops.values()].filter(() => random.chance(0.2));
    for (const shop of offline) shop.crash();
    const { exit, stdout, text } = await fleet.attempt(file.text, '-yes -json');
    expect(exit, text).toBe(0);
    for (const shop of offline) await shop.start();

    const before = working;
    const { Gains, Losses } = JSON.parse(stdout);
    working = await tryCalls();
    expect(working, file.text).toEqual(selectJoined(file.allowed));
    expect(nameCalls(Gains)).toEqual(working.filter((call) => !before.includes(call)));
    expect(nameCalls(Losses)).toEqual(before.filter((call) => !working.includes(call)));
    for (const [site, shop] of shops) {
      if (file.sites.includes(site))
        await fleet.awaitPorts(shop, [...file.ports, 15_999, ...CALLS.map(({ probe }) => probe)]);
    }
    const { Shared } = await scene.json(hub, 'GET', '/v1/operator/kv-shares');
    expect(Shared.at(-1)).toMatchObject({
      Prefix: 'prices/',
      To: ['depot-*', ...file.replicas].sort(),
    });
    const again = await fleet.attempt(file.text, '-yes', async (path) =>
      expect.fail(`it writes ${path}`),
    );
    expect(again.exit, again.text).toBe(0);
  }
});
