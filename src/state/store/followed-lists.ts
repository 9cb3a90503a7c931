/**
 * Keeps long lists of the catalog up to date. A list is remembered with the view that it was read
 * from. The next read asks the journal which of its parts have changed since then, reads only those,
 * and takes all other items as they are. Nothing is done for a list until it is read again.
 */

import { ItemMemo, withItemMemo } from '../../base/item-memo.ts';
import { Cache } from '../../world/cache.ts';
import type { Steps } from '../../world/turns.ts';
import { Journal } from './journal.ts';
import { type PartedList, partKey } from './parts.ts';
import { same } from './same.ts';
import type { StoreSource } from './store.ts';
import type { StoreView } from './view.ts';
import type { Touched } from './watch.ts';

/** Estimated size of an item that is joined from rows of the store. */
export const ITEM_BYTES = 256;
/** A list that is made from so few rows is quicker to read than to keep. */
const FEW_ROWS_MAX = 16;
/** Size of a list without its items and its question. */
const LIST_BYTES = 1024;

export interface ListQuestion<Item> {
  /** Identifies everything that the items depend on, except for the peer. */
  readonly question: string;
  /** Empty for the catalog of this cluster. */
  readonly peer: string;
  /** The view that `list` reads. */
  readonly view: StoreView;
  readonly list: PartedList<Item>;
}

interface Version<Item> {
  /** Number of its view. */
  readonly view: number;
  readonly items: readonly Item[];
  /** Rows that were examined when the whole list was last read. */
  readonly rows: number;
}

interface Followed {
  version: Version<unknown>;
  readonly memo: ItemMemo;
  memoBytes: number;
}

class FollowedLists {
  /** The items of one list may take half of the cache, and so may the values derived from them. */
  readonly itemsMax: number;
  readonly #store: StoreSource;
  /** By peer and question. */
  readonly #lists = new Cache<string, Followed>('lists', { removed: ({ memo }) => memo.clear() });
  /** Absent while no list is followed: writes then cost nothing more. */
  #journal: Journal | undefined;
  #unfollow = (): void => {};

  constructor(store: StoreSource) {
    this.#store = store;
    this.itemsMax = Math.floor(this.#lists.bytesMax / 2 / ITEM_BYTES);
  }

  /** Size of all lists. */
  get bytes(): number {
    return this.#lists.bytes;
  }

  has(asked: Pick<ListQuestion<unknown>, 'question' | 'peer'>): boolean {
    return this.#lists.peek(keyOf(asked)) !== undefined;
  }

  /** The same items as those of `list.all()`. */
  *read<Item>(asked: ListQuestion<Item>): Steps<readonly Item[]> {
    const { list, view, peer } = asked;
    const known = this.#lists.size === 0 ? undefined : this.#lists.get(keyOf(asked));
    const before = known?.version as Version<Item> | undefined;
    if (before === undefined || before.view > view.number) return yield* this.#readAll(asked);
    const changed = this.#journal?.changedParts(list, peer, { from: before.view, to: view.number });
    if (changed === undefined || changed.size > Math.max(before.rows, before.items.length)) {
      return yield* this.#readAll(asked);
    }
    const { items, gone } = yield* updated(before.items, changed, list);
    const memo = this.#keep(asked, { view: view.number, items, rows: before.rows })?.memo;
    memo?.forget(gone, items.length);
    // A copy, because what is memoized for a whole response must not live as long as the list.
    return withItemMemo(items.slice(), memo);
  }

  *#readAll<Item>(asked: ListQuestion<Item>): Steps<readonly Item[]> {
    const steps = asked.list.all();
    for (let rows = 0; ; rows++) {
      const step = steps.next();
      if (step.done === true) {
        if (rows <= FEW_ROWS_MAX) return step.value;
        this.#keep(asked, { view: asked.view.number, items: step.value, rows })?.memo.clear();
        return step.value.slice();
      }
      // If the store has changed during an earlier pause, the list is kept only at its next read.
      if (rows === FEW_ROWS_MAX) this.#follow();
      yield;
    }
  }

