/**
 * Goal: the calls of untrusted sites pass only gateways. So they outlive elections, outages and new
 * addresses byte for byte, cost an idle line little, and end when their site may no longer make them.
 */

import { describe, expect, test } from 'vitest';
import { splitHostPort } from '../../../src/base/text/host-port.ts';
import { HOUR_MS, MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import type { Overview } from '../../../src/model/federation/overview.ts';
import { SHAPE_KIND, SHAPE_NAME } from '../../../src/model/federation/shape.ts';
import { SITE_TUNNEL_ALPN } from '../../../src/wire/tunnel/messages.ts';
import type { ByteStream } from '../../../src/world/world.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { PATH, SiteScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };
const SERVICE_PORT = 5432;
const BALANCER = '10.1.0.200:8443';

interface Party {
  readonly host: InvitedHost;
  readonly name: string;
  readonly token: string;
}

/** Connections to services that return what they get. Each sends numbered lines, and checks them. */
class Sessions {
  readonly #scene: SiteScene;
  readonly #portsEach: number;
  readonly #ports: { text: string; from: InvitedHost; port: number }[] = [];
  #open: { text: string; sent: string; echoed: string; isOpen: boolean; send(): void }[] = [];

  /** The sessions of one port share a connection, so only several ports use several gateways. */
  constructor(scene: SiteScene, portsEach = 1) {
    this.#scene = scene;
    this.#portsEach = portsEach;
  }

  async serve({ host }: Party): Promise<void> {
    const at = { address: '127.0.0.1', port: SERVICE_PORT };
    await this.#scene.simulation.settle(
      host.host.world.network.listenTcp(at, (stream) =>
        stream.listen({ data: (chunk) => void stream.write(chunk), end: () => stream.end() }),
      ),
    );
  }

  /** Lets each party call each other one. */
  async link(...parties: readonly Party[]): Promise<this> {
    const scene = this.#scene;
    for (const to of parties) {
      await this.serve(to);
      const callers = parties.filter((one) => one !== to);
      const exposed = { Port: SERVICE_PORT, Allow: callers.map(({ name }) => `till@${name}`) };
      await scene.json(to.host, 'PUT', `/v1/agent/expose/db-${to.name}`, exposed, to.token);
      for (const from of callers.flatMap((one) => Array<Party>(this.#portsEach).fill(one))) {
        const port = 9000 + this.#ports.length;
        const body = { As: 'till', Service: `db-${to.name}`, Datacenter: to.name };
        await scene.json(from.host, 'PUT', `/v1/agent/reach/${port}`, body, from.token);
        this.#ports.push({ text: `${from.name} to ${to.name}`, from: from.host, port });
      }
    }
    return this;
  }

  /** Opens connections on each port as soon as it works, in place of the former ones. */
  async open(count = 2): Promise<void> {
    this.#open = [];
    for (const { text, from, port } of this.#ports) {
      for (let made = 0; made < count; made += 1)
        await this.#scene.eventually(() => this.#connect(text, from, port));
    }
  }

  /** Sends on all connections for so long. */
  async work(ms: number): Promise<void> {
    const { simulation } = this.#scene;
    for (const endMs = simulation.nowMs + ms; simulation.nowMs < endMs; await simulation.run(500))
      for (const one of this.#open) one.send();
  }

  /** The routes on which a connection has ended, or has not got back exactly what it has sent. */
  async broken(withinMs = SECOND_MS): Promise<readonly string[]> {
    await this.work(1);
    await this.#scene.simulation.run(withinMs);
    const wrong = this.#open.filter(({ isOpen, sent, echoed }) => !isOpen || sent !== echoed);
    return [...new Set(wrong.map(({ text }) => text))].sort();
  }

  /** The same for ended connections alone. It sends nothing. */
  get ended(): readonly string[] {
    return [...new Set(this.#open.filter(({ isOpen }) => !isOpen).map(({ text }) => text))].sort();
  }

  /** The routes on which a connection is still open, but lacks an answer. It sends nothing. */
  get hanging(): readonly string[] {
    const waiting = this.#open.filter(({ isOpen, sent, echoed }) => isOpen && sent !== echoed);
    return [...new Set(waiting.map(({ text }) => text))].sort();
  }

  async #connect(text: string, { host }: InvitedHost, port: number): Promise<void> {
    const { simulation } = this.#scene;
    const to = { host: '127.0.0.1', port, timeoutMs: SECOND_MS };
    const stream = await simulation.settle(host.world.network.connectTcp(to));
    const send = (): void => {
      const line = `${text} ${session.sent.length}\n`;
      session.sent += line;
      if (session.isOpen) stream.write(Buffer.from(line));
    };
    const session = { text, sent: '', echoed: '', isOpen: true, send };
    const over = (): void => {
      session.isOpen = false;
    };
    const data = (chunk: Uint8Array): void => {
      session.echoed += Buffer.from(chunk).toString();
    };
    stream.listen({ data, end: over, closed: over });
    send();
    await simulation.runUntil(() => !session.isOpen || session.echoed !== '', MINUTE_MS);
    expect(session.isOpen, text).toBe(true);
    this.#open.push(session);
  }
}

async function siteOf(scene: SiteScene, name: string): Promise<Party> {
  const host = await scene.site(name);
  return { host, name, token: await scene.tokenOf(host) };
}

/** Adds two servers to the hub, of which one has a gateway, and a client agent for the programs. */
async function growHub(scene: SiteScene, wanAddress?: string) {
  const second = scene.host('hub-2', 'gateway');
  if (wanAddress !== undefined) second.wanAddress = wanAddress;
  await scene.add(second, 'kind=server&name=hub-2');
  await scene.add(scene.host('hub-3', 'none'), 'kind=server&name=hub-3');
  const host = await scene.add(scene.host('app', 'none'), 'kind=client&name=app');
  return { second, hub: { host, name: 'hub', token: scene.token } };
}

/** Passes each connection to the gateway on the host `to`, unless its ClientHello has the text `drops`. */
async function startBalancer({ simulation }: SiteScene) {
  const { host: address, port } = splitHostPort(BALANCER);
  const addresses = [{ address, segment: 'all' }];
  const { network } = simulation.host({ name: 'balancer', addresses }).world;
  const settings: { to: string; drops?: string | undefined } = { to: 'hub-1' };
  const pass = (near: ByteStream, hello: Uint8Array): void => {
    near.pause();
    near.unshift(hello);
    if (settings.drops && Buffer.from(hello).includes(settings.drops)) near.reset();
    else {
      network.connectTcp({ host: settings.to, port, timeoutMs: SECOND_MS }).then(
        (far) => network.join(near, far, { forward() {}, backward() {}, closed() {} }),
        () => near.reset(),
      );
    }
  };
  await simulation.settle(
    network.listenTcp({ address, port }, (near) => {
      // The network may deliver the ClientHello in pieces. The header of its record has the length.
      let hello = Buffer.alloc(0);
      const data = (piece: Uint8Array): void => {
        hello = Buffer.concat([hello, piece]);
        if (hello.length >= 5 && hello.length >= 5 + hello.readUInt16BE(3)) pass(near, hello);
      };
      near.listen({ data });
    }),
  );
  return settings;
}

async function elect(scene: SiteScene, { host, token }: Party): Promise<void> {
  const leader = () => scene.json(host, 'GET', '/v1/status/leader', undefined, token);
  const before = await leader();
  await scene.eventually(() =>
    scene.json(host, 'POST', '/v1/operator/raft/transfer-leader', undefined, token),
  );
  await scene.eventually(async () => expect([before, '']).not.toContain(await leader()));
}

function warningsOf({ log }: InvitedHost, text: string): number {
  return log.lines.filter((line) => line.text.includes(text)).length;
}

describe.each(seeds([1], [2, 3]))('seed %i', (seed) => {
  test(
    'connections outlive elections at both ends, and only a lost gateway ends some',
    LONG,
    async () => {
      const scene = await SiteScene.of(seed);
      const { simulation } = scene;
      const { hub, second } = await growHub(scene);
      const [shop, plant] = [await siteOf(scene, 'shop'), await siteOf(scene, 'plant')];
      for (const name of ['shop-2', 'shop-3']) {
        const invitation = await shop.host.invite(shop.token, `kind=server&name=${name}`);
        await scene.host(name, 'dials out').join(invitation);
      }
      const sessions = await new Sessions(scene, 2).link(hub, shop, plant);
      await sessions.open(4);
      for (const party of [hub, shop, hub]) {
        await elect(scene, party);
        await sessions.work(2 * SECOND_MS);
        expect(await sessions.broken(), party.name).toEqual([]);
      }

      // A gateway of the hub that a site cannot dial, as behind a load balancer, uses its sibling.
      simulation.network.partition('plant-1', 'hub-1');
      await simulation.run(30 * SECOND_MS);
      await sessions.open(4);
      await elect(scene, hub);
      expect(await sessions.broken()).toEqual([]);
      simulation.network.heal();
      await scene.untilOnline('plant');
      await simulation.run(10 * SECOND_MS);

      await sessions.open(4);
      second.crash();
      await sessions.work(16 * SECOND_MS);
      // The plant has used that gateway since the partition. Chance decides whether other routes do,
      // but each connection must have ended or still get its answers.
      expect(sessions.ended).toContain('plant to hub');
      expect(sessions.hanging).toEqual([]);
      await sessions.open();

      // Without a second server the hub has no leader. Open calls go on, and new ones are made.
      simulation.network.isolate('hub-3');
      await sessions.work(20 * SECOND_MS);
      expect(await scene.json(scene.hub, 'GET', '/v1/status/leader')).toBe('');
      expect(await sessions.broken()).toEqual([]);
      await sessions.open(1);
      for (const { host } of [hub, shop, plant, { host: scene.hub }])
        expect(warningsOf(host, 'the servers carry them')).toBe(0);
    },
  );

  test('connections outlive outages and new addresses, at work and at rest', LONG, async () => {
    const scene = await SiteScene.of(seed);
    const { simulation } = scene;
    const { network } = simulation;
    const hub = { host: scene.hub, name: 'hub', token: scene.token };
    const [shop, plant] = [await siteOf(scene, 'shop'), await siteOf(scene, 'plant')];
    network.link(['shop-1', 'plant-1'], 'hub-1', { latencyMs: [20, 60] });
    const sessions = await new Sessions(scene).link(hub, shop, plant);
    await sessions.open();
    for (const isAtWork of [true, false]) {
      for (const outageMs of [0, 4 * SECOND_MS, 30 * SECOND_MS]) {
        await (isAtWork
          ? sessions.work(SECOND_MS)
          : simulation.run((5 + 20 * simulation.random.float()) * SECOND_MS));
        network.partition('shop-1', 'hub-1');
        await (isAtWork ? sessions.work(outageMs) : simulation.run(outageMs));
        // Only the hub's end is told, so the site must find out that its connections are gone.
        network.reset('hub-1', 'shop-1', 'there');
        network.heal();
        expect(await sessions.broken(12 * SECOND_MS), `${outageMs} ms`).toEqual([]);
      }
    }

    // A call on a line that has died unnoticed has no other way, and waits for its 5 s. The next one fails at once.
    await simulation.run(5 * SECOND_MS);
    network.partition('shop-1', 'hub-1');
    await simulation.run(5 * SECOND_MS);
    for (const limitMs of [5.5 * SECOND_MS, SECOND_MS]) {
      const beganMs = simulation.nowMs;
      expect(await scene.call(shop.host, 9000)).toBe('');
      expect(simulation.nowMs - beganMs).toBeLessThan(limitMs);
    }
    await simulation.run(80 * SECOND_MS);
    expect(sessions.ended).toEqual([
      'hub to shop',
      'plant to shop',
      'shop to hub',
      'shop to plant',
    ]);
    network.heal();

    // The first connections after an outage and after a restart do not take the link.
    await sessions.open();
    await shop.host.stop();
    await shop.host.start();
    await sessions.serve(shop);
    await sessions.open();
    for (const { host } of [hub, shop, plant])
      expect(warningsOf(host, 'the servers carry them')).toBe(0);
  });

  test('connections outlive a load balancer that picks another gateway', LONG, async () => {
    const scene = await SiteScene.of(seed, {}, BALANCER);
    const { simulation } = scene;
    const balancer = await startBalancer(scene);
    const { hub, second } = await growHub(scene, BALANCER);
    const shop = await siteOf(scene, 'shop');
    const sessions = await new Sessions(scene).link(hub, shop);
    await sessions.open();
    for (const to of ['hub-2', 'hub-1', 'hub-2']) {
      await sessions.work(SECOND_MS);
      balancer.to = to;
      simulation.network.reset('balancer', 'shop-1');
      await sessions.work(15 * SECOND_MS);
      expect(await sessions.broken(), to).toEqual([]);
    }

    // A gateway that is asked for and does not answer delays the new tunnel only by seconds.
    await shop.host.stop();
    await shop.host.start();
    await sessions.serve(shop);
    await sessions.open();
    second.crash();
    balancer.to = 'hub-1';
    simulation.network.reset('balancer', 'shop-1');
    await simulation.run(8 * SECOND_MS);
    expect(shop.host.log.lines.findLast(({ text }) => text.includes('a gateway'))?.text).toContain(
      'reaches a gateway',
    );
  });
});

test(
  'an ended export, a shape and a removal end open connections within seconds',
  LONG,
  async () => {
    const scene = await SiteScene.of(1);
    const { simulation } = scene;
    const { hub } = await growHub(scene);
    const [shop, plant] = [await siteOf(scene, 'shop'), await siteOf(scene, 'plant')];
    const sessions = await new Sessions(scene).link(hub, shop, plant);
    await sessions.open(4);
    // The sidecar ends such connections too. Here it cannot hear of the change, so the gateways must.
    const endExport = {
      Kind: 'exported-services',
      Name: 'default',
      Services: [{ Name: 'db-hub', Consumers: [{ Peer: 'plant' }] }],
    };
    hub.host.host.freeze(5 * SECOND_MS);
    await scene.json(scene.hub, 'PUT', '/v1/config', endExport);
    await simulation.run(2 * SECOND_MS);
    expect(sessions.ended).toEqual(['shop to hub']);

    const shape = { Kind: SHAPE_KIND, Name: SHAPE_NAME, Meta: { apart: 'shop:plant' } };
    await scene.json(scene.hub, 'PUT', '/v1/config', shape);
    await simulation.run(4 * SECOND_MS);
    expect(sessions.ended).toEqual(['plant to shop', 'shop to hub', 'shop to plant']);

    await scene.json(scene.hub, 'PUT', `${PATH}/remove?name=plant`);
    await simulation.run(2 * SECOND_MS);
    expect(await sessions.broken()).toEqual([
      'hub to plant',
      'plant to hub',
      'plant to shop',
      'shop to hub',
      'shop to plant',
    ]);
  },
);

test(
  'the status names a site that has a link but no tunnel, also without calls',
  LONG,
  async () => {
    const scene = await SiteScene.of(1, {}, BALANCER);
    const { simulation } = scene;
    const balancer = await startBalancer(scene);
    const shop = await scene.site('shop');
    const findings = async () => {
      const kinds: string[] = [];
      for (const host of [scene.hub, shop]) {
        const { Problems } = await scene.own<Overview>(host, 'GET', '/v1/overview');
        kinds.push(...Problems.flatMap(({ Kind }) => (Kind === 'site.no-tunnel' ? host.name : [])));
      }
      return kinds;
    };

    // An outage of the whole line is another problem, also in the seconds after it.
    simulation.network.partition('shop-1', 'balancer');
    await simulation.run(3 * MINUTE_MS);
    simulation.network.heal();
    for (let seconds = 0; seconds < 60; seconds += 1) {
      expect(await findings()).toEqual([]);
      await simulation.run(SECOND_MS);
    }

    balancer.drops = SITE_TUNNEL_ALPN;
    simulation.network.reset('balancer', 'shop-1');
    await simulation.run(2 * MINUTE_MS);
    expect(await findings()).toEqual(['hub-1', 'shop-1']);
    balancer.drops = undefined;
    await simulation.run(2 * MINUTE_MS);
    expect(await findings()).toEqual([]);
  },
);

test.each(seeds([], [1]))(
  'a gateway without a leader honours admissions for an hour, seed %i',
  LONG,
  async (seed) => {
    const scene = await SiteScene.of(seed);
    const { simulation } = scene;
    const second = await scene.add(scene.host('hub-2', 'none'), 'kind=server&name=hub-2');
    const hub = { host: scene.hub, name: 'hub', token: scene.token };
    const sessions = await new Sessions(scene).link(hub, await siteOf(scene, 'shop'));
    await scene.eventually(async () => {
      const { Servers } = await scene.json(scene.hub, 'GET', '/v1/operator/raft/configuration');
      expect(Servers).toMatchObject([{ Voter: true }, { Voter: true }]);
    });
    await sessions.open();
    second.crash();
    await simulation.run(HOUR_MS - 2 * MINUTE_MS);
    expect(await sessions.broken()).toEqual([]);
    await simulation.run(3 * MINUTE_MS);
    expect(sessions.ended).toEqual(['hub to shop', 'shop to hub']);
    await second.start();
    await sessions.open();
  },
);
