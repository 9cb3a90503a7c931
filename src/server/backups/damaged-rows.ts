/** Before each backup, clears the damaged rows that the leader then writes again. */

import { writeRecord } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { DamagedRecordError, recordOrDamageIn } from '../../state/store/read/checked-record.ts';
import type { Needs } from '../endpoints/deps.ts';

export async function clearDamagedRows(deps: Needs<'store' | 'raftApply' | 'log'>): Promise<void> {
  for (const row of Object.values(ROWS).filter((one) => 'isRewritten' in one)) {
    const error = recordOrDamageIn<unknown>(deps.store.view(), row);
    if (!(error instanceof DamagedRecordError)) continue;
    deps.log.warn('a stored record is damaged, and is written again', { error });
    await writeRecord<unknown>(deps.raftApply, row, null);
  }
}
