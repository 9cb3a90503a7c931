/** Writes the stored rows that `src/state/rows/table.ts` declares. No other file writes system metadata. */

import { SystemMetadataEntry, SystemMetadataRequest } from '../../model/cluster/system-metadata.ts';
import type { Row, TextRow } from '../rows/row.ts';
import { COMMAND_TYPES } from './command-types.ts';
import type { RaftApply } from './raft-apply.ts';

type Write = (...command: Parameters<RaftApply>) => Promise<unknown>;

/** Writes the record of a row; `null` deletes the row. */
export function writeRecord<Shape>(
  raftApply: Write,
  { name }: Row<Shape>,
  record: NoInfer<Shape> | null,
): Promise<void> {
  return write(raftApply, record === null ? 'delete' : 'upsert', name, JSON.stringify(record));
}

export function writeText(raftApply: Write, { name }: TextRow, text: string): Promise<void> {
  return write(raftApply, 'upsert', name, text);
}

/** Deletes a row that was read from the store, and that may be one of a later release. */
export function deleteRow(raftApply: Write, { Key }: SystemMetadataEntry): Promise<void> {
  return write(raftApply, 'delete', Key, 'null');
}

async function write(raftApply: Write, Op: 'upsert' | 'delete', Key: string, Value: string) {
  const request = SystemMetadataRequest.of({ Op, Entry: SystemMetadataEntry.of({ Key, Value }) });
  await raftApply(COMMAND_TYPES.SystemMetadata, SystemMetadataRequest, request);
}
