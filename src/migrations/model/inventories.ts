/** The inventory of a fleet of 1.0.0 does not list its callers. It has only a digest of all callers of each service. */

import { digestItems } from '../../model/fleet/digests.ts';

type Callers = readonly string[];

/** The first of the `candidates` that gives one of the digests, together with the callers in sites. */
export function findDigestedCallers(
  digests: Callers,
  ofSites: Callers,
  candidates: readonly Callers[],
): Callers | undefined {
  return candidates.find((callers) =>
    digests.includes(digestItems([...ofSites, ...callers].sort())),
  );
}
