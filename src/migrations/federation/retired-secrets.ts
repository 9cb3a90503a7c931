/** Up to format 4, retired secrets had rows of their own. Every snapshot of that time has them. */

import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordsIn } from '../../state/store/read/checked-record.ts';
import type { StoreReader } from '../../state/store/view.ts';

/** The digests, as the ledger's entries of the kind `secret` have them. */
export function readRetiredRows(reader: StoreReader): readonly string[] {
  return checkedRecordsIn(reader, ROWS.retiredSecrets).flat();
}
