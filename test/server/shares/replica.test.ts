/** The steps with which a replica follows a source, against a source whose answers the test gives. */

import { describe, expect, test } from 'vitest';
import {
  PullReply,
  type PullRequest,
  ShareCursor,
  ShareOffer,
  SharePage,
} from '../../../src/model/kv/key-share.ts';
import { NO_QUOTA } from '../../../src/server/quota/limit.ts';
import type { Claim } from '../../../src/server/shares/records.ts';
import {
  KeyReplica,
  type Outcome,
  type ReplicaDeps,
  sizeRefusal,
} from '../../../src/server/shares/replica.ts';
import { kvsTable } from '../../../src/state/store/tables.ts';
import {
  Datacenter,
  entry,
  type Keys,
  NEVER,
  settled,
  share,
  tallyOf,
  tentative,
} from './datacenter.ts';

const MIB = 2 ** 20;
const STOPPED = AbortSignal.abort(new Error('stopped'));
const Cursor = ShareCursor.of({ Journal: 'j', Position: 1 });
const PART = SharePage.of({ Kind: 'part', Cursor });
const LAST = SharePage.of({
  ...{ Kind: 'last', Cursor, Keys: 1, Digest: tallyOf({ 'p/a': 'new' }).digest },
  Set: [entry('p/a', 'new')],
});

function offerOf(keys: Keys = { 'p/a': 'new' }, more: Partial<ShareOffer> = {}): ShareOffer {
  const { digest, keys: count, bytes } = tallyOf(keys);
  return ShareOffer.of({ Prefix: 'p/', Digest: digest, Keys: count, Bytes: bytes, ...more });
}

function replicating(claims: readonly Claim[] | null, more: Partial<ReplicaDeps> = {}) {
  const shop = new Datacenter('shop');
  if (claims !== null) shop.follows('hub', ...claims);
  const asked: PullRequest[] = [];
  let reply: PullReply | Error = PullReply.zero();
  const deps: ReplicaDeps = {
    ...shop,
    pull: async (source, request) => {
      expect(source).toBe('hub');
      asked.push(request);
      if (reply instanceof Error) throw reply;
      return reply;
    },
    room: () => NO_QUOTA.limit,
    requireRoom: () => {},
    barrier: async () => {},
    isDiskFailing: () => false,
    isRestoring: () => false,
    olderServers: () => [],
    ...more,
  };
  const replica = new KeyReplica(deps, 'hub');
  const watch = (Offers: readonly ShareOffer[], outcomes: Outcome[] = [], signal = NEVER) => {
    reply = PullReply.of({ Version: 'v2', Offers });
    return replica.watch({ seen: 'v1', outcomes, waitMs: 5 }, signal);
  };
  const fetch = (Page: SharePage | Error | null, prefix = 'p/') => {
    reply = Page instanceof Error ? Page : PullReply.of({ Page });
    return replica.fetch(prefix, NEVER);
  };
  const standing = async (offer = offerOf()) => (await watch([offer])).standings[0];
  /** Whether the next call continues a transfer. */
  const continues = async (prefix = 'p/') => {
    await fetch(new Error('cut'), prefix).catch(() => {});
    return asked.at(-1)?.Page?.Cursor !== null;
  };
  return { shop, deps, replica, asked, watch, fetch, standing, continues };
}

