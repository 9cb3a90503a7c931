/** Goal: a node of `start` follows its host to a new address, or says why it cannot. */

import { expect, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { DATA, federation } from './started-hosts.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LIMIT = { timeout: 300_000 };

test.each([
  ['a site', '-untrusted shop', '', 'shop'],
  ['a spoke with -address', '-trusted shop', '-address=10.2.0.50', 'shop'],
  [
    'a lone server that others dial by name',
    '-trusted shop',
    '-wan-address=shop.example:8443',
    'shop',
  ],
  ['a client agent', '-client shop-1', '', 'east'],
])('calls to and from %s return within a minute', LIMIT, async (_, kind, flags, datacenter) => {
  const { simulation, settle, add, east, token, invited, untilCalls } = await federation();
  simulation.network.name('shop.example', ['10.2.0.50']);
  const shop = await add('shop-1', '10.2.0.50', `${await invited(kind)} ${flags}`);
  const isSite = kind.includes('untrusted');
  const atShop = (line: string) => shop.output(line.replace(' ', ` ${DATA} `), isSite ? '' : token);
  for (const { host } of [east, shop]) host.serve(9090);
  await east.output(`expose -allow=till${isSite ? '@shop' : ''} app 9090`);
  await atShop('reach -as=till app.east 9191');
  await atShop(`expose -allow=office${isSite ? '@east' : ''} stock 9090`);
  await east.output(`reach -as=office stock.${datacenter} 9191`);
  for (const caller of [shop, east]) expect(await untilCalls(caller, 9191)).toBeLessThan(MINUTE_MS);

  // The way back matters to gossip, of which a site has none with its hub.
  for (const address of ['10.2.0.51', ...(isSite ? [] : ['10.2.0.50'])]) {
    shop.lease(address);
    simulation.network.name('shop.example', [address]);
    const beganMs = simulation.nowMs;
    const moves = shop.logged('starting again there').length;
    while (shop.logged('starting again there').length === moves) {
      expect(simulation.nowMs - beganMs).toBeLessThan(10 * SECOND_MS);
      await simulation.run(SECOND_MS);
    }
    await simulation.run(SECOND_MS);
    for (const caller of [shop, east]) await untilCalls(caller, 9191);
    expect(simulation.nowMs - beganMs, shop.host.log.slice(-30).join('')).toBeLessThan(MINUTE_MS);
    await simulation.run(20 * SECOND_MS);
    const path = `/v1/agent/members${datacenter === 'east' ? '' : '?wan=1'}`;
    const { text } = await settle(east.host.request({ token, method: 'GET', path }));
    const member = expect.objectContaining({ Addr: address, Status: 1 });
    if (!isSite) expect(JSON.parse(text)).toContainEqual(member);
    for (const caller of [shop, east])
      expect(await untilCalls(caller, 9191)).toBeLessThan(SECOND_MS);
  }
  expect(shop.logged('second copy')).toEqual([]);
});

test('a node that cannot move names the cause and the step', LIMIT, async () => {
  const { simulation, add, east, token, invited } = await federation('10.1.0.11:8443');
  const spoke = await add(
    'shop-1',
    '10.2.0.50',
    `${await invited('-trusted shop')} -address=10.2.0.50`,
  );
  const expectTold = async (node: typeof east, ...parts: readonly string[]) => {
    await simulation.run(10 * SECOND_MS);
    const { stdout, exit } = await node.run('status', token);
    const [line = ''] = node.logged('has lost the address').slice(-1);
    for (const part of parts) for (const text of [stdout, line]) expect(text).toContain(part);
    expect([exit, node.logged('starting again there')]).toEqual([2, []]);
  };
  await spoke.run('status', token);
  spoke.lease('169.254.3.4');
  await expectTold(spoke, 'no longer has the address 10.2.0.50', 'Connect the host');
  spoke.lease('10.9.0.7');
  await expectTold(spoke, 'now has 10.9.0.7', 'start -address=10.9.0.7');
  const { Problems } = JSON.parse((await spoke.run('status -format=json', token)).stdout);
  expect(Problems).toContainEqual(expect.objectContaining({ Kind: 'address.lost' }));
  spoke.lease('10.2.0.50');
  await simulation.run(10 * SECOND_MS);
  expect((await spoke.run('status', token)).stdout).not.toContain('no longer has');

  east.lease('10.1.0.12');
  await expectTold(east, 'other datacenters dial the old address', 'set-address east');
  east.lease('10.1.0.11');
  const second = await add('east-2', '10.1.0.20', await invited('-server east-2'));
  await simulation.run(20 * SECOND_MS);
  await second.run('status', token);
  second.lease('10.1.0.21');
  await expectTold(second, 'the other servers know it', 'start -address=10.1.0.21');
});

test('a spoke whose host boots with another address moves, and remembers it', LIMIT, async () => {
  const { simulation, settle, add, invited } = await federation();
  const spoke = await add(
    'shop-1',
    '10.2.0.50',
    `${await invited('-trusted shop')} -address=10.2.0.50`,
  );
  spoke.host.cutPower();
  spoke.lease('10.9.0.7');
  expect((await settle(spoke.start().ended)).stderr).toContain('-address must be an address');
  spoke.lease('10.2.0.51');
  expect((await settle(spoke.start('-address=10.2.0.50').ended)).exit).toBe(1);
  expect(await settle(spoke.start().ready)).toBe(true);
  spoke.host.cutPower();
  const beganMs = simulation.nowMs;
  expect(await settle(spoke.start().ready)).toBe(true);
  expect(simulation.nowMs - beganMs).toBeLessThan(15 * SECOND_MS);
});

async function sellingSite(flags: string) {
  const scene = await federation();
  const { add, east, invited, untilCalls } = scene;
  const shop = await add('shop-1', '10.2.0.50', `${await invited('-untrusted shop')} ${flags}`);
  const atShop = (line: string) => shop.output(line.replace(' ', ` ${DATA} `), '');
  for (const { host } of [east, shop]) host.serve(9090);
  await east.output('expose -allow=till@shop app 9090');
  await atShop('reach -as=till app.east 9191');
  await atShop('expose -allow=office@east stock 9090');
  await east.output('reach -as=office stock.shop 9191');
  const expectCalls = async () => {
    for (const caller of [shop, east]) {
      expect(await untilCalls(caller, 9191), shop.host.log.slice(-20).join('')).toBeLessThan(
        2 * MINUTE_MS,
      );
    }
  };
  await expectCalls();
  return { ...scene, shop, atShop, expectCalls };
}

test.each([
  ['another network', '-address=10.2.0.50', '', ['10.9.0.7']],
  ['another network, and its old flag', '-address=10.2.0.50', '-address=10.2.0.50', ['10.9.0.7']],
  ['two networks', '', '', ['10.9.0.7', '172.17.0.1']],
])('a site that boots with %s calls and is called', LIMIT, async (_, first, later, addresses) => {
  const { settle, shop, expectCalls } = await sellingSite(first);
  shop.host.cutPower();
  shop.lease(...addresses);
  expect(await settle(shop.start(later).ready), shop.host.log.slice(-5).join('')).toBe(true);
  await expectCalls();
  expect(shop.logged('listens only on loopback')).toHaveLength(1);
});

test(
  'a site retreats while it runs, reports a port at its lost address, and returns',
  LIMIT,
  async () => {
    const { simulation, settle, shop, atShop, expectCalls } =
      await sellingSite('-address=10.2.0.50');
    await atShop('reach -as=till app.east 10.2.0.50:9192');
    const members = () => atShop('members -detailed');
    shop.lease('10.9.0.7');
    await simulation.run(MINUTE_MS);
    await expectCalls();
    expect(await members()).toContain('127.0.0.1:8301');
    expect(await atShop('reach -format=json')).toContain('address gone');
    expect((await shop.run(`status ${DATA}`)).stdout.replace(/\s+/g, ' ')).toContain(
      '10.2.0.50:9192 does not listen, because the host no longer has',
    );
    expect(await settle(shop.host.call(9192))).toBe('');
    for (const address of ['10.2.0.50', '10.2.0.51']) {
      shop.lease();
      await simulation.run(20 * SECOND_MS);
      shop.lease(address);
      await simulation.run(20 * SECOND_MS);
      expect(await members()).toContain(`${address}:8301`);
      await expectCalls();
    }
  },
);

test('a site starts although its file binds the API and DNS to a lost address', LIMIT, async () => {
  const { simulation, settle, shop, expectCalls } = await sellingSite('');
  await settle(shop.host.files.write('/data/shop.hcl', 'client_addr = "10.2.0.50"'));
  shop.host.cutPower();
  shop.lease('10.9.0.7');
  expect(await settle(shop.start('-config-file=/data/shop.hcl').ready)).toBe(true);
  await expectCalls();
  expect(shop.logged('the host lacks 10.2.0.50')).toHaveLength(1);
  shop.lease('10.2.0.50');
  await simulation.run(20 * SECOND_MS);
  expect(shop.logged('"msg":"ready"').at(-1)).toContain('10.2.0.50:8500');
});

test('the status says how three servers meet that all have new addresses', LIMIT, async () => {
  const { simulation, settle, add, east, token, invited } = await federation();
  const second = await add('east-2', '10.1.0.12', await invited('-server east-2'));
  const third = await add('east-3', '10.1.0.13', await invited('-server east-3'));
  const servers = [east, second, third];
  await simulation.run(30 * SECOND_MS);
  const path = '/v1/operator/raft/configuration';
  const { text } = await settle(east.host.request({ token, method: 'GET', path }));
  expect(JSON.parse(text).Servers).toMatchObject(servers.map(() => ({ Voter: true })));
  for (const { host } of servers) host.cutPower();
  simulation.network.name('east.example', ['10.1.0.21']);
  for (const [at, server] of servers.entries()) {
    const address = `10.1.0.${21 + at}`;
    server.lease(address);
    server.start(`-address=${address}`);
  }
  await simulation.run(MINUTE_MS);
  expect((await east.run('status', token)).stdout).toContain('mobius join');
  await east.output('join 10.1.0.22 10.1.0.23');
  await simulation.run(30 * SECOND_MS);
  await east.output('kv put moved yes');
});

test('a signal that comes during a move ends the node', LIMIT, async () => {
  const { simulation, east } = await federation();
  east.lease('10.1.0.12');
  while (east.logged('starting again there').length === 0) await simulation.run(1);
  east.host.signal('SIGTERM');
  await simulation.run(MINUTE_MS);
  expect(east.logged('the process ends with 0')).toHaveLength(1);
});
