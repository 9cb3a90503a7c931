/** The pages that a source makes of one prefix, and what it remembers of the states that it has sent. */

import { describe, expect, test } from 'vitest';
import { PageRequest, ShareCursor, type SharePage } from '../../../src/model/kv/key-share.ts';
import { Feed } from '../../../src/server/shares/feed.ts';
import { ALL_BUCKETS, EMPTY_DIGEST } from '../../../src/server/shares/tally.ts';
import { Datacenter, type Keys, NEVER, tallyOf } from './datacenter.ts';

const KIB = 1024;
/** The value with which a key of three characters takes half a page, with its 32 bytes of overhead. */
const HALF_PAGE = 'x'.repeat(128 * KIB - 35);
const IDLE_OWNER = { written: () => {}, review: () => {} };

async function feeding(keys: Keys = { 'p/a': '1', 'p/b': '1' }, review = (_: Feed) => {}) {
  const hub = new Datacenter().put({ a: 'secret', z: 'secret', ...keys });
  await hub.clock.advance(5000);
  const feed: Feed = new Feed(hub, 'p/', { ...IDLE_OWNER, review: () => review(feed) });
  const { digest: Digest } = await feed.current();
  const page = (request: Partial<PageRequest>) => feed.page(PageRequest.of(request), NEVER);
  const next = ({ Cursor }: SharePage) => page({ Cursor });
  return { hub, feed, Digest, page, next };
}

const told = ({ Kind, Set: set, Deleted }: SharePage) =>
  [Kind, ...set.map(({ Key }) => Key), ...Deleted.map((key) => `-${key.slice(0, 3)}`)].join(' ');

describe('a replica with a digest that was sent', () => {
  test('gets each changed key once, with its present value', async () => {
    const { hub, feed, Digest, page } = await feeding();
    hub.put({ 'p/c': '1', 'p/d': '1' });
    await feed.current();
    hub.put({ 'p/c': '2', 'p/b': '1', z: '2' }).state.kv('delete', 'p/a');
    const last = await page({ Digest });
    expect(told(last)).toBe('last p/d p/c -p/a');
    expect(`${last.Set[1]?.Value}`).toBe('2');
    expect(last).toMatchObject({ Digest: hub.tally().digest, Keys: 3, Replaced: null });
    expect(told(await page({ Digest: last.Digest }))).toBe('last');
  });

  test('gets nothing if the prefix has changed back to it', async () => {
    const { hub, feed, Digest, page } = await feeding();
    hub.put({ 'p/a': '2' });
    await feed.current();
    hub.put({ 'p/a': '1' });
    expect(told(await page({ Digest }))).toBe('last');
  });

  test('gets the changes that were summed up while no replica asked', async () => {
    const { hub, Digest, page } = await feeding();
    for (const key of ['p/c', 'p/d']) await hub.put({ [key]: '1' }).clock.advance(1000);
    expect(told(await page({ Digest }))).toBe('last p/c p/d');
  });

  test('gets all keys once 10,000 later digests were sent', async () => {
    const { hub, feed, Digest, page } = await feeding();
    const write = async (text: string) => {
      hub.put({ 'p/a': text });
      return (await feed.current()).digest;
    };
    const second = await write('second');
    for (let sent = 2; sent < 10_000; sent++) await write(`${sent}`);
    expect(told(await page({ Digest }))).toBe('last p/a');
    await write('further');
    expect(told(await page({ Digest }))).toBe('part p/a p/b');
    expect(told(await page({ Digest: second }))).toBe('last p/a');
  });

  test('gets pages of 256 KiB', async () => {
    const { hub, Digest, page, next } = await feeding();
    hub.put({ 'p/c': HALF_PAGE, 'p/d': HALF_PAGE, 'p/e': HALF_PAGE.slice(1) });
    hub.put({ 'p/f': HALF_PAGE, 'p/g': '', 'p/h': '' });
    const first = await page({ Digest });
    const second = await next(first);
    expect([first, second, await next(second)].map(told)).toEqual([
      'part p/c p/d',
      'part p/e p/f p/g',
      'last p/h',
    ]);
  });

  test('gets such pages of deleted keys too', async () => {
    const names = ['p/a', 'p/b', 'p/c'].map((name) => name + HALF_PAGE);
    const { hub, Digest, page } = await feeding(Object.fromEntries(names.map((key) => [key, ''])));
    hub.state.kv('delete-tree', 'p/');
    expect(told(await page({ Digest }))).toBe('part -p/a -p/b');
  });
});

