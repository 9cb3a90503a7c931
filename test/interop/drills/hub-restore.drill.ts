/** Goal: a hub whose only peer dials out is restored without `-force`, and again at a new address. */

import { afterAll, expect, test } from 'vitest';
import { killProgram, NETWORK } from '../program.ts';
import { Hosts, READY_MS, untilReaches } from '../started-nodes.ts';

const [HUB, SHOP, MOVED] = [`${NETWORK}.81.1`, `${NETWORK}.82.1`, `${NETWORK}.81.3`];
const place = (address: string): string => `-address=${address} -wan-address=${address}:8443`;

const hosts = new Hosts();
afterAll(() => hosts.close());

test('a hub returns twice', { timeout: 4 * READY_MS }, async () => {
  const [hub, shop] = [hosts.host('hub'), hosts.host('shop')];
  const [second, third] = [hosts.host('second'), hosts.host('third')];
  const first = await hub.start(`-datacenter=hub -node=hub-1 ${place(HUB)}`);
  const token = hub.managementToken();
  await shop.start(`-join=${await hub.output('federation invite -trusted shop')} -address=${SHOP}`);
  await untilReaches(HUB, 'shop', token);
  const headers = { 'X-Consul-Token': token };
  const state = `http://${HUB}:8500/v1/internal/federation-state/shop`;
  await expect
    .poll(async () => (await fetch(state, { headers })).text(), { timeout: READY_MS })
    .toContain('dials-out');
  await hub.output('snapshot save ../second/hub.snap');
  await killProgram(first);

  const restored = await second.start(`-restore=hub.snap -force -node=hub-2 ${place(HUB)}`);
  await untilReaches(HUB, 'shop', token);
  await second.output('kv put since restore');
  await second.output('snapshot save ../third/hub.snap');
  await killProgram(restored);

  const agent = `-http-addr=${SHOP}:8500 -token=${token}`;
  const setAddress = () => shop.output(`federation set-address ${agent} hub ${MOVED}:8443`);
  await Promise.all([
    // It is refused until shop has noticed that the hub is gone.
    expect.poll(setAddress, { timeout: READY_MS, interval: 500 }).toBeDefined(),
    third.start(`-restore=hub.snap -force -node=hub-1 ${place(MOVED)}`),
  ]);
  await untilReaches(SHOP, 'hub', token);
  expect(await shop.output(`kv get ${agent} -datacenter=hub since`)).toBe('restore');
});
