/** Goal: the work for each row does not grow with the number of pairs that a request wants. */

import { expect, it, vi } from 'vitest';
import { hasMeta } from '../../../../src/state/store/read/catalog.ts';

it('lists the wanted pairs once for all rows', () => {
  const ownKeys = vi.fn(Reflect.ownKeys);
  const wanted = new Proxy<Record<string, string>>({ rack: 'a', zone: 'b' }, { ownKeys });
  expect(hasMeta({ rack: 'a' }, wanted)).toBe(false);
  expect(hasMeta({ rack: 'a', zone: 'b', more: 'c' }, wanted)).toBe(true);
  expect(hasMeta(null, wanted)).toBe(false);
  expect(ownKeys).toHaveBeenCalledTimes(1);
});
