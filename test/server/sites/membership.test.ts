/** Which sites a federation has, under which names one may join, and how one is removed. */

import { describe, expect, test } from 'vitest';
import {
  givenAddressIn,
  hubIn,
  isLinked,
  siteNamed,
  sitesIn,
  writeGivenAddress,
} from '../../../src/federation/sites/records.ts';
import { ChangeRequest } from '../../../src/model/federation/federation-change.ts';
import { Peering } from '../../../src/model/peering/peering.ts';
import {
  hasJoined,
  removeSite,
  siteKeyLines,
  siteObstacle,
} from '../../../src/server/sites/membership.ts';
import { share } from '../shares/datacenter.ts';
import { HUB_PLACE, Leader } from './leader.ts';

const hubOfSites = () =>
  new Leader().sites({ far: { hub: 'west' }, old: { removed: true }, shop: {} });

describe('the records', () => {
  test('list the sites that were not removed, and still know the others by name', () => {
    const { view } = hubOfSites();
    expect(sitesIn(view).map(({ name, hub }) => `${name} ${hub}`)).toEqual([
      'far west',
      'shop hub',
    ]);
    expect(siteNamed(view, 'old')).toMatchObject({ name: 'old', key: 'key of old', removed: true });
    expect([siteNamed(view, 'other'), sitesIn(new Leader().view)]).toEqual([undefined, []]);
  });

  test.each([
    [['a', 'b', 'north'], [], 'west'],
    [['a', 'b', 'north'], ['west'], 'north'],
    [[], ['west'], 'west'],
  ])('after the moves %j and the removal of %j, the hub of a site is %s', (moves, removed, hub) => {
    const { view } = hubOfSites().charter(moves, ...removed);
    expect([siteNamed(view, 'far')?.hub, sitesIn(view)[0]?.hub]).toEqual([hub, hub]);
  });

  test.each([
    { name: 1 },
    { places: [{ ...HUB_PLACE, addresses: 1 }] },
    { partners: [{ name: 'a' }] },
  ])('of a site are not used if they are damaged (%#)', (damage) => {
    expect(() => hubIn(new Leader().isSite(damage as object).view)).toThrow(
      'members-secret-hub cannot be read',
    );
  });

  test('keep the address that an operator has given', async () => {
    const shop = new Leader('shop');
    expect(givenAddressIn(shop.view)).toBeUndefined();
    await writeGivenAddress(shop.raftApply, '10.0.0.9:1');
    expect([givenAddressIn(shop.view), shop.row('members-hub-address')]).toEqual([
      '10.0.0.9:1',
      { address: '10.0.0.9:1' },
    ]);
    expect(() => givenAddressIn(shop.setRow('members-hub-address', {}).view)).toThrow(
      'cannot be read',
    );
  });

  test('mark the peerings that use a link', () => {
    const peerings = [undefined, Peering.of({}), Peering.of({ Meta: { 'mobius-site': 'hub' } })];
    expect(peerings.map(isLinked)).toEqual([false, false, true]);
  });
});

describe('an invitation', () => {
  const TAKEN =
    'the federation has an untrusted site named shop. To replace it, run "mobius federation remove -replace shop" first';
  const ANOTHER = 'choose another name for the site';

  test.each([
    ['site', 'new', undefined],
    ['site', 'old', undefined],
    ['site', 'shop', TAKEN],
    ['datacenter', 'shop', TAKEN],
    ['site', 'gone', `the federation has removed a datacenter named gone: ${ANOTHER}`],
    ['datacenter', 'gone', undefined],
    ['site', 'peer', `there is a peering named peer: ${ANOTHER}`],
  ] as const)('of the %s %s meets the obstacle: %s', async (kind, name, obstacle) => {
    const hub = hubOfSites().charter([], 'gone');
    await Promise.all([hub.peering('peer'), hub.peering('old', 'mark')]);
    expect(siteObstacle(hub.view, kind, name)).toBe(obstacle);
  });

  test('is not made by a site', () => {
    expect(siteObstacle(new Leader('shop').isSite().view, 'datacenter', 'new')).toBe(
      'this is an untrusted site, which cannot invite one: run this in hub',
    );
  });

  test.each([
    [999, undefined],
    [1000, '1000 sites have joined: remove one first'],
  ])('beside %i sites meets the obstacle: %s', (length, obstacle) => {
    const sites = Object.fromEntries(Array.from({ length }, (_, at) => [`site-${at}`, {}]));
    expect(siteObstacle(new Leader().sites(sites).view, 'site', 'new')).toBe(obstacle);
  });

  test('can be used again by the site that has joined with it, unless that was removed', () => {
    const { view } = hubOfSites();
    expect(hasJoined(view, 'shop', 'key of shop')).toBe(true);
    for (const name of ['shop', 'old', 'new']) expect(hasJoined(view, name, 'new key')).toBe(false);
    expect(() => hasJoined(view, 'old', 'key of old')).toThrow(
      'this host has the key of a removed site: use an empty directory',
    );
  });
});

