/** Goal: what a search costs for each record does not grow with the texts that a caller sends. */

import { afterEach, expect, it, vi } from 'vitest';
import { HistoryQuery, StoredChange } from '../../../src/model/history/change.ts';
import { BlockWriter } from '../../../src/server/history/blocks.ts';
import { Selection } from '../../../src/server/history/selection.ts';
import { NO_AUTHOR, trailerOf } from '../../../src/state/fsm/trailer.ts';

afterEach(() => vi.restoreAllMocks());

it.each(['Name', 'Prefix', 'By'])('converts a long %s once for all records', (field) => {
  const writer = new BlockWriter();
  const trailer = trailerOf({ ...NO_AUTHOR, By: 'caller', Token: 'a' });
  for (let part = 1; part <= 20; part += 1) {
    const draft = StoredChange.of({ Kind: 'service', Name: `app-1/web-${part}` });
    writer.add({ timeMs: 1, index: 7, isApproximate: false, trailer }, part, draft);
  }
  const long = 'X'.repeat(10_000);
  const query = HistoryQuery.of({ [field]: long, Limit: 10 });
  const converted = vi.spyOn(String.prototype, 'toLowerCase');
  const selection = new Selection(query, { may: null, accessor: '', mustList: false }, [], 'a');
  selection.search(writer.finish().bytes, false);
  const texts = converted.mock.contexts.map(String);
  expect(texts.length).toBeGreaterThan(20);
  expect(texts.filter((text) => text === long).length).toBe(1);
  expect(selection.page().Changes).toEqual([]);
});
