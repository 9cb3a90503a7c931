/**
 * Watches of blocking queries. A reader's watch set contains the keys and key prefixes that it
 * read. A commit reports the keys that it changed and wakes exactly the readers that watch them.
 */

import type { LongRows, Rows } from './rows.ts';

/** Most keys or prefixes of one tree in a set; beyond it, the set watches the whole tree. */
export const WATCHES_PER_TREE_MAX = 8192;

/** Most watch sets that wait at a time; more are refused. */
const WAITERS_MAX = 262_144;

/** What a reader has read: keys and prefixes of keys, by tree. */
export class WatchSet {
  /** Keys whose change does not alter the result, but which clients like to be woken for. */
  near: WatchSet | undefined;
  readonly #keys = new Map<number, Set<string>>();
  readonly #prefixes = new Map<number, Set<string>>();

  key(slot: number, key: string): void {
    this.#add(this.#keys, slot, key);
  }

  prefix(slot: number, prefix: string): void {
    this.#add(this.#prefixes, slot, prefix);
  }

  get keys(): ReadonlyMap<number, ReadonlySet<string>> {
    return this.#keys;
  }

  get prefixes(): ReadonlyMap<number, ReadonlySet<string>> {
    return this.#prefixes;
  }

  #add(bySlot: Map<number, Set<string>>, slot: number, text: string): void {
    if (this.#prefixes.get(slot)?.has('')) return;
    const texts = bySlot.get(slot) ?? new Set();
    bySlot.set(slot, texts);
    texts.add(text);
    if (texts.size <= WATCHES_PER_TREE_MAX) return;
    this.#keys.delete(slot);
    this.#prefixes.set(slot, new Set(['']));
  }
}

export type WakeReason = 'changed' | 'restored';

/** Called once, after the waiter was removed. */
export type Wake = (reason: WakeReason) => void;

interface Waiter {
  readonly watches: WatchSet;
  readonly wake: Wake;
}

/** Keys changed by a commit, by tree. */
export type Touched = readonly (Iterable<string> | undefined)[];

/** All keys of a tree that start with `prefix` were deleted at once. */
export interface Deletion {
  readonly slot: number;
  readonly prefix: string;
  /** The tree before. */
  readonly before: Rows<unknown> | LongRows<unknown>;
}

/** All waiters of a store, found by the keys they watch. */
export class WaiterMap {
  readonly #waiters = new Set<Waiter>();
  readonly #byKey: (Map<string, Set<Waiter>> | undefined)[] = [];
  readonly #byPrefix: (PrefixMap | undefined)[] = [];
  readonly #waitersMax: number;

  constructor(waitersMax = WAITERS_MAX) {
    this.#waitersMax = waitersMax;
  }

  get size(): number {
    return this.#waiters.size;
  }

  /** Calls `wake` once when something in `watches` changes. Returns a function that cancels it. */
  add(watches: WatchSet, wake: Wake): () => void {
    if (this.#waiters.size >= this.#waitersMax) {
      throw new RangeError(`more than ${this.#waitersMax} blocking queries`);
    }
    const waiter: Waiter = { watches, wake };
    this.#waiters.add(waiter);
    for (const [slot, keys] of watches.keys) {
      const byKey = this.#byKey[slot] ?? new Map<string, Set<Waiter>>();
      this.#byKey[slot] = byKey;
      for (const key of keys) addTo(byKey, key, waiter);
    }
    for (const [slot, prefixes] of watches.prefixes) {
      const byPrefix = this.#byPrefix[slot] ?? new PrefixMap();
      this.#byPrefix[slot] = byPrefix;
      for (const prefix of prefixes) byPrefix.add(prefix, waiter);
    }
    return () => this.#remove(waiter);
  }

