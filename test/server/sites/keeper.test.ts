/** The backups of a site at its hub, and the rule that a site has a recovery key of its own. */

import { describe, expect, test } from 'vitest';
import type { KeeperAccess } from '../../../src/federation/backups/keeper.ts';
import { ticketFor, ticketHash } from '../../../src/federation/backups/tickets.ts';
import { BackupOrder, ProofKeysRequest } from '../../../src/model/federation/backup.ts';
import { SiteRequest } from '../../../src/model/federation/site.ts';
import type { RpcCaller } from '../../../src/rpc/method.ts';
import type { BackupDeps } from '../../../src/server/backups/stores.ts';
import { keeperAccess } from '../../../src/server/sites/keeper.ts';
import { refuseForeignKey, siteKeyRefusal } from '../../../src/server/sites/recovery-keys.ts';
import { encode } from '../../../src/wire/msgpack/schema.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { Leader, outcomeOf } from './leader.ts';

describe('the keeper of a site', () => {
  const access = {
    datacenter: 'shop',
    router: () => ({ leading: true }),
    pool: {},
  } as KeeperAccess;
  const { view } = new Leader('shop').isSite();

  test('is its hub, which looks like one server and is called through the link', async () => {
    const calls: unknown[] = [];
    const call = async ({ name }: { name: string }, request: unknown) => {
      calls.push(name, request);
      return { Data: 'data', Backups: [{ Name: 'b', Node: 'hub-2' }] };
    };
    const { datacenter, router, pool } = keeperAccess(
      { ...access, rpc: { call } as RpcCaller },
      view,
      'hub',
    );
    const servers = [{ node: 'hub', datacenter: 'hub', address: { address: '', port: 0 } }];
    expect([datacenter, router()]).toEqual([
      'shop',
      {
        leading: true,
        datacenters: [{ name: 'hub', servers, unavailable: [], health: 'unknown' }],
      },
    ]);
    const reply = await (pool.call as (...given: unknown[]) => unknown)(servers[0], null, {
      Op: 'list',
    });
    expect(reply).toEqual({ Data: 'data', Backups: [{ Name: 'b', Node: 'hub' }] });
    expect(calls).toEqual(['Site.Keep', { Datacenter: 'hub', Request: { Op: 'list' } }]);
  });

  test('is reached as usual if it is not the hub, or there is no link', () => {
    const withRpc = { ...access, rpc: {} as RpcCaller };
    expect(keeperAccess(withRpc, view, 'west')).toBe(withRpc);
    expect(keeperAccess(withRpc, new Leader().view, 'hub')).toBe(withRpc);
    expect(keeperAccess(access, view, 'hub')).toBe(access);
  });
});

describe('a recovery key', () => {
  /** The hub keeps backups of `plant`, `shop` and `west`, each for the key `age-NAME`. */
  async function keeping(hub: Leader, more: Partial<BackupDeps> = {}) {
    const simulation = createSimulation({ seed: 1 });
    const { world } = simulation.host({ name: 'hub', addresses: ['10.0.0.1'] });
    for (const owner of ['plant', 'shop', 'west']) {
      const [path, hash] = [
        `/data/backups/kept/${owner}`,
        ticketHash(ticketFor('hub', `age-${owner}`)),
      ];
      await simulation.settle(world.disk.makeDirectory(path));
      await simulation.settle(world.disk.writeFileAtomic(`${path}/tickets`, Buffer.from(hash)));
    }
    const deps = {
      ...{ ...hub, world, dataDir: '/data', settings: { recipients: ['age-first', 'AGE-hub'] } },
      router: () => ({ datacenters: [{ name: 'west' }] }),
      ...more,
    } as unknown as BackupDeps;
    return { simulation, deps };
  }

  const order = (...Recipients: string[]) => ({
    Method: 'Backup.Order',
    Body: encode(BackupOrder, BackupOrder.of({ Recipients })),
  });
  const proofs = (Keys: Record<string, string> | null) => ({
    Method: 'Backup.SetProofKeys',
    Body: encode(ProofKeysRequest, ProofKeysRequest.of({ Keys })),
  });

  test.each([
    [order('age-new', 'age-HUB'), 'hub'],
    [order('age-new', 'age-west'), 'west'],
    [proofs({ 'age-plant': 'proof' }), 'plant'],
    [order('age-new', 'age-shop'), undefined],
    [proofs(null), undefined],
    [{ ...proofs({ 'age-hub': 'proof' }), Method: 'KVS.Apply' }, undefined],
    [{ ...order(), Body: null }, undefined],
  ])('of another datacenter or site is not given to a site (%#)', async (call, owner) => {
    const { simulation, deps } = await keeping(new Leader());
    const refusing = refuseForeignKey(deps, SiteRequest.of({ Site: 'shop', ...call }));
    expect(await outcomeOf(simulation.settle(refusing))).toBe(
      owner &&
        `cannot order a backup: that is the recovery key of ${owner}, and the untrusted site shop needs one of its own. Name a new file with -recovery-key`,
    );
  });

  test.each([
    ['age-shop', 'shop'],
    ['age-plant', 'plant'],
    ['age-west', undefined],
    ['age-new', undefined],
  ])('of a site, even a removed one, is not taken by its hub: %s', async (key, site) => {
    const hub = new Leader().sites({ plant: { removed: true }, shop: {}, west: { removed: true } });
    const { simulation, deps } = await keeping(hub);
    expect(await simulation.settle(siteKeyRefusal(deps, [key]))).toBe(
      site &&
        `that is the recovery key of the untrusted site ${site}. Name a new file with -recovery-key`,
    );
  });

  test('is not looked for on the disk without a key or without a site', async () => {
    const diskless = async (hub: Leader) => (await keeping(hub, { dataDir: undefined })).deps;
    const [alone, withSite] = [
      await diskless(new Leader()),
      await diskless(new Leader().sites({ shop: {} })),
    ];
    expect(await siteKeyRefusal(alone, ['age-shop'])).toBeUndefined();
    expect(await siteKeyRefusal(withSite, [])).toBeUndefined();
    await refuseForeignKey(withSite, SiteRequest.of({ Method: 'KVS.Get', Body: Buffer.of(0xc0) }));
    await refuseForeignKey(withSite, SiteRequest.of({ Method: 'Backup.Order', Body: null }));
  });
});
