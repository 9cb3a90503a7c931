/** The actors of a hub and of its site, linked by streams in memory. */

import { afterEach, describe, expect, test, vi } from 'vitest';
import { type AnyActorRef, createActor } from 'xstate';
import { handleOf } from '../../../actors/handles.ts';
import { createSitesActor } from '../../../actors/sites/sites.ts';
import { ROUTINE } from '../../../machines/routes/routine.ts';
import { ROUTES } from '../../../machines/routes.ts';
import { Reader } from '../../../src/api/inspector/reader.ts';
import { Recorder } from '../../../src/api/inspector/recorder.ts';
import type { SiteLinkOffer } from '../../../src/federation/sites/handshake.ts';
import { hubIn } from '../../../src/federation/sites/records.ts';
import { REACH_AS, REACH_META, REACH_PEER_META } from '../../../src/model/catalog/own-sidecar.ts';
import { SiteRequest } from '../../../src/model/federation/site.ts';
import { TrustBundle } from '../../../src/model/peering/peering.ts';
import { writeBundle } from '../../../src/server/peering/writes.ts';
import { callSite } from '../../../src/server/sites/calls.ts';
import { HubEnd } from '../../../src/server/sites/hub-end.ts';
import { TunnelSession } from '../../../src/wire/tunnel/session.ts';
import type { ByteStream } from '../../../src/world/world.ts';
import { NEVER, NOON_MS } from '../../server/shares/datacenter.ts';
import { exportTo, HUB_CA, helloFor, Leader, SHOP_KEY } from '../../server/sites/leader.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';
import { collect, streamPair, type TestStream } from '../../support/world/stream-pair.ts';

const running: AnyActorRef[] = [];
afterEach(() => {
  for (const actor of running.splice(0)) actor.stop();
  vi.restoreAllMocks();
});

function start(leader: Leader) {
  const actor = createActor(createSitesActor(leader), { clock: leader.clock }).start();
  running.push(actor);
  return actor;
}

/**
 * The link opens after 200 ms. The site reports at once. The time is 1,300 ms when this resolves, and
 * `reportsAtMs` lists the later reports.
 */
async function linked() {
  const hub = new Leader().sites({ far: { hub: 'west' }, shop: { key: SHOP_KEY } });
  const { clock } = hub;
  const shop = new Leader('shop', clock).isSite();
  const [atHub, atShop] = [start(hub), start(shop)];
  const port = hub.port({
    proven: (name, key, offer) =>
      atHub.send({ type: 'site.proven', name, key, offer: handleOf(offer), address: '10.0.0.2' }),
  });
  const connections: TestStream[] = [];
  shop.listeners.set('10.0.0.1:8443', (stream) => {
    connections.push(stream);
    void port.serve(stream, { alpn: ['mobius/site'], serverName: null });
  });
  const reportsAtMs: number[] = [];
  const { call } = shop.forwarder;
  shop.forwarder.call = (method, ...rest) => {
    if (method.name === 'Operator.OwnStatus') reportsAtMs.push(clock.monotonic());
    return call(method, ...rest);
  };
  await clock.advance(1300);
  expect(reportsAtMs.splice(0)).toEqual([200]);
  /** Connects a sidecar of the hub with the gateway of the site. */
  const connect = async () => {
    const accepted = shop.gateway();
    const stream = hub.ends.get('shop')?.link?.open('mesh') as ByteStream;
    const near = collect(stream);
    stream.write(helloFor(exportTo('hub')));
    await clock.advance(10);
    // A connection is joined with a gateway only when its destination has answered.
    accepted[0]?.write(Buffer.from('ServerHello'));
    await clock.advance(0);
    return { stream, near, far: collect(accepted[0] as TestStream) };
  };
  /** Links a second site. */
  const addPlant = () => {
    const plant = new Leader('plant', clock).isSite();
    hub.sites({ shop: { key: SHOP_KEY }, plant: { key: SHOP_KEY } });
    plant.listeners.set('10.0.0.1:8443', (stream) => {
      void port.serve(stream, { alpn: ['mobius/site'], serverName: null });
    });
    start(plant);
    return plant;
  };
  return { hub, shop, clock, addPlant, atHub, atShop, connections, reportsAtMs, connect };
}

