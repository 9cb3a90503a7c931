/**
 * Reads and writes the charter: the record of each move of the primary, and of the datacenters that
 * were removed. Only the primary changes it; the other datacenters store the newest one that they
 * find. It is a row of system metadata.
 */

import type { Charter, Move } from '../../model/federation/charter.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordIn } from '../../state/store/read/checked-record.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { WriteCommand } from '../replication/identity.ts';

export interface StoredCharter {
  readonly charter: Charter;
  /**
   * Marks a move whose consequences are still to be carried out. The leader deletes it when it has
   * taken up the new role.
   */
  readonly arrival?: {
    readonly clusterId: string;
    /** In a new primary: its mesh root, cross-signed by the root of the former primary. */
    readonly crossSigned: readonly string[];
  };
  /**
   * Set if this datacenter may have writes that a forced primary lacks. It is the time up to which
   * it has the former primary's writes.
   */
  readonly aheadUntilMs?: number;
}

const NONE: StoredCharter = { charter: { Revision: 0, Moves: [], Removed: [] } };

export function storedCharter(reader: StoreReader): StoredCharter {
  return checkedRecordIn(reader, ROWS.charter) ?? NONE;
}

export function charterIn(reader: StoreReader): Charter {
  return storedCharter(reader).charter;
}

export function writeCharter(raftApply: WriteCommand, stored: StoredCharter): Promise<void> {
  return writeRecord(raftApply, ROWS.charter, stored);
}

/**
 * The move that has made the present primary. `undefined` if no move names the `configured`
 * primary: there was no move, or an operator has since chosen another primary in the configuration.
 */
export function moveInEffect({ Moves }: Charter, configured: string): Move | undefined {
  const isNamed = Moves.some(({ From, To }) => From === configured || To === configured);
  return isNamed ? Moves.at(-1) : undefined;
}

export function generationOf({ Moves }: Charter): number {
  return Moves.at(-1)?.Generation ?? 0;
}
