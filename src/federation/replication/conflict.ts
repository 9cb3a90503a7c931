/** Finds and logs disagreements about the primary of a federation. `problems/kinds/primary.ts` words them. */

import { remedyText } from '../../base/shell/remedy.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { Log } from '../../world/log/log.ts';
import { fieldOf } from '../problems/declaration.ts';
import type { Fault } from '../problems/found.ts';
import { fault } from '../problems/found.ts';
import { withoutFullStop } from '../problems/words.ts';
import { type DatacenterNames, followedOf } from './identity.ts';

/** A problem of one of the kinds `primary.…`. Its field `source` names the other datacenter. */
export type PrimaryConflict = Fault;

/** Why this secondary refuses its primary, as the fields of a problem; `null` if that is the known one. */
export function refusalOfPrimary(
  reader: StoreReader,
  { datacenter, primaryDatacenter: source }: DatacenterNames,
) {
  const followed = datacenter === source ? null : followedOf(reader, source);
  if (followed?.refused === undefined) return null;
  const { why, epoch, clusterId: presentId } = followed.refused;
  const ids = { knownId: followed.clusterId, presentId };
  return { datacenter, source, why, isForeign: epoch === '', ...ids };
}

/** Why this secondary copies nothing; `null` if its primary is the known one. */
export function identityConflict(
  reader: StoreReader,
  names: DatacenterNames,
): PrimaryConflict | null {
  const refusal = refusalOfPrimary(reader, names);
  return refusal && fault(`primary.${refusal.why}`, refusal);
}

/** Cause and remedy in one text, without a full stop at its end. */
export function conflictText({ cause, remedy }: Fault): string {
  return withoutFullStop(`${cause} ${remedyText(remedy)}`);
}

/** Logs one line when a conflict begins, and one when it has ended. */
export class ConflictLog {
  readonly #log: Log;
  #logged: readonly PrimaryConflict[] = [];

  constructor(log: Log) {
    this.#log = log;
  }

  /** `conflicts`: all that exist now. */
  report(conflicts: readonly PrimaryConflict[]): void {
    logConflictChanges(this.#log, this.#logged, conflicts);
    this.#logged = conflicts;
  }
}

/** Logs the conflicts that have begun since `before`, and those that have ended. */
export function logConflictChanges(
  log: Log,
  before: readonly PrimaryConflict[],
  now: readonly PrimaryConflict[],
): void {
  for (const conflict of now) {
    const isNew = !before.some((logged) => conflictText(logged) === conflictText(conflict));
    if (isNew) log.error(conflictText(conflict));
  }
  const otherOf = (conflict: PrimaryConflict): string => fieldOf(conflict, 'source');
  for (const datacenter of before.map(otherOf)) {
    if (now.some((conflict) => otherOf(conflict) === datacenter)) continue;
    log.info('the conflict about the primary has ended', { datacenter });
  }
}
