/**
 * The rule of retention: which backups a store keeps, the fewer the older they are. It only
 * computes, from the entries of the ledger. `src/server/backups/retention.ts` removes the files.
 */

import { DAY_MS, HOUR_MS } from '../../base/time.ts';
import type { LedgerEntry } from './ledger.ts';
import { factsOf } from './names.ts';

/**
 * The most recorded backups of one store that are remembered although the store does not list their
 * files, as when they are on another server's disk.
 */
const UNSEEN_MAX = 120;

/**
 * Stands for the ID of the group of servers that made a backup (its "life"), if that was never
 * recorded, as for the backups of older formats.
 */
const UNKNOWN_LIFE = '';

/**
 * This many of the newest backups stay whatever their age, so that a wrong clock cannot empty a
 * store.
 */
const NEWEST_KEPT = 5;
const WEEK_MS = 7 * DAY_MS;

/**
 * Returns the backups to delete. What stays is the newest few and, up to `ageMaxMs`, the first
 * backup of each hour of the last day, of each day of the last week, and of each week before.
 * Keeping the last would let a datacenter that was set up again empty push out good backups.
 */
export function outdated<Backup extends { readonly atMs: number }>(
  newestFirst: readonly Backup[],
  nowMs: number,
  ageMaxMs: number,
): readonly Backup[] {
  const taken = new Set<string>();
  const isKept = ({ atMs }: Backup): boolean => {
    const ageMs = nowMs - atMs;
    if (ageMs > ageMaxMs) return false;
    const spanMs = ageMs <= DAY_MS ? HOUR_MS : ageMs <= WEEK_MS ? DAY_MS : WEEK_MS;
    const span = `${spanMs} ${Math.floor(atMs / spanMs)}`;
    return !taken.has(span) && Boolean(taken.add(span));
  };
  // Backups from a clock that was ahead must not take the places of the newest.
  return newestFirst
    .filter(({ atMs }) => atMs <= nowMs)
    .slice(NEWEST_KEPT)
    .reverse()
    .filter((backup) => !isKept(backup));
}

export interface Retention {
  readonly life: string;
  readonly nowMs: number;
  readonly ageMaxMs: number;
}

/** Returns those of the `listed` backups of a store whose retention has ended, the oldest first. */
export function expired(
  listed: readonly LedgerEntry[],
  { life, nowMs, ageMaxMs }: Retention,
): readonly LedgerEntry[] {
  const all = listed.toSorted((a, b) => b.atMs - a.atMs);
  const own = all.filter((one) => one.life === life);
  // An upload that was never verified must not take the place of one that was.
  const saved = own.filter(({ isSaved }) => isSaved);
  const unverified = outdated(own, nowMs, ageMaxMs).filter(({ isSaved }) => !isSaved);
  // Backups of an earlier group of servers (another `life`) may still be needed, since that group
  // may run on elsewhere. They are kept for the full maximum age, and its newest always stays.
  const inherited = all.filter(
    (one) =>
      one.life !== life &&
      nowMs - one.atMs > Math.max(ageMaxMs, one.ageMaxMs) &&
      one !== all.find((other) => other.life === one.life && other.isSaved),
  );
  const ended = new Set([...outdated(saved, nowMs, ageMaxMs), ...unverified, ...inherited]);
  return all.filter((one) => ended.has(one)).reverse();
}

/**
 * Limits the list of a store's recorded backups by forgetting those beyond `UNSEEN_MAX` whose files
 * are not in `seen`. Retention never removes the file of a forgotten entry.
 */
export function bounded(
  entries: readonly LedgerEntry[],
  seen: ReadonlySet<string>,
): readonly LedgerEntry[] {
  // Verified backups are sorted first, so that days of failed uploads cannot push them out.
  const unseen = entries
    .filter(({ name }) => !seen.has(name))
    .sort((a, b) => Number(b.isSaved) - Number(a.isSaved) || b.atMs - a.atMs);
  const newest = entries.at(-1);
  const dropped = new Set(unseen.slice(UNSEEN_MAX));
  return entries.filter((one) => one === newest || !dropped.has(one));
}

/**
 * Makes an entry for the ledger (the list of written backups) from a file name alone, for a backup
 * of this datacenter that was never recorded.
 */
export function unrecorded(store: string, name: string, { ageMaxMs }: Retention): LedgerEntry {
  const atMs = factsOf(name)?.atMs ?? 0;
  return { store, name, life: UNKNOWN_LIFE, atMs, ageMaxMs, isSaved: true };
}