describe('watching', () => {
  test('reports each outcome, with a digest only of keys that are a replica', async () => {
    const { shop, asked, watch } = replicating([settled('p/'), tentative('q/')]);
    shop.put({ 'p/a': '1', 'q/a': 'own' });
    const outcomes: Outcome[] = [
      { prefix: 'p/', hold: '', problem: '' },
      { prefix: 'q/', hold: 'own-keys', problem: 'why' },
    ];
    expect(await watch([], outcomes)).toEqual({
      ...{ version: 'v2', standings: [], claims: [settled('p/'), tentative('q/')] },
    });
    expect(asked).toEqual([
      {
        ...{
          Replica: 'shop',
          Token: '',
          Seen: 'v1',
          MinQueryIndex: 1,
          MaxQueryTime: 5e6,
          Page: null,
        },
        Reports: [
          { Prefix: 'p/', Digest: shop.tally().digest, Claimed: true, Hold: '', Problem: '' },
          { Prefix: 'q/', Digest: '', Claimed: false, Hold: 'own-keys', Problem: 'why' },
        ],
      },
    ]);
  });

  test('stores the source with its first offer, and only then', async () => {
    const { shop, watch } = replicating(null);
    expect([(await watch([])).claims, shop.requested]).toEqual([[], []]);
    await watch([offerOf()]);
    await watch([offerOf()]);
    expect(shop.requested).toEqual([['follow', { source: 'hub' }]]);
  });

  test('refuses more than a hundred offers, and an offer of all keys', async () => {
    const { watch } = replicating([]);
    const offers = Array.from({ length: 100 }, (_, at) => ShareOffer.of({ Prefix: `${at}/` }));
    expect((await watch(offers)).standings).toHaveLength(100);
    for (const wrong of [offers.concat(offerOf()), [offerOf(), ShareOffer.zero()]]) {
      await expect(watch(wrong)).rejects.toThrow('hub offers more than a datacenter may share');
    }
  });

  test.each([
    ['was removed', (shop: Datacenter) => shop.hasRemoved('hub'), 0],
    ['is no longer the hub of this site', (shop: Datacenter) => shop.becomeSiteOf('west'), 0],
    ['is the hub of this site', (shop: Datacenter) => shop.becomeSiteOf('hub'), 1],
    ['is not the removed one', (shop: Datacenter) => shop.hasRemoved('west'), 1],
  ])('a source that %s is asked only if it still counts', async (_, change, calls) => {
    const { shop, asked, watch } = replicating([]);
    await change(shop);
    expect([(await watch([offerOf()])).standings.length, asked.length]).toEqual([calls, calls]);
  });

  test('a datacenter that was restored under the name of its source does not ask itself', async () => {
    const { asked, watch } = replicating([], { datacenter: 'hub' });
    expect([(await watch([offerOf()])).standings, asked]).toEqual([[], []]);
  });

  test('follows the keys of the offered prefixes, until it is stopped', async () => {
    const { shop, replica, watch } = replicating([]);
    const [p, q] = [offerOf(), offerOf({}, { Prefix: 'q/' })];
    const counts = [];
    for (const offers of [[p, q], [p], [p, q]]) {
      await watch(offers);
      counts.push(shop.followers);
    }
    replica.stop();
    expect([...counts, shop.followers]).toEqual([2, 1, 2, 0]);
  });

  test('begins nothing after it was stopped', async () => {
    const { shop, watch } = replicating(null);
    await expect(watch([offerOf()], [], STOPPED)).rejects.toThrow('stopped');
    expect([shop.requested, shop.followers]).toEqual([[], 0]);
  });
});

describe('the standing of an offer', () => {
  const LOCAL = { 'p/a': '1', 'p/q/a': '1', 'p/q/r/a': '1', 'p/s/a': '1', 'x/a': '1' };

  test.each([
    [[], 'none', 4],
    [[tentative('p/')], 'tentative', 4],
    [[settled('p/')], 'settled', 0],
    [[settled('x/'), settled('p')], 'none', 0],
    [[tentative('p')], 'none', 4],
    [[settled('x/')], 'none', 4],
    [[settled('p/q/')], 'none', 2],
    [[settled('p/q/'), settled('p/q/r/'), settled('p/s/')], 'none', 1],
  ])('under the claims %j is "%s", with %i own keys', async (claims, claim, ownKeys) => {
    const { shop, standing } = replicating(claims);
    shop.put(LOCAL);
    expect(await standing()).toEqual({
      ...{ offer: offerOf(), claim, isEqual: false, localKeys: 4, ownKeys, obstacle: '' },
    });
  });

  test.each([
    [[], 1],
    [[settled('p/')], 0],
  ])(
    'of equal keys counts a lock as an own key, unless it is claimed: %j',
    async (claims, ownKeys) => {
      const { shop, standing } = replicating(claims);
      shop.put({ 'p/a': '1' }).lock('p/b', '1');
      shop.lock('x/p/', '1');
      const equal = offerOf({ 'p/a': '1', 'p/b': '1' });
      expect(await standing(equal)).toMatchObject({ isEqual: true, ownKeys });
    },
  );

  test('has older servers and overlaps as obstacles, until the claim is settled', async () => {
    const older = ['s1', 's2'];
    const { shop, standing } = replicating([tentative('p/')], { olderServers: () => older });
    shop.shares(share('p/own/'));
    expect((await standing())?.obstacle).toBe(
      'these servers of shop do not know shared keys: s1, s2. Upgrade or remove them first',
    );
    older.length = 0;
    expect((await standing())?.obstacle).toBe('shop itself shares "p/own/"');
    shop.follows('hub', settled('p/'));
    expect((await standing())?.obstacle).toBe('');
  });

  test('has too little memory as an obstacle only if there is something to transfer', async () => {
    const room = () => ({ ...NO_QUOTA.limit, heapBytes: 1 });
    const { shop, standing } = replicating([settled('p/')], { room });
    expect((await standing())?.obstacle).toContain('is enough for a share of 0');
    shop.put({ 'p/a': 'new' });
    expect((await standing())?.obstacle).toBe('');
    expect((await standing(offerOf({}, { Keys: 200_001 })))?.obstacle).toContain(
      'a share may have',
    );
  });
});

