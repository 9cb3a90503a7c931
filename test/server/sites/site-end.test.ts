/** What a site serves to its hub and to other sites, and what it reports and stores. */

import { describe, expect, test, vi } from 'vitest';
import { GLOBAL_MANAGEMENT_ID } from '../../../src/acl/builtin.ts';
import { hubIn } from '../../../src/federation/sites/records.ts';
import {
  ACLPolicy,
  ACLPolicyBatchSetRequest,
  ACLTokenBatchDeleteRequest,
} from '../../../src/model/acl/acl.ts';
import { HubNews, SiteReport } from '../../../src/model/federation/site.ts';
import { serve } from '../../../src/rpc/method.ts';
import { OwnProblems } from '../../../src/server/sites/own-problems.ts';
import { SiteEnd, wantedSitesIn } from '../../../src/server/sites/site-end.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import { tokenBySecret } from '../../../src/state/store/read/acl.ts';
import { decode, encode } from '../../../src/wire/msgpack/schema.ts';
import { settle } from '../../support/world/stream-pair.ts';
import { NEVER, NOON_MS } from '../shares/datacenter.ts';
import { callAt, methodNamed, opening } from './calling.ts';
import { exportTo, HUB_CA, HUB_PLACE, helloFor, Leader, notingLink, WEST_CA } from './leader.ts';

const HOUR_MS = 3_600_000;
const critical = (Key: string, more = {}) => ({
  Key,
  Cause: `cause of ${Key}`,
  Health: 'critical',
  Site: 'shop',
  ...more,
});

/** `unsettled` is a partner whose peering is not written yet. */
async function siteEnd() {
  const partners = ['plant', 'store', 'unsettled'].map((name) => ({ name, key: `${name} 1` }));
  const shop = new Leader('shop').isSite({ partners });
  const names = new Map([[await shop.peering('hub', 'hub'), 'hub']]);
  for (const { name, key } of partners.slice(0, 2)) names.set(await shop.peering(name, key), name);
  const peers = () => shop.peerLinks.map(([id]) => names.get(id));
  const listener = { asked: vi.fn(), streamEnded: vi.fn() };
  return { shop, peers, ...listener, end: new SiteEnd(shop, 'hub', '10.0.0.1', listener) };
}

describe('a stream that arrives', () => {
  test.each([
    ['calls', undefined, true],
    ['calls', 'plant', false],
    ['peering', undefined, true],
    ['peering', 'plant', true],
    ['peering', 'other', false],
    ['mesh', undefined, true],
    ['mesh', 'plant', true],
    ['mesh', 'unsettled', false],
    ['news', undefined, false],
    ['news', 'plant', false],
  ] as const)('of the kind %s from %s stays open: %s', async (kind, party, stays) => {
    const { shop, end, peers, asked } = await siteEnd();
    const accepted = shop.gateway();
    const { near, far } = opening(end, kind, party);
    if (kind === 'mesh') near.write(helloFor(exportTo(party ?? 'hub')));
    await settle();
    expect([!far.destroyed, accepted.length > 0]).toEqual([stays, stays && kind === 'mesh']);
    expect(peers()).toEqual(stays && kind === 'peering' ? [party ?? 'hub'] : []);
    expect(asked.mock.calls.length > 0).toBe(kind === 'news' && party === undefined);
  });
});

test('a site opens the missing streams to its hub, and to partners with later names', async () => {
  const { shop, end, peers, streamEnded } = await siteEnd();
  const { link, opened } = notingLink();
  end.openPeerings(notingLink({ open: () => new Error('full') }).link);
  expect(streamEnded.mock.calls.flat()).toEqual(['hub', 0, 'store', 0]);
  end.openPeerings(link, ['hub', 'store']);
  expect(opened).toEqual([]);
  end.openPeerings(link);
  await shop.clock.advance(1000);
  end.openPeerings(link);
  expect([opened, peers()]).toEqual([
    ['_/peering', 'store/peering'],
    ['hub', 'store'],
  ]);
});

test('a site opens no stream to itself, even if its hub has named it as a partner', async () => {
  const shop = new Leader('shop').isSite({ partners: [{ name: 'shop', key: 'own' }] });
  await shop.peering('shop', 'own');
  const { link, opened } = notingLink();
  new SiteEnd(shop, 'hub', '').openPeerings(link);
  expect(opened).toEqual([]);
});

test('a site opens no stream after a restore has taken the record of its hub', async () => {
  const { shop, end } = await siteEnd();
  await shop.restore(new Leader('shop'));
  const { link, opened } = notingLink();
  end.openPeerings(link);
  expect(opened).toEqual([]);
});

