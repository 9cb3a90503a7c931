/** Remote datacenters that a query is sent to when the local one has no result. */

import type { ServiceQuery } from '../prepared-query.ts';

/**
 * The `NearestN` nearest datacenters, then those that the query names, in its order and without
 * duplicates. `nearest` contains all known remote datacenters, nearest first; other names are
 * ignored.
 */
export function failoverDatacenters(
  { NearestN, Datacenters }: ServiceQuery['Failover'],
  nearest: readonly string[],
): readonly string[] {
  const known = new Set(nearest);
  const named = (Datacenters ?? []).filter((name) => known.has(name));
  return [...new Set([...nearest.slice(0, Math.max(NearestN, 0)), ...named])];
}
