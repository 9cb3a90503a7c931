/** What a source keeps in its heap of keys that come and go. */

import { expect, test } from 'vitest';
import { Feed } from '../../../src/server/shares/feed.ts';
import { collectGarbage } from '../../support/garbage.ts';
import { Datacenter } from './datacenter.ts';

const MIB = 2 ** 20;

function heapBytes(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

test('a feed frees the names of the keys that have left its journal', async () => {
  const hub = new Datacenter();
  const feed = new Feed(hub, 'p/', { written: () => {}, review: () => {} });
  let written = 0;
  /** Writes and deletes keys whose names take so many MiB in all. The journal may keep four. */
  const churn = async (mib: number) => {
    for (let at = 0; at < 4 * mib; at++) {
      const key = `p/${++written}`.padEnd(MIB / 4, '.');
      hub.put({ [key]: '' });
      await feed.current();
      hub.state.kv('delete', key);
      hub.state.reap(hub.state.index);
      await feed.current();
    }
  };
  // The heap grows by some MiB with the first long names, even without a feed.
  await churn(12);
  const before = heapBytes();
  await churn(16);
  expect(heapBytes() - before).toBeLessThan(8 * MIB);
  feed.stop();
});