describe('the token for the operators of the hub', () => {
  const WHOSE = methodNamed('Test.Whose');

  async function asked() {
    const { shop, end } = await siteEnd();
    const Policies = [ACLPolicy.of({ ID: GLOBAL_MANAGEMENT_ID, Name: 'global-management' })];
    shop.state.apply(COMMAND_TYPES.ACLPolicySet, ACLPolicyBatchSetRequest, { Policies });
    shop.registry.add(serve(WHOSE, ({ Token }) => Token));
    const token = () => callAt(end, WHOSE, { Token: 'of the hub' });
    const stored = (secret: string) => tokenBySecret(shop.view, secret).result;
    return { shop, token, stored };
  }

  test('is made once for the first calls, has all rights, and lasts two hours', async () => {
    const { token, stored } = await asked();
    const [one, other] = await Promise.all([token(), token()]);
    expect(other).toBe(one);
    expect(stored(one)).toMatchObject({
      Description: 'Operators of the hub hub',
      Policies: [{ ID: GLOBAL_MANAGEMENT_ID }],
      ExpirationTime: { unixSeconds: (NOON_MS + 2 * HOUR_MS) / 1000 },
    });
  });

  test('is replaced once after an hour', async () => {
    const { shop, token } = await asked();
    await shop.clock.advance(HOUR_MS);
    const first = await token();
    await shop.clock.advance(HOUR_MS - 1);
    expect(await token()).toBe(first);
    await shop.clock.advance(1);
    expect(new Set([first, ...(await Promise.all([token(), token()]))]).size).toBe(2);
  });

  test.each(['deleted', 'expired during a suspension'])(
    'is replaced when it is %s',
    async (fate) => {
      const { shop, token, stored } = await asked();
      const first = await token();
      const TokenIDs = [stored(first)?.AccessorID ?? ''];
      if (fate === 'deleted')
        shop.state.apply(COMMAND_TYPES.ACLTokenDelete, ACLTokenBatchDeleteRequest, { TokenIDs });
      else shop.clock.now = () => NOON_MS + 3 * HOUR_MS;
      const second = await token();
      expect([second === first, stored(second) === null]).toEqual([false, false]);
    },
  );

  test('is made again if it could not be written', async () => {
    const { shop, token, stored } = await asked();
    const { raftApply } = shop;
    Object.assign(shop, { raftApply: () => Promise.reject(new Error('no quorum')) });
    expect(await token()).toBe('no quorum');
    Object.assign(shop, { raftApply });
    expect(stored(await token())).not.toBeNull();
  });
});

describe('a report', () => {
  const HUB = { Datacenter: 'hub', Addresses: ['10.0.0.7:1'], Authority: HUB_CA.certPem };
  const WEST = { Datacenter: 'west', Addresses: ['10.0.0.8:1'], Authority: WEST_CA.certPem };

  async function reporting(news: Partial<HubNews>, meanwhile = (_: Leader): unknown => null) {
    const { shop, end } = await siteEnd();
    const calls: unknown[] = [];
    const { link } = notingLink({
      call: async (method, body, { timeoutMs }) => {
        calls.push([method, timeoutMs, decode(SiteReport, body)]);
        meanwhile(shop);
        return Buffer.from(encode(HubNews, HubNews.of(news)));
      },
    });
    return { shop, end, calls, report: (signal = NEVER) => end.report(link, ['plant'], signal) };
  }

  test('has the servers, the wanted sites and the known partners', async () => {
    const { shop, calls, report } = await reporting({
      Partners: [{ Name: 'plant', Key: 'new', Domain: 'plant.consul' }],
    });
    await report();
    shop.status.Datacenters = [];
    await report();
    const sent = (Servers: number, Known: string[]) => [
      ...['Site.Report', 15_000],
      { Servers, Problems: [], Wanted: ['plant'], Known, IsQuiet: true },
    ];
    expect(calls).toMatchObject([sent(3, ['plant 1', 'store 1', 'unsettled 1']), sent(0, ['new'])]);
  });

  test('is sent only when the hub asks, or something has changed', async () => {
    const { shop, end, calls, report } = await reporting({ Partners: [] });
    const countAfterTwo = async (): Promise<number> => {
      await report();
      await report();
      return calls.length;
    };
    // The first answer changes the partners, which the second report confirms.
    const counts = [await countAfterTwo(), await countAfterTwo()];
    opening(end, 'news');
    counts.push(await countAfterTwo());
    shop.status.Datacenters = [];
    expect([...counts, await countAfterTwo()]).toEqual([2, 2, 3, 4]);
  });

  test('has details at once, and again only when they change', async () => {
    const { shop, calls, report } = await reporting({});
    const standing = {
      Kind: 'backup.no-copy',
      Key: 'k',
      Health: 'warning',
      Fields: { datacenter: ['shop'] },
    };
    shop.status.Problems.push({ ...standing, Site: 'shop' });
    await report();
    await report();
    shop.status.Problems = [];
    await report();
    expect(calls).toMatchObject(
      [{ Problems: [standing] }, null, { Problems: [] }].map((Details) => [
        ...['Site.Report', 15_000, { Problems: [], Details }],
      ]),
    );
  });

  test('stores the places whose authorities fit their names, and writes only what is new', async () => {
    const { shop, report } = await reporting({
      Places: [HUB, WEST, { ...WEST, Datacenter: 'north' }],
    });
    await report();
    expect(hubIn(shop.view)).toMatchObject({
      partners: [],
      places: [
        { datacenter: 'hub', addresses: HUB.Addresses, authority: HUB_CA.certPem },
        { datacenter: 'west', addresses: WEST.Addresses, authority: WEST_CA.certPem },
      ],
    });
    const before = shop.state.index;
    await report();
    expect(shop.state.index).toBe(before);
  });

  test('keeps the known places while the answer lacks the hub', async () => {
    const { shop, report } = await reporting({ Places: [WEST] });
    await report();
    expect(hubIn(shop.view)?.places).toEqual([HUB_PLACE]);
  });

  test('knows no partners and stores nothing after a restore has taken the record of the hub', async () => {
    const { shop, calls, report } = await reporting({ Places: [HUB] });
    await shop.restore(new Leader('shop'));
    await report();
    expect(calls).toMatchObject([['Site.Report', 15_000, { Known: [] }]]);
    expect(hubIn(shop.view)).toBeNull();
  });

  test('stores nothing if the site has another hub by then, or the link has ended', async () => {
    const moved = await reporting({ Places: [HUB, WEST] }, (shop) => shop.isSite({ name: 'west' }));
    const ended = await reporting({ Places: [HUB, WEST] });
    await Promise.all([moved.report(), ended.report(AbortSignal.abort())]);
    for (const { shop } of [moved, ended]) expect(hubIn(shop.view)?.places).toEqual([HUB_PLACE]);
  });
});

