/**
 * Exports and intentions name a peer, and outlive its peering, as in Consul. They may also be written before the
 * first peering, or before the invitation of a site. Only a note of the deletion tells the two apart.
 */

import { listNames } from '../../base/text/name-list.ts';
import { CONFLICTS } from '../../federation/joining/options.ts';
import { siteNamed } from '../../federation/sites/records.ts';
import { RpcError } from '../../rpc/method.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordIn, checkedRecordsIn } from '../../state/store/read/checked-record.ts';
import { isConsumer } from '../../state/store/read/exports.ts';
import { peeringByName } from '../../state/store/read/peering.ts';
import { nameKey } from '../../state/store/table.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { WriteDeps } from '../endpoints/deps.ts';
import { type ListingDeps, listGrants } from '../withdrawals/grants/removed-sites.ts';

type Deps = ListingDeps & Pick<WriteDeps, 'raftApply'>;

/** Must precede the deletion. It also drops the notes of names that have no grant any more. */
export async function noteFormerPeer(deps: Deps, name: string): Promise<void> {
  const { store, raftApply } = deps;
  const hasGrants = (one: string) =>
    isConsumer(store.view(), one) || listGrants(deps, one).length > 0;
  const needless = checkedRecordsIn(store.view(), ROWS.formerPeers).filter(
    (one) => !hasGrants(one),
  );
  await Promise.all(needless.map((one) => writeRecord(raftApply, ROWS.formerPeers.at(one), null)));
  if (hasGrants(name)) await writeRecord(raftApply, ROWS.formerPeers.at(name), name);
}

/** Must precede the invitation of a site. Throws if a deleted peer of that name has left grants. */
export async function claimNameForSite(deps: Deps, site: string): Promise<void> {
  const note = ROWS.formerPeers.at(site);
  if (checkedRecordIn(deps.store.view(), note) === null) return;
  const grants = listGrants(deps, site);
  if (grants.length > 0) {
    throw new RpcError(
      `${CONFLICTS.formerPeer} ${site}, and the site would get ${listNames(grants)}. Delete these first, or choose another name`,
    );
  }
  await writeRecord(deps.raftApply, note, null);
}

/** Whether a new peer of this name would get what was exported to a deleted peer or a removed site. */
export function hasLeftExports(reader: StoreReader, typed: string): boolean {
  const name = nameKey(typed);
  if (peeringByName(reader, name)?.DeletedAt === null) return false;
  const isFormer =
    checkedRecordIn(reader, ROWS.formerPeers.at(name)) !== null ||
    siteNamed(reader, name)?.removed === true;
  return isFormer && isConsumer(reader, name);
}
