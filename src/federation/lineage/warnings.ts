/** Reports the places that have gone back in time: this one, and its neighbours. */

import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordIn } from '../../state/store/read/checked-record.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { HostGap } from '../../wire/lineage-stamp.ts';
import { timeText } from '../links/faults.ts';
import { fieldOf } from '../problems/declaration.ts';
import { type Fault, worded } from '../problems/found.ts';
import { PROBLEMS } from '../problems/table.ts';
import { firstFew } from '../problems/words.ts';
import { type Warning, warning } from '../status/warnings.ts';
import { findNeighbours, type OwnGap, readOwnGap } from './records.ts';

/** `refusal` takes the place of the stored gap of this place, since it says more about the same revert. */
export function listGapWarnings(
  reader: StoreReader,
  datacenter: string,
  refusal?: Warning,
): readonly Warning[] {
  const gap = readOwnGap(reader, datacenter);
  const own = refusal ?? (gap && describeOwnGap(reader, datacenter, gap));
  const ofOthers = findNeighbours(reader, ({ seen }) => seen?.gap).map(({ name, seen }) =>
    warning('lineage.went-back', {
      datacenter,
      place: name,
      witnesses: [datacenter],
      witnessCount: 1,
      since: formatTime(seen?.gap?.sinceMs),
      until: formatTime(seen?.stamp.atMs),
    }),
  );
  return own === undefined ? ofOthers : [own, ...ofOthers];
}

export function describeOwnGap(reader: StoreReader, datacenter: string, gap: OwnGap): Warning {
  const connected = checkedRecordIn(reader, ROWS.connectedSinceGap)?.places ?? [];
  return warning('lineage.went-back', {
    datacenter,
    place: datacenter,
    witnesses: firstFew(gap.witnesses),
    witnessCount: gap.witnesses.length,
    isClaim: gap.isClaim,
    since: formatTime(gap.sinceMs),
    until: formatTime(gap.untilMs),
    connected: firstFew(connected),
    connectedCount: connected.length,
  });
}

/** For the only server of a spoke, whose tunnel `witness` refuses. `datacenter` is either of the two. */
export function describeHostGap(
  { datacenter, place, witness }: Readonly<Record<'datacenter' | 'place' | 'witness', string>>,
  gap: HostGap,
): Warning {
  return warning('lineage.went-back', {
    datacenter,
    place,
    witnesses: [witness],
    witnessCount: 1,
    since: formatTime(gap.sinceMs),
    until: formatTime(gap.untilMs),
    isRefused: true,
  });
}

/**
 * A secondary that has replicated lost changes stops, which is a conflict about the primary. Where the
 * lineage reports that revert, its warning takes the place of those conflicts, and becomes as grave.
 */
export function foldConflicts(
  primary: string,
  conflicts: readonly Fault[],
  warnings: readonly Warning[],
): { readonly conflicts: readonly Fault[]; readonly warnings: readonly Warning[] } {
  const stops = conflicts.filter(({ id }) => id === 'primary.rolled-back');
  const [first] = stops;
  const revert = warnings.find(
    (one) =>
      one.kind === 'lineage.went-back' && fieldOf(one, 'place') === primary && !isSuspicion(one),
  );
  const declared = revert && PROBLEMS.get(revert.kind);
  if (!first || !revert || !declared) return { conflicts, warnings };
  const stopped = stops.map((one) =>
    fieldOf(one, 'isPrimary' in one.fields ? 'source' : 'datacenter'),
  );
  const fields = {
    ...revert.fields,
    stopped: firstFew(stopped),
    stoppedCount: [`${stops.length}`],
  };
  const folded = { ...first, ...worded(revert.kind, declared, fields) };
  return {
    conflicts: [folded, ...conflicts.filter((one) => !stops.includes(one))],
    warnings: warnings.filter((one) => one !== revert),
  };
}

/** Whether a revert is reported only because of a host that could not prove its name. */
export function isSuspicion({ kind, fields }: Warning): boolean {
  return kind === 'lineage.went-back' && 'sign' in fields;
}

function formatTime(unixMs = 0): string {
  return unixMs === 0 ? '' : timeText(unixMs);
}
