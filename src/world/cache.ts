/**
 * The map behind every cache whose entries vary in size. It is limited in bytes, by the estimate
 * that comes with each entry: a limit by count says nothing of memory if a caller chooses the size
 * of an entry.
 *
 * A full cache evicts its oldest entries, and passes over those once that were read since it last
 * looked at them (the "second chance" algorithm). So a hit costs one lookup and sets one flag, and a
 * flood of entries that nobody reads again does not displace those in use.
 */

import { type CacheName, cacheBytesMax } from './cache-limits.ts';

/** What the map takes for an entry, without its key and value. */
const ENTRY_BYTES = 128;
/**
 * A full cache frees this part of its room at once. V8 walks over the deleted entries of a map to
 * find its oldest one, which is too slow to repeat for each new entry.
 */
const FREED_SHARE = 1 / 16;
/**
 * A shared part counts as at most this part of the room. One huge policy would otherwise keep all
 * tokens that have it out of the cache. No more than two such parts fit.
 */
const SHARED_PART_SHARE_MAX = 1 / 3;

/** Memory that several entries may refer to. It counts once, while any of them is cached. */
export interface SharedPart {
  readonly bytes: number;
}

const NO_PARTS: readonly SharedPart[] = [];

interface Entry<Value> {
  /** Emptied on removal: an old table of the map would keep it until a full garbage collection. */
  value: Value | undefined;
  bytes: number;
  readonly parts: readonly SharedPart[];
  wasRead: boolean;
}

export interface CacheOptions<Value> {
  /** Called for each value that leaves the cache or finds no room in it, for whatever reason. */
  readonly removed?: (value: Value) => void;
  /** A further limit, for values that hold more than memory. */
  readonly entriesMax?: number;
}

export class Cache<Key, Value> {
  readonly #name: CacheName;
  readonly #options: CacheOptions<Value>;
  /** The oldest is first. */
  readonly #entries = new Map<Key, Entry<Value>>();
  /** How many entries refer to each shared part. */
  readonly #holders = new Map<SharedPart, number>();
  #bytes = 0;
  #bytesMax: number | undefined;

  constructor(name: CacheName, options: CacheOptions<Value> = {}) {
    this.#name = name;
    this.#options = options;
  }

  get size(): number {
    return this.#entries.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Found at the first use, since most commands load caches that they never fill. */
  get bytesMax(): number {
    this.#bytesMax ??= cacheBytesMax(this.#name);
    return this.#bytesMax;
  }

  get(key: Key): Value | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined) return undefined;
    entry.wasRead = true;
    return entry.value;
  }

  /** As `get`, but it does not count as a use. */
  peek(key: Key): Value | undefined {
    return this.#entries.get(key)?.value;
  }

  /**
   * Stores `value` as the newest entry, unless it is larger than the whole cache. `bytes` is what the
   * value alone keeps in memory; a key that is a text is counted here.
   */
  set(key: Key, value: Value, bytes: number, parts = NO_PARTS): void {
    this.delete(key);
    const keyBytes = typeof key === 'string' ? 2 * key.length : 0;
    const entry = { value, bytes: ENTRY_BYTES + keyBytes + bytes, parts, wasRead: false };
    this.#entries.set(key, entry);
    this.#bytes += entry.bytes;
    for (const part of parts) this.#countHolder(part, 1);
    this.#makeRoomFor(key, entry);
  }

  /** Adds to the size of an entry, or subtracts. Returns false if the entry is not cached any more. */
  grow(key: Key, bytes: number): boolean {
    const entry = this.#entries.get(key);
    if (entry === undefined) return false;
    entry.bytes += bytes;
    this.#bytes += bytes;
    this.#makeRoomFor(key, entry);
    return entry.value !== undefined;
  }

  delete(key: Key): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    const value = entry.value as Value;
    this.#entries.delete(key);
    entry.value = undefined;
    this.#bytes -= entry.bytes;
    for (const part of entry.parts) this.#countHolder(part, -1);
    this.#options.removed?.(value);
  }

  deleteWhere(isOutdated: (value: Value) => boolean): void {
    for (const [key, { value }] of this.#entries) if (isOutdated(value as Value)) this.delete(key);
  }

  clear(): void {
    if (this.#entries.size === 0) return;
    if (this.#options.removed !== undefined) this.deleteWhere(() => true);
    this.#entries.clear();
    this.#holders.clear();
    this.#bytes = 0;
  }

  #countHolder(part: SharedPart, change: 1 | -1): void {
    const before = this.#holders.get(part) ?? 0;
    const after = before + change;
    if (after === 0) this.#holders.delete(part);
    else this.#holders.set(part, after);
    if (before === 0 || after === 0) this.#bytes += change * this.#bytesOf(part);
  }

  #bytesOf(part: SharedPart): number {
    return Math.min(part.bytes, Math.floor(SHARED_PART_SHARE_MAX * this.bytesMax));
  }

  #makeRoomFor(ownKey: Key, own: Entry<Value>): void {
    const { bytesMax } = this;
    const { entriesMax = Infinity } = this.#options;
    if (this.#bytes <= bytesMax && this.size <= entriesMax) return;
    if (own.parts.reduce((sum, part) => sum + this.#bytesOf(part), own.bytes) > bytesMax) {
      this.delete(ownKey);
      return;
    }
    // An entry that is passed over goes to the end, where this loop meets it again.
    for (const [key, entry] of this.#entries) {
      if (this.#bytes <= (1 - FREED_SHARE) * bytesMax && this.size <= entriesMax) return;
      if (entry === own) continue;
      if (entry.wasRead) {
        entry.wasRead = false;
        this.#entries.delete(key);
        this.#entries.set(key, entry);
      } else this.delete(key);
    }
  }
}