describe('the own problems of a site', () => {
  async function lasting(shop: Leader) {
    const problems = new OwnProblems(shop, 'hub');
    await problems.lasting(NEVER);
    await shop.clock.advance(20_000);
    return causes(problems);
  }

  async function causes(problems: OwnProblems) {
    return (await problems.lasting(NEVER)).map(({ Cause }) => Cause);
  }

  test('are reported when they have lasted for 20 s without a break', async () => {
    const shop = new Leader('shop');
    const problems = new OwnProblems(shop, 'hub');
    const foundAfter = async (ms: number, keys: string) => {
      await shop.clock.advance(ms);
      shop.status.Problems = [...keys].map((key) => critical(key));
      return causes(problems);
    };
    expect([
      await foundAfter(5, 'ab'),
      await foundAfter(19_999, 'a'),
      await foundAfter(1, 'ab'),
    ]).toEqual([[], [], ['cause of a']]);
  });

  test('are those that the hub does not see itself', async () => {
    const shop = new Leader('shop').exports({ web: 'hub', db: 'plant' });
    shop.status.Problems = [
      critical('warning', { Health: 'warning' }),
      critical('exported', { Kind: 'service.failing', Subject: 'web' }),
      critical('db', { Kind: 'service.failing', Subject: 'db' }),
      critical('node', { Kind: 'node.failed', Subject: 'web' }),
      ...['third', 'fourth'].map((key) => critical(key)),
    ];
    expect(await lasting(shop)).toEqual(
      ['warning', 'db', 'node', 'third', 'fourth'].map((key) => `cause of ${key}`),
    );
  });

  test('include that they could not be checked with the diagnosis token', async () => {
    const shop = new Leader('shop');
    const requests: unknown[] = [];
    shop.forwarder.call = (_, request) => {
      requests.push(request);
      return Promise.reject(new Error('denied'));
    };
    expect(await lasting(shop)).toEqual(['shop does not report its status: denied.']);
    expect(requests[0]).toMatchObject({ Datacenter: 'shop', Token: 'diagnosis', AllowStale: true });
  });
});

test('a site wants those that it exports to or reaches, but for its hub and its ordinary peers', async () => {
  const { shop } = await siteEnd();
  await shop.peering('peer');
  shop.exports({ web: 'store hub peer', db: 'plant' }).state.node('node');
  shop.state.service('node', { Service: 'plain' });
  shop.state.service('node', { Service: 'reach', Meta: { 'reach-peer': 'kiosk' } });
  expect(wantedSitesIn(shop.view)).toEqual(['kiosk', 'plant', 'store']);
  expect(wantedSitesIn(new Leader().view)).toEqual([]);
});
