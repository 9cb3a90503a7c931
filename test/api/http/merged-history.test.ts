/** A page of the history is counted in the bytes of its JSON. */

import { expect, it } from 'vitest';
import { mergedHistory } from '../../../src/api/http/merged-history.ts';
import {
  HistoryPage,
  HistoryQuery,
  StoredChange,
  Version,
} from '../../../src/model/history/change.ts';
import { History } from '../../../src/model/history/entry.ts';
import { PAGE_BYTES_MAX, sentBytesOf } from '../../../src/model/history/pages.ts';
import { jsonOf } from '../../../src/model/json/record-output.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

function pageOf(count: number, change: Partial<StoredChange>) {
  const Changes = Array.from({ length: count }, (_, at) =>
    StoredChange.of({ TimeMs: count - at, Index: count - at, Action: 'changed', ...change }),
  );
  const call = async <Reply>() => HistoryPage.of({ Changes }) as Reply;
  const asker = { rpc: { call }, clock: new ManualClock() };
  const query = HistoryQuery.of({ Datacenter: 'dc1', Limit: 100, Values: true });
  return mergedHistory(asker, query, new AbortController().signal);
}

it('ends a page by the size of the escaped names', async () => {
  const page = await pageOf(40, { Kind: 'check', Name: '<'.repeat(100_000) });
  expect([page.Entries.length, page.Next]).toEqual([7, '34-34-0']);
  expect(jsonOf(History).text(History.of(page)).length).toBeLessThan(1.1 * PAGE_BYTES_MAX);
});

it('counts every text that a server sends', () => {
  const texts = { Name: 'a', Text: 'ä', Node: 'n', Service: 's', Action: 'x' };
  expect(sentBytesOf(StoredChange.of(texts))).toBe(6);
});

it('shows a value whole, but not indented, if indenting would multiply its size', async () => {
  const json = `${'['.repeat(15)}${Array(100_000).fill(1)}${']'.repeat(15)}`;
  const page = await pageOf(1, { Kind: 'service', New: Version.of({ Bytes: Buffer.from(json) }) });
  expect(page.Entries[0]?.New?.Text).toBe(json);
});
