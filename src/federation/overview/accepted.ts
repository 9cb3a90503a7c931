/**
 * Stores the warnings that operators have accepted, one row of system metadata for each. Consul's
 * servers keep such rows without reading them.
 *
 * An acceptance is stored in the datacenter that the warning is about, so that it also holds there
 * while that datacenter is cut off.
 */

import type { Acceptance, NamedProblem } from '../../model/federation/overview.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordsIn } from '../../state/store/read/checked-record.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { PROBLEMS } from '../problems/table.ts';
import type { WriteCommand } from '../replication/identity.ts';

/** Of one datacenter. All of them are part of each of its reports. */
export const ACCEPTED_MAX = 256;
export const KEY_LENGTH_MAX = 600;

export function acceptedIn(reader: StoreReader): readonly Acceptance[] {
  return checkedRecordsIn(reader, ROWS.acceptances).map(({ Key, At }) => ({ Key, At }));
}

/** Gives a problem the key under which an older format has its acceptance, and by which that is taken back. */
export function withAcceptedKey(one: NamedProblem, accepted: ReadonlySet<string>): NamedProblem {
  const { Kind, Key, Fields } = one.Problem;
  const former = PROBLEMS.get(Kind)?.formerKey?.({ fields: Fields ?? {} });
  if (former === undefined || accepted.has(Key) || !accepted.has(former)) return one;
  return { ...one, Problem: { ...one.Problem, Key: former } };
}

export function writeAcceptance(raftApply: WriteCommand, one: Acceptance): Promise<void> {
  return writeRecord(raftApply, ROWS.acceptances.at(one.Key), one);
}

export function deleteAcceptance(raftApply: WriteCommand, key: string): Promise<void> {
  return writeRecord(raftApply, ROWS.acceptances.at(key), null);
}
