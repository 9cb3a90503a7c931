/**
 * Ends the grants of a removed site, so that a later site of its name inherits none. The primary makes one
 * entry in the ledger. The site's hub, and each other site, carries it out once, when it learns of it.
 */

import { isInForce } from '../../../federation/withdrawals/ledger.ts';
import type { HubNews } from '../../../model/federation/site.ts';
import { Withdrawal } from '../../../model/withdrawals/withdrawal.ts';
import type { Clock } from '../../../world/world.ts';
import { findCorrections } from './corrections.ts';
import { type Enforcer, learnWithdrawals } from './enforcing.ts';
import { siteName } from './names.ts';
import { KEPT_MS, makeEntries } from './recording.ts';

/** Both the primary and a site write their own intentions. */
export interface GrantsDeps extends Omit<Enforcer, 'isPrimary'> {
  readonly clock: Clock;
}

export type ListingDeps = Pick<GrantsDeps, 'store' | 'clock' | 'datacenter'>;

function makeRemoval(deps: ListingDeps, site: string): readonly Withdrawal[] {
  return makeEntries(deps, [{ Kind: 'site', Name: siteName(site), is: 'withdrawn' }]);
}

/** On the primary: what `endGrants` would end there, as the operator reads it. */
export function listGrants(deps: ListingDeps, site: string): readonly string[] {
  const state = { reader: deps.store.view(), datacenter: deps.datacenter, hasGlobals: true };
  return findCorrections(state, makeRemoval(deps, site)).withheld.map(({ title }) => title);
}

export async function endGrants(deps: GrantsDeps, site: string): Promise<void> {
  await learnWithdrawals({ ...deps, isPrimary: () => true }, makeRemoval(deps, site));
}

export async function learnRemovedSites(
  deps: GrantsDeps,
  hub: string,
  removed: HubNews['Removed'],
) {
  const entries = removed
    .map((one) => Withdrawal.of({ ...one, Kind: 'site', Origin: hub, UntilMs: one.AtMs + KEPT_MS }))
    .filter((one) => isInForce(one, deps.clock.now()));
  await learnWithdrawals({ ...deps, isPrimary: () => true }, entries);
}
