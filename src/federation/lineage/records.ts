/**
 * Reads what this datacenter or site has stored about each neighbour. The record of a neighbour has
 * two parts, which `src/server/lineage/compare.ts` writes:
 *
 * - `seen` is the neighbour's history as we last saw it. It has a `gap` while the neighbour lacks
 *   changes that we have seen, which means that the neighbour has gone back.
 * - `missed` is a point of our own history that the neighbour has seen and we lack, which means
 *   that we have gone back.
 */

import { PLACE_KINDS } from '../../model/federation/place-kinds.ts';
import type { RecordOf } from '../../state/rows/row.ts';
import { ROWS } from '../../state/rows/table.ts';
import {
  checkedRecordIn,
  checkedRecordsIn,
  checkedRow,
  DamagedRecordError,
} from '../../state/store/read/checked-record.ts';
import { systemMetadataTable } from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { SeenHistory } from '../../wire/lineage-stamp.ts';
import { charterIn } from '../charter/charter.ts';
import { findNeighbourKind } from '../sites/places.ts';
import { hubIn, siteNamed } from '../sites/records.ts';
import { readChosenAtMs } from './stamp.ts';

export type Neighbour = Readonly<RecordOf<typeof ROWS.neighbours>>;

/** The changes of this datacenter or site that its neighbours have seen, and that it no longer has. */
export interface LostChanges {
  /** The neighbours that have seen them. */
  readonly witnesses: readonly string[];
  /** Whether all witnesses are untrusted sites, which could be lying. */
  readonly isClaim: boolean;
  /** The lost changes were made after this Unix time; 0 if that is not known. */
  readonly sinceMs: number;
  /** The Unix time of the latest lost change that a neighbour has seen. */
  readonly untilMs: number;
}

/**
 * The stored record of a neighbour. It has no history yet if the neighbour is new, or is a site
 * that was invited again and so has another key.
 */
export function readNeighbour(reader: StoreReader, name: string): Neighbour {
  const stored = checkedRecordIn(reader, ROWS.neighbours.at(name));
  if (stored !== null && !isFormerNeighbour(reader, stored)) return stored;
  return { name, siteKey: readSiteKey(reader, name) };
}

/** Whether the record is about a removed datacenter, a former hub, or a site with a replaced key. */
export function isFormerNeighbour(reader: StoreReader, { name, siteKey }: Neighbour): boolean {
  const hub = hubIn(reader);
  if (hub !== null) return hub.name !== name;
  return siteKey !== readSiteKey(reader, name) || charterIn(reader).Removed.includes(name);
}

function readSiteKey(reader: StoreReader, name: string): string {
  const site = siteNamed(reader, name);
  return site === undefined || site.removed ? '' : site.key;
}

/** The present neighbours for which `isMeant` holds. */
export function findNeighbours(
  reader: StoreReader,
  isMeant: (neighbour: Neighbour) => unknown,
): readonly Neighbour[] {
  return checkedRecordsIn(reader, ROWS.neighbours).filter(
    (one) => isMeant(one) && !isFormerNeighbour(reader, one),
  );
}

/**
 * The Raft index at which a trusted neighbour was last recorded as gone back; 0 if none is. When it
 * grows, the leader sends the expulsions again, which that neighbour may have lost.
 */
export function readGapIndex(reader: StoreReader): number {
  const rows = reader.scan(systemMetadataTable, ROWS.neighbours.prefix).filter((row) => {
    const { siteKey, seen } = checkedRow(row, ROWS.neighbours);
    return siteKey === '' && seen?.gap !== undefined;
  });
  return Math.max(0, ...rows.map(({ ModifyIndex }) => ModifyIndex));
}

/**
 * The times at which a neighbour was noticed to have gone back, and at which its operator last
 * restored it or accepted the revert. A keeper has lost our latest backups then, so each new time
 * causes a backup. The second time covers an image that could not connect before its restore.
 */
export function listRevertTimes(reader: StoreReader, name: string): readonly number[] {
  try {
    const { seen } = readNeighbour(reader, name);
    return [seen?.gap?.noticedAtMs ?? 0, seen?.stamp.chosenAtMs ?? 0].filter((atMs) => atMs > 0);
  } catch (error) {
    // The duty that compares histories reports the damage, which must not stop backups.
    if (error instanceof DamagedRecordError) return [];
    throw error;
  }
}

/**
 * What this datacenter or site has lost, according to its neighbours. It is `undefined` if they
 * miss nothing, or if an operator has restored it or accepted the loss since.
 */
export function readLostChanges(reader: StoreReader, datacenter: string): LostChanges | undefined {
  const all = findNeighbours(
    reader,
    ({ missed }) => missed && missed.chosenAtMs >= readChosenAtMs(reader, datacenter),
  );
  if (all.length === 0) return undefined;
  const trusted = all.filter(({ name }) => PLACE_KINDS[findNeighbourKind(reader, name)].isTrusted);
  const isClaim = trusted.length === 0;
  const reports = (isClaim ? all : trusted).flatMap(({ missed }) => missed ?? []);
  const beginnings = reports.map(({ sinceMs }) => sinceMs);
  return {
    witnesses: all.map(({ name }) => name),
    isClaim,
    // A trusted neighbour's later time narrows the loss. A site could lie, so there the earliest
    // counts.
    sinceMs: isClaim ? Math.min(...beginnings) : Math.max(...beginnings),
    untilMs: Math.max(...reports.map(({ point }) => point.atMs)),
  };
}

/**
 * What we have seen of each datacenter that has only one server. The gateway refuses the tunnel of
 * a host whose history differs from it, since that host may be a clone of one that is only off. A
 * datacenter with a recorded gap is left out: it was admitted, and needs its tunnel for the remedy.
 */
export function readLoneStamps(reader: StoreReader): readonly (readonly [string, SeenHistory])[] {
  return findNeighbours(reader, ({ siteKey }) => siteKey === '').flatMap(({ name, seen }) =>
    seen?.stamp.servers.length === 1 && seen.gap === undefined ? [[name, seen] as const] : [],
  );
}
