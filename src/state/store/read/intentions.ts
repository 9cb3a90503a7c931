/**
 * Intentions: which services may connect to which. They are stored as sources of
 * `service-intentions` config entries, one entry for each destination. The older table is used only
 * while it still has rows.
 */

import type { ConfigEntryRow } from '../../../model/config-entry/config-entry.ts';
import { decodedEntryBody } from '../../../model/config-entry/decoded.ts';
import { intentionFor } from '../../../model/intention/enforced.ts';
import { intentionHash } from '../../../model/intention/hash.ts';
import {
  type Intention,
  ServiceIntentions,
  type SourceIntention,
} from '../../../model/intention/intention.ts';
import { ANY_SERVICE } from '../../../model/intention/rules.ts';
import type { LaterFields } from '../../../model/later-fields.ts';
import { ZERO_TIME } from '../../../wire/msgpack/time.ts';
import type { Indexed } from '../blocking-query.ts';
import { maxIndex } from '../index-rows.ts';
import { nameKey } from '../table.ts';
import { configEntriesTable } from '../tables.ts';
import type { StoreReader } from '../view.ts';
import { configEntries, configEntry, legacyIntentions } from './small-tables.ts';

export const SERVICE_INTENTIONS = 'service-intentions';
const NAMESPACE = 'default';

export type IntentionSide = 'source' | 'destination';

/** Source and destination of one intention. */
export interface IntentionPair {
  readonly source: string;
  readonly destination: string;
}

/** All intentions, highest precedence first. */
export function intentions(reader: StoreReader): Indexed<readonly Intention[]> {
  const legacy = legacyIntentions(reader);
  if (legacy.result.length > 0) return { ...legacy, result: byPrecedence(legacy.result) };
  const { index, result } = configEntries(reader, SERVICE_INTENTIONS);
  return { index, result: byPrecedence(result.flatMap(intentionsOf)) };
}

export function intentionById(reader: StoreReader, id: string): Indexed<Intention | null> {
  const rows = reader.lookup(configEntriesTable.by.intentionId, id);
  const { index, result } = among(reader, rows, ({ ID }) => ID === id);
  return { index, result: result[0] ?? null };
}

/** The intention with exactly these names. */
export function exactIntention(
  reader: StoreReader,
  { source, destination }: IntentionPair,
): Indexed<Intention | null> {
  const { index, result } = among(
    reader,
    entriesTo(reader, [destination]),
    ({ SourceName, SourcePeer, DestinationName }) =>
      SourceName === source && SourcePeer === '' && DestinationName === destination,
  );
  return { index, result: result[0] ?? null };
}

/** The intentions that apply to a service on one side, highest precedence first. */
export function matchingIntentions(
  reader: StoreReader,
  side: IntentionSide,
  name: string,
): Indexed<readonly Intention[]> {
  const names = name === ANY_SERVICE ? [name] : [name, ANY_SERVICE];
  if (side === 'destination') {
    return among(reader, entriesTo(reader, names), (one) => names.includes(one.DestinationName));
  }
  const rows = names.flatMap((one) => reader.lookup(configEntriesTable.by.source, nameKey(one)));
  return among(reader, rows, (one) => names.includes(one.SourceName) && one.SourcePeer === '');
}

/** The intentions to a service for the callers of one peer, highest precedence first. */
export function intentionsFromPeer(reader: StoreReader, destination: string, peer: string) {
  const rows = entriesTo(reader, [destination, ANY_SERVICE]);
  return among(reader, rows, ({ SourcePeer }) => SourcePeer === peer).result;
}

/** The intention that decides on a connection; `null` = the default policy applies. */
export function decidingIntention(
  reader: StoreReader,
  { source, destination }: IntentionPair,
): Indexed<Intention | null> {
  const { index, result } = matchingIntentions(reader, 'destination', destination);
  return { index, result: intentionFor(result, { Name: source, Peer: '' }) ?? null };
}

