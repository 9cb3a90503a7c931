/** Writes of Connect's certificate authority. */

import type {
  CAConfiguration,
  CAConsulProviderState,
  CARoot,
} from '../../../model/ca/connect-ca.ts';
import { caConfigTable, caProviderStatesTable, caRootsTable, SINGLE_KEY } from '../tables.ts';
import type { Transaction } from '../transaction.ts';
import { followsConsulRule } from './consul-rules.ts';
import { refuse } from './errors.ts';

/** The index row with the last serial number of the built-in provider. */
export const SERIAL_ROW = 'connect-ca-builtin-serial';

/** Replaces all roots if `index` is that of the table; returns false otherwise. */
export function setRootsCas(tx: Transaction, index: number, roots: readonly CARoot[]): boolean {
  if (roots.filter((root) => root.Active).length !== 1) {
    refuse('there must be exactly one active CA');
  }
  if ((tx.indexRow(caRootsTable.name) ?? 0) !== index) return false;
  if (roots.some((root) => root.ID === '')) refuse('Missing CA Root ID');
  const before = new Map(tx.scan(caRootsTable, '').map((root) => [root.ID, root]));
  for (const id of before.keys()) tx.remove(caRootsTable, id);
  for (const root of roots) {
    const CreateIndex = before.get(root.ID)?.CreateIndex ?? tx.index;
    tx.put(caRootsTable, { ...root, CreateIndex, ModifyIndex: tx.index });
  }
  tx.bump(caRootsTable.name);
  return true;
}

/** An empty cluster ID keeps the current one. */
export function setConfig(tx: Transaction, config: CAConfiguration, index = tx.index): void {
  const before = tx.first(caConfigTable, SINGLE_KEY);
  tx.put(caConfigTable, {
    ...config,
    ClusterID: config.ClusterID === '' ? (before?.ClusterID ?? '') : config.ClusterID,
    CreateIndex: before?.CreateIndex ?? index,
    ModifyIndex: index,
  });
}

/**
 * The leader may have stored the same configuration one index higher, as a log of format 2 has it for a write of
 * Consul. An outdated request has a lower index, and is still refused.
 */
export function setConfigCas(tx: Transaction, config: CAConfiguration): boolean {
  const stored = tx.first(caConfigTable, SINGLE_KEY)?.ModifyIndex;
  if (stored === undefined || ![stored, stored + 1].includes(config.ModifyIndex)) return false;
  setConfig(tx, config);
  return true;
}

/**
 * Stores the configuration that comes with new roots. Its index is never a caller's: each leader sends
 * the one that it has stored. Programs differ by one in that index, in either direction, and a server
 * that refused for this reason would have the new roots without their provider.
 */
export function setConfigOfRoots(tx: Transaction, config: CAConfiguration): boolean {
  const stored = tx.first(caConfigTable, SINGLE_KEY)?.ModifyIndex ?? 0;
  const tolerance = stored === 0 || config.ModifyIndex === 0 ? 0 : 1;
  if (Math.abs(stored - config.ModifyIndex) > tolerance) return false;
  const rule = 'the configuration of the CA has the index of its entry';
  // Consul 1.9 writes the configuration one index above that of the entry.
  setConfig(tx, config, followsConsulRule(tx, rule) ? tx.index : tx.index + 1);
  return true;
}

/**
 * Consul sets up its CA before it registers its first server, so its version was not known then. Call
 * this after that registration.
 */
export function correctFirstConfigIndex(tx: Transaction): void {
  if (!followsConsulRule(tx, 'the configuration of the CA has the index of its entry')) return;
  const config = tx.first(caConfigTable, SINGLE_KEY);
  const index = tx.indexRow(caRootsTable.name);
  if (index !== undefined && config?.ModifyIndex === index + 1) setConfig(tx, config, index);
}

export function setProviderState(tx: Transaction, state: CAConsulProviderState): boolean {
  const before = tx.first(caProviderStatesTable, state.ID);
  const CreateIndex = before?.CreateIndex ?? tx.index;
  tx.put(caProviderStatesTable, { ...state, CreateIndex, ModifyIndex: tx.index });
  tx.bump(caProviderStatesTable.name);
  return true;
}

export function deleteProviderState(tx: Transaction, id: string): void {
  if (tx.remove(caProviderStatesTable, id)) tx.bump(caProviderStatesTable.name);
}

/** The next serial number. The first follows the index of the provider's table. */
export function incrementSerial(tx: Transaction): number {
  const last = tx.indexRow(SERIAL_ROW) ?? tx.indexRow(caProviderStatesTable.name) ?? 0;
  tx.setIndexRow(SERIAL_ROW, last + 1);
  return last + 1;
}
