/** Merges pages of the history: those of a server's files, of its servers, and of all datacenters. */

import { comparePositions, type Position, type StoredChange } from './change.ts';

/** The bytes of one page as it is sent. A page has at least one change, whatever its size. */
export const PAGE_BYTES_MAX = 4 * 1024 * 1024;

export interface Page<Change> {
  /** The newest first. */
  readonly Changes: readonly Change[];
  readonly Next: Position | null;
}

/** The bytes that a server sends for a change, without those that every change has. */
export function sentBytesOf(change: StoredChange): number {
  const values = (change.Old?.Bytes?.length ?? 0) + (change.New?.Bytes?.length ?? 0);
  return values + textBytesOf(change) + textBytesOf(change.Author);
}

function textBytesOf(fields: Readonly<Record<string, unknown>>): number {
  let bytes = 0;
  for (const name in fields) {
    const value = fields[name];
    if (typeof value === 'string' && value !== '') bytes += Buffer.byteLength(value);
  }
  return bytes;
}

interface Merging<Change> {
  /** Gets the changes in order, and may remove some. */
  tidy?(changes: readonly Change[]): readonly Change[];
  /** The size of a change in the form in which the page is sent, if that is not msgpack. */
  bytesOf?(change: Change): number;
}

/**
 * The newest changes of all pages. The result ends where the first page with a `Next` does, because
 * that source may have older changes which belong between those of the others.
 */
export function mergedPages<Change extends StoredChange>(
  pages: readonly Page<Change>[],
  limit: number,
  { tidy = (changes) => changes, bytesOf = sentBytesOf }: Merging<Change> = {},
): Page<Change> {
  const ends = pages.flatMap(({ Next }) => Next ?? []).sort(comparePositions);
  const end = ends.at(-1) ?? null;
  const sorted = pages.flatMap(({ Changes }) => Changes).sort((a, b) => comparePositions(b, a));
  const all = tidy(sorted).filter((change) => end === null || comparePositions(change, end) >= 0);
  let [count, bytes] = [0, 0];
  for (const change of all) {
    const last = all[count - 1];
    // The next page begins before a position, so changes at the same one must stay together.
    if (
      last &&
      (count >= limit || bytes >= PAGE_BYTES_MAX) &&
      comparePositions(last, change) !== 0
    ) {
      const { TimeMs, Index, Part } = last;
      return { Changes: all.slice(0, count), Next: { TimeMs, Index, Part } };
    }
    count += 1;
    bytes += bytesOf(change);
  }
  return { Changes: all, Next: end };
}
