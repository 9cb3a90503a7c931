/** Reads and writes stored rows by their names, as another release would: unchecked, and undeclared. */

import type { WriteCommand } from '../../src/federation/replication/identity.ts';
import {
  SystemMetadataEntry,
  SystemMetadataRequest,
} from '../../src/model/cluster/system-metadata.ts';
import { COMMAND_TYPES } from '../../src/state/fsm/command-types.ts';
import { systemMetadata } from '../../src/state/store/read/small-tables.ts';
import type { StoreReader } from '../../src/state/store/view.ts';

export function recordIn(reader: StoreReader, name: string): unknown {
  return JSON.parse(systemMetadata(reader, name).result?.Value ?? 'null');
}

/** `null` deletes the row. */
export async function writeRecord(
  raftApply: WriteCommand,
  Key: string,
  record: object | null,
): Promise<void> {
  const Entry = SystemMetadataEntry.of({ Key, Value: JSON.stringify(record) });
  const request = SystemMetadataRequest.of({ Op: record === null ? 'delete' : 'upsert', Entry });
  await raftApply(COMMAND_TYPES.SystemMetadata, SystemMetadataRequest, request);
}