test.each([
  [200_000, 64 * MIB, ''],
  [200_001, 1, '200001 keys with 1 MiB'],
  [5, 64 * MIB + 1, '5 keys with 65 MiB'],
])('a share of %i keys and %i bytes is refused with %j', (Keys, Bytes, has) => {
  expect(sizeRefusal({ Keys, Bytes })).toBe(
    has &&
      `the prefix has ${has}, and a share may have 200000 keys with 64 MiB: share several longer prefixes in its place`,
  );
});

describe('a claim', () => {
  test('is tentative at first, and finds a key that was written just before it', async () => {
    const { shop, replica } = replicating([], {
      barrier: async () => {
        expect(shop.row('key-replicas/hub')).toMatchObject({ claims: [tentative('p/')] });
        shop.put({ 'p/late': '1' });
      },
    });
    expect(await replica.claim(offerOf(), NEVER)).toMatchObject({ claim: 'tentative', ownKeys: 1 });
  });

  test('fails with the refusal of the owner', async () => {
    const { replica } = replicating(null);
    await expect(replica.claim(offerOf(), NEVER)).rejects.toThrow(
      'shop has given up the replicas of hub',
    );
  });

  test('is settled by ending the locks under its prefix, whose keys stay', async () => {
    const { shop, replica } = replicating([tentative('p/')]);
    for (const key of ['p/a', 'q/a']) shop.lock(key, '1');
    expect(await replica.settle(offerOf(), NEVER)).toMatchObject({ claim: 'settled', ownKeys: 0 });
    expect(shop.keys()).toEqual({ 'p/a': '1', 'q/a': '1' });
    expect(shop.view.scan(kvsTable, '').map(({ Session }) => Session !== '')).toEqual([
      false,
      true,
    ]);
  });

  test('without locks is settled in one write', async () => {
    const { shop, replica } = replicating([tentative('p/')]);
    const before = shop.state.index;
    await replica.settle(offerOf(), NEVER);
    expect(shop.state.index).toBe(before + 1);
  });

  test.each(['claim', 'settle'] as const)(
    'follows no keys after a stop during %s',
    async (step) => {
      const { shop, replica } = replicating([]);
      await expect(replica[step](offerOf(), STOPPED)).rejects.toThrow('stopped');
      expect(shop.followers).toBe(0);
    },
  );

  test('is released by the owner', async () => {
    const { shop, replica } = replicating([settled('p/'), settled('q/')]);
    await replica.release(['q/']);
    expect(shop.row('key-replicas/hub')).toMatchObject({ claims: [settled('q/')] });
  });
});

