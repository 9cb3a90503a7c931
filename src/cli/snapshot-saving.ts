/** Saves the snapshot of a datacenter to a file, which exists only once it is whole and verified. */

import { dirname } from 'node:path';
import { readArchive } from '../state/fsm/archive/read.ts';
import { FileAppender } from '../world/file-pieces.ts';
import type { Disk } from '../world/world.ts';
import { attempt } from './agent-api.ts';
import type { Terminal } from './command.ts';
import type { AgentReader } from './effect/foresight.ts';
import { byteSize, reading } from './snapshot-file.ts';

/** Number of bytes after which the status line is written again. */
const STATUS_STEP_BYTES = 1024 * 1024;

/** Resolves with the index of the snapshot. */
export async function saveSnapshot(api: AgentReader, disk: Disk, file: string, terminal: Terminal) {
  const unverified = `${file}.unverified`;
  try {
    await download(api, disk, unverified, createByteStatus(terminal, 'Saving'));
    const { Index } = await attempt('Error verifying snapshot file', () =>
      reading(disk, unverified, (pieces) => readArchive(pieces, () => {})),
    );
    await attempt('Error writing snapshot file', async () => {
      await disk.rename(unverified, file);
      await disk.syncDirectory(dirname(file));
    });
    return Index;
  } finally {
    await disk.remove(unverified);
  }
}

/** Writes the agent's response to a new file, which is durable when the promise resolves. */
async function download(
  api: AgentReader,
  disk: Disk,
  path: string,
  saved: (piece: Uint8Array) => void,
): Promise<void> {
  const writing = 'Error writing unverified snapshot file';
  const file = await attempt(writing, async () => {
    await disk.remove(path);
    return disk.open(path, 'exclusive');
  });
  try {
    const appender = new FileAppender(file);
    await attempt('Error saving snapshot', () =>
      api.download('/v1/snapshot', (piece) => {
        saved(piece);
        return appender.append(piece);
      }),
    );
    await attempt(writing, async () => {
      await appender.flush();
      await file.sync();
    });
  } finally {
    await file.close();
  }
}

/** Returns a function that counts the bytes of an archive, and shows their number. */
export function createByteStatus(terminal: Terminal, verb: string): (piece: Uint8Array) => void {
  let bytes = 0;
  let shownAt = 0;
  return (piece) => {
    bytes += piece.length;
    if (bytes - shownAt < STATUS_STEP_BYTES) return;
    shownAt = bytes;
    terminal.status?.(`${verb}: ${byteSize(bytes)}`);
  };
}
