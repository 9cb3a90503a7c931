/** Finds the sites that a hub waits for. They can be allowed, reached and given keys before they join. */

import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordsIn } from '../../state/store/read/checked-record.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { readInventory } from './fleet.ts';
import { sitesIn } from './records.ts';

/** The sites that have not joined, but have an open invitation or are in the applied fleet's file. */
export function listExpectedSites(reader: StoreReader, nowMs: number): readonly string[] {
  const invited = checkedRecordsIn(reader, ROWS.siteInvitations)
    .filter(({ used, revoked, expiresAtMs }) => !used && !revoked && nowMs < expiresAtMs)
    .map(({ name }) => name);
  const expected = new Set([...invited, ...(readInventory(reader)?.Sites ?? [])]);
  for (const { name } of sitesIn(reader)) expected.delete(name);
  return [...expected];
}
