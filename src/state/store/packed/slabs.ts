/**
 * Memory for records in a few large buffers. V8's garbage collector treats each slab as one object
 * and never scans its content; a million small objects would be found, moved and compacted again
 * and again.
 *
 * Slabs are append-only. A reader that has a list of slabs can therefore go on reading them during
 * later writes. A slab is freed by the garbage collector once nothing refers to it.
 */

/** Bytes of a slab; the first slabs of a `SlabMemory` are smaller. */
export const SLAB_BYTES = 1_048_576;
const FIRST_SLAB_BYTES = 4096;
/** A record larger than 1/8 of a slab gets its own slab, so that little space is wasted. */
const OWN_SLAB_FRACTION = 8;
/** Compaction starts when this part of all bytes is garbage. */
const DEAD_FRACTION_MAX = 1 / 3;

/** Where a record begins: the number of its slab times SLAB_BYTES, plus its offset in the slab. */
export type Location = number;

/** Slabs for reading. */
export class Slabs {
  protected list: readonly (Buffer | undefined)[];

  constructor(list: readonly (Buffer | undefined)[] = []) {
    this.list = list;
  }

  /** The slab of a record that is still in use. */
  slabOf(location: Location): Buffer {
    return this.list[Math.floor(location / SLAB_BYTES)] as Buffer;
  }
}

/** A record's offset in its slab. */
export function offsetOf(location: Location): number {
  return location % SLAB_BYTES;
}

interface Account {
  usedBytes: number;
  deadBytes: number;
}

/** Slabs for reading and writing. Their only writer reports which records are no longer needed. */
export class SlabMemory extends Slabs {
  /** By slab number. */
  readonly #accounts: (Account | undefined)[] = [];
  readonly #total: Account = { usedBytes: 0, deadBytes: 0 };
  /** Numbers of freed slabs, to be used again. */
  readonly #free: number[] = [];
  /** Number of the slab that is appended to; -1 = none yet. */
  #open = -1;
  /** Number of the slab that is being compacted (-1 = none), and how many bytes were scanned. */
  #clearing = -1;
  #clearedBytes = 0;

  /** The slabs as they are now, for a reader. */
  freeze(): Slabs {
    return new Slabs(this.list);
  }

  /** Returns a location for a record of at most `bytesMax` bytes. The next `append` claims it. */
  reserve(bytesMax: number): Location {
    const open = this.#accounts[this.#open];
    if (open !== undefined) {
      const room = (this.list[this.#open] as Buffer).length - open.usedBytes;
      if (bytesMax <= room) return this.#open * SLAB_BYTES + open.usedBytes;
    }
    const size = Math.min(SLAB_BYTES, Math.max(FIRST_SLAB_BYTES, this.#total.usedBytes));
    if (bytesMax > size / OWN_SLAB_FRACTION) return this.reserveSlab(bytesMax);
    const closed = this.#open;
    this.#open = this.#add(size);
    this.#dropIfDead(closed);
    return this.#open * SLAB_BYTES;
  }

  /** The same in a new slab that gets no other record. Compaction leaves such slabs alone. */
  reserveSlab(bytesMax: number): Location {
    return this.#add(bytesMax) * SLAB_BYTES;
  }

  /** Claims the bytes that were written at a reserved location. */
  append(location: Location, bytes: number): void {
    this.#accountOf(location).usedBytes += bytes;
    this.#total.usedBytes += bytes;
  }

  /** Counts a record that is no longer needed as garbage. */
  bury(location: Location, bytes: number): void {
    this.#accountOf(location).deadBytes += bytes;
    this.#total.deadBytes += bytes;
    this.#dropIfDead(Math.floor(location / SLAB_BYTES));
  }

  /**
   * The next record of the slab that is being compacted, to be moved if it is still in use. Null
   * while there is too little garbage to make compaction worthwhile.
   */
  nextToClear(): Location | null {
    if (this.#clearing === -1) {
      const { usedBytes, deadBytes } = this.#total;
      if (deadBytes < SLAB_BYTES || deadBytes < usedBytes * DEAD_FRACTION_MAX) return null;
      this.#clearing = this.#mostDead();
      this.#clearedBytes = 0;
      // All garbage may be in the slab that is appended to, when that is full to the last byte.
      if (this.#clearing === -1) return null;
    }
    return this.#clearing * SLAB_BYTES + this.#clearedBytes;
  }

  /** Moves on from the record that `nextToClear` returned, which has this many bytes. */
  cleared(bytes: number): void {
    this.#clearedBytes += bytes;
  }

  #accountOf(location: Location): Account {
    return this.#accounts[Math.floor(location / SLAB_BYTES)] as Account;
  }

  #add(bytes: number): number {
    const number = this.#free.pop() ?? this.list.length;
    this.#replace(number, Buffer.allocUnsafeSlow(bytes));
    this.#accounts[number] = { usedBytes: 0, deadBytes: 0 };
    return number;
  }

  #dropIfDead(number: number): void {
    const account = this.#accounts[number];
    if (account === undefined || number === this.#open) return;
    if (account.deadBytes < account.usedBytes) return;
    this.#total.usedBytes -= account.usedBytes;
    this.#total.deadBytes -= account.deadBytes;
    this.#accounts[number] = undefined;
    this.#replace(number, undefined);
    this.#free.push(number);
    if (number === this.#clearing) this.#clearing = -1;
  }

  /** Changes a copy of the list, because readers keep the old one. */
  #replace(number: number, slab: Buffer | undefined): void {
    const list = this.list.slice();
    list[number] = slab;
    this.list = list;
  }

  /** The closed slab with the largest share of garbage; -1 when none has any. */
  #mostDead(): number {
    let most = -1;
    let mostFraction = 0;
    for (const [number, account] of this.#accounts.entries()) {
      if (account === undefined || number === this.#open) continue;
      const fraction = account.deadBytes / account.usedBytes;
      if (fraction <= mostFraction) continue;
      most = number;
      mostFraction = fraction;
    }
    return most;
  }
}
