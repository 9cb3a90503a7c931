/** Finds out by how much a command would enlarge the store, before it is written to the log. */

import type { DirEntry, KVSRequest } from '../../model/kv/kv.ts';
import type { TxnRequest } from '../../model/kv/txn.ts';
import { COMMAND_TYPES, type CommandType } from '../../state/fsm/command-types.ts';
import { commandOf } from '../../state/fsm/commands.ts';
import { differenceOf, NO_SIZE, type StoreSize, sizeOf, sumOf } from '../../state/store/size.ts';
import type { DryRunStore, StoreSource } from '../../state/store/store.ts';
import { kvsTable } from '../../state/store/tables.ts';
import { StoreError } from '../../state/store/transaction.ts';
import type { StoreReader } from '../../state/store/view.ts';

/** A command before it is encoded. `request` has the type that its command decodes. */
export interface Write {
  readonly type: CommandType;
  readonly request: unknown;
}

/** The indexes and lengths of a packed entry, and its place in a leaf. */
export const ENTRY_BYTES = 32;

export function growthOf(store: StoreSource & DryRunStore, { type, request }: Write): StoreSize {
  if (type === COMMAND_TYPES.KVS) {
    const { Op, DirEnt } = request as KVSRequest;
    return keyGrowth(store.view(), [{ Verb: Op, DirEnt }]);
  }
  if (type !== COMMAND_TYPES.Txn) return triedGrowth(store, { type, request });
  const ops = (request as TxnRequest).Ops ?? [];
  const Ops = ops.filter(({ KV }) => KV === null);
  return sumOf(
    keyGrowth(
      store.view(),
      ops.flatMap(({ KV }) => KV ?? []),
    ),
    Ops.length === 0 ? NO_SIZE : triedGrowth(store, { type, request: { Ops } }),
  );
}

/** Applies the command and undoes it. One that the store refuses adds nothing. */
function triedGrowth(store: DryRunStore, { type, request }: Write): StoreSize {
  const outcome = store.dryRun((tx) => {
    const before = sizeOf(tx.trees);
    commandOf(type)?.apply(tx, request);
    return differenceOf(sizeOf(tx.trees), before);
  });
  return outcome instanceof StoreError ? NO_SIZE : outcome;
}

/**
 * Keys are not tried: a trial would copy each value, and undoing `delete-tree` would write every key
 * again. What `delete-tree` frees is not credited, but a key that is set again counts as replaced.
 */
function keyGrowth(
  reader: StoreReader,
  ops: readonly { readonly Verb: string; readonly DirEnt: DirEntry }[],
): StoreSize {
  const changed = new Map<string, DirEntry | undefined>();
  let totalBytes = 0;
  for (const { Verb, DirEnt } of ops) {
    const { Key } = DirEnt;
    const before = changed.has(Key) ? changed.get(Key) : reader.first(kvsTable, Key);
    const after = entryAfter(Verb, DirEnt, before);
    changed.set(Key, after);
    totalBytes += entryBytes(after) - entryBytes(before);
    // The tombstone keeps the name.
    if (before !== undefined && after === undefined) totalBytes += Buffer.byteLength(Key);
  }
  return { heapBytes: 0, totalBytes };
}

function entryAfter(verb: string, given: DirEntry, before: DirEntry | undefined) {
  switch (verb) {
    case 'set':
    case 'cas':
      return { ...given, Session: before?.Session ?? '' };
    case 'lock':
      return given;
    case 'unlock':
      return before && { ...given, Session: '' };
    case 'delete':
    case 'delete-cas':
      return undefined;
    default:
      return before;
  }
}

/** A locked key is stored a second time, under its session. */
export function entryBytes(entry: DirEntry | undefined): number {
  if (entry === undefined) return 0;
  const bytes = ENTRY_BYTES + Buffer.byteLength(entry.Key) + (entry.Value?.length ?? 0);
  return entry.Session === '' ? bytes : 2 * bytes + 3 * entry.Session.length;
}