function entriesTo(reader: StoreReader, names: readonly string[]): readonly ConfigEntryRow[] {
  return names.flatMap((name) => configEntry(reader, SERVICE_INTENTIONS, name).result ?? []);
}

/** The wanted intentions in these entries, or in the older table while that has rows. */
function among(
  reader: StoreReader,
  rows: readonly ConfigEntryRow[],
  isWanted: (intention: Intention) => boolean,
): Indexed<readonly Intention[]> {
  const legacy = legacyIntentions(reader);
  if (legacy.result.length > 0) {
    return { ...legacy, result: byPrecedence(legacy.result.filter(isWanted)) };
  }
  const entries = new Map(rows.map((row) => [row.Name, row]));
  const found = [...entries.values()].flatMap((row) => intentionsOf(row).filter(isWanted));
  return {
    index: maxIndex(reader.unwatched, configEntriesTable.name),
    result: byPrecedence(found),
  };
}

/** The entry with the intentions to a destination. */
export function serviceIntentions(
  reader: StoreReader,
  destination: string,
): Indexed<ServiceIntentions | null> {
  const { index, result } = configEntry(reader, SERVICE_INTENTIONS, destination);
  return { index, result: result === null ? null : entryOf(result) };
}

function entryOf(row: ConfigEntryRow): ServiceIntentions {
  const { Name, CreateIndex, ModifyIndex } = row;
  return { ...decodedEntryBody(ServiceIntentions, row.body), Name, CreateIndex, ModifyIndex };
}

/** An entry is decoded once, since one destination may have thousands of sources. */
const DECODED = new WeakMap<ConfigEntryRow, readonly Intention[]>();

function intentionsOf(row: ConfigEntryRow): readonly Intention[] {
  const known = DECODED.get(row);
  if (known !== undefined) return known;
  const entry = entryOf(row);
  const all = (entry.Sources ?? []).map((source) => intentionOf(entry, source));
  DECODED.set(row, all);
  return all;
}

/** The unknown fields of an entry and of one source, named as Consul names them in an intention. */
function laterOf(entry: ServiceIntentions, source: SourceIntention): { later?: LaterFields } {
  const { SamenessGroup, ...others } = source.later ?? {};
  const later = {
    ...entry.later,
    ...others,
    ...(SamenessGroup && { SourceSamenessGroup: SamenessGroup }),
  };
  return Object.keys(later).length === 0 ? {} : { later };
}

function intentionOf(entry: ServiceIntentions, source: SourceIntention): Intention {
  const intention = {
    ID: source.LegacyID,
    Description: source.Description,
    SourceNS: NAMESPACE,
    SourceName: source.Name,
    DestinationNS: NAMESPACE,
    DestinationName: entry.Name,
    SourcePeer: source.Peer,
    SourceType: source.Type,
    Action: source.Action,
    Permissions: source.Permissions,
    JWT: entry.JWT,
    DefaultAddr: '',
    DefaultPort: 0,
    Meta: source.LegacyID === '' ? entry.Meta : source.LegacyMeta,
    Precedence: source.Precedence,
    CreatedAt: source.LegacyCreateTime ?? ZERO_TIME,
    UpdatedAt: source.LegacyUpdateTime ?? ZERO_TIME,
    ExpiresAt: source.ExpiresAt,
    CreateIndex: entry.CreateIndex,
    ModifyIndex: entry.ModifyIndex,
    ...laterOf(entry, source),
  };
  return { ...intention, Hash: source.LegacyID === '' ? null : intentionHash(intention) };
}

/** Consul's order: precedence, then the names. */
function byPrecedence(intentions: readonly Intention[]): readonly Intention[] {
  return [...intentions].sort(
    (a, b) =>
      b.Precedence - a.Precedence ||
      compare(a.SourceNS, b.SourceNS) ||
      compare(a.SourceName, b.SourceName) ||
      compare(a.DestinationNS, b.DestinationNS) ||
      compare(a.DestinationName, b.DestinationName),
  );
}

function compare(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
