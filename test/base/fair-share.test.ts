/** Goal: who loses an item when shared room is full. */

import { expect, test } from 'vitest';
import { FairShare } from '../../src/base/fair-share.ts';
import { senderOf } from '../../src/model/ip.ts';

test('the largest owner loses its oldest item, and among equals the first one', () => {
  const room = new FairShare<string>(3);
  const lost = ['a1', 'b1', 'b2', 'b3', 'c1', 'd1'].map((item) => room.add(item.charAt(0), item));
  expect(lost).toEqual([[], [], [], ['b1'], ['b2'], ['a1']]);
  expect([room.remove('a', 'a1'), room.remove('c', 'c1')]).toEqual([false, true]);
  expect([room.add('e', 'e1'), room.add('e', 'e1'), room.add('f', 'f1', 2)]).toEqual([
    [],
    [],
    ['f1'],
  ]);
});

test('the addresses of one IPv6 network are one sender', () => {
  const addresses = [
    '2001:db8::1',
    '2001:db8:0:0:ff::2',
    '2001:db8:0:1::1',
    '192.0.2.1',
    '192.0.2.2',
  ];
  expect(new Set(addresses.map(senderOf)).size).toBe(4);
});
