/**
 * Goal: a shop whose data do not change sends its hub no backup, and yet the hub always has an intact
 * copy of the present data. The seed orders the writes and the mishaps, and chooses the server that
 * suffers them. An interval of 30 s stands for the hour.
 */

import { expect, test } from 'vitest';
import { DAY_MS, MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { seeds } from '../../support/seeds.ts';
import {
  useRepeatableSignatures,
  useSynchronousAge,
  useSynchronousZlib,
} from '../../support/world/repeatable.ts';
import type { Host } from '../everything/stage.ts';
import { LineMeter } from '../idle/line-meter.ts';
import { createShopScene, DATA } from './shop-scene.ts';

useRepeatableSignatures();
useSynchronousZlib();
useSynchronousAge();

const KEPT = `${DATA}/backups/kept/shop`;
const INTERVAL_MS = 30 * SECOND_MS;
/** Random bytes among the shop's keys, so that a backup on its line cannot be missed. */
const CATALOG_BYTES = 100_000;
const SETTLED_MS = 50 * SECOND_MS;

test.each(seeds([1]))(
  'only a change or a mishap causes a backup, seed %i',
  { timeout: 600_000 },
  async (seed) => {
    const { stage, settle, read, host, start, succeed, put, until } = createShopScene(seed);
    const [hub, second, shop] = [host('hub-1'), host('hub-2'), host('box')];
    const { random } = stage.simulation.host({ name: 'dice', addresses: [] }).world;
    const meter = new LineMeter(stage.simulation, [shop.name]);
    const pass = (ms: number) => stage.simulation.run(ms);
    const listBackups = async (at: Host, directory: string) =>
      (await at.files.below(directory)).filter((path) => /\.snap(\.age)?$/.test(path));
    const untilOnline = () =>
      until('the link', async () => (await succeed(hub, 'federation sites')).includes('online'));
    const newest = async () => (await listBackups(hub, KEPT)).at(-1) ?? '';
    const all = async () => [
      await listBackups(hub, KEPT),
      await listBackups(shop, `${DATA}/backups`),
    ];

    await start(hub, `-datacenter=hub -address=${hub.address} -wan-address=${hub.address}:8443`);
    const asServer = await succeed(hub, 'federation invite -server hub-2');
    await start(second, `-join=${asServer} -address=${second.address}`);
    const invitation = await succeed(hub, 'federation invite -untrusted shop');
    await start(shop, `-join=${invitation} -address=${shop.address}`, {
      backup: { interval: `${INTERVAL_MS}ms` },
    });
    await untilOnline();
    await succeed(hub, 'kv put prices/tea 1');
    const catalog = Buffer.from(stage.simulation.random.fork('catalog').bytes(CATALOG_BYTES));
    await put(hub, '/v1/kv/prices/catalog', { catalog: catalog.toString('base64') });
    await succeed(hub, 'kv share -yes prices/ shop');
    await succeed(shop, 'kv put old 1');
    await succeed(hub, 'backup to -datacenter=shop -recovery-key=/home/shop.key hub');
    await pass(2 * MINUTE_MS);

    // This is longer than the time after which the status calls a backup old.
    const before = await all();
    meter.reset();
    for (let minute = 0; minute < 7; minute += 1) {
      await succeed(hub, `kv put private ${minute}`);
      await pass(MINUTE_MS);
    }
    const bytesEachInterval = (meter.dailyBytes * INTERVAL_MS) / DAY_MS;
    expect(bytesEachInterval, meter.describe()).toBeLessThan(CATALOG_BYTES / 10);
    expect(await all()).toEqual(before);
    expect(await succeed(shop, 'status')).not.toMatch(/no recent backup|Backups of shop/);

    const mend = stage.cut([shop], [hub, second]);
    await pass(MINUTE_MS);
    mend();
    await untilOnline();
    await pass(2 * MINUTE_MS);
    expect(await all(), 'after a lost link').toEqual(before);

    const anyServer = () => (random.uint32() % 2 === 0 ? hub : second);
    const alter = async (change: (bytes: Buffer) => Buffer) => {
      const [at, path] = [anyServer(), await newest()];
      await settle(at.files.write(path, change(await read(at, path))));
    };
    const events = Object.entries({
      'a new key': () => succeed(shop, 'kv put till 1'),
      'a deleted key': () => succeed(shop, 'kv delete old'),
      'a shared key': () => succeed(hub, 'kv put prices/tea 2'),
      'a policy': () => put(shop, '/v1/acl/policy', { Name: 'clerk' }),
      'an intention': () => succeed(shop, 'intention create till printer'),
      'a service': () => succeed(shop, 'services register -name=printer'),
      'a flipped bit': () =>
        alter((bytes) => bytes.fill((bytes.at(-9) ?? 0) ^ 1, bytes.length - 9, bytes.length - 8)),
      'a copy cut short': () => alter((bytes) => bytes.subarray(0, -1)),
      'a lost directory': () =>
        settle(Promise.all([hub, second].map((at) => at.files.remove(KEPT)))),
    }).map((event) => ({ event, rank: random.uint32() }));
    for (const {
      event: [what, happen],
    } of events.sort((a, b) => a.rank - b.rank)) {
      const former = await newest();
      await happen();
      await pass(SETTLED_MS);
      expect((await newest()) > former, `a new copy after ${what}`).toBe(true);
      await succeed(
        hub,
        `backup verify -datacenter=shop -recovery-key=/home/shop.key hub@${hub.address}:8443`,
      );
    }
  },
);
