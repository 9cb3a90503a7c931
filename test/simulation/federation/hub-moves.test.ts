/**
 * Goal: a hub that is restarted with another address loses no site and no spoke, says who still needs
 * the former address, and lets it go only then. No command runs anywhere but at the hub.
 */

import { expect, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import type { FormerAddressStatus } from '../../../src/model/federation/former-address.ts';
import { withEmptyStream } from '../../support/agents/stdio.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { findLine, SimulatedLaptop } from '../laptops/laptop.ts';
import { DATA, federation } from './started-hosts.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LIMIT = { timeout: 600_000 };
const OLD = 'east.example:8443';
const PORT = 9191;

async function hubScene(seed = 1) {
  const scene = await federation(OLD, seed);
  const { simulation, settle, add, east, token, invited, untilCalls } = scene;
  type Host = typeof east;
  let count = 0;
  const callers: string[] = [];
  east.host.serve(9090);
  /** A site or a spoke whose till calls the hub. */
  const join = async (name: string, kind: 'site' | 'spoke', invitation?: string) => {
    const flag =
      invitation ?? (await invited(`${kind === 'site' ? '-untrusted' : '-trusted'} ${name}`));
    const host = await add(`${name}-1`, `10.${2 + count++}.0.50`, flag);
    callers.push(kind === 'site' ? `till@${name}` : 'till');
    await east.output(`expose ${callers.map((one) => `-allow=${one}`).join(' ')} app 9090`);
    await host.output(`reach ${DATA} -as=till app.east ${PORT}`, kind === 'site' ? '' : token);
    await expectCalls(host);
    return host;
  };
  const expectCalls = async (...hosts: readonly Host[]) => {
    for (const one of hosts) {
      expect(await untilCalls(one, PORT), one.host.log.slice(-15).join('')).toBeLessThan(
        2 * MINUTE_MS,
      );
    }
  };
  const restart = async (node: Host, flags = '') => {
    node.host.cutPower();
    expect(await settle(node.start(flags).ready), node.host.log.slice(-5).join('')).toBe(true);
  };
  const list = async (): Promise<readonly FormerAddressStatus[] | undefined> => {
    const { exit, stdout } = await east.run('federation former-addresses -json', token);
    return exit === 0 ? JSON.parse(stdout) : undefined;
  };
  /** Waits until each former address has just these followers, as `name state`. */
  const expectFollowers = async (expected: Readonly<Record<string, string>>) => {
    const read = async () => {
      const entries = (await list())?.map(({ Address, Followers }) => {
        const states = Followers.map(({ Name, State }) => `${Name} ${State}`);
        return [Address, states.sort().join(', ')];
      });
      return entries && Object.fromEntries(entries.sort());
    };
    const endMs = simulation.nowMs + 3 * MINUTE_MS;
    const wanted = JSON.stringify(Object.fromEntries(Object.entries(expected).sort()));
    while (JSON.stringify(await read()) !== wanted && simulation.nowMs < endMs) {
      await simulation.run(2 * SECOND_MS);
    }
    expect(await read()).toEqual(expected);
  };
  const problem = async (kind: string) => {
    const { Problems } = JSON.parse((await east.run('status -json', token)).stdout);
    return Problems.find(({ Kind }: { readonly Kind: string }) => Kind === kind);
  };
  const listens = (host: string, port: number) =>
    settle(east.machine.world.network.connectTcp({ host, port, timeoutMs: SECOND_MS })).then(
      (stream) => {
        stream.destroy();
        return true;
      },
      () => false,
    );
  return { ...scene, join, expectCalls, restart, expectFollowers, problem, listens };
}

test.each(seeds([1]))(
  'seed %i: all follow a move to port 443, also those that are off or only invited',
  LIMIT,
  async (seed) => {
    const scene = await hubScene(seed);
    const { simulation, settle, east, token, invited, join, restart } = scene;
    const { expectCalls, expectFollowers, problem, listens } = scene;
    const [shop, kiosk] = [await join('shop', 'site'), await join('kiosk', 'site')];
    const [plant, mine] = [await join('plant', 'spoke'), await join('mine', 'spoke')];
    const invitation = await invited('-untrusted late');
    await simulation.run(20 * SECOND_MS);
    for (const { host } of [kiosk, mine]) host.cutPower();

    await restart(east, '-wan-address=east.example:443');
    await invited('-untrusted later');
    await expectCalls(shop, plant);
    await expectFollowers({
      [OLD]: 'kiosk unconfirmed, late invited, mine unconfirmed, plant reaches, shop reaches',
    });
    const needed =
      'the spoke mine (has not learned the new one), the site kiosk (has not learned the new one) and the open invitation of late';
    expect((await problem('gateway.moving')).Cause).toContain(needed);
    const refused = await east.run(`federation retire-address ${OLD}`, token);
    expect([refused.exit, refused.stderr]).toEqual([1, expect.stringContaining(needed)]);

    // The answers and the former port outlast a start without the flag, while those who gave them are off.
    for (const { host } of [shop, plant]) host.cutPower();
    await restart(east);
    for (const host of [kiosk, mine]) await restart(host);
    const late = await join('late', 'site', invitation);
    await expectCalls(kiosk, mine);
    await expectFollowers({
      [OLD]: 'kiosk reaches, late reaches, mine reaches, plant reaches, shop reaches',
    });

    const held = await settle(kiosk.host.hold(PORT));
    const { RemedyParts } = await problem('gateway.moved');
    await east.output(RemedyParts.flatMap(({ Args }: { Args?: string[] }) => Args ?? []).join(' '));
    await simulation.run(30 * SECOND_MS);
    expect([await listens('10.1.0.11', 8443), await listens('10.1.0.11', 443)]).toEqual([
      false,
      true,
    ]);
    expect([held.isOpen(), await problem('gateway.moved')]).toEqual([true, undefined]);

    await restart(east);
    for (const host of [shop, plant, kiosk, mine]) await restart(host);
    await expectCalls(shop, plant, kiosk, mine, late);
    await expectFollowers({});
    expect(await listens('10.1.0.11', 8443)).toBe(false);
  },
);

test('a new name that leads nowhere loses nobody, and can be taken back', LIMIT, async () => {
  const scene = await hubScene();
  const { simulation, east, token, join, restart, expectCalls, expectFollowers } = scene;
  const hosts = [await join('shop', 'site'), await join('plant', 'spoke')];
  await restart(east, '-wan-address=eats.example:8443');
  await expectFollowers({ [OLD]: 'plant unreachable, shop unreachable' });
  expect(await east.output('federation former-addresses')).toMatch(
    /shop +site +cannot reach it: .*eats\.example/,
  );
  expect((await east.run(`federation retire-address ${OLD}`, token)).exit).toBe(1);
  for (const host of hosts) await restart(host);
  await expectCalls(...hosts);

  await restart(east, '-wan-address=hq.example:8443');
  await expectFollowers({
    [OLD]: 'plant unreachable, shop unreachable',
    'eats.example:8443': 'plant unreachable, shop unreachable',
  });
  const { Problems } = JSON.parse((await east.run('status -json', token)).stdout);
  const keys = Problems.map(({ Key }: { readonly Key: string }) => Key);
  expect(keys.filter((key: string) => key.startsWith('gateway.moving'))).toHaveLength(2);
  simulation.network.name('hq.example', ['10.1.0.11']);
  const done = 'plant reaches, shop reaches';
  await expectFollowers({ [OLD]: done, 'eats.example:8443': done });
  for (const address of [OLD, 'EATS.example']) {
    await east.output(`federation retire-address ${address}`);
  }
  simulation.network.name('east.example', ['10.99.0.1']);
  for (const host of [east, ...hosts]) await restart(host);
  await expectCalls(...hosts);
  expect((await east.run(`federation retire-address ${OLD}`, token)).stderr).toContain(
    'No gateway has the former address',
  );
});

test('a port that cannot be bound is refused if new, and reported if former', LIMIT, async () => {
  const scene = await hubScene();
  const { settle, east, join, restart, expectCalls, expectFollowers, problem } = scene;
  const shop = await join('shop', 'site');
  const occupy = (port: number) =>
    settle(east.machine.world.network.listenTcp({ address: '10.1.0.11', port }, () => {}));
  east.host.cutPower();
  await occupy(443);
  expect((await settle(east.start('-wan-address=east.example:443').ended)).stderr).toContain(
    'The gateway needs that port',
  );
  await restart(east, `-wan-address=${OLD}`);
  await expectCalls(shop);
  await expectFollowers({});

  east.host.cutPower();
  await occupy(8443);
  expect(await settle(east.start('-wan-address=east.example:443').ready)).toBe(true);
  expect(east.logged('cannot keep its former address open')).toEqual([
    expect.stringContaining('federation set-address east east.example:443'),
  ]);
  await expectFollowers({ [OLD]: 'shop unconfirmed' });
  const { Cause, RemedyParts } = await problem('gateway.former-closed');
  expect(Cause).toMatch(/address already in use.*the site shop/);
  const { Args } = RemedyParts.find((part: { Args?: string[] }) => part.Args?.length);
  await shop.output([...Args.slice(0, 2), DATA, ...Args.slice(2)].join(' '), '');
  await expectCalls(shop);
  // Nobody needs the address any more, and there is no port left to close.
  await expectFollowers({});
});

test('three servers move two gateways, and forget those of an expelled one', LIMIT, async () => {
  const scene = await hubScene();
  const { simulation, settle, add, east, token, invited, join, restart } = scene;
  const { expectCalls, expectFollowers } = scene;
  simulation.network.name('second.example', ['10.1.0.12']);
  const second = await add(
    'east-2',
    '10.1.0.12',
    `${await invited('-server east-2')} -wan-address=second.example:8443`,
  );
  await add('east-3', '10.1.0.13', await invited('-server east-3'));
  await simulation.run(30 * SECOND_MS);
  const [shop, kiosk] = [await join('shop', 'site'), await join('kiosk', 'site')];
  const plant = await join('plant', 'spoke');
  kiosk.host.cutPower();
  await restart(east, '-wan-address=east.example:443');
  await simulation.run(20 * SECOND_MS);
  await restart(second, '-wan-address=second.example:443');
  const waiting = 'kiosk unconfirmed, plant reaches, shop reaches';
  await expectFollowers({ [OLD]: waiting, 'second.example:8443': waiting });
  await expectCalls(shop, plant);

  second.host.cutPower();
  await simulation.run(30 * SECOND_MS);
  await east.output('federation expel -yes east-2');
  await expectFollowers({ [OLD]: waiting });
  await simulation.run(10 * SECOND_MS);
  // Whoever has the expelled host gets no further connection, at its present or its former port.
  let dials = 0;
  for (const port of [443, 8443]) {
    const at = { address: '10.1.0.12', port };
    await settle(
      second.machine.world.network.listenTcp(at, (stream) => {
        dials += Number(!stream.remote.address.startsWith('10.1.'));
        stream.destroy();
      }),
    );
  }
  simulation.network.partition(['shop-1'], ['east-1']);
  await simulation.run(2 * MINUTE_MS);
  simulation.network.heal();
  expect(dials).toBe(0);

  const forced = await east.run(`federation retire-address -force ${OLD}`, token);
  expect([forced.exit, forced.stderr]).toEqual([0, expect.stringContaining('the site kiosk')]);
  await expectFollowers({});
  await expectCalls(shop, plant);
});

test('among datacenters that can be dialed, the former address goes by itself', LIMIT, async () => {
  const { simulation, add, east, invited, restart, expectFollowers, listens } = await hubScene();
  simulation.network.name('west.example', ['10.2.0.50']);
  const west = await add(
    'west-1',
    '10.2.0.50',
    `${await invited('-trusted west')} -wan-address=west.example:8443`,
  );
  await simulation.run(20 * SECOND_MS);
  west.host.cutPower();
  await restart(east, '-wan-address=east.example:443');
  await expectFollowers({ [OLD]: 'west unconfirmed' });
  await restart(west);
  await expectFollowers({});
  await simulation.run(SECOND_MS);
  expect(await listens('10.1.0.11', 8443)).toBe(false);
  await west.output('kv put -datacenter=east moved yes');
});

test(
  'a laptop that was off during a move keeps its session, given the new address',
  LIMIT,
  async () => {
    const scene = await hubScene();
    const { simulation, settle, east, token, restart, expectFollowers } = scene;
    await east.output('expose app 9090');
    const line = findLine((await east.run('people invite -for=48h -allow=app bob', token)).stdout);
    const laptop = new SimulatedLaptop(scene, 1, 'lan');
    await laptop.succeed(`login ${line}`);
    const before = await settle(laptop.files.readSession());

    await restart(east, '-wan-address=east.example:443');
    await expectFollowers({ [OLD]: 'all unasked' });
    const tell = '"mobius login east.example:443"';
    expect((await east.run('federation former-addresses', token)).stdout).toContain(tell);
    const retired = await east.run(`federation retire-address ${OLD}`, token);
    expect([retired.exit, retired.stdout]).toEqual([0, expect.stringContaining(tell)]);
    await simulation.run(30 * SECOND_MS);

    const stranded = await laptop.run('reach -stdio app', withEmptyStream);
    expect(stranded.text).toContain('If it has moved, run "mobius login HOST:PORT"');
    const wrong = await laptop.run('login east.example:444');
    expect([wrong.exit, await settle(laptop.files.readSession())]).toEqual([1, before]);
    expect(await laptop.succeed('login east.example:443')).toContain('Logged in at east as bob');
    expect(await settle(laptop.files.readSession())).toMatchObject({
      token: before?.token,
      hub: { addresses: ['east.example:443'] },
    });
    expect((await laptop.run('reach -stdio app', withEmptyStream)).exit).toBe(0);

    // A former guest may have got an account.
    await east.output('people remove bob');
    expect(await laptop.run('login east.example:443')).toEqual({
      exit: 1,
      text: expect.stringMatching(/for a new invitation.*no auth method of type oidc/s),
    });
  },
);
