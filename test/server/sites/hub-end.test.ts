/** What a site can do at its hub with each kind of stream, and within which limits. */

import { describe, expect, test } from 'vitest';
import { createAuthority } from '../../../src/federation/joining/authority.ts';
import { markOf } from '../../../src/federation/sites/records.ts';
import { CheckServiceNode, NodeService } from '../../../src/model/catalog/catalog.ts';
import {
  FederationState,
  FederationStateRequest,
} from '../../../src/model/federation/federation-state.ts';
import { type HubNews, SiteReport } from '../../../src/model/federation/site.ts';
import { type RpcHandler, serve } from '../../../src/rpc/method.ts';
import { SITE_REPORT } from '../../../src/rpc/methods/sites.ts';
import { HubEnd } from '../../../src/server/sites/hub-end.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import { encode } from '../../../src/wire/msgpack/schema.ts';
import { encodeRequest } from '../../../src/wire/rpc/headers.ts';
import { collect, settle, type TestStream } from '../../support/world/stream-pair.ts';
import { callAt, methodNamed, opening, type Question } from './calling.ts';
import { exportTo, HUB_CA, helloFor, Leader, notingLink, WEST_CA } from './leader.ts';

const MIB = 2 ** 20;
const ASK = methodNamed('Test.Ask', { forSites: true });
const wanting = (...Wanted: readonly string[]) => ({ told: SiteReport.of({ Wanted }) });
const numbered = (length: number) => Array.from({ length }, (_, at) => `site-${at}`);

function hubEnd(handle: RpcHandler<Question, string> = (_, { site }) => `for ${site}`) {
  const hub = new Leader().sites({
    far: { hub: 'west' },
    kiosk: {},
    old: { removed: true },
    plant: {},
    shop: {},
  });
  hub.registry.add(serve(ASK, handle));
  hub.registry.add(serve(methodNamed('KVS.Get'), () => 'secret'));
  const reports: SiteReport[] = [];
  const end = new HubEnd(hub, { name: 'shop', key: 'key of shop' }, '10.0.0.2', (told) =>
    reports.push(told),
  );
  const report = async (sent: Partial<SiteReport> = {}) =>
    (await callAt(end, SITE_REPORT, sent)) as HubNews;
  return { hub, end, reports, report };
}

const keepApart = (hub: Leader) =>
  hub.configEntry({
    Kind: 'ingress-gateway',
    Name: 'federation-shape',
    Meta: { apart: 'shop:plant' },
  });

test('a site gets its peering and its exports under its own name, and cannot send news', async () => {
  const { hub, end } = hubEnd();
  const [id, accepted] = [await hub.peering('shop', markOf('key of shop')), hub.gateway()];
  opening(end, 'peering');
  opening(end, 'mesh').near.write(helloFor(exportTo('shop')));
  const news = opening(end, 'news');
  await settle();
  expect([hub.peerLinks[0]?.[0], accepted.length, news.far.destroyed]).toEqual([id, 1, true]);
});

test.each([true, false])('the hub finds news for a site if that is quiet: %s', async (IsQuiet) => {
  const { hub, end, report } = hubEnd();
  hub.end('plant', wanting('shop'));
  await report({ Wanted: ['plant'], IsQuiet });
  const found = [end.hasNews(hub.store.view())];
  keepApart(hub);
  found.push(end.hasNews(hub.store.view()));
  await report({ Wanted: ['plant'], IsQuiet });
  expect([...found, end.hasNews(hub.store.view())]).toEqual([false, IsQuiet, false]);
});

