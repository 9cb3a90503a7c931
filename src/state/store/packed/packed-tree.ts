/**
 * A tree that keeps its rows as bytes, for tables of a million rows. The rows are in slabs, outside
 * of V8's heap. On the heap is only a sorted tree of leaves, each a list of row locations.
 */

import type { LongRows, RowBlock, RowRange, RowTree } from '../rows.ts';
import { emptyTree, keyBehind, type SortedTree } from '../sorted-tree.ts';
import { EMPTY_LEAF, type Leaf, type LeafPlace, LeafSpan } from './leaf-span.ts';
import { PackedRange, type PackedSource } from './packed-range.ts';
import { compareKey, keyBytesMax, keyOf, lengthOf, putKey, putLength, rowFrom } from './record.ts';
import { type Location, offsetOf, SlabMemory, type Slabs } from './slabs.ts';

/** Encodes and decodes rows, without their keys. */
export interface RowForm<Row> {
  /** Bytes that `put` writes at most. */
  bytesMax(row: Row): number;
  /** Whether the row must be alone in its slab, and is never moved out of it. */
  needsOwnSlab?(row: Row): boolean;
  /** Writes the row and returns the offset after it. */
  put(into: Buffer, at: number, row: Row): number;
  /** Reads a row. The result may share the slab's bytes, which never change. */
  take(slab: Buffer, from: number, to: number, key: string): Row;
  /** The Raft index at which the row was written. */
  indexOf(slab: Buffer, from: number): number;
  /** Bytes outside the slab that the row refers to. */
  borrowedBytes?(slab: Buffer, from: number): number;
}

/** Most rows in a leaf; a leaf that outgrows it is split. */
const LEAF_ROWS_MAX = 64;
/** A leaf with fewer rows is merged into the one before it if that has room. */
const LEAF_ROWS_FEW = LEAF_ROWS_MAX / 4;
/** Ranges that a frozen tree caches. */
const RANGES_KEPT_MAX = 64;
const KEPT_PREFIX_LENGTH_MAX = 1024;
/**
 * Bytes that compaction scans for each byte that becomes garbage: enough to keep up when a third of
 * all bytes is garbage.
 */
const CLEARED_FOR_EACH_DEAD = 4;
/** What a row takes in the heap: its location, and its share of the leaf. */
const ROW_HEAP_BYTES = 16;

class PackedRows<Row> implements LongRows<Row>, PackedSource<Row> {
  size: number;
  packedBytes = 0;
  protected readonly form: RowForm<Row>;
  /**
   * The key of a leaf in this tree is not above the leaf's row keys, and above those of the leaf
   * before. The first leaf has the key ''.
   */
  protected readonly leaves: SortedTree<Leaf>;
  protected readonly slabs: Slabs;

  constructor(form: RowForm<Row>, leaves: SortedTree<Leaf>, slabs: Slabs, size: number) {
    this.form = form;
    this.leaves = leaves;
    this.slabs = slabs;
    this.size = size;
  }

  get heapBytes(): number {
    return ROW_HEAP_BYTES * this.size;
  }

  get(key: string): Row | undefined {
    const [, leaf] = this.leafOf(key);
    const at = this.placeOf(leaf, key);
    return at < 0 ? undefined : this.rowAt(leaf.rows[at] as Location);
  }

  hasUnder(prefix: string): boolean {
    const [first] = this.span(prefix, prefix);
    return first !== undefined;
  }

  scan(prefix: string, keyFrom: number): Row[] {
    const rows: Row[] = [];
    this.span(prefix, prefix).each((leaf, from, to) => {
      for (let at = from; at < to; at++) rows.push(this.rowAt(leaf.rows[at] as Location, keyFrom));
    });
    return rows;
  }

  *rows(prefix: string): IterableIterator<Row> {
    for (const location of this.span(prefix, prefix)) yield this.rowAt(location);
  }

  range(prefix: string): RowRange<Row> {
    return new PackedRange(this, prefix);
  }

  *entries(): IterableIterator<[string, Row]> {
    for (const leaf of this.leaves.values()) {
      for (const location of leaf.rows) yield [this.keyAt(location), this.rowAt(location)];
    }
  }

  *blocks(): Iterable<RowBlock<Row>> {
    for (const leaf of this.leaves.values()) {
      yield { identity: leaf, rows: () => leaf.rows.map((location) => this.rowAt(location)) };
    }
  }

