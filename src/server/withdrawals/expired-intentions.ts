/** Finds and deletes the intentions whose time is over. `model/intention/expiry.ts` has the rule. */

import { deleteSources } from '../../federation/sites/peer-callers.ts';
import type { ConfigEntryRow } from '../../model/config-entry/config-entry.ts';
import { endOfIntention, hasEnded } from '../../model/intention/expiry.ts';
import { ServiceIntentions } from '../../model/intention/intention.ts';
import { SERVICE_INTENTIONS } from '../../state/store/read/intentions.ts';
import { configEntries } from '../../state/store/read/small-tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { decode } from '../../wire/msgpack/schema.ts';
import { readAgreedNow } from '../autopilot/clock-check.ts';
import type { Needs } from '../endpoints/deps.ts';
import { storedEntries } from '../endpoints/stored-entries.ts';

export type ExpiryDeps = Parameters<typeof storedEntries>[0] &
  Needs<'clockCheck'> & {
    /** Replication removes them in the other datacenters. */
    isPrimary(): boolean;
  };

const FIELD = Buffer.from('ExpiresAt');
/** The earliest end in each entry, or 0. The search is repeated each second, and rows are immutable. */
const FIRST_ENDS = new WeakMap<ConfigEntryRow, number>();

function firstEndIn(row: ConfigEntryRow): number {
  let first = FIRST_ENDS.get(row);
  if (first === undefined) {
    const hasField = Buffer.from(row.body.buffer, row.body.byteOffset, row.body.length).includes(
      FIELD,
    );
    const sources = hasField ? (decode(ServiceIntentions, row.body).Sources ?? []) : [];
    const ends = sources.map(endOfIntention).filter(Boolean);
    first = ends.length === 0 ? 0 : Math.min(...ends);
    FIRST_ENDS.set(row, first);
  }
  return first;
}

export function listExpiringEntries(reader: StoreReader): readonly ConfigEntryRow[] {
  return configEntries(reader, SERVICE_INTENTIONS).result.filter((row) => firstEndIn(row) !== 0);
}

/** Resolves with whether any intention expires, now or later. */
export async function removeExpiredIntentions(deps: ExpiryDeps): Promise<boolean> {
  const expiring = listExpiringEntries(deps.store.view());
  const listDue = (atMs: number) => expiring.filter((row) => hasEnded(firstEndIn(row), atMs));
  if (!deps.isPrimary() || listDue(deps.clock.now()).length === 0) return expiring.length > 0;
  const nowMs = await readAgreedNow(deps);
  for (const { Name } of listDue(nowMs))
    await deleteSources(storedEntries(deps), Name, (one) => hasEnded(endOfIntention(one), nowMs));
  return expiring.length > 0;
}
