/**
 * Exports and intentions name a peer, and outlive its peering, as in Consul. They may also be written before the
 * first peering. Only a note of the deletion tells the two apart.
 */

import { siteNamed } from '../../federation/sites/records.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordIn, checkedRecordsIn } from '../../state/store/read/checked-record.ts';
import { isConsumer } from '../../state/store/read/exports.ts';
import { nameKey } from '../../state/store/table.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { WriteDeps } from '../endpoints/deps.ts';

/** Must precede the deletion. It also drops the notes of names to which nothing is exported any more. */
export async function noteFormerPeer({ store, raftApply }: WriteDeps, name: string): Promise<void> {
  const view = store.view();
  const needless = checkedRecordsIn(view, ROWS.formerPeers).filter((one) => !isConsumer(view, one));
  await Promise.all(needless.map((one) => writeRecord(raftApply, ROWS.formerPeers.at(one), null)));
  if (isConsumer(view, name)) await writeRecord(raftApply, ROWS.formerPeers.at(name), name);
}

/** Whether something is exported to this name, and a deleted peer or a removed site has had it. */
export function hasLeftExports(reader: StoreReader, typed: string): boolean {
  const name = nameKey(typed);
  const isFormer =
    checkedRecordIn(reader, ROWS.formerPeers.at(name)) !== null ||
    siteNamed(reader, name)?.removed === true;
  return isFormer && isConsumer(reader, name);
}
