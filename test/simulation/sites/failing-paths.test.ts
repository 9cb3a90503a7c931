/**
 * Goal: while one path fails, every call arrives by another, and none arrives twice. A hub with three
 * servers and two gateways calls a spoke, a datacenter and a site, and is called by them. Each fault
 * lasts while the calls are judged. The services record every connection that they accept.
 */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { SiteScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const SERVICE_PORT = 5432;
/** A call may wait for a silent hop, but not for the time limit of its dial. */
const CALL_MS = 4.5 * SECOND_MS;

interface Party {
  readonly host: InvitedHost;
  readonly datacenter: string;
  readonly token: string;
}

/** Calls that each send a text of their own, which the service records and returns. */
class NumberedCalls {
  readonly #scene: SiteScene;
  readonly #ports: { from: InvitedHost; port: number; name: string }[] = [];
  /** What each connection from a sidecar has brought. */
  #delivered: { text: string }[] = [];
  #count = 0;

  constructor(scene: SiteScene) {
    this.#scene = scene;
  }

  async expose({ host, datacenter, token }: Party, ...Allow: readonly string[]): Promise<void> {
    const at = { address: '127.0.0.1', port: SERVICE_PORT };
    const listening = host.host.world.network.listenTcp(at, (stream) => {
      const delivery = { text: '' };
      this.#delivered.push(delivery);
      const data = (chunk: Uint8Array): void => {
        delivery.text += Buffer.from(chunk).toString();
        stream.write(chunk);
      };
      stream.listen({ data, end: () => stream.end() });
    });
    await this.#scene.simulation.settle(listening);
    const body = { Port: SERVICE_PORT, Allow };
    await this.#scene.json(host, 'PUT', `/v1/agent/expose/db-${datacenter}`, body, token);
  }

  async reach(from: Party, { datacenter }: Party): Promise<void> {
    const scene = this.#scene;
    const port = 9000 + this.#ports.length;
    const body = { As: 'till', Service: `db-${datacenter}`, Datacenter: datacenter };
    await scene.eventually(() =>
      scene.json(from.host, 'PUT', `/v1/agent/reach/${port}`, body, from.token),
    );
    this.#ports.push({ from: from.host, port, name: `${from.datacenter} to ${datacenter}` });
  }

  /** Calls each port once a second, and expects each call to be delivered once and answered in time. */
  async judge(fault: string, rounds: number, limitMs = CALL_MS): Promise<void> {
    const { simulation } = this.#scene;
    const sent: string[] = [];
    const calls: Promise<string | undefined>[] = [];
    this.#delivered = [];
    for (let round = 0; round < rounds; round += 1) {
      for (const { from, port, name } of this.#ports) {
        this.#count += 1;
        const text = `${name} ${this.#count}`;
        sent.push(text);
        calls.push(call(from, port, text, limitMs));
      }
      await simulation.run(SECOND_MS);
    }
    const failed = await simulation.settle(Promise.all(calls));
    expect(failed.filter(Boolean), fault).toEqual([]);
    // Health checks connect too, and send nothing.
    const texts = this.#delivered.map(({ text }) => text).filter(Boolean);
    expect(texts.sort(), fault).toEqual(sent.sort());
  }

  untilAllWork(): Promise<void> {
    return this.#scene.eventually(() => this.judge('no fault', 1));
  }
}

/** Resolves with why the call has failed, if it has. */
async function call({ host }: InvitedHost, port: number, text: string, limitMs: number) {
  const { network, clock } = host.world;
  const to = { host: '127.0.0.1', port, timeoutMs: SECOND_MS };
  const stream = await network.connectTcp(to).catch(() => undefined);
  if (stream === undefined) return `${text}: refused`;
  const failure = await new Promise<string | undefined>((resolve) => {
    let answer = '';
    const data = (chunk: Uint8Array): void => {
      answer += Buffer.from(chunk).toString();
      if (answer === text) resolve(undefined);
    };
    clock.setTimeout(() => resolve(`${text}: late`), limitMs);
    stream.listen({ data, closed: () => resolve(`${text}: closed`) });
    stream.write(Buffer.from(text));
  });
  stream.destroy();
  return failure;
}

async function untilThreeVote(scene: SiteScene, at: InvitedHost, token: string): Promise<void> {
  await scene.eventually(async () => {
    const path = '/v1/operator/raft/configuration';
    const { Servers } = await scene.json(at, 'GET', path, undefined, token);
    expect(Servers).toMatchObject([
      { Voter: true, Leader: true },
      { Voter: true },
      { Voter: true },
    ]);
  });
}

test.each(seeds([1], [2, 3]))(
  'calls avoid a gateway that cannot deliver them, seed %i',
  {
    timeout: 600_000,
  },
  async (seed) => {
    const scene = await SiteScene.of(seed);
    const { simulation, token } = scene;
    const { network } = simulation;
    await scene.add(scene.host('hub-2', 'gateway'), 'kind=server&name=hub-2');
    await scene.add(scene.host('hub-3', 'none'), 'kind=server&name=hub-3');
    const app = await scene.add(scene.host('app', 'none'), 'kind=client&name=app');
    const spoke = await scene.add(scene.host('spoke-1', 'dials out'), 'name=spoke');
    const west = await scene.add(scene.host('west-1', 'gateway'), 'name=west');
    const shop = await scene.site('shop');
    const hub = { host: app, datacenter: 'hub', token };
    const calls = new NumberedCalls(scene);
    await calls.expose(hub, 'till', 'till@shop');
    for (const other of [
      { host: spoke, datacenter: 'spoke', token },
      { host: west, datacenter: 'west', token },
      { host: shop, datacenter: 'shop', token: await scene.tokenOf(shop) },
    ]) {
      await calls.expose(other, other.host === shop ? 'till@hub' : 'till');
      await calls.reach(hub, other);
      await calls.reach(other, hub);
    }
    await untilThreeVote(scene, scene.hub, token);
    await calls.untilAllWork();

    // Both paths deliver, and their answers arrive at about the same time.
    network.link(['hub-1', 'hub-2'], 'app', { latencyMs: [100, 500] });
    await calls.judge('slow gateways', 6, 10 * SECOND_MS);
    network.link(['hub-1', 'hub-2'], 'app', { latencyMs: [0.1, 0.5] });

    const faults = {
      'the leader cannot reach the service': ['app'],
      'the leader reaches neither the service nor the other gateway': ['app', 'hub-2'],
      'the leader has lost the internet': ['spoke-1', 'west-1', 'shop-1'],
      'the leader has lost its private network': ['app', 'hub-2', 'hub-3'],
    };
    for (const [fault, lost] of Object.entries(faults)) {
      network.partition('hub-1', lost, simulation.random.float() < 0.5 ? 'both' : 'there');
      // Within this minute, keepalive ends the idle shared connections whose path is cut.
      await simulation.run(60 * SECOND_MS);
      await calls.judge(fault, 8);
      for (const at of [spoke, west]) await scene.json(at, 'GET', '/v1/catalog/nodes?dc=hub&stale');
      network.heal();
      await calls.untilAllWork();
    }
  },
);

test.each(seeds([1], [2]))(
  'a site keeps its link when its leader loses the internet, seed %i',
  {
    timeout: 600_000,
  },
  async (seed) => {
    const scene = await SiteScene.of(seed);
    const first = await scene.site('shop');
    const token = await scene.tokenOf(first);
    for (const name of ['shop-2', 'shop-3']) {
      await scene
        .host(name, 'dials out')
        .join(await first.invite(token, `kind=server&name=${name}`));
    }
    const hub = { host: scene.hub, datacenter: 'hub', token: scene.token };
    const shop = { host: first, datacenter: 'shop', token };
    const calls = new NumberedCalls(scene);
    await calls.expose(hub, 'till@shop');
    await calls.expose(shop, 'till@hub');
    await calls.reach(hub, shop);
    await calls.reach(shop, hub);
    await untilThreeVote(scene, first, token);
    await calls.untilAllWork();

    scene.simulation.network.partition(['shop-1', `shop-${2 + (seed % 2)}`], 'hub-1');
    await scene.simulation.run(40 * SECOND_MS);
    await calls.judge('only one follower reaches the hub', 4);
    await scene.json(scene.hub, 'GET', '/v1/catalog/nodes?dc=shop');
  },
);
