/** Brings config entries from clients into their stored form, and rejects invalid ones. */

import { joinedErrors } from '../../base/errors/joined.ts';
import type { ConfigEntryRow } from '../../model/config-entry.ts';
import { keptEntry, laterSettings } from '../../model/config-entry-kinds.ts';
import { type MeshFeature, olderServersComplaint } from '../../model/server-versions.ts';
import { RpcError } from '../../rpc/method.ts';
import type { EndpointDeps } from './deps.ts';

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

/** Throws an `RpcError` while a server of this datacenter does not know the feature. */
export function requireFeature(deps: EndpointDeps, feature: MeshFeature | undefined): void {
  const complaint = olderServersComplaint(deps.lanMembers?.() ?? [], feature);
  if (complaint !== null) throw new RpcError(complaint);
}
