/**
 * Goal: a second host that runs as a spoke, from an image or from a backup, gets no traffic and is
 * named by the status, while the hosts that really are the spoke are admitted.
 */

import { expect, test } from 'vitest';
import { DAY_MS, MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { BackupDirectory } from '../../../src/federation/backups/directory.ts';
import { newestFirst } from '../../../src/federation/backups/names.ts';
import {
  ManagedNode,
  type NodeRecord,
  takeOverAt,
  writeNodeRecord,
} from '../../../src/federation/joining/node-folder.ts';
import type { FederationStatus } from '../../../src/model/federation/federation-status.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import type { Disk } from '../../../src/world/world.ts';
import { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { plainBackup, restoreInto } from '../../support/federation/restored.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LIMIT = { timeout: 600_000 };
const SPARE = '10.9.0.11';

async function copyFolder(from: Disk, to: Disk, path: string): Promise<void> {
  await to.makeDirectory(path);
  for (const name of await from.list(path)) {
    const bytes = await from.readFile(`${path}/${name}`).catch(() => undefined);
    if (bytes === undefined) await copyFolder(from, to, `${path}/${name}`);
    else await to.writeFileAtomic(`${path}/${name}`, bytes);
  }
  await to.syncDirectory('/');
}

async function federation(seed: number, spareNode = 'shop-1') {
  const simulation = createSimulation({ seed });
  const hub = new InvitedHost(simulation, 'hub-1', '10.1.0.11', 'gateway');
  const shop = new InvitedHost(simulation, 'shop-1', '10.2.0.11', 'dials out');
  const spare = new InvitedHost(simulation, spareNode, SPARE, 'dials out', 'spare');
  shop.settings.set('backup.enabled', true);
  simulation.network.partition('shop-1', 'spare');
  const token = await hub.found('hub', DAY_MS);
  await shop.join(await hub.invite(token, 'name=shop'));
  const status = async (at: InvitedHost): Promise<FederationStatus> =>
    JSON.parse((await at.ask(token, 'GET', '/v1/federation/status')).text);
  const isWhole = () =>
    hub.until(token, '/v1/federation/status', (text) => JSON.parse(text).Healthy);
  const change = (at: InvitedHost, changes: Partial<NodeRecord>) =>
    simulation.settle(
      ManagedNode.open(at.files).then((node) => node && writeNodeRecord(at.files, node, changes)),
    );
  /** What the hub reads in shop, eight times in four seconds; '' for a failure. */
  const answers = async (): Promise<readonly string[]> => {
    const all = new Set<string>();
    for (let round = 0; round < 8; round += 1) {
      const { status, text } = await hub.ask(token, 'GET', '/v1/kv/who?raw&dc=shop');
      all.add(status === 200 ? text : '');
      await simulation.run(500);
    }
    return [...all];
  };
  await isWhole();
  await shop.ask(token, 'PUT', '/v1/kv/who', 'original');
  return {
    ...{ simulation, hub, shop, spare, token, status, isWhole, change, answers },
    copyWarnings: async (at = hub) =>
      (await status(at)).Warnings.flatMap(({ Fault }) =>
        Fault?.ID === 'server.cloned' ? Fault : [],
      ),
    image: async () => {
      await simulation.settle(copyFolder(shop.host.world.disk, spare.host.world.disk, '/data'));
      await change(spare, { address: SPARE });
    },
    /** With `-force`, on a host without network. */
    restore: async () => {
      const { disk } = shop.host.world;
      await simulation.run(2 * MINUTE_MS);
      const listed = await simulation.settle(new BackupDirectory(disk, '/data/backups').list());
      const archive = disk.readFile(`/data/backups/${newestFirst(listed)[0]?.Name}`);
      const chunks = (async function* () {
        yield await archive;
      })();
      const place = {
        datacenter: 'shop',
        node: spareNode,
        address: SPARE,
        wanAddress: '',
        dialsOut: true,
      };
      const federation = {
        place,
        invitation: undefined,
        listenAt: async () => [],
        silence: 'force',
      } as const;
      const { world } = spare.host;
      simulation.network.isolate('spare');
      const order = { source: 'backup', address: SPARE, federation };
      const restored = restoreInto(world, plainBackup(chunks), order);
      await simulation.settle(restored, 5 * MINUTE_MS);
      await spare.start();
      await spare.ask(token, 'PUT', '/v1/kv/who', 'restored');
    },
    reconnect: () => {
      simulation.network.heal();
      simulation.network.partition('shop-1', 'spare');
    },
  };
}

test.each(seeds([1]))('an image that is started twice, seed %i', LIMIT, async (seed) => {
  const { simulation, hub, shop, spare, token, answers, copyWarnings, ...lab } =
    await federation(seed);
  await lab.image();
  await spare.start();
  await spare.ask(token, 'PUT', '/v1/kv/who', 'copy');
  expect(await answers()).toEqual(['original']);
  await simulation.run(15 * SECOND_MS);
  const named = /^Two hosts run as shop: shop-1 at 10\.2\.0\.11 .*, and shop-1 at 10\.9\.0\.11 /;
  for (const at of [hub, shop]) {
    expect(await copyWarnings(at)).toMatchObject([{ Cause: expect.stringMatching(named) }]);
  }
  expect((await lab.status(spare)).Summary).toContain('this host is taken for a second copy');
  const state = await hub.ask(token, 'GET', '/v1/internal/federation-state/shop');
  expect(state.text).not.toContain(SPARE);

  // The copy is alone for a while, and both it and the hub lose their memory meanwhile.
  for (const one of [shop, spare, hub]) one.crash();
  await hub.start();
  await spare.start();
  await simulation.run(MINUTE_MS);
  expect(await answers()).toEqual(['']);
  expect((await copyWarnings())[0]?.Cause).toContain('one that has no tunnel now');
  await shop.start();
  await lab.isWhole();
  expect(await answers()).toEqual(['original']);

  // The remedy, for a copy that is to stay. It does not help while the original runs.
  expect((await copyWarnings())[0]?.Remedy).toContain('mobius start -take-over');
  const takeOver = async (): Promise<void> => {
    spare.crash();
    await lab.change(spare, takeOverAt(spare.host.world.clock.now()));
    await spare.start();
  };
  await simulation.run(20 * SECOND_MS);
  await takeOver();
  await simulation.run(15 * SECOND_MS);
  expect(await answers()).toEqual(['original']);
  shop.crash();
  await takeOver();
  await hub.until(token, '/v1/kv/who?raw&dc=shop', (text) => text === 'copy');
  await simulation.run(20 * SECOND_MS);
  expect(await copyWarnings()).toEqual([]);
});

test.each(seeds([1]))(
  'a copy that dials while the original is off, seed %i',
  LIMIT,
  async (seed) => {
    const { simulation, shop, spare, copyWarnings, ...lab } = await federation(seed);
    // The image is as new as the original, so it looks like a restart.
    shop.crash();
    await lab.image();
    await spare.start();
    await simulation.run(30 * SECOND_MS);
    await shop.start();
    await simulation.run(30 * SECOND_MS);
    // The hub cannot know better, so it must not simply tell the operator to delete the original.
    expect(await copyWarnings()).toMatchObject([
      {
        Cause: expect.stringMatching(/, and shop-1 at 10\.2\.0\.11 .* is taken for a copy/),
        Remedy: expect.stringMatching(/^Check which host is the copy/),
      },
    ]);
    expect((await copyWarnings())[0]?.Remedy).not.toContain('delete');
    expect((await lab.status(shop)).Summary).toContain('If it is the original');
  },
);

test.each(seeds([1]))(
  'an old image dials while the original is off, seed %i',
  LIMIT,
  async (seed) => {
    const { simulation, hub, shop, spare, token, answers, ...lab } = await federation(seed);
    await lab.image();
    await shop.ask(token, 'PUT', '/v1/kv/who', 'later');
    await simulation.run(11 * SECOND_MS);
    shop.crash();
    await simulation.run(10 * SECOND_MS);
    await spare.start();
    await simulation.run(10 * SECOND_MS);
    expect((await hub.ask(token, 'PUT', '/v1/kv/who?dc=shop', 'lost')).status).toBe(500);
    for (const at of [hub, spare]) {
      const kinds = (await lab.status(at)).Warnings.map(({ Fault }) => Fault?.ID);
      expect(kinds).toContain('lineage.went-back');
      expect(kinds).not.toContain('server.cloned');
    }
    await shop.start();
    await lab.isWhole();
    expect(await answers()).toEqual(['later']);
    expect((await lab.copyWarnings())[0]?.Cause).toContain(`, and shop-1 at ${SPARE} `);

    // The operator prefers the image. That lasts through its restart, and the original stays out.
    for (const one of [shop, spare]) one.crash();
    await lab.change(spare, takeOverAt(spare.host.world.clock.now()));
    for (let start = 0; start < 2; start += 1) {
      await spare.start();
      await hub.until(token, '/v1/kv/who?raw&dc=shop', (text) => text === 'original');
      spare.crash();
    }
    await shop.start();
    await simulation.run(20 * SECOND_MS);
    expect(await answers()).toEqual(['']);
  },
);

test.each(seeds([1]))('a copy that dials a restarted hub first, seed %i', LIMIT, async (seed) => {
  const { simulation, hub, spare, token, answers, ...lab } = await federation(seed);
  await lab.image();
  hub.crash();
  await spare.start();
  await spare.ask(token, 'PUT', '/v1/kv/who', 'copy');
  simulation.network.partition('shop-1', 'hub-1');
  await hub.start();
  await simulation.run(5 * SECOND_MS);
  lab.reconnect();
  await simulation.run(20 * SECOND_MS);
  await lab.isWhole();
  expect(await answers()).toEqual(['original']);
  expect(await lab.copyWarnings()).toHaveLength(1);
});

test.each(['shop-1', 'shop-9'])(
  'a trial restore as %s gets its network back',
  LIMIT,
  async (node) => {
    const { simulation, hub, shop, spare, answers, copyWarnings, ...lab } = await federation(
      1,
      node,
    );
    await lab.restore();
    lab.reconnect();
    for (let round = 0; round < 5; round += 1) expect(await answers()).toEqual(['original']);
    expect((await copyWarnings())[0]?.Cause).toMatch(`, and ${node} at ${SPARE} `);

    for (const one of [shop, hub]) one.crash();
    await hub.start();
    await simulation.run(MINUTE_MS);
    await shop.start();
    await lab.isWhole();
    expect(await answers()).toEqual(['original']);

    spare.crash();
    await simulation.run(20 * SECOND_MS);
    expect(await copyWarnings()).toEqual([]);
  },
);

test.each(['shop-1', 'shop-9'])(
  'a trial restore as %s reaches a restarted hub first',
  LIMIT,
  async (node) => {
    const { simulation, hub, token, answers, ...lab } = await federation(1, node);
    await lab.restore();
    hub.crash();
    lab.reconnect();
    simulation.network.partition('shop-1', 'hub-1');
    await hub.start();
    await simulation.run(7 * SECOND_MS);
    lab.reconnect();
    await simulation.run(MINUTE_MS);
    expect(await answers()).toEqual(['original']);
    expect(await lab.copyWarnings()).toHaveLength(1);
    // It has been in the pool for a moment, and the status advises to remove it.
    if (!(await lab.status(hub)).Healthy) {
      await hub.ask(token, 'PUT', `/v1/agent/force-leave/${node}.shop?wan&prune`);
      await simulation.run(MINUTE_MS);
    }
    expect((await lab.status(hub)).Findings).toEqual([]);
  },
);

test('a forced restore of a spoke that is lost is admitted, and can grow', LIMIT, async () => {
  const { simulation, hub, shop, token, answers, ...lab } = await federation(1, 'shop-9');
  await lab.restore();
  shop.crash();
  await simulation.run(10 * SECOND_MS);
  lab.reconnect();
  await hub.until(token, '/v1/kv/who?raw&dc=shop', (text) => text === 'restored');
  const second = new InvitedHost(simulation, 'shop-2', '10.9.0.12', 'dials out');
  await second.join(await hub.invite(token, 'name=shop-2&kind=server&dc=shop'));
  await simulation.run(20 * SECOND_MS);
  expect(await answers()).toEqual(['restored']);
  await hub.until(token, '/v1/internal/barred', (text) => JSON.parse(text).Expelled?.length === 1);
  expect(await lab.copyWarnings()).toEqual([]);
  expect(JSON.stringify(hub.log.lines)).not.toContain('tunnel refused');

  // Its two servers greet a restarted hub before they have a leader.
  for (const one of [hub, lab.spare, second]) one.crash();
  await hub.start();
  await simulation.settle(Promise.all([lab.spare.begin(), second.begin()]), 2 * MINUTE_MS);
  await hub.until(token, '/v1/kv/who?raw&dc=shop', (text) => text === 'restored');
  await simulation.run(20 * SECOND_MS);
  expect(JSON.stringify(hub.log.lines)).not.toContain('second copy');
});

test('a spoke with two gateways returns at once from a power failure', LIMIT, async () => {
  const { simulation, hub, shop, token, answers, ...lab } = await federation(1);
  const second = new InvitedHost(simulation, 'shop-2', '10.2.0.12', 'dials out');
  await second.join(await hub.invite(token, 'name=shop-2&kind=server&dc=shop'));
  await lab.isWhole();
  // The hub still has the tunnel of the process that has died.
  shop.crash();
  await shop.start();
  await simulation.run(20 * SECOND_MS);
  await lab.isWhole();
  expect(await answers()).toEqual(['original']);
  expect(await lab.copyWarnings()).toEqual([]);
  expect(JSON.stringify(hub.log.lines)).not.toContain('second copy');
});
