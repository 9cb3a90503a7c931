/** Reads of the key/value store. Keys are case-sensitive. */

import type { DirEntry } from '../../../model/kv/kv.ts';
import type { Sequence } from '../../../wire/msgpack/sequence.ts';
import type { Indexed } from '../blocking-query.ts';
import { maxIndex } from '../index-rows.ts';
import type { RowRange } from '../rows.ts';
import { keyBehind } from '../sorted-tree.ts';
import { kvsTable, tombstonesTable } from '../tables.ts';
import type { StoreReader } from '../view.ts';

/** One key. A query for one that does not exist waits until just that key is written. */
export function kvGet(reader: StoreReader, key: string): Indexed<DirEntry | null> {
  const entry = reader.first(kvsTable, key);
  if (entry === undefined) return { index: tableIndex(reader.unwatched), result: null };
  return { index: entry.ModifyIndex, result: entry };
}

/** All entries whose key starts with `prefix`, in order of keys, read lazily. */
export function kvList(reader: StoreReader, prefix: string): Indexed<RowRange<DirEntry>> {
  if (prefix === '') {
    return { index: tableIndex(reader), result: reader.unwatched.range(kvsTable, '') };
  }
  const entries = reader.range(kvsTable, prefix);
  // A deletion of more than the prefix leaves no tombstone under it. (Consul returns the index of
  // an older tombstone then, and a client that watches the list misses that it is empty.)
  if (entries.length === 0) return { index: indexWithout(reader, prefix), result: entries };
  // A deletion under the prefix changes keys under it, which are watched: tombstones need no watch.
  const { newest } = reader.unwatched.range(tombstonesTable, prefix);
  return { index: Math.max(entries.newest, newest), result: entries };
}

/** A list of keys in which a folder stands for all keys that were cut to its name. */
export interface CutKeys extends Sequence<string> {
  /** The keys that an item stands for; `null` if it was not cut. */
  keysOf(item: string): Iterable<string> | null;
}

/**
 * Keys under a prefix, cut after the first `separator` that follows it. They are read lazily. Keys
 * below `from` are skipped.
 */
export function kvKeys(
  reader: StoreReader,
  prefix: string,
  separator: string,
  from = '',
): Indexed<CutKeys> {
  const { index, result } = kvList(reader, prefix);
  return {
    index,
    result: {
      ...(separator === '' && from === '' && { length: result.length }),
      [Symbol.iterator]: () => cutKeys(result, prefix, separator, from > prefix ? from : prefix),
      keysOf: (item) =>
        separator !== '' && item.includes(separator, prefix.length) ? under(result, item) : null,
    },
  };
}

function* under(entries: RowRange<DirEntry>, folder: string): IterableIterator<string> {
  for (const key of entries.keys(folder)) {
    if (!key.startsWith(folder)) return;
    yield key;
  }
}

/** Skips the keys that are cut to the same text, so that no step takes longer than another. */
function* cutKeys(
  entries: RowRange<DirEntry>,
  prefix: string,
  separator: string,
  first: string,
): IterableIterator<string> {
  let from: string | null = first;
  while (from !== null) {
    let behind: string | null = null;
    for (const key of entries.keys(from)) {
      const cut = separator === '' ? -1 : key.indexOf(separator, prefix.length);
      if (cut < 0) {
        yield key;
        continue;
      }
      const common = key.slice(0, cut + separator.length);
      yield common;
      behind = keyBehind(common);
      break;
    }
    from = behind;
  }
}

/** Index of the newest tombstone ever written, or of a restored state; 0 = none. */
export function newestTombstone(reader: StoreReader): number {
  return maxIndex(reader, tombstonesTable.name);
}

/**
 * Returns the index for a prefix that has no keys: that of the table. As in Consul, it
 * watches the longest beginning that the prefix shares with keys, so that writes near the prefix
 * wake the query. Spring Cloud needs this: it waits for its folders in turn, and most of them do
 * not exist.
 */
function indexWithout(reader: StoreReader, key: string): number {
  let [known, limit] = [0, key.length + 1];
  while (limit - known > 1) {
    const middle = (known + limit) >>> 1;
    if (reader.unwatched.hasUnder(kvsTable, key.slice(0, middle))) known = middle;
    else limit = middle;
  }
  reader.watchNear(kvsTable, key.slice(0, known));
  return tableIndex(reader.unwatched);
}

function tableIndex(reader: StoreReader): number {
  return maxIndex(reader, kvsTable.name, tombstonesTable.name);
}
