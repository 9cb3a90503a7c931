/**
 * Keeps a new token or role out of a secondary's store until its policies and roles are there. Each
 * kind has a replicator of its own, so a token could otherwise arrive first, and be judged by a part
 * of its rules.
 */

import type { ACLToken } from '../../model/acl/acl.ts';
import { type BlockingDeps, blockingQuery } from '../../state/store/blocking-query.ts';
import { policyById, roleById } from '../../state/store/read/acl.ts';
import type { StoreReader } from '../../state/store/view.ts';

/**
 * The other replicators pause for a second between their rounds. A link that is still missing after
 * this time may have been deleted, and later deletions must not wait behind it.
 */
const LINKS_WAIT_MS = 2000;

export type Linking = Partial<Pick<ACLToken, 'Policies' | 'Roles'>>;

export function hasAllLinks(reader: StoreReader, { Policies, Roles }: Linking): boolean {
  return (
    (Policies ?? []).every(({ ID }) => policyById(reader, ID).result !== null) &&
    (Roles ?? []).every(({ ID }) => roleById(reader, ID).result !== null)
  );
}

/** Resolves when the store has all that the rows link to, or when the time for that is over. */
export async function waitForLinks(
  deps: BlockingDeps,
  rows: readonly Linking[],
  signal: AbortSignal,
): Promise<void> {
  const options = { minQueryIndex: 1, maxQueryTimeMs: LINKS_WAIT_MS, signal };
  // The query reports a later index only for a complete set, and so blocks until then.
  await blockingQuery(deps, options, (reader) => ({
    index: rows.every((row) => hasAllLinks(reader, row)) ? 2 : 1,
    result: undefined,
  }));
}
