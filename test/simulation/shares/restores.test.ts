/** Goal: a restore of a source gives no replica keys that it must not have, and takes none from it. */

import { expect, test } from 'vitest';
import { DAY_MS } from '../../../src/base/time.ts';
import type { RestorePlan } from '../../../src/model/federation/restore-plan.ts';
import type { KeySharing } from '../../../src/model/kv/key-share.ts';
import { forgetUnfinished } from '../../../src/server/restoring/succession.ts';
import { sharesIn } from '../../../src/server/shares/records.ts';
import type { RaftApply } from '../../../src/state/fsm/raft-apply.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { PREFIX, sharedPrefix } from '../../support/federation/shared-prefix.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { datacenters, keysAt, SHARES, untilAccepted, untilState } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LIMIT = { timeout: 600_000 };

test('a restore neither resumes a share nor ends one', LIMIT, async () => {
  const simulation = createSimulation({ seed: 1 });
  const hub = new InvitedHost(simulation, 'hub-1', '10.1.0.11', 'gateway');
  const shop = new InvitedHost(simulation, 'shop-1', '10.2.0.11', 'dials out');
  hub.settings.set('backup.enabled', true);
  const token = await hub.found('hub', DAY_MS);
  const ok = async (method: 'GET' | 'PUT' | 'DELETE', path: string, body?: string | Buffer) => {
    const { status, text } = await hub.ask(token, method, path, body);
    expect(status, text).toBe(200);
    return text;
  };
  await shop.join(await hub.invite(token, 'name=shop'));
  await hub.until(token, '/v1/catalog/nodes?dc=shop');
  for (const key of ['margins/milk', 'prices/milk']) await ok('PUT', `/v1/kv/${key}`, '1');
  /** Changes the shares, and resolves with the backup that follows. */
  const backupAfter = async (method: 'PUT' | 'DELETE', query: string): Promise<Buffer> => {
    await ok('PUT', '/v1/kv/mark', query);
    const [{ ModifyIndex }] = JSON.parse(await ok('GET', '/v1/kv/mark'));
    await ok(method, `${SHARES}?${query}`);
    let name: string | undefined;
    await hub.until(token, '/v1/operator/backups', (text) => {
      const names = [...text.matchAll(/hub-\w+-(\d+)\.snap/g)];
      name = names.find(([, index]) => Number(index) > ModifyIndex)?.[0];
      return name !== undefined;
    });
    const { disk } = hub.host.world;
    return Buffer.from(await simulation.settle(disk.readFile(`/data/backups/${name}`)));
  };
  const snapshot = await backupAfter('PUT', 'prefix=margins/&to=shop');
  await shop.until(token, '/v1/kv/margins/milk');
  await backupAfter('DELETE', 'prefix=margins/');
  await ok('PUT', `${SHARES}?prefix=prices/&to=shop`);

  const plan: RestorePlan = JSON.parse(await ok('PUT', '/v1/snapshot/plan', snapshot));
  expect(plan.Kept).toContain('Shares that were ended stay ended: "margins/" in shop.');
  expect(plan.Warnings).toContain(
    'The replicas of these shared keys go back too: "prices/" in shop.',
  );
  for (const value of ['2', '3']) {
    await ok('PUT', '/v1/snapshot', snapshot);
    for (const key of ['margins/milk', 'prices/milk']) await ok('PUT', `/v1/kv/${key}`, value);
    await shop.until(token, '/v1/kv/prices/milk?raw', (text) => text === value);
    const { Shared }: KeySharing = JSON.parse(await ok('GET', SHARES));
    expect(Shared.map(({ Prefix }) => Prefix)).toEqual(['prices/']);
    expect((await shop.ask(token, 'GET', '/v1/kv/margins/milk?raw')).text).toBe('1');
  }
});

test('a restore brings back no yes', LIMIT, async () => {
  const { simulation, east, shop } = await datacenters(1, { east: 1, shop: 1 });
  await east.json('PUT', '/v1/kv/p/a', 'east');
  simulation.network.partition(east.names, shop.names);
  await east.json('PUT', `${SHARES}?prefix=p/&to=shop&overwrite=shop`);
  const snapshot = await east.saveSnapshot();
  await east.json('DELETE', `${SHARES}?prefix=p/`);
  simulation.network.heal();
  await shop.json('PUT', '/v1/kv/p/own', 'later work');

  await east.restoreSnapshot(snapshot);
  expect(await east.json('GET', SHARES)).toMatchObject({ Shared: [] });
  // A datacenter that was set up again takes the shares of the snapshot.
  await east.replaceDisks();
  await east.start();
  await untilAccepted(east, 'PUT', '/v1/kv/ready', '1');
  await east.restoreSnapshot(snapshot);
  await untilState(east, 'p/', 'shop', 'own-keys');
  expect(await keysAt(shop, 'p/')).toEqual({ 'p/own': 'later work' });
});

test('a datacenter that is made again from a backup has its shares, and no yes', async () => {
  const { world } = createSimulation({ seed: 1 }).host({ name: 'hub', addresses: ['10.1.0.1'] });
  const { hub } = await sharedPrefix(world, 0);
  await hub.changes.share({ prefix: PREFIX, to: [], overwrite: ['shop-1'], mayEmpty: true });
  await forgetUnfinished({ store: hub.store, raftApply: hub.raftApply as RaftApply });
  expect(sharesIn(hub.store.view())).toEqual([
    { prefix: PREFIX, to: ['shop-*'], overwrite: [], mayEmpty: false },
  ]);
});
