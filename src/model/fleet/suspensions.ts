/**
 * Records in the inventory of a fleet which sites its file suspends, and what the servers have taken from
 * its objects since the last run. Each list is stored as an object of its own kind.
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

/**
 * Why the servers have taken an item out of an object.
 *
 * - `ended`: its site was removed or suspended. That is never a change by hand.
 * - `withheld`: it was withdrawn after a backup, so the restore of that backup has left it out. The servers
 *   do not know whether a newer file or a command has withdrawn it.
 */
export type Loss = 'ended' | 'withheld';

export function listLost({ Objects }: Inventory, loss: Loss, key: string): readonly string[] {
  return Objects.find(([name]) => name === `${loss} ${key}`)?.[1] ?? [];
}

/** Notes the lost items of those objects that the file owns. The next run of `apply` forgets them. */
export function withLost(
  inventory: Inventory,
  loss: Loss,
  lost: ReadonlyMap<string, readonly string[]>,
): Inventory {
  const objects = new Map(inventory.Objects);
  for (const [key, items] of lost) {
    if (!objects.has(key)) continue;
    const all = new Set([...listLost(inventory, loss, key), ...items]);
    objects.set(`${loss} ${key}`, [...all].sort());
  }
  return { ...inventory, Objects: [...objects] };
}