describe('the calls of a site', () => {
  test('reach only the methods for sites, under its proven name', async () => {
    const { end } = hubEnd();
    expect(await callAt(end, ASK, { Datacenter: 'plant' })).toBe('for shop');
    expect(await callAt(end, methodNamed('KVS.Get'))).toBe("rpc: can't find service KVS.Get");
  });

  test('have at most 2 MiB', async () => {
    const { hub, end } = hubEnd();
    const calls = [2 * MIB - 100, 2 * MIB].map((length) =>
      callAt(end, ASK, { Text: 'x'.repeat(length) }),
    );
    await hub.clock.advance(0);
    expect(await Promise.all(calls)).toEqual([
      'for shop',
      'the request has more than 2097152 bytes',
    ]);
  });

  test('have at most 64 streams', async () => {
    const { end } = hubEnd();
    const streams = Array.from({ length: 65 }, () => opening(end, 'calls').far);
    expect(streams.findIndex(({ destroyed }) => destroyed)).toBe(64);
    streams[0]?.destroy();
    await settle();
    expect(await callAt(end, ASK)).toBe('for shop');
  });

  test('count while they work, even if the site has reset their streams', async () => {
    const finish: ((reply: string) => void)[] = [];
    const { end } = hubEnd(() =>
      finish.length < 64 ? new Promise((resolve) => finish.push(resolve)) : 'done',
    );
    const streams = Array.from({ length: 64 }, () => opening(end, 'calls'));
    for (const stream of streams) void callAt(end, ASK, {}, stream);
    await settle();
    for (const { near } of streams) near.destroy();
    await settle();
    expect(await callAt(end, ASK)).toBe('the site has too many calls in progress');
    finish[0]?.('');
    await settle();
    expect(await callAt(end, ASK)).toBe('done');
  });

  test('are answered 200 at once, then 32 wait for 50 a second, and further ones are refused', async () => {
    const { hub, end } = hubEnd();
    for (let calls = 0; calls < 200; calls++) await callAt(end, ASK);
    await settle();
    const answers: string[] = [];
    for (let calls = 0; calls < 33; calls++) void callAt(end, ASK).then((one) => answers.push(one));
    await settle();
    expect(answers.splice(0)).toEqual([
      expect.stringContaining('more requests than it can answer'),
    ]);
    await hub.clock.advance(330);
    expect(answers).toHaveLength(15);
    await hub.clock.advance(340);
    expect(answers).toEqual(Array(32).fill('for shop'));
  });

  test('may hold 8 MiB of unfinished requests', async () => {
    const { end } = hubEnd();
    const unfinished = Buffer.concat([Buffer.from([0xc6, 0, 0x18, 0, 0]), Buffer.alloc(MIB - 5)]);
    const streams = Array.from({ length: 8 }, () => opening(end, 'calls'));
    for (const { near } of streams)
      near.write(encodeRequest({ ServiceMethod: ASK.name, Seq: 1 }, unfinished));
    await settle();
    for (const at of [2, 5]) {
      streams[at]?.near.write(Buffer.of(0));
      await settle();
    }
    expect(streams.flatMap(({ far }, at) => (far.destroyed ? at : []))).toEqual([2]);
  });

  test('are not reset for a request that is finished while another exceeds the 8 MiB', async () => {
    const { end } = hubEnd();
    const header = { ServiceMethod: ASK.name, Seq: 1 };
    const request = encodeRequest(header, encode(ASK.request, ASK.request.zero()));
    const small = opening(end, 'calls');
    const answer = collect(small.near);
    small.near.write(request.subarray(0, -1));
    await settle();
    const unfinished = Buffer.concat([
      Buffer.from([0xc6, 0, 0x1f, 0, 0]),
      Buffer.alloc(1.75 * MIB),
    ]);
    const large = Array.from({ length: 5 }, () => opening(end, 'calls'));
    for (const { near } of large) near.write(encodeRequest(header, unfinished));
    small.near.write(request.subarray(-1));
    await settle();
    expect([...large, small].flatMap(({ far }, at) => (far.destroyed ? at : []))).toEqual([4]);
    expect(answer.bytes().includes('for shop')).toBe(true);
  });
});

describe('a report', () => {
  test('is cut to size, and its own sentences are dropped', async () => {
    const { reports, report } = hubEnd();
    const Wanted = ['Not a name', 'site-0', ...numbered(300)];
    await report({
      Servers: 100,
      Problems: ['\u001b', 'x'.repeat(999), 'c', 'd'],
      Wanted,
      Known: ['k'],
    });
    await report({ Servers: 3 });
    expect(reports).toEqual([
      {
        Servers: 99,
        Details: null,
        Problems: [],
        Wanted: numbered(254),
        Known: [],
        IsQuiet: false,
      },
      { Servers: 3, Problems: [], Wanted: [], Known: [], Details: null, IsQuiet: false },
    ]);
  });

  test('is one of ten at once, and then of one a second', async () => {
    const { hub, reports, report } = hubEnd();
    for (const [ms, length, taken] of [
      [0, 10, 10],
      [1000, 1, 11],
    ] as const) {
      await hub.clock.advance(ms);
      for (let at = 0; at < length; at++) await report();
      expect([await report(), reports.length]).toEqual(['the site reports too often', taken]);
    }
  });
});

