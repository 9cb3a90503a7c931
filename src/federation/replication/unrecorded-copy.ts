/**
 * A secondary that comes from Consul has copied its primary without recording that. It
 * has no config entries of its own, so it needs no operator's consent to go on. It must not
 * be confused with a datacenter that has entries of its own and still waits for that consent.
 */

import { type ConfigEntryRow, isShared } from '../../model/config-entry/config-entry.ts';
import { ROWS } from '../../state/rows/table.ts';
import { SERVICE_INTENTIONS } from '../../state/store/read/intentions.ts';
import {
  configEntries,
  federationState,
  intentionsAreConfigEntries,
  joinedPrimary,
  systemMetadata,
} from '../../state/store/read/small-tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { lineageIn } from './identity.ts';

/**
 * The local index since which Consul has run this datacenter as a secondary of
 * `primary`; `undefined` if it has not.
 */
export function secondarySince(reader: StoreReader, primary: string): number | undefined {
  if (joinedPrimary(reader) !== undefined || lineageIn(reader) !== null) return undefined;
  const copied = federationState(reader, primary).result;
  const upgraded = systemMetadata(reader, ROWS.followed.name).result?.CreateIndex ?? Infinity;
  return copied !== null && copied.CreateIndex < upgraded ? copied.CreateIndex : undefined;
}

/** Whether the store shows that a replicator wrote its config entries. */
export function hasCopiedEntries(reader: StoreReader, sinceIndex: number): boolean {
  const { index, result } = configEntries(reader);
  // Clients' writes of shared entries go to the primary, so later ones are those of a replicator.
  const isOwn = result.some((entry) => !isShared(entry) && entry.ModifyIndex === index);
  if (index > sinceIndex && !isOwn) return true;
  // A datacenter that waits for consent records the format before it writes an intention.
  const hasIntentions = result.some(({ Kind }) => Kind === SERVICE_INTENTIONS);
  return hasIntentions && !intentionsAreConfigEntries(reader);
}

/**
 * Whether the differences are all explained by writes in the primary since this datacenter has first
 * appeared there, at the primary's index `appearedAt`.
 */
export function wereChangedSince(replaced: readonly ConfigEntryRow[], appearedAt: number): boolean {
  return replaced.every(
    (entry) => entry.CreateIndex < appearedAt && entry.ModifyIndex > appearedAt,
  );
}
