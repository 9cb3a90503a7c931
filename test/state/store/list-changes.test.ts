import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { ItemMemo, withItemMemo } from '../../../src/base/item-memo.ts';
import { aggregated, listChanges } from '../../../src/state/store/list-changes.ts';
import { atOnce } from '../../../src/world/turns.ts';

const NUMBERS = Array.from({ length: 100 }, (_, at) => at);
const without = (all: readonly number[], some: readonly number[]) =>
  all.filter((one) => !some.includes(one));

class Members {
  readonly bytes = 0;
  readonly all = new Set<number>();

  add(item: number): void {
    if (this.all.has(item)) throw new Error(`${item} was added twice`);
    this.all.add(item);
  }

  remove(item: number): void {
    if (!this.all.delete(item)) throw new Error(`${item} was never added`);
  }
}

it('finds exactly the items that only one of two sorted lists has', async () => {
  await fc.assert(
    fc.property(fc.subarray(NUMBERS), fc.subarray(NUMBERS), (before, after) => {
      const expected = { gone: without(before, after), added: without(after, before) };
      expect(atOnce(listChanges(before, after))).toEqual(expected);
    }),
  );
});

it('an aggregate has the items of its own list, in any order and while other reads run', async () => {
  const how = { maker: Members, key: '', empty: () => new Members() };
  await fc.assert(
    fc.property(fc.array(fc.shuffledSubarray(NUMBERS)), (lists) => {
      const memo = new ItemMemo(() => true);
      const reads = lists.map((list) => ({
        list,
        steps: aggregated(withItemMemo(list, memo), how),
      }));
      while (reads.length > 0) {
        for (const read of reads.slice(0, 2)) {
          const step = read.steps.next();
          if (step.done !== true) continue;
          expect([...step.value.all].sort()).toEqual(read.list.toSorted());
          reads.splice(reads.indexOf(read), 1);
        }
      }
    }),
  );
});
