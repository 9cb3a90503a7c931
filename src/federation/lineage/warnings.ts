/**
 * Makes the problem `lineage.went-back` of the status, for this datacenter or site and for each
 * neighbour that has gone back in time. Its sentences and remedies are in
 * `../problems/kinds/lineage.ts`.
 */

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
import { findNeighbours, type LostChanges, readLostChanges } from './records.ts';

/**
 * One warning for this datacenter if it has lost changes, and one for each neighbour that has.
 * `refusal` is the warning of a spoke whose hub refuses its tunnel. It replaces the first, since it
 * says more about the same revert.
 */
export function listGapWarnings(
  reader: StoreReader,
  datacenter: string,
  refusal?: Warning,
): readonly Warning[] {
  const gap = readLostChanges(reader, datacenter);
  const own = refusal ?? (gap && describeLostChanges(reader, datacenter, gap));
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

export function describeLostChanges(
  reader: StoreReader,
  datacenter: string,
  gap: LostChanges,
): Warning {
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

/**
 * The warning about a spoke with one server, whose tunnel is refused because it has gone back.
 * `place` is the spoke, `witness` the hub, and `datacenter` whichever of the two reports it.
 */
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
 * Shows a reverted primary as one problem instead of several. Each secondary that has replicated
 * the lost changes stops, and reports `primary.rolled-back`. If the lineage has noticed the same
 * revert, its warning replaces those reports, names the stopped secondaries, and takes over their
 * severity.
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

/**
 * Whether the warning rests only on a host that could not prove its name. `former-authority.ts` and
 * `unknown-sites.ts` make such warnings, and `accept-revert` does not end them.
 */
export function isSuspicion({ kind, fields }: Warning): boolean {
  return kind === 'lineage.went-back' && 'sign' in fields;
}

function formatTime(unixMs = 0): string {
  return unixMs === 0 ? '' : timeText(unixMs);
}