describe('the partners in the answer', () => {
  const partner = (Name: string) => ({ Name, Key: markOf(`key of ${Name}`), Domain: '' });

  test('have the trust domain under which the hub knows them', async () => {
    const { hub, report } = hubEnd();
    hub.end('plant', wanting('shop'));
    await hub.peering('plant', partner('plant').Key);
    const { Partners } = await report({ Wanted: ['plant'] });
    expect(Partners).toEqual([{ ...partner('plant'), Domain: 'plant.consul' }]);
  });

  test('do not have the trust domain of a former site of their name', async () => {
    const { hub, report } = hubEnd();
    hub.end('plant', wanting('shop'));
    await hub.peering('plant', markOf('a former key'));
    expect((await report({ Wanted: ['plant'] })).Partners).toEqual([partner('plant')]);
  });

  test('are the sites of this hub that want each other', async () => {
    const { hub, report } = hubEnd();
    const Wanted = ['far', 'kiosk', 'old', 'other', 'plant', 'shop'];
    for (const name of Wanted) hub.end(name, wanting(name === 'kiosk' ? 'plant' : 'shop'));
    const Known = [partner('kiosk').Key];
    expect((await report({ Wanted, Known })).Partners).toEqual([partner('plant')]);
    expect((await report({ Known })).Partners).toEqual([]);
    keepApart(hub);
    expect((await report({ Wanted })).Partners).toEqual([]);
  });

  test('include an offline site only for a site that has its present key', async () => {
    const { hub, report } = hubEnd();
    const [Wanted, Known] = [
      ['kiosk', 'plant'],
      [partner('kiosk').Key, partner('plant').Key],
    ];
    hub.end('kiosk', { told: null });
    expect((await report({ Wanted, Known: ['earlier'] })).Partners).toEqual([]);
    expect((await report({ Wanted, Known })).Partners).toEqual(Wanted.map(partner));
    expect((await report({ Wanted, Known: [...numbered(999), ...Known] })).Partners).toEqual([
      partner('kiosk'),
    ]);
  });

  test.each([
    [null, ['_/news']],
    [wanting('kiosk').told, ['_/news']],
    [wanting('plant').told, []],
  ])('are woken only if they are new (%#)', async (told, expected) => {
    const { hub, report } = hubEnd();
    const { link, opened, streams } = notingLink();
    hub.end('shop', { told }).end('plant', { ...wanting('shop'), link });
    hub.end('kiosk', { ...wanting('shop'), ...notingLink({ open: () => new Error('full') }) });
    expect((await report({ Wanted: ['kiosk', 'plant'] })).Partners).toHaveLength(2);
    await settle();
    expect([opened, streams.every(({ destroyed }) => destroyed)]).toEqual([expected, true]);
  });
});

