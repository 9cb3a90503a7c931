/** Brings config entries from clients into their stored form, and rejects invalid ones. */

import { joinedErrors } from '../../base/errors/joined.ts';
import type { ConfigEntryRow } from '../../model/config-entry.ts';
import { keptEntry, laterSettings } from '../../model/config-entry-kinds.ts';
import { RpcError } from '../../rpc/method.ts';

/** Throws an `RpcError` for an invalid entry. Keeps the indexes, which check-and-set compares. */
export function preparedEntry(row: ConfigEntryRow): ConfigEntryRow {
  const unknown = laterSettings(row);
  if (unknown.length > 0) {
    throw new RpcError(joinedErrors(unknown.map((path) => `invalid config key "${path}"`)));
  }
  const prepared = keptEntry(row);
  if (typeof prepared === 'string') throw new RpcError(prepared);
  const { CreateIndex, ModifyIndex } = row;
  return { ...prepared, CreateIndex, ModifyIndex };
}
