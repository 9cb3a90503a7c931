/**
 * Memoizes what is derived from single items of a list, such as their JSON, across the versions of
 * that list. Items are immutable, and an unchanged item is the same object in each version, so only
 * new items have to be derived again.
 */

import { ObjectNumbers } from './object-numbers.ts';

/** Kinds of values for one list, in each family. Beyond it the oldest kind is dropped. */
const KINDS_MAX = 8;
/** Size of an entry without its value, bytes. */
const ENTRY_BYTES = 80;
/** Entries that a kind may have beyond twice the length of the list. */
const SPARE_ENTRIES = 64;

/** How a value is derived from an item. */
export interface Derivation<Item, Value> {
  /** Together they identify everything besides the item that the value depends on. */
  readonly maker: object;
  readonly key: string;
  /** Kinds displace only those of their family: many tokens must not displace the JSON. */
  readonly family?: 'rights' | undefined;
  derive(item: Item): Value;
  /** It is kept, so it must not be a closure of a request. */
  bytesOf(value: Value): number;
}

type Name = Omit<Derivation<unknown, unknown>, 'derive'>;
export type Owner = Pick<Name, 'maker' | 'key' | 'family'>;

interface Kind extends Omit<Name, 'maker'> {
  /** Only its number, because a maker may be the compiled rights of a token that is deleted. */
  readonly maker: number;
  readonly values: Map<unknown, unknown>;
  bytes: number;
}

/** Counts bytes, or frees them if negative. Returns false if there is no room for them. */
type Grow = (bytes: number) => boolean;

const MAKERS = new ObjectNumbers();
/** Stands for the item of a value that was left. */
const LEFT = Symbol('left');

const noBytes = (): number => 0;

export class ItemMemo {
  readonly #grow: Grow;
  #kinds: readonly Kind[] = [];

  constructor(grow: Grow) {
    this.#grow = grow;
  }

  /** `how.derive`, memoized. */
  deriving<Item, Value>(how: Derivation<Item, Value>): (item: Item) => Value {
    const kind = this.#kindOf(how);
    return (item) => {
      const known = kind.values.get(item);
      if (known !== undefined) return known as Value;
      const value = how.derive(item);
      this.#add(kind, item, value);
      return value;
    };
  }

  /** The value that was left for the next version of the list. */
  left<Value>({ maker, key }: Owner): Value | undefined {
    return this.#find(maker, key)?.values.get(LEFT) as Value | undefined;
  }

  /** The same, and removes it. */
  take<Value>(owner: Owner): Value | undefined {
    const value = this.left<Value>(owner);
    if (value !== undefined) this.#empty(this.#find(owner.maker, owner.key) as Kind);
    return value;
  }

  /** Returns false if there is no room for it. */
  leave<Value>({ maker, key, family }: Owner, value: Value, bytes: number): boolean {
    const kind = this.#kindOf({ maker, key, family, bytesOf: noBytes });
    this.#empty(kind);
    if (!this.#grow(bytes)) return false;
    kind.values.set(LEFT, value);
    kind.bytes = bytes;
    return true;
  }

  /**
   * Frees the values of items that have left the list. A response that was still being written may
   * add such values later; they are freed with all others when they outnumber the items.
   */
  forget(items: readonly unknown[], listLength: number): void {
    for (const kind of this.#kinds) {
      for (const item of items) {
        const value = kind.values.get(item);
        if (!kind.values.delete(item)) continue;
        const bytes = ENTRY_BYTES + kind.bytesOf(value);
        kind.bytes -= bytes;
        this.#grow(-bytes);
      }
      if (kind.values.size > 2 * listLength + SPARE_ENTRIES) this.#empty(kind);
    }
  }

  clear(): void {
    for (const kind of this.#kinds) this.#empty(kind);
    this.#kinds = [];
  }

  #find(maker: object, key: string): Kind | undefined {
    const number = MAKERS.of(maker);
    return this.#kinds.find((kind) => kind.maker === number && kind.key === key);
  }

  #kindOf({ maker, key, family, bytesOf }: Name): Kind {
    const known = this.#find(maker, key);
    if (known !== undefined) return known;
    const kind = { maker: MAKERS.of(maker), key, family, bytesOf, values: new Map(), bytes: 0 };
    const dropped = this.#kinds.filter((other) => other.family === family).at(-KINDS_MAX);
    if (dropped !== undefined) this.#empty(dropped);
    this.#kinds = [...this.#kinds.filter((other) => other !== dropped), kind];
    return kind;
  }

  #add(kind: Kind, item: unknown, value: unknown): void {
    const bytes = ENTRY_BYTES + kind.bytesOf(value);
    if (!this.#kinds.includes(kind) || !this.#grow(bytes)) return;
    kind.values.set(item, value);
    kind.bytes += bytes;
  }

  #empty(kind: Kind): void {
    this.#grow(-kind.bytes);
    kind.bytes = 0;
    kind.values.clear();
  }
}

const MEMOS = new WeakMap<object, ItemMemo>();

/** `undefined` if the list is not kept up to date, or was read for the first time. */
export function itemMemoOf(list: object): ItemMemo | undefined {
  return MEMOS.get(list);
}

/** Gives a memo to a version of its list, or to a selection of the items of one. */
export function withItemMemo<List extends object>(list: List, memo: ItemMemo | undefined): List {
  if (memo !== undefined) MEMOS.set(list, memo);
  return list;
}
