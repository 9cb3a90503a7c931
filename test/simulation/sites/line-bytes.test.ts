/**
 * Goal: the bytes on the line of a site and of a spoke count for what has caused them, at both ends, and what
 * is not known is never shown as zero. `npm run bench -- idle-places` holds the counts against real interfaces.
 */

import { expect, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { SETTLING_MS } from '../../../src/federation/paths/resting.ts';
import type { PlaceLine } from '../../../src/model/federation/line.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import {
  useRepeatableSignatures,
  useSynchronousAge,
  useSynchronousZlib,
} from '../../support/world/repeatable.ts';
import { PATH, SiteScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();
useSynchronousAge();

const LONG = { timeout: 900_000 };
/** In the simulator, a server pings its gateway once a minute. */
const REPORTED_MS = MINUTE_MS + 5 * SECOND_MS;
const BYTES = 400_000;
const USES = ['Calls', 'Backups', 'Upkeep'] as const;

async function lineOf(scene: SiteScene, name: string, at = scene.hub, token = scene.token) {
  const all = await scene.json<PlaceLine[]>(at, 'GET', `${PATH}/lines`, undefined, token);
  return all.find(({ Name }) => Name === name) ?? expect.fail(`${at.name} has no line of ${name}`);
}

async function addSpoke(scene: SiteScene, host: InvitedHost): Promise<void> {
  await scene.add(host, 'kind=datacenter&name=shop');
  await scene.eventually(() => scene.json(scene.hub, 'GET', '/v1/catalog/nodes?dc=shop'));
}

test.each(['site', 'spoke'])('the bytes of a %s count for their cause', LONG, async (Kind) => {
  const scene = await SiteScene.of(1, { 'backup.enabled': true, 'backup.keeper_max_mb': 100 });
  const { hub, simulation } = scene;
  const shop = scene.host('shop-1', 'dials out');
  shop.settings.set('backup.enabled', true);
  await (Kind === 'site' ? scene.site('shop', shop) : addSpoke(scene, shop));
  const token = Kind === 'site' ? await scene.tokenOf(shop) : scene.token;
  const listening = hub.host.world.network.listenTcp({ address: '127.0.0.1', port: 80 }, (one) => {
    one.listen({ data: () => {}, end: () => one.end() });
    one.write(Buffer.from(`${'x'.repeat(BYTES)}\n`));
  });
  await simulation.settle(listening);
  const Allow = [Kind === 'site' ? 'till@shop' : 'till'];
  await scene.json(hub, 'PUT', '/v1/agent/expose/files', { Port: 80, Allow });
  const port = { As: 'till', Service: 'files', Datacenter: 'hub' };
  await scene.json(shop, 'PUT', '/v1/agent/reach/1080', port, token);
  const download = async () => expect(await scene.call(shop, 1080)).toHaveLength(BYTES);
  await scene.eventually(download);
  // Until it rests, a spoke's line has more upkeep than it will have during the measurements.
  if (Kind === 'spoke') await simulation.run(2 * SETTLING_MS);

  const read = async () => {
    await simulation.run(REPORTED_MS);
    return [await lineOf(scene, 'shop'), await lineOf(scene, 'shop', shop, token)];
  };
  /** For each end, how much each use grows during `job`, in units of `BYTES`. */
  const measure = async (job: () => Promise<unknown>) => {
    const before = await read();
    await job();
    return (await read()).map((line, at) => {
      expect(line).toMatchObject({ Kind, Gaps: [] });
      const growth = (use: (typeof USES)[number]) =>
        (line.Counted?.[use] ?? Number.NaN) - (before[at]?.Counted?.[use] ?? Number.NaN);
      return USES.map((use) => growth(use) / BYTES);
    });
  };
  const idle = await measure(async () => {});
  /** `use` grows by `BYTES` and their headers, and each other as it does while idle. */
  const expectOnly = (found: number[][], use: (typeof USES)[number]): void => {
    for (const [end, growths] of found.entries())
      for (const [at, growth] of growths.entries()) {
        const beyondIdle = growth - (idle[end]?.[at] ?? 0);
        const off = Math.abs(beyondIdle - (USES[at] === use ? 1.08 : 0));
        expect(off, `${USES[at]} at end ${end} during ${use}: ${beyondIdle}`).toBeLessThan(0.07);
      }
  };
  for (const [calls, backups, upkeep] of idle) {
    expect([calls, backups]).toEqual([0, 0]);
    expect(upkeep).toBeGreaterThan(0);
  }
  expectOnly(await measure(download), 'Calls');
  const value = Buffer.from(simulation.random.fork('value').bytes(BYTES));
  const write = () => hub.request(scene.token, 'PUT', '/v1/kv/stock?dc=shop', value);
  expectOnly(await measure(() => simulation.settle(write())), 'Upkeep');
  const [atHub = [], atShop = []] = await measure(async () => {
    const { exit, text } = await scene.run(shop, 'backup to -recovery-key=/shop.key hub', token);
    expect(exit, text).toBe(0);
  });
  expect(atHub[1]).toBeGreaterThan(1.05);
  // A spoke's server sends it on a connection that is older than the tunnel.
  expect(atHub[2]).toBeGreaterThan(0);
  expect(atHub[2]).toBeLessThan((idle[0]?.[2] ?? 0) + 0.1);
  expect(atShop[1]).toBeCloseTo(atHub[1] ?? 0, 1);
  expect([atHub[0], atShop[0]]).toEqual([0, 0]);

  const { text } = await scene.run(hub, 'federation sites');
  expect(text).toMatch(new RegExp(`^shop +${Kind} +([\\d.]+ [kM]B +){4}20\\S+Z$`, 'm'));
  const scrape = await hub.ask(scene.token, 'GET', '/v1/federation/metrics');
  expect(scrape.text).toMatch(/^consul_line_bytes\{dc="hub".*to="shop",use="calls".*\} \d{6}/m);
  expect(scrape.text).toMatch(/^consul_line_backup_bytes\{dc="hub".*to="shop"\} \d{6}/m);

  // The hub needs no answer of the place for this.
  const { Counted } = await lineOf(scene, 'shop');
  shop.kill();
  await simulation.run(3 * MINUTE_MS);
  expect(await lineOf(scene, 'shop')).toMatchObject({
    Counted: { Calls: Counted?.Calls, Backups: Counted?.Backups },
    Gaps: [],
  });
});

test('counts outlast an election, and a missing server is named', LONG, async () => {
  const scene = await SiteScene.of(2);
  const { hub, simulation } = scene;
  const others = [scene.host('hub-2', 'gateway'), scene.host('hub-3', 'gateway')] as const;
  for (const host of others) await scene.add(host, `kind=server&name=${host.name}`);
  await scene.site('shop');
  await scene.json(hub, 'PUT', '/v1/kv/stock?dc=shop', 'x'.repeat(BYTES));
  await simulation.run(3 * MINUTE_MS);
  const before = await lineOf(scene, 'shop');
  expect(before.Counted?.Upkeep).toBeGreaterThan(BYTES);
  await scene.json(hub, 'POST', '/v1/operator/raft/transfer-leader');
  await simulation.run(REPORTED_MS);
  const after = await lineOf(scene, 'shop', others[0]);
  expect(after.Counted?.Upkeep).toBeGreaterThan(before.Counted?.Upkeep ?? Number.NaN);
  expect(after.Gaps).toEqual([]);

  others[1].kill();
  await simulation.run(REPORTED_MS);
  const { text } = await scene.run(hub, 'federation sites');
  expect(text).toMatch(/^shop +site .* at least [\d.]+ kB/m);
  expect(text).toMatch(/^The counts of .*hub-3 are missing: /m);
  await others[1].start();
  await simulation.run(REPORTED_MS);
  expect((await lineOf(scene, 'shop')).Gaps).toEqual([
    expect.stringMatching(/^The server on hub-3 has counted only since its start at 20\S+Z\.$/),
  ]);
});

test('the line of a site is unknown while its hub does not answer', LONG, async () => {
  const scene = await SiteScene.of(3);
  const west = await scene.add(scene.host('west-1', 'gateway'), 'kind=datacenter&name=west');
  await scene.site('shop');
  await scene.eventually(async () =>
    expect((await lineOf(scene, 'shop', west)).Counted?.Upkeep).toBeGreaterThan(0),
  );
  scene.hub.kill();
  await scene.simulation.run(REPORTED_MS);
  const { text } = await scene.run(west, 'federation sites');
  expect(text).toMatch(/^shop +site +(unknown +){4}-$/m);
  expect(text).toContain('The counts of hub are missing: ');
  const [{ Line }] = JSON.parse((await scene.run(west, 'federation sites -json')).text);
  expect(Line).toEqual({ Counted: null, Gaps: [expect.any(String)] });
});
