/** Reads the entries of one file of a ring, however it has reached this program. */

import { constants, gunzipSync } from 'node:zlib';
import { entriesIn, type ReadEntries } from '../../agent/recording/format.ts';

/** Far more than a recorder writes into one file. */
const TEXT_BYTES_MAX = 64 * 1024 * 1024;

/**
 * Of a file that was cut off, it returns the beginning. One that is damaged counts as one line.
 * Lines that match `unwanted` are not parsed.
 */
export function entriesOfFile(
  content: Uint8Array,
  unwanted?: RegExp,
  bytesMax = TEXT_BYTES_MAX,
): ReadEntries & { readonly bytes: number } {
  try {
    const isCompressed = content[0] === 0x1f && content[1] === 0x8b;
    const limits = { maxOutputLength: bytesMax, finishFlush: constants.Z_SYNC_FLUSH };
    const text = isCompressed ? gunzipSync(content, limits) : Buffer.from(content);
    const lines = text.toString('utf8');
    return { ...entriesIn(unwanted ? lines.replace(unwanted, '') : lines), bytes: text.length };
  } catch {
    return { entries: [], unreadable: 1, bytes: 0 };
  }
}