  span(prefix: string, from: string): LeafSpan {
    const behind = keyBehind(prefix);
    const end = behind === null ? this.#end() : this.#startOf(behind);
    return new LeafSpan(this.leaves, this.#startOf(from), end);
  }

  rowAt(location: Location, keyFrom = 0): Row {
    const slab = this.slabs.slabOf(location);
    const at = offsetOf(location);
    const key = keyOf(slab, at, keyFrom);
    return this.form.take(slab, rowFrom(slab, at), at + lengthOf(slab, at), key);
  }

  keyAt(location: Location): string {
    return keyOf(this.slabs.slabOf(location), offsetOf(location));
  }

  indexAt(location: Location): number {
    const slab = this.slabs.slabOf(location);
    return this.form.indexOf(slab, rowFrom(slab, offsetOf(location)));
  }

  /** The leaf that contains the key, or would contain it, after the leaf's own key in the tree. */
  protected leafOf(key: string): readonly [string, Leaf] {
    return this.leaves.getPairOrNextLower(key) as [string, Leaf];
  }

  /** Position of the key in the leaf; if it is missing, the complement (~) of where it belongs. */
  protected placeOf(leaf: Leaf, key: string): number {
    let from = 0;
    let to = leaf.rows.length;
    while (from < to) {
      const middle = (from + to) >>> 1;
      const location = leaf.rows[middle] as Location;
      const order = compareKey(key, this.slabs.slabOf(location), offsetOf(location));
      if (order === 0) return middle;
      if (order < 0) to = middle;
      else from = middle + 1;
    }
    return ~from;
  }

  /** Position of the first row whose key is not below `key`. */
  #startOf(key: string): LeafPlace {
    const [low, leaf] = this.leafOf(key);
    const place = this.placeOf(leaf, key);
    return { low, leaf, place: place < 0 ? ~place : place };
  }

  #end(): LeafPlace {
    const low = this.leaves.maxKey() as string;
    const leaf = this.leaves.get(low) as Leaf;
    return { low, leaf, place: leaf.rows.length };
  }
}

/**
 * The rows as they were at one time. It caches ranges, because the many queries that wait for one
 * prefix read it at the same time.
 */
class FrozenRows<Row> extends PackedRows<Row> {
  readonly #ranges = new Map<string, RowRange<Row>>();

  override range(prefix: string): RowRange<Row> {
    const known = this.#ranges.get(prefix);
    if (known !== undefined) return known;
    const range = super.range(prefix);
    if (prefix.length > KEPT_PREFIX_LENGTH_MAX) return range;
    if (this.#ranges.size >= RANGES_KEPT_MAX) this.#ranges.clear();
    this.#ranges.set(prefix, range);
    return range;
  }
}

export class PackedTree<Row> extends PackedRows<Row> implements RowTree<Row> {
  readonly #memory: SlabMemory;
  /**
   * Locations of rows that `deleteUnder` removed, by leaf. Each later write counts the rows of a
   * few leaves as garbage, because a million at once would take too long.
   */
  readonly #unburied: (readonly Location[])[] = [];
  /** The last search, until the next write. A key is nearly always read before it is written. */
  #found: (LeafPlace & { readonly key: string }) | undefined;

  constructor(form: RowForm<Row>) {
    const memory = new SlabMemory();
    super(form, emptyTree(), memory, 0);
    this.#memory = memory;
    this.leaves.set('', EMPTY_LEAF);
  }

  override get(key: string): Row | undefined {
    const { leaf, place } = this.#find(key);
    return place < 0 ? undefined : this.rowAt(leaf.rows[place] as Location);
  }

