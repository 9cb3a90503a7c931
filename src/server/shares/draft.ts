/**
 * Collects the pages of one transfer in a replica's memory. Readers see nothing of them until the
 * last page has come and all are written in one transaction. That is why a replica always shows a
 * state that its source once had.
 */

import { bytesText } from '../../base/text/bytes.ts';
import {
  type PageRequest,
  SHARE_BYTES_MAX,
  SHARE_KEYS_MAX,
  type ShareCursor,
  type SharedKey,
  type ShareOffer,
  type SharePage,
} from '../../model/kv/key-share.ts';
import { DirEntry } from '../../model/kv/kv.ts';
import { TxnOp } from '../../model/kv/txn.ts';
import type { Steps } from '../../world/turns.ts';
import type { GroupLimit } from '../quota/limit.ts';
import { isInBuckets, isSameKey, Summing, sizeOfKey, type Tally } from './tally.ts';

/** A transfer may delete a whole share and bring another. */
const DRAFT_KEYS_MAX = 2 * SHARE_KEYS_MAX;
const DRAFT_BYTES_MAX = 2 * SHARE_BYTES_MAX;

/**
 * The room that a server needs for each key of a prefix, and for each of its bytes. A transfer may
 * delete every local key and bring as many others, and must fit beside a store that is full.
 */
const ROOM_FOR_EACH = { keyBytes: 4_096, byteBytes: 8 };

/**
 * Why the local servers cannot hold one transfer of the prefix in their memory; empty if they can. A
 * transaction that ends a server would be in the log, and end it again at each start.
 */
export function memoryRefusal(offer: ShareOffer, local: Tally, room: GroupLimit): string {
  const keys = Math.max(offer.Keys, local.keys);
  const keysMax = Math.floor(room.heapBytes / ROOM_FOR_EACH.keyBytes);
  const bytesMax = Math.floor(room.totalBytes / ROOM_FOR_EACH.byteBytes);
  const otherwise = 'or share several longer prefixes in its place';
  if (keys > keysMax) {
    return `the prefix has ${keys} keys, and the heap of the server ${room.heapNode} is enough for a share of ${keysMax}: restart it with a larger heap (NODE_OPTIONS=--max-old-space-size=<MiB>), ${otherwise}`;
  }
  if (offer.Bytes <= bytesMax) return '';
  return `the prefix has ${bytesText(offer.Bytes)}, and the memory of the server ${room.totalNode} is enough for a share of ${bytesText(bytesMax)}: give it more memory, ${otherwise}`;
}

export function keyOp(Verb: 'set' | 'delete', { Key, Flags, Value }: SharedKey): TxnOp {
  return TxnOp.of({ KV: { Verb, DirEnt: DirEntry.of({ Key, Flags, Value }) } });
}

export function deletionOp(Key: string): TxnOp {
  return keyOp('delete', { Key, Flags: 0n, Value: null });
}

export class Draft {
  /** The local state that the pages are changes of. */
  readonly base: Tally;
  readonly #prefix: string;
  /** `undefined` for a key that is deleted. */
  readonly #changes = new Map<string, SharedKey | undefined>();
  #bytes = 0;
  #replaced: Uint8Array | null = null;
  #cursor: ShareCursor | null = null;
  #compares = false;
  #digest = '';

  constructor(prefix: string, base: Tally) {
    this.#prefix = prefix;
    this.base = base;
  }

  nextRequest(): PageRequest {
    const Sums = this.#compares && this.#cursor === null ? this.base.sums : null;
    return { Prefix: this.#prefix, Digest: this.base.digest, Sums, Cursor: this.#cursor };
  }

  /** Throws if the page is not one that a source may send. The draft is of no use afterwards. */
  take({ Kind, Replaced, Set: set, Deleted, Cursor, Digest }: SharePage): void {
    if (Kind === 'compare' && !this.#compares) {
      this.#compares = true;
      return;
    }
    if (Cursor === null || (Kind !== 'part' && Kind !== 'last')) {
      throw new Error(`the source has sent an unexpected page (${Kind.slice(0, 20)})`);
    }
    if (this.#cursor === null) this.#replaced = Replaced && Uint8Array.from(Replaced);
    this.#cursor = Cursor;
    this.#digest = Digest;
    for (const entry of set) this.#put(entry.Key, entry);
    for (const key of Deleted) this.#put(key, undefined);
  }

  #put(key: string, entry: SharedKey | undefined): void {
    if (!key.startsWith(this.#prefix)) {
      throw new Error('the source has sent a key that is not under the shared prefix');
    }
    const sizeOf = (one: SharedKey | undefined): number => (one ? sizeOfKey(one) : key.length);
    if (this.#changes.has(key)) this.#bytes -= sizeOf(this.#changes.get(key));
    // A value is a part of its whole page, which it would keep in memory.
    this.#changes.set(key, entry && { ...entry, Value: entry.Value && Buffer.from(entry.Value) });
    this.#bytes += sizeOf(entry);
    if (this.#changes.size > DRAFT_KEYS_MAX || this.#bytes > DRAFT_BYTES_MAX) {
      throw new Error('the source has sent more than a share may have');
    }
  }

  /**
   * The operations that turn the base into the state of the last page. Throws if their result would
   * not have that page's digest.
   */
  *operations(): Steps<readonly TxnOp[]> {
    const { rows } = this.base;
    const summing = new Summing(this.base);
    const ops: TxnOp[] = [];
    const change = (key: string, after: SharedKey | undefined): void => {
      const before = rows.get(key);
      if (isSameKey(before, after)) return;
      summing.replace(before, after);
      ops.push(after === undefined ? deletionOp(key) : keyOp('set', after));
    };
    const replaced = this.#replaced;
    for (const key of replaced ? rows.range(this.#prefix).keys(this.#prefix) : []) {
      if (replaced && isInBuckets(replaced, key) && !this.#changes.has(key)) change(key, undefined);
      yield;
    }
    for (const [key, after] of this.#changes) {
      change(key, after);
      yield;
    }
    if (summing.digest !== this.#digest) {
      throw new Error('the keys that the source has sent do not add up to its digest');
    }
    return ops;
  }
}