describe('the news for a quiet site', () => {
  test('are not looked for while nothing changes that they are made from', async () => {
    const { hub, clock } = await linked();
    await clock.advance(60_000);
    const hasNews = vi.spyOn(HubEnd.prototype, 'hasNews');
    await hub.put({ 'orders/1': 'milk' }).clock.advance(300_000);
    expect(hasNews).not.toHaveBeenCalled();
  });

  test('reach it within 30 s after a change in the store', async () => {
    const { hub, shop, clock } = await linked();
    await clock.advance(100_000);
    const call = { [REACH_META.service]: 'printer', [REACH_META.datacenter]: 'shop' };
    const Meta = { ...call, [REACH_AS]: 'office', [REACH_PEER_META]: '1' };
    hub.state.node('desk');
    hub.state.service('desk', { Service: 'office-sidecar-proxy', Meta });
    await clock.advance(30_000);
    expect(shop.ends.get('hub')?.told?.Details?.Calls).toMatchObject([{ Service: 'printer' }]);
  });

  test('reach it within 30 s after a change in the report of its partner', async () => {
    const { shop, clock, addPlant } = await linked();
    const readPartners = () => hubIn(shop.store.view())?.partners;
    const plant = addPlant().exports({ web: 'shop' });
    await shop.exports({ web: 'plant' }).clock.advance(100_000);
    expect(readPartners()).toHaveLength(1);
    await plant.exports({}).clock.advance(2_000);
    await clock.advance(30_000);
    expect(readPartners()).toEqual([]);
  });
});

