/** The key/value store and its tombstones. */

import { bigU64, bytes, slice, str, struct, type TypeOf, u64 } from '../../wire/msgpack/schema.ts';
import { sequence } from '../../wire/msgpack/sequence.ts';
import { QueryMeta, QueryOptions, RaftIndex, raftIndex, WriteRequest } from '../blocks.ts';
import { limited, limitedIf, longText, shortText, storedRecord } from '../limits/limits.ts';
import { optional } from '../record.ts';

const keyValue = limited(bytes, { kind: 'setting', key: 'limits.kv_max_value_size' });

/** `Flags` uses all 64 bits; `Session` is the lock holder. */
export const DirEntry = storedRecord('DirEntry', {
  LockIndex: raftIndex,
  Key: longText,
  Flags: bigU64,
  Value: keyValue,
  Session: optional(shortText),
  ...RaftIndex.fields,
});
export type DirEntry = TypeOf<typeof DirEntry>;

export type KVOp = 'set' | 'delete' | 'delete-cas' | 'delete-tree' | 'cas' | 'lock' | 'unlock';

/** Whether an operation can create a key. The others need one that exists, or only read. */
export function createsKey(operation: string): boolean {
  return operation === 'set' || operation === 'cas' || operation === 'lock';
}

export const KVSRequest = limitedIf(
  struct({ Datacenter: str, Op: str, DirEnt: DirEntry, ...WriteRequest.fields }),
  ({ Op }) => createsKey(Op),
);
export type KVSRequest = TypeOf<typeof KVSRequest>;

export const KeyRequest = struct({ Datacenter: str, Key: str, ...QueryOptions.fields });
export type KeyRequest = TypeOf<typeof KeyRequest>;

/** `Seperator` is spelled this way on the wire. */
export const KeyListRequest = struct({
  Datacenter: str,
  Prefix: str,
  Seperator: str,
  ...QueryOptions.fields,
});
export type KeyListRequest = TypeOf<typeof KeyListRequest>;

/** Not part of Consul. `Limit` keys after `After` that have `Contains` in them, in any case. */
export const KeySearchRequest = struct({
  ...KeyListRequest.fields,
  Contains: str,
  After: str,
  Limit: u64,
});
export type KeySearchRequest = TypeOf<typeof KeySearchRequest>;

export const IndexedDirEntries = struct({ Entries: slice(DirEntry), ...QueryMeta.fields });
export type IndexedDirEntries = TypeOf<typeof IndexedDirEntries>;

/** The same on the wire, for lists of any length. */
export const IndexedDirEntryList = struct({ Entries: sequence(DirEntry), ...QueryMeta.fields });
export type IndexedDirEntryList = TypeOf<typeof IndexedDirEntryList>;

export const IndexedKeyList = struct({ Keys: sequence(str), ...QueryMeta.fields });
export type IndexedKeyList = TypeOf<typeof IndexedKeyList>;

/** `Op`: `reap`. */
export const TombstoneRequest = struct({
  Datacenter: str,
  Op: str,
  ReapIndex: raftIndex,
  ...WriteRequest.fields,
});
export type TombstoneRequest = TypeOf<typeof TombstoneRequest>;