describe('a transfer', () => {
  test('shows nothing until it is applied, and is applied once', async () => {
    const { shop, replica, asked, fetch } = replicating([settled('q/'), settled('p/')]);
    const Digest = shop.put({ 'p/a': 'old' }).tally().digest;
    expect([await fetch(PART), await fetch(LAST)]).toEqual([
      { isLast: false },
      { isLast: true, keys: 1 },
    ]);
    expect(asked).toMatchObject([
      { Replica: 'shop', Page: { Prefix: 'p/', Digest, Cursor: null } },
      { Replica: 'shop', Page: { Prefix: 'p/', Digest, Cursor } },
    ]);
    expect(shop.keys()).toEqual({ 'p/a': 'old' });
    await replica.apply('p/', NEVER);
    await replica.apply('p/', NEVER);
    expect(shop.keys()).toEqual({ 'p/a': 'new' });
  });

  test('outlasts a failed call, and a round', async () => {
    const { fetch, watch, continues } = replicating([]);
    await fetch(PART);
    await expect(fetch(new Error('cut'))).rejects.toThrow('cut');
    await watch([offerOf()]);
    expect(await continues()).toBe(true);
  });

  type Scene = ReturnType<typeof replicating>;
  test.each<[string, (scene: Scene) => unknown]>([
    ['the local keys have changed', ({ shop }) => shop.put({ 'p/b': '1' })],
    ['the prefix is no longer offered', ({ watch }) => watch([])],
    ['the source has returned to the local keys', ({ watch }) => watch([offerOf({})])],
    [
      'the cursor has expired',
      ({ fetch }) =>
        expect(fetch(SharePage.of({ Kind: 'expired' }))).resolves.toEqual({ isLast: false }),
    ],
    [
      'no page has come',
      ({ fetch }) => expect(fetch(null)).rejects.toThrow('hub has sent no page'),
    ],
    [
      'a page was wrong',
      ({ fetch }) => expect(fetch({ ...PART, Deleted: ['x'] })).rejects.toThrow(),
    ],
  ])('begins again when %s', async (_, happen) => {
    const scene = replicating([]);
    await scene.fetch(PART);
    await happen(scene);
    expect(await scene.continues()).toBe(false);
  });

  test('leaves only the oldest unfinished one of other prefixes in memory', async () => {
    const { fetch, continues } = replicating([]);
    for (const prefix of ['a/', 'b/', 'c/', 'c/']) await fetch(PART, prefix);
    expect([await continues('c/'), await continues('a/'), await continues('b/')]).toEqual([
      true,
      true,
      false,
    ]);
  });

  test('asks for nothing if the store has no room for what the offer adds', async () => {
    const growths: unknown[] = [];
    const { shop, asked, watch, fetch } = replicating([], {
      requireRoom: (growth) => {
        growths.push(growth);
        throw new Error('full');
      },
    });
    shop.put({ 'p/a': '1' });
    await watch([offerOf({}, { Prefix: 'q/' }), offerOf({}, { Keys: 3, Bytes: 104 })]);
    for (const prefix of ['p/', 'r/']) await expect(fetch(PART, prefix)).rejects.toThrow('full');
    expect(growths).toEqual([100 + 2 * 32, 0].map((totalBytes) => ({ heapBytes: 0, totalBytes })));
    expect(asked).toHaveLength(1);
  });

  test.each<[string, (scene: Scene) => unknown]>([
    ['the local keys have changed', ({ shop }) => shop.put({ 'p/b': '1' })],
    [
      'a snapshot is being installed',
      ({ deps }) => Object.assign(deps, { isRestoring: () => true }),
    ],
    ['the claim is tentative', ({ shop }) => shop.follows('hub', tentative('p/'))],
    ['only another prefix is claimed', ({ shop }) => shop.follows('hub', settled('q/'))],
  ])('is dropped, and writes nothing, when %s', async (_, happen) => {
    const scene = replicating([settled('p/')]);
    await scene.fetch(LAST);
    happen(scene);
    await expect(scene.replica.apply('p/', NEVER)).rejects.toThrow(
      'the local keys have changed meanwhile',
    );
    expect([scene.shop.keys()['p/a'], await scene.continues()]).toEqual([undefined, false]);
  });

  test('writes nothing after it was stopped', async () => {
    const { shop, replica, fetch } = replicating([settled('p/')]);
    await fetch(LAST);
    await expect(replica.apply('p/', STOPPED)).rejects.toThrow('stopped');
    expect(shop.keys()).toEqual({});
  });

  test('whose transaction is refused fails, and is kept for the next attempt', async () => {
    const raftApply = async () => ({ Results: null, Errors: [{ OpIndex: 0, What: 'no room' }] });
    const { replica, fetch, continues } = replicating([settled('p/')], { raftApply });
    await fetch(LAST);
    await expect(replica.apply('p/', NEVER)).rejects.toThrow('no room');
    expect(await continues()).toBe(true);
  });
});