describe('a link', () => {
  test('is published and logged at both ends, with its peering and the report of the site', async () => {
    const { hub, shop } = await linked();
    const open = {
      isOnline: true,
      fault: null,
      sinceMs: NOON_MS + 200,
      link: expect.anything(),
      reopenedAtMs: [],
    };
    expect(Object.fromEntries(hub.ends)).toEqual({
      shop: {
        ...open,
        address: '10.0.0.2',
        told: {
          Servers: 3,
          Problems: [],
          Wanted: [],
          Known: [],
          IsQuiet: true,
          Details: {
            Calls: [],
            Problems: [],
            Summary: { Releases: [], Backup: null, Ports: [], Offers: [] },
            Gateways: { Keys: [] },
          },
        },
      },
    });
    expect(Object.fromEntries(shop.ends)).toEqual({
      hub: {
        ...open,
        address: '10.0.0.1:8443',
        told: {
          Servers: 0,
          Problems: [],
          Wanted: [],
          Known: [],
          IsQuiet: false,
          Details: { Calls: [], Problems: [], Summary: null, Gateways: null },
        },
      },
    });
    expect([...hub.lines(), ...shop.lines()]).toEqual([
      ['info', 'a link is open', { to: 'shop', address: '10.0.0.2' }],
      ['info', 'a link is open', { to: 'hub', address: '10.0.0.1:8443' }],
    ]);
    expect([hub.peerLinks.length, shop.peerLinks.length]).toEqual([1, 1]);
  });

  test('makes a report every 30 s, and the hub publishes only one that differs', async () => {
    const { hub, shop, clock, reportsAtMs } = await linked();
    const before = hub.ends;
    await clock.advance(30_000);
    expect(hub.ends).toBe(before);
    shop.status.Datacenters = [];
    await clock.advance(30_000);
    expect(reportsAtMs).toEqual([30_200, 60_200]);
    expect(hub.ends.get('shop')).toMatchObject({ sinceMs: NOON_MS + 200, told: { Servers: 0 } });
  });

  test('carries one at once when the site wants another, or the hub has news', async () => {
    const { hub, shop, clock, reportsAtMs } = await linked();
    // No peering runs here, and a hub waits for the roots of a site that wants partners.
    await writeBundle(hub, TrustBundle.of({ PeerName: 'shop', TrustDomain: 'shop.consul' }));
    await shop.exports({ web: 'plant' }).clock.advance(3000);
    hub.ends.get('shop')?.link?.open('news');
    await clock.advance(3000);
    expect([reportsAtMs, hub.ends.get('shop')?.told?.Wanted]).toEqual([[1300, 4300], ['plant']]);
  });

  test('carries one when the places of the hub change, and not for other changes', async () => {
    const { hub, clock, reportsAtMs } = await linked();
    await hub.sites({ shop: { key: SHOP_KEY } }).clock.advance(3000);
    hub.trusts('hub', HUB_CA.certPem);
    await clock.advance(3000);
    expect(reportsAtMs).toEqual([4300]);
  });

  test('carries one when the places change while another hub has sites too', async () => {
    const { hub, clock, reportsAtMs } = await linked();
    hub.trusts('hub', HUB_CA.certPem);
    await clock.advance(3000);
    expect(reportsAtMs).toEqual([1300]);
  });

  test('stays online if the site only answers, because the hub sends pings too', async () => {
    const hub = new Leader().sites({ shop: { key: SHOP_KEY } });
    const [actor, [near, far]] = [start(hub), streamPair()];
    await hub.clock.advance(200);
    const ignore = () => {};
    // Its clock stands still, so this end sends no ping after its first one.
    new TunnelSession({
      ...{ connection: near, side: 'dialer', clock: new ManualClock() },
      listener: { opened: ignore, message: ignore, silenceChanged: ignore, closed: ignore },
    });
    const offer = handleOf<SiteLinkOffer>({
      address: '',
      protocol: 2,
      take: () => far,
      refuse: ignore,
    });
    actor.send({ type: 'site.proven', name: 'shop', key: SHOP_KEY, offer, address: '' });
    await hub.clock.advance(10_000);
    expect(hub.ends.get('shop')).toMatchObject({ isOnline: true, sinceMs: NOON_MS + 200 });
  });

  test('stays open when a report fails, which is tried again', async () => {
    const { shop, clock, reportsAtMs } = await linked();
    const { call } = shop.forwarder;
    const error = new Error('busy');
    shop.forwarder.call = () => Promise.reject(error);
    await shop.exports({ web: 'plant' }).clock.advance(500);
    shop.forwarder.call = call;
    await clock.advance(1000);
    expect([reportsAtMs, shop.lines().slice(1)]).toEqual([
      [2300],
      [['debug', 'cannot report to the hub', { error }]],
    ]);
  });

  test('that is silent is offline but kept, and the site sends nothing into it', async () => {
    const { hub, shop, clock, connections, reportsAtMs } = await linked();
    const { link } = hub.ends.get('shop') ?? {};
    shop.listeners.clear();
    connections[0]?.pause();
    Object.assign(connections[0] ?? {}, { write: () => true });
    for (const end of [...hub.ends.values(), ...shop.ends.values()]) end.link?.probe();
    await clock.advance(4000);
    shop.peerLinks[0]?.[1].destroy();
    await shop.exports({ web: 'plant' }).clock.advance(5000);
    expect([hub.ends.get('shop')?.isOnline, shop.ends.get('hub')?.isOnline]).toEqual([
      false,
      false,
    ]);
    expect([hub.ends.get('shop')?.link === link, reportsAtMs, shop.peerLinks.length]).toEqual([
      true,
      [],
      1,
    ]);
    connections[0]?.resume();
    await clock.advance(0);
    expect(hub.ends.get('shop')).toMatchObject({ isOnline: true, sinceMs: clock.now() });
  });

  test('that breaks is dialed again, and the connections of sidecars go on in the next', async () => {
    const { hub, clock, connections, connect } = await linked();
    const { stream, near, far } = await connect();
    connections[0]?.destroy();
    await clock.advance(100);
    expect(hub.ends.get('shop')).toMatchObject({ isOnline: false, link: undefined, told: null });
    expect(hub.lines()[1]).toEqual([
      'info',
      'a link has closed',
      { to: 'shop', error: expect.any(Error) },
    ]);
    stream.write(Buffer.from('later'));
    await clock.advance(1000);
    expect([connections.length, near.closed(), far.bytes().includes('later')]).toEqual([
      2,
      false,
      true,
    ]);
  });

  test.each([
    ['removed', { shop: { key: SHOP_KEY, removed: true } }],
    ['invited again', { shop: {} }],
    ['forgotten', {}],
  ])('ends at once with its connections at both ends when the site is %s', async (_, sites) => {
    const { hub, shop, connections, connect } = await linked();
    const { near, far } = await connect();
    shop.listeners.clear();
    // On a network, the last bytes and the end of a connection are separate events.
    const connection = connections[0] as TestStream;
    const destroy = connection.destroy.bind(connection);
    connection.destroy = () => hub.clock.setTimeout(destroy, 1);
    await hub.sites(sites).clock.advance(10);
    expect([connections[0]?.destroyed, near.error()?.message, far.closed()]).toEqual([
      true,
      'the site was removed',
      true,
    ]);
    expect([hub.ends.get('shop')?.link, hub.lines().length]).toEqual([undefined, 1]);
  });

  test('of a removed site takes the connections with it that wait for the next link, and no other site', async () => {
    const { hub, shop, clock, connections, connect } = await linked();
    const { near } = await connect();
    shop.listeners.clear();
    connections[0]?.destroy();
    await hub.sites({ shop: { key: SHOP_KEY }, sho: {} }).clock.advance(10);
    await hub.sites({ plant: {}, shop: { key: SHOP_KEY } }).clock.advance(10);
    expect(near.closed()).toBe(false);
    hub.sites({ plant: {} });
    await clock.advance(10);
    expect([near.error()?.message, [...hub.ends.keys()]]).toEqual([
      'the site was removed',
      ['plant'],
    ]);
  });

  test('of a removed site ends a call in progress, whose error has the cause', async () => {
    const { hub, connections } = await linked();
    connections[0]?.pause();
    const call = SiteRequest.of({ Site: 'shop', Method: 'KVS.Get' });
    const outcome = callSite(hub.ends, call, NEVER).catch((error: unknown) => error);
    await hub.sites({}).clock.advance(0);
    expect(await outcome).toMatchObject({
      message: expect.stringContaining('the site shop has not answered (EOF)'),
      cause: { cause: { message: 'this end has closed the link' } },
    });
  });

  test('of a removed site ends without a failed actor in the flight recorder', async () => {
    const { hub, atHub } = await linked();
    const failures: string[] = [];
    atHub.system.inspect((seen) => {
      if (seen.type === '@xstate.event' && seen.event.type.startsWith('xstate.error.'))
        failures.push(seen.event.type);
    });
    await hub.sites({}).clock.advance(0);
    expect([hub.ends.size, failures]).toEqual([0, []]);
  });

  test('ends with the leadership, and leaves nothing behind', async () => {
    const { hub, shop, clock, atHub, atShop, connect } = await linked();
    const { near } = await connect();
    atHub.stop();
    atShop.stop();
    await clock.advance(0);
    expect([near.error()?.message, hub.ends.size, shop.ends.size]).toEqual([
      'this server no longer leads',
      0,
      0,
    ]);
    expect([clock.armed, hub.state.store.waiting]).toEqual([0, 0]);
  });
});

