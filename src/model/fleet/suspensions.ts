/**
 * Records in the inventory of a fleet which sites its file suspends, and what the servers have taken from
 * removed and suspended sites since the last run. Each list is stored as an object of its own kind.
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

/** `inventory` with these sites suspended too. */
export function addSuspended(inventory: Inventory, sites: readonly string[]): Inventory {
  const before = listSuspended(inventory);
  if (sites.every((site) => before.includes(site))) return inventory;
  const Objects = inventory.Objects.filter(([key]) => key !== SUSPENDED_KEY);
  return withSuspended({ ...inventory, Objects }, [...before, ...sites]);
}

/** The items that the servers have taken out of an object, which `apply` must not take for changes by hand. */
export function listEnded({ Objects }: Inventory, key: string): readonly string[] {
  return Objects.find(([name]) => name === `ended ${key}`)?.[1] ?? [];
}

/** Notes the ended items of those objects that the file owns. The next run of `apply` forgets them. */
export function withEnded(
  inventory: Inventory,
  ended: ReadonlyMap<string, readonly string[]>,
): Inventory {
  const objects = new Map(inventory.Objects);
  for (const [key, items] of ended) {
    if (!objects.has(key)) continue;
    objects.set(`ended ${key}`, [...new Set([...listEnded(inventory, key), ...items])].sort());
  }
  return { ...inventory, Objects: [...objects] };
}