describe('the places in the answer', () => {
  const MARKED = { 'consul-wan-federation': '1' };

  function store(
    hub: Leader,
    Datacenter: string,
    certPem: string,
    gateways: readonly (Partial<NodeService> | null)[],
  ) {
    hub.trusts(Datacenter, certPem);
    if (gateways.length === 0) return;
    const MeshGateways = gateways.map((one) =>
      CheckServiceNode.of({ Service: one && NodeService.of({ Port: 1, Meta: MARKED, ...one }) }),
    );
    const request = FederationStateRequest.of({
      Op: 'upsert',
      State: FederationState.of({ Datacenter, MeshGateways }),
    });
    hub.state.apply(COMMAND_TYPES.FederationState, FederationStateRequest, request);
  }

  test('have the gateways that accept connections for servers, and the authority', async () => {
    const { hub, report } = hubEnd();
    store(hub, 'hub', HUB_CA.certPem, []);
    store(hub, 'west', WEST_CA.certPem, [
      ...[{ Address: 'b' }, { Address: 'a' }, { Address: 'a' }, { Address: '' }, null],
      ...[
        { Address: 'mesh', Meta: {} },
        { Address: 'bare', Meta: null },
      ],
      { Address: 'spoke', Meta: { ...MARKED, 'mobius-dials-out': '1' } },
    ]);
    expect((await report()).Places).toEqual([
      { Datacenter: 'hub', Addresses: ['10.0.0.1:8443'], Authority: HUB_CA.certPem },
      { Datacenter: 'west', Addresses: ['a:1', 'b:1'], Authority: WEST_CA.certPem },
    ]);
  });

  test('are eight with 16 addresses each: the hub, the primary, and others that can be dialed', async () => {
    const { hub, report } = hubEnd();
    const gateways = numbered(17).map((Address) => ({ Address }));
    for (const name of [...'abcdefgh', 'hub', 'west']) {
      const { certPem } = createAuthority(name, { random: hub.random, nowMs: hub.clock.now() });
      store(hub, name, certPem, name === 'a' ? [] : gateways);
    }
    hub.charter(['a', 'b', 'west']);
    expect(
      (await report()).Places.map(({ Datacenter, Addresses }) => [Datacenter, Addresses.length]),
    ).toEqual(['hub', 'west', ...'bcdefg'].map((name) => [name, 16]));
  });
});

describe('a stream to another site', () => {
  function relaying(more: Parameters<typeof notingLink>[0] = {}) {
    const { hub, end } = hubEnd();
    const plant = notingLink(more);
    hub
      .end('shop', wanting('kiosk', 'plant'))
      .end('plant', { ...wanting('shop'), link: plant.link });
    return { hub, end, ...plant };
  }

  test.each(['mesh', 'peering'] as const)(
    'of the kind %s arrives under the proven name',
    async (kind) => {
      const { end, opened, streams } = relaying();
      opening(end, kind, 'plant').near.write(Buffer.from('hello'));
      const got = collect(streams[0] as TestStream);
      await settle();
      expect([opened, `${got.bytes()}`]).toEqual([[`shop/${kind}`], 'hello']);
    },
  );

  test.each([
    ['calls', 'plant'],
    ['news', 'plant'],
    ['mesh', 'kiosk'],
    ['mesh', 'shop'],
  ] as const)('of the kind %s to %s is reset', (kind, party) => {
    const { end, opened } = relaying();
    expect([opening(end, kind, party).far.destroyed, opened]).toEqual([true, []]);
  });

  test.each<[string, (scene: ReturnType<typeof relaying>) => unknown]>([
    ['the sender does not want the other', ({ hub }) => hub.end('shop', wanting('kiosk'))],
    ['the sender has not reported', ({ hub }) => hub.end('shop', { told: null })],
    ['the sender is not published', ({ hub }) => hub.publish(new Map([...hub.ends].slice(1)))],
    ['the other does not want the sender', ({ hub, link }) => hub.end('plant', { link })],
    ['the other has not reported', ({ hub, link }) => hub.end('plant', { link, told: null })],
    ['the shape keeps them apart', ({ hub }) => keepApart(hub)],
    ['the other has no link', ({ hub }) => hub.end('plant', wanting('shop'))],
    ['its link is silent', ({ link }) => Object.assign(link, { isSilent: true })],
    ['its link is full', ({ link }) => Object.assign(link, { open: () => new Error('full') })],
  ])('is reset if %s', (_, change) => {
    const scene = relaying();
    change(scene);
    expect([opening(scene.end, 'mesh', 'plant').far.destroyed, scene.opened]).toEqual([true, []]);
  });

  test('is one of 512 to that site, and of 100 new ones a second', async () => {
    const { hub, end, opened, streams } = relaying();
    const taken = (count: number) => {
      for (let at = 0; at < count; at++) opening(end, 'mesh', 'plant');
      return opened.splice(0).length;
    };
    expect(taken(513)).toBe(512);
    await hub.clock.advance(50);
    expect(taken(1)).toBe(0);
    for (const stream of streams.slice(0, 8)) stream.destroy();
    await settle();
    expect(taken(9)).toBe(5);
    await hub.clock.advance(1000);
    expect(taken(9)).toBe(3);
  });
});
