/** The changes of shares and claims, and when each is refused. */

import { describe, expect, test } from 'vitest';
import { Datacenter, settled, share, tentative } from './datacenter.ts';

const sharesOf = (datacenter: Datacenter) => datacenter.row('key-shares');
const claimsOf = (datacenter: Datacenter) => datacenter.row('key-replicas/hub');
const numbered = (length: number) => Array.from({ length }, (_, at) => `n${at}/`);

/** Resolves with the answer, and fails if anything was written meanwhile. */
async function withoutWrite<Answer>({ state }: Datacenter, work: () => Promise<Answer>) {
  const before = state.index;
  const answer = await work();
  expect(state.index).toBe(before);
  return answer;
}

describe('sharing', () => {
  test('shares are stored in the order of their prefixes', async () => {
    const hub = new Datacenter();
    for (const prefix of ['b/', 'c/', 'a/'])
      expect(await hub.change('share', share(prefix))).toBe('');
    expect(sharesOf(hub)).toEqual({ shares: [share('a/'), share('b/'), share('c/')] });
  });

  test('a share that is changed keeps its place', async () => {
    const hub = new Datacenter().shares(share('a/'), share('b/'), share('c/'));
    await hub.change('share', share('b/', 'west'));
    expect(sharesOf(hub)).toEqual({ shares: [share('a/'), share('b/', 'shop west'), share('c/')] });
  });

  test('sharing again adds datacenters and consents, and takes none away', async () => {
    const hub = new Datacenter().shares(share('p/', 'b c', { overwrite: ['c'], mayEmpty: true }));
    await hub.change('share', share('p/', 'b a', { overwrite: ['a'] }));
    expect(sharesOf(hub)).toEqual({
      shares: [share('p/', 'a b c', { overwrite: ['a', 'c'], mayEmpty: true })],
    });
  });

  test('the consent to empty the replicas can be given later', async () => {
    const hub = new Datacenter().shares(share('p/'));
    await hub.change('share', share('p/', 'shop', { mayEmpty: true }));
    expect(sharesOf(hub)).toEqual({ shares: [share('p/', 'shop', { mayEmpty: true })] });
  });

  test('a field of a later release stays', async () => {
    const hub = new Datacenter().setRow('key-shares', { shares: [{ ...share('p/'), later: 1 }] });
    await hub.change('share', share('p/'));
    expect(sharesOf(hub)).toMatchObject({ shares: [{ later: 1 }] });
  });

  test.each(['p/', 'p/q/', 'p/q/r/'])(
    '%s overlaps a replica, and is not shared on',
    async (one) => {
      const shop = new Datacenter('shop').follows('hub', settled('p/q/'));
      expect(await withoutWrite(shop, () => shop.change('share', share(one)))).toBe(
        'the keys under "p/q/" are a replica, and cannot be passed on: share them in hub',
      );
      expect(await shop.change('share', share('own/'))).toBe('');
    },
  );

  test('the hundredth prefix is the last, and can still be changed', async () => {
    const hub = new Datacenter().shares(...numbered(99).map((prefix) => share(prefix)));
    expect(await hub.change('share', share('last/'))).toBe('');
    expect(await hub.change('share', share('last/', 'plant'))).toBe('');
    expect(await hub.change('share', share('further/'))).toBe(
      'a datacenter shares at most 100 prefixes: share a shorter prefix in place of several',
    );
  });

  test('a share lists a thousand datacenters in all', async () => {
    const hub = new Datacenter();
    expect(await hub.change('share', share('p/', numbered(1000).join(' ')))).toBe('');
    expect(await hub.change('share', share('p/', 'further'))).toBe(
      "a share lists at most 1000 datacenters: use a pattern such as 'shop-*'",
    );
  });
});