  /** Keeps a version unless a later one is kept, it is too long, or changes after it are unknown. */
  #keep<Item>(asked: ListQuestion<Item>, version: Version<Item>): Followed | undefined {
    const key = keyOf(asked);
    const known = this.#lists.get(key);
    if (version.view < Math.max(this.#journal?.since ?? Infinity, known?.version.view ?? 0)) {
      return undefined;
    }
    if (version.items.length > this.itemsMax) {
      this.#lists.delete(key);
      return undefined;
    }
    const followed = known ?? this.#newList(key, version);
    const bytes = version.items.length * ITEM_BYTES;
    if (known === undefined) this.#lists.set(key, followed, LIST_BYTES + bytes);
    else this.#lists.grow(key, bytes - known.version.items.length * ITEM_BYTES);
    followed.version = version;
    return followed;
  }

  /** A function of its own, so that the memo keeps neither a view nor the first version. */
  #newList(key: string, version: Version<unknown>): Followed {
    const memo: ItemMemo = new ItemMemo((bytes) => this.#growMemo(key, memo, bytes));
    return { version, memo, memoBytes: 0 };
  }

  #growMemo(key: string, memo: ItemMemo, bytes: number): boolean {
    const followed = this.#lists.peek(key);
    if (followed?.memo !== memo) return false;
    if (followed.memoBytes + bytes > this.#lists.bytesMax / 2) return false;
    followed.memoBytes += bytes;
    return this.#lists.grow(key, bytes);
  }

  #follow(): void {
    if (this.#journal !== undefined) return;
    const journal = new Journal(this.#store.view().number);
    this.#journal = journal;
    this.#unfollow = this.#store.follow((touched) => this.#changed(journal, touched));
  }

  /** Lists that the journal no longer reaches are dropped, and with them the rows that they keep. */
  #changed(journal: Journal, touched: Touched | 'restored'): void {
    const before = journal.since;
    if (touched !== 'restored') journal.add(this.#store.view().number, touched);
    const since = touched === 'restored' ? Infinity : journal.since;
    if (since === before) return;
    this.#lists.deleteWhere(({ version }) => version.view < since);
    if (this.#lists.size > 0) return;
    this.#unfollow();
    this.#journal = undefined;
  }
}

function keyOf({ question, peer }: Pick<ListQuestion<unknown>, 'question' | 'peer'>): string {
  return peer === '' ? question : JSON.stringify(['peer', peer, question]);
}

/** Pieces of a list that are joined by one call, whose arguments must fit on the stack. */
const JOINED_AT_ONCE = 4096;

/** Reads the changed parts again. An item that is equal to the one before stays the same object. */
function* updated<Item>(
  before: readonly Item[],
  changed: ReadonlySet<string>,
  list: PartedList<Item>,
): Steps<{ readonly items: readonly Item[]; readonly gone: readonly Item[] }> {
  const pieces: (readonly Item[])[] = [];
  const gone: Item[] = [];
  let taken = 0;
  for (const key of [...changed].sort()) {
    const from = firstWith(before, taken, (item) => partKey(list.nameOf(item)) >= key);
    const to = firstWith(before, from, (item) => partKey(list.nameOf(item)) > key);
    const old = before.slice(from, to);
    const found = yield* list.part(key);
    const part = found.map((item, at) => (same(item, old[at]) ? (old[at] as Item) : item));
    const replaced = old.filter((item, at) => item !== part[at]);
    yield;
    if (replaced.length === 0 && part.length === old.length) continue;
    for (const item of replaced) gone.push(item);
    pieces.push(before.slice(taken, from), part);
    taken = to;
  }
  if (pieces.length === 0) return { items: before, gone };
  pieces.push(before.slice(taken));
  let items: Item[] = [];
  for (let at = 0; at < pieces.length; at += JOINED_AT_ONCE) {
    items = items.concat(...pieces.slice(at, at + JOINED_AT_ONCE));
  }
  return { items, gone };
}

/** The first position from `start` on whose item passes; all items after it must pass too. */
function firstWith<Item>(
  items: readonly Item[],
  start: number,
  passes: (item: Item) => boolean,
): number {
  let [low, high] = [start, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (passes(items[middle] as Item)) high = middle;
    else low = middle + 1;
  }
  return low;
}

const BY_STORE = new WeakMap<StoreSource, FollowedLists>();

/** The lists that belong to a store. */
export function followedLists(store: StoreSource): FollowedLists {
  let lists = BY_STORE.get(store);
  if (lists === undefined) {
    lists = new FollowedLists(store);
    BY_STORE.set(store, lists);
  }
  return lists;
}