test('only the plans in a site say that no rotation replaces its key', () => {
  expect(siteKeyLines(new Leader().view, 'hub')).toEqual([]);
  expect(siteKeyLines(new Leader('shop').isSite().view, 'shop')).toEqual([
    'The key of the site shop, with which a copy of one of its servers can take its place at hub. No rotation replaces it: if a server was stolen, run "mobius federation remove -replace shop" in hub, and invite the site again.',
  ]);
});

describe('the removal of a site', () => {
  async function removing(hub: Leader, request: Partial<ChangeRequest>, answers = true) {
    const done: unknown[] = [];
    const plan = await removeSite(
      {
        ...hub,
        changeSecrets: async (...change) => done.push(change) as never,
        tell: async (datacenter) => {
          done.push(`tell ${datacenter}`);
          if (!answers) throw new Error('no path');
        },
      },
      ChangeRequest.of(request),
    );
    return { plan, done };
  }

  test('is only planned if the operator asks for that', async () => {
    const { plan, done } = await removing(hubOfSites(), { Name: 'far', Plan: true });
    expect(plan).toMatchObject({
      ...{ Primary: 'hub', RunsIn: 'hub', IsSite: true },
      Steps: [
        'west closes the link of the untrusted site far, and refuses its key from then on.',
        'west forgets the services and the certificate authority of far.',
        expect.stringContaining('The intentions, exports and shares for far are deleted'),
        expect.stringMatching(
          /^west keeps the backups that it has of far\..* -join and -restore\.$/,
        ),
      ],
    });
    expect(done).toEqual([]);
  });

  test('ends its exports, and warns of the keys that it has and that a pattern shares', async () => {
    const hub = hubOfSites().exports({ api: 'shop', db: 'plant', web: 'shop' });
    hub.shares(share('p/', 'sh*'), share('q/'), share('r/', 'plant'));
    const { plan } = await removing(hub, { Name: 'shop', Plan: true });
    expect(plan.Steps[2]).toBe(
      'The intentions, exports and shares for shop are deleted, also in other sites. Here these are the export of api to shop, the export of web to shop and the share of q/ to shop. To keep them for a successor of that name, add -replace.',
    );
    expect(plan.Warnings).toEqual([
      'shop keeps the keys that it has got: p/, q/. If one of them holds a password or the like, change that.',
      'A new site of that name would get these keys, which are shared by a pattern: p/. "mobius kv unshare" ends a share.',
    ]);
    expect((await removing(hubOfSites(), { Name: 'shop' })).plan.Warnings).toEqual([]);
  });

  test('of another hub lists no keys of its own', async () => {
    const primary = hubOfSites().shares(share('p/', '*'));
    expect((await removing(primary, { Name: 'far' })).plan.Warnings).toEqual([
      'far keeps the keys that it has got. If one of them holds a password or the like, change that.',
      expect.stringMatching(
        /would give far the hub hub.*first run "mobius federation promote west"/,
      ),
    ]);
  });

  test('stores its key as removed, and logs that', async () => {
    const hub = hubOfSites();
    const { plan, done } = await removing(hub, { Name: 'shop' });
    expect(done).toEqual([
      ['set-site', { name: 'shop', hub: 'hub', key: 'key of shop', removed: true }],
    ]);
    expect([plan.Progress, hub.lines()]).toEqual([
      null,
      [['info', 'a site was removed', { site: 'shop' }]],
    ]);
  });

  test('of another hub is complete only if that has answered', async () => {
    const { plan, done } = await removing(hubOfSites(), { Name: 'far' });
    expect([plan.Progress, done[1]]).toEqual([null, 'tell west']);
    expect((await removing(hubOfSites(), { Name: 'far' }, false)).plan).toMatchObject({
      IsSite: true,
      Progress: { Name: 'far', Phase: 'spreading', Unanswered: ['west'] },
    });
  });

  test('that does not exist fails', async () => {
    await expect(removing(hubOfSites(), { Name: 'other' })).rejects.toThrow(
      'there is no site "other"',
    );
  });
});
