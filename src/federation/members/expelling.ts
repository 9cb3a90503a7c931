/**
 * Stores the progress of this datacenter's latest `federation expel`, so that a new leader can
 * continue it from its phase.
 */

import type { Expulsion } from '../../model/federation/membership.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import type { RecordOf } from '../../state/rows/row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordIn } from '../../state/store/read/checked-record.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { WriteCommand } from '../replication/identity.ts';
import { expulsionsIn } from './records.ts';

export type ExpelPhase = RecordOf<typeof ROWS.expelling>['phase'];

export interface Expelling {
  /**
   * The expulsion, as it is written to the membership record at the end of the phase `unseating`.
   */
  readonly expulsion: Expulsion;
  readonly phase: ExpelPhase;
  /** The datacenters that have not confirmed the expulsion. */
  readonly unanswered?: readonly string[];
  readonly error?: string;
}

export function expellingIn(reader: StoreReader): Expelling | null {
  return checkedRecordIn(reader, ROWS.expelling);
}

export function runningExpelling(reader: StoreReader): Expelling | undefined {
  const latest = expellingIn(reader);
  return latest === null || ['done', 'failed'].includes(latest.phase) ? undefined : latest;
}

/** Whether the node with this ID is expelled, or is being expelled. */
export function isExpelled(reader: StoreReader, nodeId: string): boolean {
  const all = expulsionsIn(reader).concat(runningExpelling(reader)?.expulsion ?? []);
  return nodeId !== '' && all.some(({ NodeID }) => NodeID === nodeId);
}

export function writeExpelling(raftApply: WriteCommand, expelling: Expelling): Promise<void> {
  return writeRecord(raftApply, ROWS.expelling, expelling);
}

/**
 * Whether the expulsion needs a seal: a new key pair that countersigns the keys of the remaining
 * members. Refusing the node's own key is not enough if the node is a server, which can sign
 * certificates for other keys, or if its key is not known.
 */
export function needsSeal({ Role, Key }: Expulsion): boolean {
  return Role === 'server' || Key === '';
}