describe('ending a share', () => {
  const BEFORE = share('p/', 'a b shop-*', { overwrite: ['a', 'b', 'shop-1'], mayEmpty: true });

  test.each([
    [['a'], [{ ...BEFORE, to: ['b', 'shop-*'], overwrite: ['b', 'shop-1'] }]],
    [['shop-*'], [{ ...BEFORE, to: ['a', 'b'], overwrite: ['a', 'b'] }]],
    [['a', 'b', 'shop-*'], []],
    [[], []],
  ])('with %j also ends their consents, and leaves other prefixes', async (to, left) => {
    const hub = new Datacenter().shares(BEFORE, share('q/'));
    expect(await hub.change('unshare', { prefix: 'p/', to })).toBe('');
    expect(sharesOf(hub)).toEqual({ shares: [...left, share('q/')] });
  });

  test('the last one leaves an empty list, by which a restore knows that it was ended', async () => {
    const hub = new Datacenter().shares(BEFORE);
    await hub.change('unshare', { prefix: 'p/', to: [] });
    expect(sharesOf(hub)).toEqual({ shares: [] });
  });

  test.each([
    ['x/', [], 'hub does not share "x/"'],
    ['r/s/', [], 'hub does not share "r/s/"'],
    [
      'r/',
      [],
      '"r/" is shared by west: end the share there. If west is lost, run "mobius kv unshare -source=west" here',
    ],
    ['p/', ['a', 'c'], '"p/" is not shared with c, but with a, b, shop-*'],
    ['p/', ['shop-1*'], '"p/" is not shared with shop-1*, but with a, b, shop-*'],
    [
      'p/',
      ['shop-1'],
      'shop-1 gets "p/" by the pattern shop-*: share it with the others by name, and then end the share with the pattern',
    ],
  ])('of %s with %j is refused: %s', async (prefix, to, refusal) => {
    const hub = new Datacenter().shares(BEFORE).follows('west', settled('r/'));
    expect(await withoutWrite(hub, () => hub.change('unshare', { prefix, to }))).toBe(refusal);
  });

  test('a name that a pattern covers too is ended only together with that pattern', async () => {
    const hub = new Datacenter().shares(share('p/', 's* shop'));
    expect(await hub.change('unshare', { prefix: 'p/', to: ['shop'] })).toContain('the pattern s*');
    expect(await hub.change('unshare', { prefix: 'p/', to: ['shop', 's*'] })).toBe('');
  });
});

describe('spending a consent', () => {
  const BEFORE = share('p/', 'a b', { overwrite: ['a', 'b'], mayEmpty: true });

  test.each([
    ['a', false, { overwrite: ['b'] }],
    [null, true, { mayEmpty: false }],
    ['b', true, { overwrite: ['a'], mayEmpty: false }],
  ])('of %s, and to empty: %s, withdraws only that', async (overwrite, mayEmpty, changed) => {
    const hub = new Datacenter().shares(BEFORE);
    await hub.change('spend', { prefix: 'p/', overwrite, mayEmpty });
    expect(sharesOf(hub)).toEqual({ shares: [{ ...BEFORE, ...changed }] });
  });

  test.each([
    ['p/', false],
    ['p/', true],
    ['ended/', true],
  ])('that %s does not have writes nothing', async (prefix, mayEmpty) => {
    const hub = new Datacenter().shares(share('p/', 'a b', { overwrite: ['a'] }));
    await withoutWrite(hub, () => hub.change('spend', { prefix, overwrite: 'b', mayEmpty }));
  });
});

describe('the claims of a replica', () => {
  const source = 'hub';

  test('following a source again keeps its claims', async () => {
    const shop = new Datacenter('shop');
    await shop.change('follow', { source });
    expect(claimsOf(shop)).toEqual({ source, claims: [] });
    shop.follows(source, settled('p/'));
    await withoutWrite(shop, () => shop.change('follow', { source }));
  });

  test('a claim replaces that of its prefix, and may overlap others of its source', async () => {
    const shop = new Datacenter('shop').follows(source, tentative('p/'), settled('p/q/'));
    shop.shares(share('own/')).follows('west', settled('w/'));
    expect(await shop.change('claim', { source, ...settled('p/') })).toBe('');
    expect(claimsOf(shop)).toEqual({ source, claims: [settled('p/q/'), settled('p/')] });
  });

  test.each([
    ['lost', 'p/', 'shop has given up the replicas of lost'],
    [source, 'own/a/', 'shop itself shares "own/"'],
    [source, 'w', 'shop already gets "w/" from west'],
  ])('a claim for %s of %s is refused: %s', async (from, prefix, refusal) => {
    const shop = new Datacenter('shop').follows(source).follows('west', settled('w/'));
    shop.shares(share('own/'));
    const claim = () => shop.change('claim', { source: from, ...tentative(prefix) });
    expect(await withoutWrite(shop, claim)).toBe(refusal);
  });

  test('a release keeps the settled claims that are still offered', async () => {
    const shop = new Datacenter().follows(source, settled('a/'), settled('b/'), tentative('c/'));
    const release = () => shop.change('release', { source, offered: ['a/', 'c/'] });
    await release();
    expect(claimsOf(shop)).toEqual({ source, claims: [settled('a/')] });
    await withoutWrite(shop, release);
  });

  test('a release without offers forgets the source, even if its record is damaged', async () => {
    const shop = new Datacenter().setRow('key-replicas/hub', '{');
    const release = () => shop.change('release', { source, offered: [] });
    await release();
    expect(claimsOf(shop)).toBeNull();
    await withoutWrite(shop, release);
  });
});
