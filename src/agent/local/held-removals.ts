/**
 * A check is often removed because another replaces it. If the catalog refused the new one and still
 * removed the old one, a failing instance could be left without a check, and would pass. So a
 * replaced check stays in the catalog while it refuses a check of the same owner that does not pass.
 * The owner of a check is the ID of its service, or the empty string for the node.
 */

import { HEALTH_PASSING } from '../../model/catalog/health-check.ts';
import { type CheckEntry, checksOfService, type LocalState } from './state.ts';

/** The owners whose removals must wait if the catalog refuses these checks. */
export function listFailingOwners(checks: readonly { readonly entry: CheckEntry }[]): string[] {
  return checks.flatMap(({ entry }) => (isFailing(entry) ? entry.local.check.ServiceID : []));
}

/** The owners among these whose removals wait for a check that an earlier write failed to store. */
export function selectHeldOwners(state: LocalState, owners: ReadonlySet<string>): Set<string> {
  const holds = (id: string): boolean => {
    const entry = state.checks.get(id);
    // A pending check is about to be written again, before the removals. If the catalog refuses it
    // again, `writeAll` skips those removals, so they need not be held back here.
    return entry?.isRefused === true && entry.sync !== 'pending' && isFailing(entry);
  };
  return new Set([...owners].filter((owner) => checksOfService(state, owner).some(holds)));
}

function isFailing(entry: CheckEntry): entry is CheckEntry & { readonly local: object } {
  return entry.local !== null && entry.local.check.Status !== HEALTH_PASSING;
}
