/** Reads what this place has stored about the histories of its neighbours, and about gaps in its own. */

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

/** The changes of this place that its neighbours have seen, and that it no longer has. */
export interface OwnGap {
  readonly witnesses: readonly string[];
  /** Whether only untrusted sites say so. */
  readonly isClaim: boolean;
  /** The latest time up to which nothing is missing; 0 if that is not known. */
  readonly sinceMs: number;
  /** When a neighbour last saw a change that is missing. */
  readonly untilMs: number;
}

/** The record is empty for a new neighbour, and for a site that was invited again under its name. */
export function readNeighbour(reader: StoreReader, name: string): Neighbour {
  const stored = checkedRecordIn(reader, ROWS.neighbours.at(name));
  if (stored !== null && !isFormerNeighbour(reader, stored)) return stored;
  return { name, siteKey: readSiteKey(reader, name) };
}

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

/** The index of the latest record of a datacenter that has gone back; 0 if none has. */
export function readGapIndex(reader: StoreReader): number {
  const rows = reader.scan(systemMetadataTable, ROWS.neighbours.prefix).filter((row) => {
    const { siteKey, seen } = checkedRow(row, ROWS.neighbours);
    return siteKey === '' && seen?.gap !== undefined;
  });
  return Math.max(0, ...rows.map(({ ModifyIndex }) => ModifyIndex));
}

/**
 * When a neighbour was found to have gone back, and when an operator last restored it or agreed. An image
 * that cannot connect shows only by the latter. Empty if neither has happened.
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

/** `undefined` if no neighbour misses anything, or an operator has agreed since. */
export function readOwnGap(reader: StoreReader, datacenter: string): OwnGap | undefined {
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
    // One site must not make the gap look shorter than the others have found it.
    sinceMs: isClaim ? Math.min(...beginnings) : Math.max(...beginnings),
    untilMs: Math.max(...reports.map(({ point }) => point.atMs)),
  };
}

/**
 * The known stamps of the datacenters with one server, for the gateway, which refuses a host that has
 * branched off. One with an open gap was admitted already, and needs its tunnel for the remedy.
 */
export function readLoneStamps(reader: StoreReader): readonly (readonly [string, SeenHistory])[] {
  return findNeighbours(reader, ({ siteKey }) => siteKey === '').flatMap(({ name, seen }) =>
    seen?.stamp.servers.length === 1 && seen.gap === undefined ? [[name, seen] as const] : [],
  );
}
