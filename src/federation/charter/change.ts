/**
 * Reads and writes the record of the latest promotion or removal that this datacenter has carried
 * out. The record holds the current phase, so that the next leader can go on with it.
 */

import type { Move } from '../../model/federation/charter.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import type { RecordOf } from '../../state/rows/row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordIn } from '../../state/store/read/checked-record.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { WriteCommand } from '../replication/identity.ts';
import { charterIn, generationOf } from './charter.ts';

export type Phase = RecordOf<typeof ROWS.change>['phase'];

export interface Change {
  readonly id: string;
  /** The datacenter that is promoted or removed. */
  readonly name: string;
  readonly phase: Phase;
  /**
   * The move of the primary; absent in a removal. Its digest is filled in when it is written to the
   * charter.
   */
  readonly move?: Move;
  /** The mesh root of the future primary, cross-signed by the present root. */
  readonly crossSigned?: readonly string[];
  /** Accessor IDs of the tokens that a removal deletes. */
  readonly tokens?: readonly string[];
  /** Datacenters that have not confirmed the change. */
  readonly unanswered?: readonly string[];
  /** Datacenters that replicate nothing until an operator agrees with `operator join-primary`. */
  readonly asking?: readonly string[];
  /** Why the change has failed. */
  readonly error?: string;
}

export function changeIn(reader: StoreReader): Change | null {
  return checkedRecordIn(reader, ROWS.change);
}

export function writeChange(raftApply: WriteCommand, change: Change | null): Promise<void> {
  return writeRecord(raftApply, ROWS.change, change);
}

/**
 * The planned move in which this datacenter is giving up the role of the primary. `null` if there
 * is none, or once the charter has this move or a later one.
 */
export function departureIn(reader: StoreReader): (Change & { readonly move: Move }) | null {
  const change = changeIn(reader);
  if (change?.move === undefined) return null;
  const isPlanned = ['preparing', 'draining', 'released'].includes(change.phase);
  const isOpen = change.move.Generation > generationOf(charterIn(reader));
  return isPlanned && isOpen ? { ...change, move: change.move } : null;
}
