/**
 * Goal: the tunnel of a site gets nothing that the tunnel of a spoke gets. The test plays a host with a
 * copy of a site's disk against the gateway of a hub that also has a spoke and two other sites.
 * `site-guards.test.ts` does the same against the link.
 */

import { describe, expect, test, vi } from 'vitest';
import { textOf } from '../../../src/base/errors/text.ts';
import { SECOND_MS } from '../../../src/base/time.ts';
import { dialHub, siteKeyFrom } from '../../../src/federation/sites/handshake.ts';
import { LINK_LIMITS } from '../../../src/federation/sites/limits.ts';
import { SiteLink } from '../../../src/federation/sites/link.ts';
import { OpenSiteTunnels } from '../../../src/federation/sites/tunnels/open.ts';
import {
  createGatewayKey,
  type GatewayKey,
} from '../../../src/federation/sites/tunnels/opening.ts';
import { askingFor } from '../../../src/federation/sites/tunnels/passing.ts';
import { OWN_PROTOCOL } from '../../../src/model/cluster/protocol.ts';
import {
  SIBLING_ALPN,
  SITE_TUNNEL_ALPN,
  type TunnelMessage,
} from '../../../src/wire/tunnel/messages.ts';
import { encodeMessage } from '../../../src/wire/tunnel/session.ts';
import { turnAway } from '../../../src/world/join.ts';
import { encodeClientHello } from '../../../src/world/simulated/client-hello.ts';
import type { ByteStream } from '../../../src/world/world.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import {
  openSiteTunnel,
  type PlayedGateway,
  reportGateways,
} from '../../support/federation/site-gateway.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';
import { PATH, SiteScene } from './scene.ts';

useRepeatableSignatures();

const LONG = { timeout: 600_000 };
const TLS = {
  caPem: [],
  verify: 'none',
  minVersion: 'TLSv1.2',
  handshakeTimeoutMs: 5_000,
} as const;

/** Another host, with the files of the site `shop`. */
async function thiefOf(scene: SiteScene, site: InvitedHost) {
  const { simulation, hub } = scene;
  const { world } = scene.host('thief', 'none').host;
  const read = (at: InvitedHost, file: 'authority' | 'authorityKey' | 'certificate' | 'key') =>
    simulation.settle(at.files.read(file));
  const keyPem = siteKeyFrom(await read(site, 'authorityKey'));
  const identity = { certPem: await read(site, 'certificate'), keyPem: await read(site, 'key') };
  const place = { datacenter: 'hub', addresses: [], authority: await read(hub, 'authority') };
  const address = `${hub.address}:8443`;
  const tunnel = (key: GatewayKey, more: Partial<PlayedGateway> = {}) =>
    simulation.settle(openSiteTunnel(world, { site: 'shop', key, ...more }, place, address));
  return {
    ...{ world, identity, tunnel },
    siteKey: { keyPem, publicKey: '' },
    verdict: (key: GatewayKey, more: Partial<PlayedGateway> = {}) =>
      tunnel(key, more).then(() => 'admitted', textOf),
    async link() {
      const offer = await simulation.settle(
        dialHub(world, { site: 'shop', keyPem }, place, address),
      );
      const listener = { opened: turnAway, silenceChanged: () => {}, closed: () => {} };
      return new SiteLink({
        connection: offer.take(),
        side: 'dialer',
        clock: world.clock,
        listener,
      });
    },
    /** Whether anything at all answers a ClientHello on this stream. */
    async isAnswered(
      stream: ByteStream | Error,
      servername: string,
      alpn: readonly string[] = [],
      first = '',
    ) {
      if (stream instanceof Error) throw stream;
      let isAnswered = false;
      const data = (): void => {
        isAnswered = true;
      };
      stream.listen({ data });
      stream.write(Buffer.from(first));
      stream.write(
        encodeClientHello({ servername, alpn, versions: ['TLSv1.3'] }, new Uint8Array(32)),
      );
      await simulation.run(100);
      stream.destroy();
      return isAnswered;
    },
  };
}

