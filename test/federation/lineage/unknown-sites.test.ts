/** Goal: callers that cannot prove their names make one bounded warning, which ends by itself. */

import { expect, test } from 'vitest';
import { MINUTE_MS } from '../../../src/base/time.ts';
import { UnknownSites } from '../../../src/federation/lineage/unknown-sites.ts';
import { Stored } from '../../server/members/stored.ts';

test('claims are counted up to a limit, and only while they are unknown and repeated', () => {
  let nowMs = 0;
  const unknown = new UnknownSites({ monotonic: () => nowMs });
  const count = (store = new Stored()) =>
    unknown.listWarnings(store.view, 'east').map(({ fields }) => fields['witnessCount']?.[0]);
  for (const name of ['shop', 'shop', 'no name\n', 'x'.repeat(64)]) unknown.noteClaim(name);
  expect(count()).toEqual(['1']);
  expect(count(new Stored().site('shop'))).toEqual([]);
  for (let number = 0; number < 1000; number += 1) unknown.noteClaim(`shop${number}`);
  expect(count()).toEqual(['64']);
  nowMs += 3 * MINUTE_MS;
  expect(count()).toEqual([]);
});