  /** Wakes the waiters that watch a changed or deleted key. */
  wake(touched: Touched, deletions: readonly Deletion[] = []): void {
    if (this.#waiters.size === 0) return;
    const woken = new Set<Waiter>();
    touched.forEach((keys, slot) => {
      if (keys !== undefined) this.#collect(slot, keys, woken);
    });
    for (const deletion of deletions) this.#collectDeleted(deletion, woken);
    this.#wakeAll(woken, 'changed');
  }

  #collect(slot: number, keys: Iterable<string>, into: Set<Waiter>): void {
    const byKey = this.#byKey[slot];
    const byPrefix = this.#byPrefix[slot];
    if (byKey === undefined && byPrefix === undefined) return;
    for (const key of keys) {
      for (const waiter of byKey?.get(key) ?? []) into.add(waiter);
      byPrefix?.collect(key, into);
    }
  }

  /** Goes through the deleted keys or through the waiters, whichever are fewer. */
  #collectDeleted({ slot, prefix, before }: Deletion, into: Set<Waiter>): void {
    const deleted = 'range' in before ? before.range(prefix) : undefined;
    if (deleted !== undefined && deleted.length < this.#waiters.size) {
      this.#collect(slot, deleted.keys(prefix), into);
      return;
    }
    for (const [key, waiters] of this.#byKey[slot] ?? []) {
      if (!key.startsWith(prefix) || before.get(key) === undefined) continue;
      for (const waiter of waiters) into.add(waiter);
    }
    this.#byPrefix[slot]?.collectDeleted(prefix, before, into);
  }

  /** Wakes all waiters, because the store was replaced. */
  wakeRestored(): void {
    this.#wakeAll([...this.#waiters], 'restored');
  }

  #wakeAll(woken: Iterable<Waiter>, reason: WakeReason): void {
    for (const waiter of woken) {
      if (this.#remove(waiter)) waiter.wake(reason);
    }
  }

  #remove(waiter: Waiter): boolean {
    if (!this.#waiters.delete(waiter)) return false;
    for (const [slot, keys] of waiter.watches.keys) {
      for (const key of keys) removeFrom(this.#byKey[slot], key, waiter);
    }
    for (const [slot, prefixes] of waiter.watches.prefixes) {
      for (const prefix of prefixes) this.#byPrefix[slot]?.remove(prefix, waiter);
    }
    return true;
  }
}

/** Waiters by prefix; finding those of a key costs one lookup for each length of prefix in use. */
class PrefixMap {
  readonly #waiters = new Map<string, Set<Waiter>>();
  readonly #prefixesByLength = new Map<number, number>();

  add(prefix: string, waiter: Waiter): void {
    if (!this.#waiters.has(prefix)) {
      const count = this.#prefixesByLength.get(prefix.length) ?? 0;
      this.#prefixesByLength.set(prefix.length, count + 1);
    }
    addTo(this.#waiters, prefix, waiter);
  }

  remove(prefix: string, waiter: Waiter): void {
    if (!removeFrom(this.#waiters, prefix, waiter) || this.#waiters.has(prefix)) return;
    const count = this.#prefixesByLength.get(prefix.length) ?? 0;
    if (count > 1) this.#prefixesByLength.set(prefix.length, count - 1);
    else this.#prefixesByLength.delete(prefix.length);
  }

  collect(key: string, into: Set<Waiter>): void {
    for (const length of this.#prefixesByLength.keys()) {
      if (length > key.length) continue;
      for (const waiter of this.#waiters.get(key.slice(0, length)) ?? []) into.add(waiter);
    }
  }

  collectDeleted(prefix: string, before: Rows<unknown>, into: Set<Waiter>): void {
    for (const [watched, waiters] of this.#waiters) {
      const concerned =
        prefix.startsWith(watched) || (watched.startsWith(prefix) && before.hasUnder(watched));
      if (!concerned) continue;
      for (const waiter of waiters) into.add(waiter);
    }
  }
}

function addTo(map: Map<string, Set<Waiter>>, key: string, waiter: Waiter): void {
  const waiters = map.get(key);
  if (waiters === undefined) map.set(key, new Set([waiter]));
  else waiters.add(waiter);
}

function removeFrom(
  map: Map<string, Set<Waiter>> | undefined,
  key: string,
  waiter: Waiter,
): boolean {
  const waiters = map?.get(key);
  if (waiters === undefined || !waiters.delete(waiter)) return false;
  if (waiters.size === 0) map?.delete(key);
  return true;
}