describe.each(seeds([1]))('seed %i', (seed) => {
  test('a stolen site gets through a tunnel only what is exported to it', LONG, async () => {
    const scene = await SiteScene.of(seed);
    const { hub, simulation } = scene;
    const spoke = await scene.add(scene.host('spoke-1', 'dials out'), 'name=spoke');
    const [plant, kiosk, shop] = [
      await scene.site('plant'),
      await scene.site('kiosk'),
      await scene.site('shop'),
    ];
    await scene.serve(hub, 5432);
    await scene.connectBothWays(plant, 'plant', 1631);
    await scene.json(hub, 'PUT', '/v1/agent/expose/menu', { Port: 5432, Allow: ['till@shop'] });
    await scene.serve(spoke, 5432);
    await scene.json(spoke, 'PUT', '/v1/agent/expose/ledger', { Port: 5432, Allow: ['till'] });
    await scene.serve(kiosk, 631);
    await scene.own(kiosk, 'PUT', '/v1/agent/expose/printer', {
      Port: 631,
      Allow: ['till@shop', 'office@hub'],
    });
    await scene.serve(shop, 631);
    await scene.own(shop, 'PUT', '/v1/agent/expose/printer', { Port: 631, Allow: ['office@hub'] });
    await scene.json(hub, 'PUT', '/v1/agent/reach/1632', {
      As: 'office',
      Service: 'printer',
      Datacenter: 'shop',
    });
    await scene.own(shop, 'PUT', '/v1/agent/reach/1633', {
      As: 'till',
      Service: 'printer',
      Datacenter: 'kiosk',
    });
    await scene.reaches(hub, 1632, shop);
    await scene.reaches(shop, 1633, kiosk);
    const domainOf = async (at: InvitedHost) =>
      (await scene.own(at, 'GET', '/v1/connect/ca/roots')).TrustDomain;
    const [ofHub, ofPlant, ofKiosk] = [
      await domainOf(hub),
      await domainOf(plant),
      await domainOf(kiosk),
    ];
    const thief = await thiefOf(scene, shop);
    const [key, second] = [
      createGatewayKey(thief.world.random),
      createGatewayKey(thief.world.random),
    ];

    // While the site has its link, nothing on its disk opens a tunnel.
    for (const site of ['shop', 'plant', 'hub', 'nobody'])
      for (const one of [key, thief.siteKey])
        expect(await thief.verdict(one, { site })).toContain('unknown');
    const sibling = thief.world.network
      .connectTcp({ host: hub.address, port: 8443, timeoutMs: SECOND_MS })
      .then((plain) =>
        thief.world.network.tlsClient(plain, {
          ...TLS,
          identity: thief.identity,
          servername: 'server.hub.consul',
          alpn: [SIBLING_ALPN],
        }),
      )
      .then(
        (stream) =>
          new Promise<string>((resolve) => {
            stream.listen({
              data: (chunk) => resolve(`${Buffer.from(chunk)}`),
              closed: () => resolve(''),
            });
            stream.write(encodeMessage({ type: 'hello', id: 'hub/1', role: 'gateway' }));
          }),
        () => '',
      );
    expect(await simulation.settle(sibling)).toBe('');

    // The site is off, and the thief takes its link.
    const ofOriginal = await scene.connect(hub, 1632);
    shop.host.freeze(600 * SECOND_MS);
    await simulation.run(5 * SECOND_MS);
    const link = await thief.link();
    const admit = async (
      keys: readonly GatewayKey[],
      wanted = ['plant', 'kiosk', 'spoke', 'hub'],
    ) => {
      await simulation.settle(
        reportGateways(link, ['', 'x'.repeat(9_999), ...keys.map((one) => one.publicKey)], wanted),
      );
      await simulation.run(SECOND_MS);
    };
    await admit([key, second]);
    expect(ofOriginal.isOpen).toBe(false);
    for (const site of ['plant', 'hub'])
      expect(await thief.verdict(key, { site })).toContain('unknown');
    for (const greeting of [
      { id: 'hub/1' },
      { id: 'spoke/1' },
      { id: 'plant/1' },
      { id: 'shop/1' },
      { role: 'server' },
    ] as const)
      expect(await thief.verdict(key, { greeting }), JSON.stringify(greeting)).not.toBe('admitted');

    const tunnel = await thief.tunnel(key);
    const menu = `menu.default.default.shop.external.${ofHub}`;
    const printer = `printer.default.default.shop.external.${ofKiosk}`;
    for (const name of [menu, menu.toUpperCase(), printer])
      expect(await thief.isAnswered(tunnel.open(), name), name).toBe(true);
    const forbidden = [
      ...[
        'server.hub.consul',
        'hub-1.server.hub.consul',
        'server.spoke.consul',
        `server.hub.peering.${ofHub}`,
      ],
      ...[`menu.default.hub.internal.${ofHub}`, `ledger.default.spoke.internal.${ofHub}`],
      ...['shop', 'plant'].map((caller) => `stock.default.default.${caller}.external.${ofHub}`),
      ...['shop', 'hub'].map((caller) => `printer.default.default.${caller}.external.${ofPlant}`),
      `printer.default.default.hub.external.${ofKiosk}`,
      `${menu}.default.hub.internal.${ofHub}`,
      `${menu}.server.spoke.consul`,
    ];
    for (const name of forbidden) {
      for (const origin of [[], ['hub/1'], ['plant/1'], ['spoke/1']])
        expect(await thief.isAnswered(tunnel.open([...origin, tunnel.id]), name), name).toBe(false);
    }
    const protocols = [
      'consul/rpc-single',
      'consul/wan-gossip/packet',
      'mobius/tunnel',
      'mobius/site',
      'mobius/join',
      'mobius/site-tunnel',
      SIBLING_ALPN,
    ];
    for (const name of [menu, 'server.hub.consul']) {
      for (const protocol of protocols)
        expect(await thief.isAnswered(tunnel.open(), name, [protocol]), protocol).toBe(false);
    }
    expect(await thief.isAnswered(tunnel.open(['hub/1', tunnel.id]), menu)).toBe(false);
    expect(await thief.isAnswered(tunnel.session.open([tunnel.id]), menu)).toBe(false);
    expect(
      await thief.isAnswered(tunnel.open(), menu, [], 'PROXY TCP4 10.1.0.11 10.1.0.11 1 2\r\n'),
    ).toBe(false);
    // It is offered no path, and learns nothing of the host.
    expect(tunnel.messages).toEqual([
      {
        type: 'hello',
        id: expect.any(String),
        role: 'gateway',
        protocol: OWN_PROTOCOL,
        resumes: true,
        heartbeatMs: 40_000,
      },
    ]);

    const messages: readonly TunnelMessage[] = [
      { type: 'offers', set: [['spoke', [tunnel.id]]], gone: [] },
      { type: 'lanes', cores: 8 },
      { type: 'progress', progress: { began: 0, committed: 9, tookOverAtMs: 0 } },
      { type: 'later', text: 'x'.repeat(9_000) } as never,
    ];
    for (const message of messages) {
      const { session } = await thief.tunnel(second);
      session.send(message);
      await simulation.run(100);
      expect(session.isOver, message.type).toBe(true);
    }

    // All its gateways share one limit of streams, and the other sites do not notice.
    const other = await thief.tunnel(second);
    let open = 0;
    for (let round = 0; round < 8; round += 1) {
      for (let at = 0; at < 500; at += 1) {
        const stream = (at % 2 === 0 ? tunnel : other).open() as ByteStream;
        open += 1;
        stream.listen({
          data: () => {},
          closed: () => {
            open -= 1;
          },
        });
      }
      await simulation.run(SECOND_MS / 2);
    }
    expect(open).toBe(LINK_LIMITS.streams);
    expect([await scene.call(plant, 15_432), await scene.call(hub, 1631)]).toEqual([
      hub.name,
      plant.name,
    ]);
    await simulation.run(15 * SECOND_MS);
    expect(open).toBe(0);
    const verdicts = [];
    for (let more = 0; more < 4; more += 1) verdicts.push(await thief.verdict(second));
    expect(verdicts).toEqual(['admitted', 'admitted', 'admitted', 'it has too many tunnels']);

    // A newer tunnel of the same process, as a clone of the running host would open, draws no calls.
    await admit([key], []);
    expect([other.session.isOver, await thief.verdict(second)]).toEqual([
      true,
      expect.stringContaining('unknown'),
    ]);
    expect(await thief.isAnswered(tunnel.open(), printer)).toBe(false);
    const clone = await thief.tunnel(key);
    await simulation.run(SECOND_MS);
    await scene.call(hub, 1632);
    expect([tunnel.offered() > 0, clone.offered()]).toEqual([true, 0]);

    await scene.json(hub, 'PUT', `${PATH}/remove?name=shop`);
    await simulation.run(SECOND_MS);
    expect([tunnel.session.isOver, clone.session.isOver]).toEqual([true, true]);
    expect(await thief.verdict(key)).toContain('unknown');
    // A new site of that name inherits no admission, also before its first report.
    const successor = scene.host('shop-7', 'dials out');
    await simulation.settle(successor.redeem(await hub.invite(scene.token, 'kind=site&name=shop')));
    await simulation.run(SECOND_MS);
    expect(await thief.verdict(key)).toContain('unknown');
  });
});

