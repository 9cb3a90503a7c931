/** Goal: gossip spares the line to a watched datacenter, and still finds every lost server. */

import { expect, test } from 'vitest';
import { CONSUL_WAN_TIMING } from '../../../machines/gossip/config.ts';
import { HOUR_MS, MINUTE_MS } from '../../../src/base/time.ts';
import { PoolPump, type PumpedNode } from '../../support/gossip/pool-pump.ts';

/** Three servers of a hub and one of a spoke, whose links have been up for a while. */
function restingPool() {
  const pump = new PoolPump({ config: { timing: CONSUL_WAN_TIMING } });
  const hub = ['a.hub', 'b.hub', 'c.hub'].map((name) => pump.start(name));
  const [first, , last] = hub as [PumpedNode, PumpedNode, PumpedNode];
  const shop = pump.start('a.shop');
  for (const node of [...hub.slice(1), shop]) pump.join(node, first);
  pump.feed(shop, { type: 'members.watched', datacenters: ['hub'] });
  for (const node of hub) pump.feed(node, { type: 'members.watched', datacenters: ['shop'] });
  pump.run(4 * MINUTE_MS);
  return { pump, hub, first, last, shop };
}

test('each server sends three probes an hour across the line', () => {
  const { pump, shop } = restingPool();
  let crossings = 0;
  pump.datagrams = (from, to) => {
    if (from === shop || to === shop) crossings += 1;
    return true;
  };
  pump.run(HOUR_MS);
  expect(crossings).toBeGreaterThan(0);
  expect(crossings).toBeLessThanOrEqual(4 * 3 * 2);
});

test('the spoke learns of a lost server of the hub from its neighbours', () => {
  const { pump, last, shop } = restingPool();
  pump.kill(last);
  expect(pump.runUntil(() => shop.status(last.name) === 'failed', 4 * MINUTE_MS).done).toBe(true);
});

test('a lost spoke is found once its link is down', () => {
  const { pump, hub, first, shop } = restingPool();
  pump.kill(shop);
  for (const node of hub) pump.feed(node, { type: 'members.watched', datacenters: [] });
  expect(pump.runUntil(() => first.status(shop.name) === 'failed', 2 * MINUTE_MS).done).toBe(true);
});