  set(key: string, row: Row): void {
    const location = this.#write(key, row);
    const { low, leaf, place } = this.#find(key);
    this.#found = undefined;
    const bytes = this.#bytesAt(location);
    this.packedBytes += bytes;
    // Deleted rows must be freed as fast as new ones take their room.
    for (let left = bytes; left > 0 && this.#unburied.length > 0;) left -= this.#buryLeaf();
    if (place < 0) {
      this.size += 1;
      this.#insert(low, leaf, ~place, location);
      return;
    }
    const before = leaf.rows[place] as Location;
    this.leaves.set(low, this.#leafAfter(leaf, leaf.rows.with(place, location), location, before));
    this.#bury(before);
  }

  delete(key: string): void {
    const { low, leaf, place } = this.#find(key);
    this.#found = undefined;
    if (place < 0) return;
    this.size -= 1;
    const gone = leaf.rows[place] as Location;
    const left = this.#leafAfter(leaf, leaf.rows.toSpliced(place, 1), undefined, gone);
    const enough = left.rows.length >= LEAF_ROWS_FEW;
    if (enough || !this.#joinLower(low, left)) this.leaves.set(low, left);
    this.#bury(gone);
  }

  /** The bytes of a packed row are counted exactly, when it is written. */
  weigh(): void {}

  deleteUnder(prefix: string): void {
    this.#found = undefined;
    const span = this.span(prefix, prefix);
    const cut: [string, Leaf][] = [];
    span.each((leaf, from, to, low) => {
      this.size -= to - from;
      this.#unburied.push(leaf.rows.slice(from, to));
      const isGone = low !== '' && to - from === leaf.rows.length;
      const left = isGone ? EMPTY_LEAF : this.#leafOf(leaf.rows.toSpliced(from, to - from));
      this.packedBytes -= leaf.bytes - left.bytes;
      if (!isGone) cut.push([low, left]);
    });
    this.leaves.deleteRange(span.from.low, span.to.low, true);
    for (const [low, leaf] of cut) this.leaves.set(low, leaf);
  }

  freeze(): LongRows<Row> {
    const rows = new FrozenRows(this.form, this.leaves.clone(), this.#memory.freeze(), this.size);
    rows.packedBytes = this.packedBytes;
    return rows;
  }

  #bytesAt(location: Location): number {
    const slab = this.slabs.slabOf(location);
    const at = offsetOf(location);
    return lengthOf(slab, at) + (this.form.borrowedBytes?.(slab, rowFrom(slab, at)) ?? 0);
  }

  /** `place` is that of `placeOf`. */
  #find(key: string): LeafPlace {
    if (this.#found?.key !== key) {
      const [low, leaf] = this.leafOf(key);
      this.#found = { key, low, leaf, place: this.placeOf(leaf, key) };
    }
    return this.#found;
  }

  #write(key: string, row: Row): Location {
    const bytesMax = keyBytesMax(key) + this.form.bytesMax(row);
    const location = this.form.needsOwnSlab?.(row)
      ? this.#memory.reserveSlab(bytesMax)
      : this.#memory.reserve(bytesMax);
    const slab = this.#memory.slabOf(location);
    const at = offsetOf(location);
    const bytes = this.form.put(slab, putKey(slab, at, key), row) - at;
    putLength(slab, at, bytes);
    this.#memory.append(location, bytes);
    return location;
  }

  #insert(low: string, leaf: Leaf, place: number, location: Location): void {
    const next = leaf.rows.toSpliced(place, 0, location);
    if (next.length <= LEAF_ROWS_MAX) {
      this.leaves.set(low, this.#leafAfter(leaf, next, location, undefined));
      return;
    }
    // Keys that are inserted in order, as from a snapshot, leave full leaves behind.
    const cut = place === leaf.rows.length ? place : next.length >>> 1;
    this.leaves.set(low, this.#leafOf(next.slice(0, cut)));
    this.leaves.set(this.keyAt(next[cut] as Location), this.#leafOf(next.slice(cut)));
  }

  #leafOf(rows: readonly Location[]): Leaf {
    let newest = 0;
    let bytes = 0;
    for (const location of rows) {
      newest = Math.max(newest, this.indexAt(location));
      bytes += this.#bytesAt(location);
    }
    return { rows, newest, bytes };
  }

  /** The leaf after an insert, a removal or both. Rows are rescanned if the newest was removed. */
  #leafAfter(
    { newest, bytes: bytesBefore }: Leaf,
    rows: readonly Location[],
    come: Location | undefined,
    gone: Location | undefined,
  ): Leaf {
    const index = come === undefined ? 0 : this.indexAt(come);
    const added = come === undefined ? 0 : this.#bytesAt(come);
    const bytes = bytesBefore + added - (gone === undefined ? 0 : this.#bytesAt(gone));
    if (index >= newest) return { rows, newest: index, bytes };
    if (gone !== undefined && this.indexAt(gone) === newest) return this.#leafOf(rows);
    return { rows, newest, bytes };
  }

  /** Merges what is left of a leaf into the one before it. False if there is none with room. */
  #joinLower(low: string, left: Leaf): boolean {
    const lower = this.leaves.nextLowerPair(low);
    if (lower === undefined) return false;
    const [key, leaf] = lower;
    if (leaf.rows.length + left.rows.length > LEAF_ROWS_MAX) return false;
    this.leaves.delete(low);
    const newest = Math.max(leaf.newest, left.newest);
    this.leaves.set(key, {
      rows: leaf.rows.concat(left.rows),
      newest,
      bytes: leaf.bytes + left.bytes,
    });
    return true;
  }

  #bury(location: Location): void {
    const bytes = lengthOf(this.slabs.slabOf(location), offsetOf(location));
    this.packedBytes -= this.#bytesAt(location);
    this.#memory.bury(location, bytes);
    // Compaction chooses a slab by the counts, which are complete only without deleted leaves.
    if (this.#unburied.length > 0) this.#buryLeaf();
    else this.#clear(CLEARED_FOR_EACH_DEAD * bytes);
  }

  /** Counts the rows of one deleted leaf as garbage, and returns what they took. */
  #buryLeaf(): number {
    let bytes = 0;
    for (const location of this.#unburied.pop() ?? []) {
      bytes += this.#bytesAt(location);
      this.#memory.bury(location, lengthOf(this.slabs.slabOf(location), offsetOf(location)));
    }
    return bytes;
  }

  /**
   * Compaction: scans this many bytes of slabs that are mostly garbage and moves the rows that are
   * still in use to another slab.
   */
  #clear(bytes: number): void {
    for (let left = bytes; left > 0;) {
      const location = this.#memory.nextToClear();
      if (location === null) return;
      const slab = this.slabs.slabOf(location);
      const at = offsetOf(location);
      const length = lengthOf(slab, at);
      this.#memory.cleared(length);
      left -= length;
      const [low, leaf] = this.leafOf(keyOf(slab, at));
      const place = leaf.rows.indexOf(location);
      if (place < 0) continue;
      const moved = this.#memory.reserve(length);
      slab.copy(this.#memory.slabOf(moved), offsetOf(moved), at, at + length);
      this.#memory.append(moved, length);
      this.leaves.set(low, { ...leaf, rows: leaf.rows.with(place, moved) });
      this.#memory.bury(location, length);
    }
  }
}