test(
  'whichever gateways a stranger asks for, its dial is passed on at most once',
  LONG,
  async () => {
    const changed = vi.spyOn(OpenSiteTunnels.prototype, 'changed');
    const scene = await SiteScene.of(1);
    const { hub, simulation } = scene;
    await scene.add(scene.host('hub-2', 'gateway'), 'kind=server&name=hub-2');
    await scene.site('shop');
    await simulation.run(10 * SECOND_MS);
    // The gateways' IDs are no secret: every site is told them, and sends them unencrypted when it dials.
    const ids = new Map(changed.mock.calls.map(([{ own }]) => [own.id, askingFor(own.id)]));
    changed.mockRestore();
    const asks = [...ids].flatMap(([id, protocol]) => (id.startsWith('hub/') ? protocol : []));
    expect(asks).toHaveLength(2);
    const { network } = scene.host('stranger', 'none').host.world;
    const between = () => simulation.network.connections('hub-1', 'hub-2');
    const passed: number[] = [];
    for (const asked of [...asks.map((one) => [one]), asks, asks.toReversed()]) {
      const before = between();
      const to = { host: hub.address, port: 8443, timeoutMs: SECOND_MS };
      const stream = await simulation.settle(network.connectTcp(to));
      const hello = { servername: 'server.hub.consul', alpn: [SITE_TUNNEL_ALPN, ...asked] };
      stream.write(encodeClientHello({ ...hello, versions: ['TLSv1.3'] }, new Uint8Array(32)));
      await simulation.run(200);
      passed.push(between() - before);
    }
    expect(Math.max(...passed)).toBe(1);
  },
);
