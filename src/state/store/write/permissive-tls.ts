/** Lets defaults change to `MutualTLSMode = "permissive"` only where the `mesh` entry allows it. */

import { type ConfigEntryRow, MESH } from '../../../model/config-entry/config-entry.ts';
import { MeshEntry } from '../../../model/config-entry/mesh.ts';
import { str, struct, tryDecode } from '../../../wire/msgpack/schema.ts';
import { configEntriesTable } from '../tables.ts';
import type { Transaction } from '../transaction.ts';
import { followsConsulRule } from './consul-rules.ts';
import { refuse } from './errors.ts';

const WithMode = struct({ MutualTLSMode: str });

/**
 * An entry with a `CreateIndex` is a copy from the primary datacenter, whose `mesh` entry allowed
 * the change at its time. Refusing it would hold up the replication for good.
 */
export function refuseNewlyPermissive(
  tx: Transaction,
  entry: ConfigEntryRow,
  before: ConfigEntryRow | undefined,
): void {
  if (!isPermissive(entry)) return;
  const rule = 'a copy of an entry needs the permission for permissive TLS too';
  if (entry.CreateIndex !== 0 && !followsConsulRule(tx, rule)) return;
  if (before !== undefined && isPermissive(before)) return;
  const row = tx.first(
    configEntriesTable,
    configEntriesTable.key({ ...entry, Kind: MESH, Name: MESH }),
  );
  const mesh = row && tryDecode(MeshEntry, row.body);
  if (mesh?.ok && mesh.value.AllowEnablingPermissiveMutualTLS) return;
  refuse(
    'cannot set MutualTLSMode=permissive because AllowEnablingPermissiveMutualTLS=false in the mesh config entry',
  );
}

function isPermissive({ Kind, body }: ConfigEntryRow): boolean {
  if (Kind !== 'service-defaults' && Kind !== 'proxy-defaults') return false;
  const entry = tryDecode(WithMode, body);
  return entry.ok && entry.value.MutualTLSMode === 'permissive';
}
