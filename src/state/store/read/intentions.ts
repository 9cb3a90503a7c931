/**
 * Intentions: which services may connect to which. They are stored as sources of
 * `service-intentions` config entries, one entry for each destination. The older table is used only
 * while it still has rows.
 */

import type { ConfigEntryRow } from '../../../model/config-entry.ts';
import {
  type Intention,
  ServiceIntentions,
  type SourceIntention,
} from '../../../model/intention.ts';
import { intentionHash } from '../../../model/intention-hash.ts';
import { ANY_SERVICE } from '../../../model/intention-rules.ts';
import { decode } from '../../../wire/msgpack/schema.ts';
import { ZERO_TIME } from '../../../wire/msgpack/time.ts';
import type { Indexed } from '../blocking-query.ts';
import { maxIndex } from '../index-rows.ts';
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
  const { index, result } = unsorted(reader);
  return { index, result: byPrecedence(result) };
}

/** With `destinations`, only their entries are read, and only a change of these wakes a query. */
function unsorted(
  reader: StoreReader,
  destinations?: readonly string[],
): Indexed<readonly Intention[]> {
  const legacy = legacyIntentions(reader);
  if (legacy.result.length > 0) return legacy;
  const rows =
    destinations?.flatMap((name) => configEntry(reader, SERVICE_INTENTIONS, name).result ?? []) ??
    configEntries(reader, SERVICE_INTENTIONS).result;
  const index = maxIndex(reader.unwatched, configEntriesTable.name);
  return { index, result: [...new Set(rows)].flatMap(intentionsOf) };
}

export function intentionById(reader: StoreReader, id: string): Indexed<Intention | null> {
  const { index, result } = intentions(reader);
  return { index, result: result.find(({ ID }) => ID === id) ?? null };
}

/** The intention with exactly these names. */
export function exactIntention(
  reader: StoreReader,
  { source, destination }: IntentionPair,
): Indexed<Intention | null> {
  const { index, result } = matchingIntentions(reader, 'destination', destination);
  const found = result.find(
    ({ SourceName, DestinationName }) => SourceName === source && DestinationName === destination,
  );
  return { index, result: found ?? null };
}

/** The intentions that apply to a service on one side, highest precedence first. */
export function matchingIntentions(
  reader: StoreReader,
  side: IntentionSide,
  name: string,
): Indexed<readonly Intention[]> {
  const names = [name, ANY_SERVICE];
  const { index, result } = unsorted(reader, side === 'destination' ? names : undefined);
  const nameOf = ({ SourceName, DestinationName }: Intention): string =>
    side === 'source' ? SourceName : DestinationName;
  return { index, result: byPrecedence(result.filter((one) => names.includes(nameOf(one)))) };
}

/** The intention that decides on a connection; `null` = the default policy applies. */
export function decidingIntention(
  reader: StoreReader,
  { source, destination }: IntentionPair,
): Indexed<Intention | null> {
  const { index, result } = matchingIntentions(reader, 'destination', destination);
  const found = result.find(({ SourceName }) => [source, ANY_SERVICE].includes(SourceName));
  return { index, result: found ?? null };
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
  return { ...decode(ServiceIntentions, row.body), Name, CreateIndex, ModifyIndex };
}

function intentionsOf(row: ConfigEntryRow): readonly Intention[] {
  const entry = entryOf(row);
  return (entry.Sources ?? []).map((source) => intentionOf(entry, source));
}

function intentionOf(entry: ServiceIntentions, source: SourceIntention): Intention {
  const intention = {
    ID: source.LegacyID,
    Description: source.Description,
    SourceNS: NAMESPACE,
    SourceName: source.Name,
    DestinationNS: NAMESPACE,
    DestinationName: entry.Name,
    SourceType: source.Type,
    Action: source.Action,
    Permissions: source.Permissions,
    DefaultAddr: '',
    DefaultPort: 0,
    Meta: source.LegacyID === '' ? entry.Meta : source.LegacyMeta,
    Precedence: source.Precedence,
    CreatedAt: source.LegacyCreateTime ?? ZERO_TIME,
    UpdatedAt: source.LegacyUpdateTime ?? ZERO_TIME,
    CreateIndex: entry.CreateIndex,
    ModifyIndex: entry.ModifyIndex,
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
