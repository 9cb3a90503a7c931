/**
 * What differs between two versions of a list, and values that follow a list by these differences.
 * Items are compared by identity, and a list must not have one twice.
 */

import { ItemMemo, itemMemoOf, type Owner } from '../../base/item-memo.ts';
import { countMemoized, memoize, memoized } from '../../base/memoize.ts';
import type { Steps } from '../../world/turns.ts';

/** Changed items that are handled in one step. */
const CHANGES_IN_STEP = 32;

interface ListChanges<Item> {
  readonly gone: readonly Item[];
  readonly added: readonly Item[];
}

/**
 * An unchanged item costs one comparison of references, about a nanosecond. An item that has moved
 * may be reported as gone and as added.
 */
export function* listChanges<Item>(
  before: readonly Item[],
  after: readonly Item[],
): Steps<ListChanges<Item>> {
  const [gone, added]: [Item[], Item[]] = [[], []];
  let [inBefore, inAfter] = [0, 0];
  for (let place = 1; ; place++) {
    const equal = equalRun(before, inBefore, after, inAfter);
    inBefore += equal;
    inAfter += equal;
    if (inBefore === before.length && inAfter === after.length) return { gone, added };
    const [beforeEnd, afterEnd] = yield* nextCommon(before, inBefore, after, inAfter);
    while (inBefore < beforeEnd) gone.push(before[inBefore++] as Item);
    while (inAfter < afterEnd) added.push(after[inAfter++] as Item);
    if (place % CHANGES_IN_STEP === 0) yield;
  }
}

type List = readonly unknown[];

function equalRun(one: List, inOne: number, other: List, inOther: number): number {
  const most = Math.min(one.length - inOne, other.length - inOther);
  let length = 0;
  while (length < most && one[inOne + length] === other[inOther + length]) length++;
  return length;
}

/** The positions of the nearest item that both lists have, else their ends. */
function* nextCommon(
  one: List,
  inOne: number,
  other: List,
  inOther: number,
): Steps<readonly [number, number]> {
  const ends = [one.length, other.length] as const;
  if (inOne === one.length || inOther === other.length) return ends;
  const seen = new Map<unknown, number>();
  for (let [at, to] = [inOne, inOther]; at < one.length || to < other.length; at++, to++) {
    if (at < one.length) {
      if (seen.has(one[at])) return [at, seen.get(one[at]) as number];
      seen.set(one[at], at);
    }
    if (to < other.length) {
      if (seen.has(other[to])) return [seen.get(other[to]) as number, to];
      seen.set(other[to], to);
    }
    if ((at - inOne + 1) % CHANGES_IN_STEP === 0) yield;
  }
  return ends;
}

/** A value that depends on which items a list has, and not on their order. */
export interface Aggregate<Item> {
  add(item: Item): void;
  remove(item: Item): void;
  /** Estimated size. */
  readonly bytes: number;
}

interface Aggregation<Sum> extends Owner {
  empty(): Sum;
}

/**
 * The aggregate of a list. If the list is kept up to date, that of its last version is changed for
 * it. So the caller must read the result before its next pause, and keep no mutable part of it.
 */
export function* aggregated<Item, Sum extends Aggregate<Item>>(
  list: Iterable<Item>,
  how: Aggregation<Sum>,
): Steps<Sum> {
  const memo = itemMemoOf(list);
  const items = list as readonly Item[];
  type Kept = { readonly items: readonly Item[]; readonly sum: Sum };
  // Taken out, so that another read that runs in a pause does not find it half changed.
  const last = memo?.take<Kept>(how) ?? memoOfAnswer(list)?.take<Kept>(how);
  const { gone, added } = last ? yield* listChanges(last.items, items) : { gone: [], added: list };
  const sum = last?.sum ?? how.empty();
  let changes = 0;
  for (const item of gone) {
    sum.remove(item);
    if (++changes % CHANGES_IN_STEP === 0) yield;
  }
  for (const item of added) {
    sum.add(item);
    if (++changes % CHANGES_IN_STEP === 0) yield;
  }
  const kept = { items, sum };
  if (!memo?.leave(how, kept, sum.bytes)) memoOfAnswer(list)?.leave(how, kept, sum.bytes);
  return sum;
}

/** A list that has long been unchanged is no longer kept up to date, but its answer is cached. */
function memoOfAnswer(list: object): ItemMemo | undefined {
  if (!Array.isArray(list) || list.length <= CHANGES_IN_STEP) return undefined;
  memoize(list, ItemMemo, new ItemMemo((bytes) => countMemoized(list, bytes)), 0);
  return memoized(list, ItemMemo) as ItemMemo | undefined;
}
