/** Goal: the inventory of a fleet is parsed once for each change, however many sites need it. */

import { expect, test } from 'vitest';
import { readInventory } from '../../../src/federation/sites/fleet.ts';
import { INVENTORY_KEY } from '../../../src/model/fleet/keys.ts';
import { Datacenter } from '../../server/shares/datacenter.ts';

test.each([1, 500])('an inventory of %i sites is kept until it changes', (count) => {
  const hub = new Datacenter();
  const store = (prefix: string) => {
    const Sites = Array.from({ length: count }, (_, number) => `${prefix}-${number}`);
    const text = JSON.stringify({ Sites, Groups: [], Objects: [], FormerReplicas: [] });
    return hub.put({ [INVENTORY_KEY]: text });
  };
  const first = readInventory(store('shop').view);
  hub.state.node('desk');
  expect(readInventory(hub.view)).toBe(first);
  expect([first?.Sites[0], readInventory(store('farm').view)?.Sites[0]]).toEqual([
    'shop-0',
    'farm-0',
  ]);
  expect(readInventory(hub.put({ [INVENTORY_KEY]: 'damaged' }).view)).toBeUndefined();
});
