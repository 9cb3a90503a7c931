/**
 * Records in the inventory of a fleet which sites its file suspends. The list is stored as an object of its own kind.
 */

import type { Inventory } from './keys.ts';

const SUSPENDED_KEY = 'suspended sites';

export function listSuspended({ Objects }: Inventory): readonly string[] {
  return Objects.find(([key]) => key === SUSPENDED_KEY)?.[1] ?? [];
}

/** `inventory` must not have the list yet. */
export function withSuspended(inventory: Inventory, sites: Iterable<string>): Inventory {
  const names = [...new Set(sites)].sort();
  if (names.length === 0) return inventory;
  return { ...inventory, Objects: [...inventory.Objects, [SUSPENDED_KEY, names]] };
}