describe('while keys are written between all steps of the calls', () => {
  const WRITES = 12;

  /** Begins a call after each new key, without waiting for the calls before it. */
  async function amidWrites<Answer>(hub: Datacenter, call: () => Promise<Answer>) {
    const calls: Promise<Answer>[] = [];
    for (let at = 0; at < WRITES; at++) {
      hub.put({ [`p/${at}`]: '1' });
      calls.push(call());
      await Promise.resolve();
    }
    return Promise.all(calls);
  }

  test('a replica with any offered state later gets all keys that it lacks', async () => {
    const { hub, feed, page } = await feeding({});
    for (const { digest, keys } of await amidWrites(hub, () => feed.current())) {
      const { Kind, Set: set } = await page({ Digest: digest });
      expect([Kind, keys + set.length]).toEqual(['last', WRITES]);
    }
  });

  test('each transfer ends with a state that the prefix has had', async () => {
    const { hub, Digest, page } = await feeding({});
    for (const last of await amidWrites(hub, () => page({ Digest }))) {
      const { digest } = tallyOf(Object.fromEntries(last.Set.map(({ Key }) => [Key, '1'])));
      expect([last.Kind, last.Digest]).toEqual(['last', digest]);
    }
  });
});

describe('a replica with another digest', () => {
  test('gets all keys, and then those that have changed meanwhile', async () => {
    const keys = { 'p/a': HALF_PAGE, 'p/b': HALF_PAGE, 'p/c': '1' };
    const { hub, page, next } = await feeding(keys);
    const first = await page({ Digest: EMPTY_DIGEST });
    hub.put({ 'p/a': '2' });
    const second = await next(first);
    expect([first, second, await next(second)].map(told)).toEqual([
      'part p/a p/b',
      'part p/c',
      'last p/a',
    ]);
    expect([first.Replaced, second.Replaced]).toEqual([ALL_BUCKETS, null]);
    expect(first.Cursor).toMatchObject({ Buckets: ALL_BUCKETS, From: 'p/c' });
    expect(second.Cursor).toMatchObject({ Buckets: null, From: '' });
  });

  test('gets the keys of a prefix that is early in the order of keys', async () => {
    const feed = new Feed(new Datacenter().put({ '0/a': '1' }), '0/', IDLE_OWNER);
    const first = await feed.page(PageRequest.of({ Digest: EMPTY_DIGEST }), NEVER);
    expect(told(first)).toBe('part 0/a');
  });

  test.each([
    [8 * KIB, 'part p/a'],
    [8 * KIB + 1, 'compare'],
  ])('of a prefix of %i bytes gets: %s', async (bytes, expected) => {
    const { page } = await feeding({ 'p/a': 'x'.repeat(bytes - 3) });
    expect(told(await page({ Digest: 'other' }))).toBe(expected);
  });

  test('gets only the buckets that differ from its sums', async () => {
    const { page } = await feeding({ 'p/a': HALF_PAGE, 'p/b': '2' });
    const { digest, sums } = tallyOf({ 'p/a': HALF_PAGE, 'p/b': '1' });
    expect(told(await page({ Digest: digest, Sums: sums }))).toBe('part p/b');
  });
});

describe('a cursor', () => {
  test.each(['', 'a', 'q', 'z'])(
    'that points at %j shows no key outside the prefix',
    async (From) => {
      const { page } = await feeding();
      const { Cursor } = await page({ Digest: EMPTY_DIGEST });
      const forged = ShareCursor.of({ ...Cursor, Buckets: ALL_BUCKETS, From });
      expect(told(await page({ Cursor: forged }))).toBe(From < 'p/' ? 'part p/a p/b' : 'part');
    },
  );

  test.each([{ Journal: 'other' }, { Journal: 'other', Buckets: ALL_BUCKETS }, { Position: 1 }])(
    'that the journal does not have is expired (%#)',
    async (wrong) => {
      const { Digest, page } = await feeding();
      const { Cursor } = await page({ Digest });
      expect(told(await page({ Cursor: ShareCursor.of({ ...Cursor, ...wrong }) }))).toBe('expired');
    },
  );

  test('expires with a restore, and the digests from before are forgotten', async () => {
    const { hub, Digest, page, next } = await feeding();
    const before = await page({ Digest });
    await hub.restore(new Datacenter().put({ 'p/c': '1' }));
    expect(told(await next(before))).toBe('expired');
    expect(told(await page({ Digest }))).toBe('part p/c');
  });
});

