/** Goal: the times, limits and guards of tunnels and relays, with real gateways in simulated time. */

import { describe, expect, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import type { Shape } from '../../../src/model/federation/shape.ts';
import { TUNNEL_ALPN } from '../../../src/wire/tunnel/messages.ts';
import { encodeClientHello } from '../../../src/world/simulated/client-hello.ts';
import {
  type Call,
  type GatewayKind,
  identityOf,
  PathLab,
} from '../../support/federation/path-lab.ts';

const MB = 1_000_000;

async function labOf(
  sites: Readonly<Record<string, readonly GatewayKind[]>>,
  shape: Partial<Shape> = {},
) {
  const lab = new PathLab(1);
  lab.declare(shape);
  for (const [name, kinds] of Object.entries(sites)) lab.add(name, ...kinds);
  await lab.simulation.run(2 * SECOND_MS);
  return lab;
}

const SPOKES = { hub: ['accepts'], shop: ['dials out'], plant: ['dials out'] } as const;
const TRIANGLE = { east: ['accepts'], west: ['accepts'], north: ['accepts'] } as const;

async function opened(lab: PathLab, from: string, to: string): Promise<Call> {
  const call = await lab.simulation.settle(lab.open(from, to));
  await lab.simulation.runUntil(() => call.answeredBy === to, 5 * SECOND_MS);
  return call;
}

/** Time until a new call succeeds. */
async function recoveryMs(lab: PathLab, from: string, to: string): Promise<number> {
  const beganMs = lab.simulation.nowMs;
  while (!(await lab.reach([[from, to]], 200))[0] && lab.simulation.nowMs < beganMs + MINUTE_MS) {
    await lab.simulation.run(50);
  }
  return lab.simulation.nowMs - beganMs;
}

/** Keeps the stream full. */
async function flood(lab: PathLab, calls: readonly Call[], ms: number, each?: () => Promise<void>) {
  const chunk = new Uint8Array(256 * 1024);
  for (const endMs = lab.simulation.nowMs + ms; lab.simulation.nowMs < endMs;) {
    for (const { stream } of calls) while (stream.bufferedBytes < 4 * MB) stream.write(chunk);
    await (each?.() ?? lab.simulation.run(50));
  }
}

describe('a link between two datacenters is cut without a word', () => {
  test('calls take a relay within 4 s, and the hanging ones are closed', async () => {
    const lab = await labOf(TRIANGLE, { relays: ['*'] });
    const [hanging, other] = [
      await opened(lab, 'east-1', 'west'),
      await opened(lab, 'east-1', 'north'),
    ];
    const cutMs = lab.simulation.nowMs;
    lab.simulation.network.partition('east-1', 'west-1');
    expect(await recoveryMs(lab, 'east-1', 'west')).toBeLessThan(3 * SECOND_MS);
    await lab.simulation.run(cutMs + 4 * SECOND_MS - lab.simulation.nowMs);
    expect([hanging.isClosed, other.isClosed]).toEqual([true, false]);
    expect(lab.path('east-1', 'west')).toMatchObject({
      kind: 'relayed',
      relays: ['north'],
      problemAt: 'west',
    });
  });

  test('nobody relays until the operator says so, and no tunnel is opened', async () => {
    const lab = await labOf(TRIANGLE);
    expect(lab.simulation.network.connections('east-1', ['west-1', 'north-1'])).toBe(0);
    lab.simulation.network.partition('east-1', 'west-1');
    await lab.simulation.run(10 * SECOND_MS);
    expect(await lab.reach([['east-1', 'west']], 8 * SECOND_MS)).toEqual([false]);
    lab.declare({ relays: ['north'] });
    expect(await recoveryMs(lab, 'east-1', 'west')).toBeLessThan(SECOND_MS);
  });

  test('a spoke in the federation does not make the others relay for each other', async () => {
    const lab = await labOf({ ...TRIANGLE, shop: ['dials out'] });
    lab.simulation.network.partition('east-1', 'west-1');
    await lab.simulation.run(10 * SECOND_MS);
    const reached = await lab.reach(
      [
        ['east-1', 'west'],
        ['east-1', 'shop'],
      ],
      8 * SECOND_MS,
    );
    expect(reached).toEqual([false, true]);
  });

  test('a link that comes and goes is taken ever more rarely, and at last for good', async () => {
    const lab = await labOf(TRIANGLE, { relays: ['north'] });
    const returns: boolean[] = [];
    for (let round = 0; round < 6; round += 1) {
      lab.simulation.network.partition('east-1', 'west-1');
      await lab.simulation.run(5 * SECOND_MS);
      lab.simulation.network.heal();
      await lab.simulation.run(18 * SECOND_MS);
      returns.push(lab.path('east-1', 'west')?.kind === 'direct');
    }
    expect(returns).toEqual([true, true, false, false, false, false]);
    const relayed = await opened(lab, 'east-1', 'west');
    await lab.simulation.run(10 * SECOND_MS);
    expect([lab.path('east-1', 'west')?.kind, relayed.isClosed]).toEqual(['direct', false]);
  });

  test('without another path, connections outlast ten seconds of silence', async () => {
    const lab = await labOf(SPOKES);
    const call = await opened(lab, 'shop-1', 'plant');
    lab.simulation.network.partition('hub-1', 'plant-1');
    call.stream.write(new Uint8Array(1000));
    await lab.simulation.run(3 * SECOND_MS);
    expect(lab.path('shop-1', 'plant')?.problem).toBe(
      'shop reaches hub, but there the way to plant ends.',
    );
    lab.gateway('plant-1').blocked.add(lab.gateway('hub-1').wan);
    await lab.simulation.run(7 * SECOND_MS);
    lab.simulation.network.heal();
    await lab.simulation.runUntil(() => call.echoed === 1000, 10 * SECOND_MS);
  });
});

describe('gateways', () => {
  const TWO = {
    ...SPOKES,
    hub: ['accepts', 'accepts'],
    plant: ['dials out', 'dials out'],
  } as const;

  test('all of both sides carry calls', async () => {
    const lab = await labOf(TWO);
    for (let call = 0; call < 8; call += 1) await opened(lab, 'shop-1', 'plant');
    const carried = ['hub-1', 'hub-2', 'plant-1', 'plant-2'].map(
      (name) => lab.gateway(name).process?.counters().proxied,
    );
    expect(carried).toEqual([4, 4, 4, 4]);
  });

  test.each(['kill', 'crash'] as const)(
    'after a %s of one at the hub, the other takes over',
    async (how) => {
      const lab = await labOf(TWO);
      const plant = lab.gateway('plant-1');
      const [lost, left] = ['hub-1', 'hub-2']
        .map((name) => lab.gateway(name))
        .sort((one) => (one.wan === lab.published(plant) ? -1 : 1));
      if (lost === undefined) throw new Error('no hub');
      expect(lab.published(plant)).toBe(lost.wan);
      lab.stop(lost, how);
      await lab.simulation.run(how === 'kill' ? 100 : 3 * SECOND_MS);
      expect(await lab.reach(Array(4).fill(['shop-1', 'plant']))).toEqual(Array(4).fill(true));
      expect(lab.published(plant)).toBe(left?.wan);
    },
  );

  test('one that stops finishes its calls, and gets no new ones', async () => {
    const lab = await labOf(TWO);
    const calls = [await opened(lab, 'shop-1', 'plant'), await opened(lab, 'shop-1', 'plant')];
    void lab.gateway('hub-1').process?.shutdown();
    await lab.simulation.run(50);
    for (let second = 0; second < 8; second += 1) {
      expect(await lab.reach(Array(4).fill(['shop-1', 'plant']))).toEqual(Array(4).fill(true));
      await lab.simulation.run(SECOND_MS);
    }
    expect(calls.map(({ isClosed }) => isClosed)).toEqual([false, false]);
  });

  test('one without tunnels, as an Envoy, reaches a spoke at the address of its hub', async () => {
    const lab = await labOf({ ...SPOKES, old: ['plain'] });
    lab.gateway('shop-1').blocked.add(lab.gateway('old-1').wan);
    await lab.simulation.run(15 * SECOND_MS);
    expect(
      await lab.reach([
        ['old-1', 'shop'],
        ['shop-1', 'old'],
      ]),
    ).toEqual([true, true]);
    lab.declare({ relays: [] });
    await lab.simulation.run(SECOND_MS);
    expect(lab.published(lab.gateway('shop-1'))).toBeUndefined();
  });
});

describe('a tunnel is refused', () => {
  test.each([
    ['gateway.shop.consul', 'of another datacenter'],
    ['client.plant.consul', 'of a client agent'],
  ])('with the certificate %s, which is %s', async (name) => {
    const lab = await labOf(SPOKES);
    const plant = lab.gateway('plant-1');
    lab.stop(plant, 'kill');
    plant.identity = identityOf(name);
    lab.start(plant);
    await lab.simulation.run(5 * SECOND_MS);
    expect(
      await lab.reach([
        ['hub-1', 'plant'],
        ['shop-1', 'plant'],
      ]),
    ).toEqual([false, false]);
    expect(lab.path('plant-1', 'hub')?.problem).toContain(
      `it refuses: the certificate is for ${name}, not for server.plant.consul or gateway.plant.consul`,
    );
  });

  test('by a spoke, if the hub has the certificate of another datacenter', async () => {
    const lab = await labOf(SPOKES);
    lab.gateway('hub-1').identity = identityOf('gateway.plant.consul');
    lab.simulation.network.reset('hub-1', 'shop-1');
    await lab.simulation.run(5 * SECOND_MS);
    expect(lab.path('shop-1', 'hub')?.problem).toContain(
      'not for server.hub.consul or gateway.hub.consul',
    );
    expect(await lab.reach([['hub-1', 'shop']])).toEqual([false]);
  });

  test('and an open one is closed, when its datacenter is no member any more', async () => {
    const lab = await labOf(SPOKES);
    const call = await opened(lab, 'shop-1', 'plant');
    lab.removed.add('shop');
    await lab.simulation.run(6 * SECOND_MS);
    expect([call.isClosed, ...(await lab.reach([['hub-1', 'shop']]))]).toEqual([true, false]);
  });
});

test('strangers who begin handshakes and then wait keep no member out', async () => {
  const lab = await labOf({ hub: ['accepts'] });
  const { simulation } = lab;
  const addresses = [{ address: '198.18.9.9', segment: 'wan' }];
  const { network } = simulation.host({ name: 'stranger', addresses }).world;
  const hello = encodeClientHello(
    { servername: 'server.hub.consul', alpn: [TUNNEL_ALPN], versions: ['TLSv1.3'] },
    new Uint8Array(32),
  );
  let open = 0;
  const begin = async (): Promise<void> => {
    const to = { host: lab.gateway('hub-1').wan, port: 8443, timeoutMs: SECOND_MS };
    const stream = await network.connectTcp(to);
    open += 1;
    stream.listen({ data: () => {}, end: () => stream.destroy(), closed: () => void open-- });
    stream.write(hello);
  };
  const crowd = () => simulation.settle(Promise.all(Array.from({ length: 300 }, begin)));
  await crowd();
  // So many arrive during the member's handshake that it would be the oldest.
  simulation.network.link('hub-1', 'shop-1', { latencyMs: [100, 100] });
  lab.add('shop', 'dials out');
  await simulation.run(350);
  await crowd();
  await simulation.run(400);
  expect([lab.path('hub-1', 'shop')?.kind, open]).toEqual(['tunnel', 255]);
});

describe('a relay', () => {
  test('closes the connections of a pair that is declared apart', async () => {
    const lab = await labOf(SPOKES);
    const calls = [await opened(lab, 'shop-1', 'plant'), await opened(lab, 'shop-1', 'hub')];
    lab.declare({ apart: [['shop', 'plant']] });
    await lab.simulation.run(2 * SECOND_MS);
    expect(calls.map(({ isClosed }) => isClosed)).toEqual([true, false]);
  });

  test('carries only so many connections for one datacenter, and still those of others', async () => {
    const lab = await labOf(SPOKES, { connectionsMax: 2 });
    const [first] = [await opened(lab, 'shop-1', 'plant'), await opened(lab, 'shop-1', 'plant')];
    const pairs = [
      ['shop-1', 'plant'],
      ['plant-1', 'shop'],
      ['shop-1', 'hub'],
    ] as const;
    expect(await lab.reach(pairs)).toEqual([false, true, true]);
    first.stream.destroy();
    await lab.simulation.run(100);
    expect(await lab.reach(pairs)).toEqual([true, true, true]);
  });

  test('carries only so many bytes a second for one datacenter', async () => {
    const lab = await labOf(SPOKES, { bytesPerSecond: MB });
    const calls = [await opened(lab, 'shop-1', 'plant'), await opened(lab, 'shop-1', 'plant')];
    await flood(lab, calls, 5 * SECOND_MS);
    const relayed = lab.gateway('hub-1').process?.paths()?.limits.accounts.get('shop')?.bytes;
    expect(Math.min(...calls.map(({ echoed }) => echoed))).toBeGreaterThan(MB / 2);
    expect(relayed).toBeGreaterThan(4.5 * MB);
    expect(relayed).toBeLessThan(5.5 * MB);
  });
});

describe.each([
  ['4 Mbit/s', 500],
  ['20 Mbit/s', 2_500],
])('at 85 ms and %s', (_, bytesPerMs) => {
  async function far() {
    const lab = new PathLab(1);
    lab.simulation.network.link('hub-1', 'shop-1', { latencyMs: [42.5, 42.5], bytesPerMs });
    lab.add('hub', 'accepts');
    lab.add('shop', 'dials out');
    await lab.simulation.run(3 * SECOND_MS);
    return {
      lab,
      bulk: await opened(lab, 'hub-1', 'shop'),
      small: await opened(lab, 'hub-1', 'shop'),
    };
  }

  async function roundTripMs({ simulation }: PathLab, call: Call): Promise<number> {
    const [beganMs, wanted] = [simulation.nowMs, call.echoed + 300];
    call.stream.write(new Uint8Array(300));
    await simulation.runUntil(() => call.echoed === wanted, 10 * SECOND_MS);
    return simulation.nowMs - beganMs;
  }

  test('a transfer in both directions fills the path, and a call takes under three round trips', async () => {
    const { lab, bulk, small } = await far();
    await flood(lab, [bulk], 2 * SECOND_MS);
    const [beganMs, before] = [lab.simulation.nowMs, bulk.echoed];
    const times: number[] = [];
    await flood(
      lab,
      [bulk],
      2 * SECOND_MS,
      async () => void times.push(await roundTripMs(lab, small)),
    );
    expect((bulk.echoed - before) / (lab.simulation.nowMs - beganMs)).toBeGreaterThan(
      0.85 * bytesPerMs,
    );
    expect(Math.max(...times)).toBeLessThan(3 * 85);
  });

  test('a reader that stalls delays nobody else', async () => {
    const { lab, bulk, small } = await far();
    bulk.stream.pause();
    let sent = -1;
    const forwarded = () => lab.gateway('hub-1').process?.counters().bytesForward ?? 0;
    while (sent !== forwarded()) {
      sent = forwarded();
      await flood(lab, [bulk], SECOND_MS);
    }
    expect(sent).toBeLessThan(24 * MB);
    expect(await roundTripMs(lab, small)).toBeLessThan(90);
  });
});

test('a transfer delays a call only briefly on a line that has become slow since the last one', async () => {
  const lab = new PathLab(1);
  const { simulation } = lab;
  const setSpeed = (bytesPerMs: number) =>
    simulation.network.link('hub-1', 'shop-1', { latencyMs: [42.5, 42.5], bytesPerMs });
  setSpeed(12_500);
  lab.add('hub', 'accepts');
  lab.add('shop', 'dials out');
  await simulation.run(3 * SECOND_MS);
  const [bulk, small] = [await opened(lab, 'hub-1', 'shop'), await opened(lab, 'hub-1', 'shop')];
  await flood(lab, [bulk], 2 * SECOND_MS);
  await simulation.run(10 * SECOND_MS);

  setSpeed(125);
  await flood(lab, [bulk], 200);
  const [beganMs, wanted] = [simulation.nowMs, small.echoed + 300];
  small.stream.write(new Uint8Array(300));
  await simulation.runUntil(() => small.echoed === wanted, MINUTE_MS);
  expect(simulation.nowMs - beganMs).toBeLessThan(3 * SECOND_MS);
});
