/** Goal: the list of keys names the untrusted sites that get a key, and no others. */

import { expect, it } from 'vitest';
import { sitesGetting } from '../../../src/api/page/app/views/keys/shared-sites.ts';

const replica = (Replica: string, State = 'current') => ({
  Prefix: '',
  Source: 'east',
  Replica,
  State,
  LagMs: 0,
  Problem: '',
});
const Replicas = [
  replica('west'),
  replica('shop'),
  replica('plant', 'own-keys'),
  replica('kiosk', 'unknown'),
];
const SHARES = [{ Prefix: 'cfg/vat/', To: ['*'], Keys: 1, Replicas }];

it.each([
  ['cfg/vat/rate', ['kiosk', 'shop']],
  ['cfg/', ['kiosk', 'shop']],
  ['cfg/v', []],
  ['other/', []],
])('%s', (key, sites) => {
  expect(sitesGetting(SHARES, new Set(['shop', 'plant', 'kiosk']), key)).toEqual(sites);
});