test('beyond 4 MiB the older half of the journal is dropped, again and again', async () => {
  const { hub, feed, Digest, page, next } = await feeding({});
  let written = 0;
  /** Each write takes 1 MiB of the journal. Resolves with the last page of a current replica. */
  const write = async (name: string) => {
    hub.put({ [`p/${name}`.padEnd(KIB * KIB - 32, '.')]: `${++written}` });
    return page({ Digest: (await feed.current()).digest });
  };
  const start = await page({ Digest });
  const pages = [start, await write('a'), await write('b'), await write('c'), await write('a')];
  const kinds = async () => (await Promise.all(pages.map(next))).map(({ Kind }) => Kind).join();
  expect(await kinds()).toBe('part,part,part,last,last');
  pages.push(await write('d'));
  expect(await kinds()).toBe('expired,expired,expired,part,last,last');
  expect((await page({ Digest: pages[2]?.Digest ?? '' })).Kind).toBe('compare');
  const kept = await page({ Digest: pages[3]?.Digest ?? '' });
  expect(kept.Set.map(({ Key }) => Key.slice(0, 3))).toEqual(['p/a']);
  pages.push(await write('e'), await write('f'));
  expect(await kinds()).toBe('expired,expired,expired,part,part,part,last,last');
  pages.push(await write('g'));
  expect(await kinds()).toBe('expired,expired,expired,expired,expired,expired,part,last,last');
});

describe('the lag of a replica', () => {
  test('counts from the first change after its state', async () => {
    const { hub, feed, Digest } = await feeding();
    hub.put({ 'p/a': '1' });
    await feed.current();
    await hub.clock.advance(300);
    expect(feed.lagMs(Digest)).toBe(0);
    hub.put({ 'p/a': '2' });
    await feed.current();
    expect(feed.lagMs(Digest)).toBe(1);
    await hub.clock.advance(200);
    hub.put({ 'p/a': '3' });
    await feed.current();
    expect(feed.lagMs(Digest)).toBe(200);
  });

  test('goes on while nobody asks for the states in between', async () => {
    const { hub, feed, Digest } = await feeding();
    for (const text of ['2', '3']) await hub.put({ 'p/a': text }).clock.advance(1000);
    expect([feed.lagMs(Digest), (await feed.current()).digest]).toEqual([1000, hub.tally().digest]);
  });

  test('is the age of the feed until the prefix was summed up for the first time', async () => {
    const hub = new Datacenter();
    await hub.clock.advance(86_400_000);
    const feed = new Feed(hub, 'p/', IDLE_OWNER);
    await hub.clock.advance(30);
    expect(feed.lagMs('other')).toBe(30);
  });

  test('with an unknown digest is the age of the journal', async () => {
    const { hub, feed } = await feeding();
    await hub.clock.advance(700);
    expect(feed.lagMs('other')).toBe(700);
  });
});

describe('a second after a write', () => {
  test('the feed sums up by itself, and a replica with the old digest begins to lag', async () => {
    const { hub, feed, Digest } = await feeding();
    await hub.put({ 'p/a': '2', 'p/b': '2' }).clock.advance(1050);
    expect(feed.lagMs(Digest)).toBe(50);
  });

  test('a feed that the review has stopped does no more work', async () => {
    const { hub, feed, Digest } = await feeding(undefined, (one) => one.stop());
    await hub.put({ 'p/a': '2' }).clock.advance(2000);
    expect(feed.lagMs(Digest)).toBe(0);
  });

  test('a feed that was stopped before has no timer, and does not follow the store', async () => {
    const { hub, feed } = await feeding();
    hub.put({ 'p/a': '2' });
    feed.stop();
    expect([hub.clock.armed, hub.followers]).toEqual([0, 0]);
  });
});