test('the inspector names the duty, the link of each site and its session', async () => {
  const hub = new Leader().sites({ shop: { key: SHOP_KEY } });
  const { clock } = hub;
  const recorder = new Recorder({ now: () => clock.now(), routes: ROUTES, routine: ROUTINE });
  const actor = createActor(createSitesActor(hub), { clock, inspect: recorder.inspect }).start();
  running.push(actor);
  await clock.advance(200);
  const offer = handleOf<SiteLinkOffer>({
    address: '',
    protocol: 2,
    take: () => streamPair()[0],
    refuse: () => {},
  });
  actor.send({ type: 'site.proven', name: 'shop', key: SHOP_KEY, offer, address: '' });
  const news = new Reader(recorder).take();
  expect(news.flatMap((one) => (one.type === '@xstate.actor' ? one.name : []))).toEqual(
    expect.arrayContaining(['sites', 'site-link.shop', 'session']),
  );
});

describe('a connection', () => {
  test.each([
    ['shop', 'busy'],
    ['plant', 'later'],
  ])('of %s beside the link of shop is refused as "%s"', async (name, why) => {
    const { atHub } = await linked();
    const refusals: string[] = [];
    const offer = handleOf({ refuse: (one) => void refusals.push(one) } as SiteLinkOffer);
    atHub.send({ type: 'site.proven', name, key: SHOP_KEY, offer, address: '' });
    expect(refusals).toEqual([why]);
  });

  test('that is admitted after the site has stopped leading is closed', async () => {
    const [hub, shop] = [
      new Leader().sites({ shop: { key: SHOP_KEY } }),
      new Leader('shop').isSite(),
    ];
    const actor = start(shop);
    const streams: TestStream[] = [];
    shop.listeners.set('10.0.0.1:8443', (stream) => {
      streams.push(stream);
      actor.stop();
      void hub.port().serve(stream, { alpn: ['mobius/site'], serverName: null });
    });
    await shop.clock.advance(200);
    expect(streams.map(({ destroyed }) => destroyed)).toEqual([true]);
  });
});

describe('the log', () => {
  test('has each fault of a link once, also one of the record of the hub', async () => {
    const shop = new Leader('shop').isSite({ places: [] });
    start(shop);
    await shop.clock.advance(10_000);
    const cause =
      'The hub of this site does not answer at any address (shop has no record of its hub).';
    const remedy = expect.stringContaining('let this host reach that address');
    expect(shop.lines()).toEqual([['warn', 'a link does not work', { to: 'hub', cause, remedy }]]);
  });

  test('has a damaged record, and a peering that cannot be written', async () => {
    const error = new Error('no quorum');
    const hub = Object.assign(new Leader().sites({ shop: {} }), {
      raftApply: () => Promise.reject(error),
    });
    start(hub);
    await hub.clock.advance(0);
    await hub.setRow('members-secret-hub', '{').clock.advance(0);
    expect(hub.lines()).toMatchObject([
      ['error', 'cannot write the peering of a site, will retry', { error }],
      ['error', 'cannot follow the sites', { error: { name: 'DamagedRecordError' } }],
    ]);
  });
});
