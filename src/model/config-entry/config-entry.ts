/**
 * Config entries. An entry is stored as the bytes that were received, because its fields depend on
 * the kind and on the version of Consul. Only kind, name and the two indexes are decoded here.
 */

import type { Codec } from '../../wire/msgpack/codec.ts';
import { MalformedError, type MsgpackAny, MsgpackReader } from '../../wire/msgpack/reader.ts';
import { encode, str, struct, type TypeOf } from '../../wire/msgpack/schema.ts';
import { MsgpackWriter } from '../../wire/msgpack/writer.ts';
import { RaftIndex } from '../blocks.ts';
import { EDGE_KINDS } from './edge.ts';
import { edgeValue } from './edge-fields.ts';
import { EXPORTED_SERVICES } from './shared-kinds.ts';

export { EXPORTED_SERVICES, isShared } from './shared-kinds.ts';

/** The kind whose entry is encoded as a raw value in the request. */
const PROXY_DEFAULTS = 'proxy-defaults';

/** Kinds of Consul 1.9, in the order in which Consul lists them. */
export const CONFIG_ENTRY_KINDS = [
  'service-defaults',
  PROXY_DEFAULTS,
  'service-router',
  'service-splitter',
  'service-resolver',
  'ingress-gateway',
  'terminating-gateway',
  'service-intentions',
] as const;

/** The kind, and the name of its only entry. */
export const MESH = 'mesh';

/** Agents of Consul request it, although only its paid edition has such entries. */
const SAMENESS_GROUP = 'sameness-group';

/** Whether entries of the kind may exist: servers of later versions in the cluster write them. */
export function isReadableKind(kind: string): boolean {
  return isConfigEntryKind(kind) || kind === SAMENESS_GROUP;
}

/** Whether entries of the kind have an effect here. */
export function isConfigEntryKind(kind: string): boolean {
  return (
    kind === MESH ||
    kind === EXPORTED_SERVICES ||
    EDGE_KINDS.has(kind) ||
    (CONFIG_ENTRY_KINDS as readonly string[]).includes(kind)
  );
}

/** An entry as it is stored. */
export interface ConfigEntryRow extends RaftIndex {
  readonly Kind: string;
  readonly Name: string;
  /** The msgpack map of the entry; its indexes may be older than those of the row. */
  readonly body: Uint8Array;
}

/** `Op`: `upsert`, `upsert-cas`, `delete`; `''` in snapshots. */
export interface ConfigEntryRequest {
  readonly Kind: string;
  readonly Datacenter: string;
  readonly Op: string;
  readonly Token: string;
  readonly Entry: ConfigEntryRow;
}

/** The fields of an entry that are decoded here. */
const EntryHead = struct({ Kind: str, Name: str, ...RaftIndex.fields });
type EntryHead = TypeOf<typeof EntryHead>;

/** The entry's fields as plain values, with the indexes of the row. */
export function configEntryFields(row: ConfigEntryRow): Readonly<Record<string, MsgpackAny>> {
  const reader = new MsgpackReader(row.body);
  const fields = EDGE_KINDS.has(row.Kind) ? edgeValue(reader) : reader.any();
  const { CreateIndex, ModifyIndex } = row;
  return { ...(fields as Readonly<Record<string, MsgpackAny>>), CreateIndex, ModifyIndex };
}

/**
 * The row of an entry's map. `kind` applies if the map names none, as Consul's `mesh` entry does.
 * Throws a `MalformedError` if `body` is no map.
 */
export function configEntryRow(body: Uint8Array, kind = ''): ConfigEntryRow {
  const reader = new MsgpackReader(body);
  if (reader.peek() !== 'map') throw new MalformedError('a config entry that is no map');
  const head: EntryHead = EntryHead.decode(reader);
  const Kind = head.Kind || kind;
  // There is only one entry of this kind, and it has no field for its name.
  const Name = Kind === MESH ? MESH : head.Name;
  return { ...head, Kind, Name, body: configEntryBody({ ...head, body }) };
}

/** An entry's map with the indexes of the row; all other bytes are unchanged. */
export function configEntryBody(row: ConfigEntryRow): Uint8Array {
  const reader = new MsgpackReader(row.body);
  const writer = new MsgpackWriter();
  const count = reader.mapHeader();
  writer.mapHeader(count);
  for (let field = 0; field < count; field++) {
    const start = reader.offset;
    const key = reader.string();
    const valueStart = reader.offset;
    reader.skip();
    if (key === 'CreateIndex' || key === 'ModifyIndex') {
      writer.bytes(row.body.subarray(start, valueStart));
      writer.int(row[key]);
    } else {
      writer.bytes(row.body.subarray(start, reader.offset));
    }
  }
  return writer.finish();
}

/** One raw value: the kind, then the request map. The entry of `proxy-defaults` is raw in turn. */
export const ConfigEntryRequest: Codec<ConfigEntryRequest> = {
  encode(writer, request) {
    const inner = new MsgpackWriter();
    inner.string(request.Kind);
    inner.mapHeader(4);
    inner.string('Datacenter');
    inner.string(request.Datacenter);
    inner.string('Entry');
    const body = configEntryBody(request.Entry);
    if (request.Kind === PROXY_DEFAULTS) inner.raw(body);
    else inner.bytes(body);
    inner.string('Op');
    inner.string(request.Op);
    inner.string('Token');
    inner.string(request.Token);
    writer.raw(inner.finish());
  },
  decode(reader) {
    return reader.inside(reader.raw(), decodeRequest);
  },
  zero() {
    const Entry = { Kind: '', Name: '', body: encode(EntryHead, EntryHead.zero()), ...NO_INDEX };
    return { Kind: '', Datacenter: '', Op: '', Token: '', Entry };
  },
  isEmpty: () => false,
};

const NO_INDEX: RaftIndex = { CreateIndex: 0, ModifyIndex: 0 };

/** An entry is decoded, checked and encoded several times, and each item may become a large struct. */
export const ENTRY_ITEMS_MAX = 32_768;

/** Why an entry, as plain values or as parsed JSON, is too large to be written; else `null`. */
export function entrySizeViolation(entry: unknown): string | null {
  return itemsIn(entry) > ENTRY_ITEMS_MAX
    ? `a config entry may have at most ${ENTRY_ITEMS_MAX} list items and nested objects`
    : null;
}

function itemsIn(value: unknown): number {
  if (!isContainer(value)) return 0;
  let items = 0;
  for (const one of value instanceof Map ? value.values() : Object.values(value)) {
    items += (Array.isArray(value) || isContainer(one) ? 1 : 0) + itemsIn(one);
  }
  return items;
}

function isContainer(value: unknown): value is object {
  if (Array.isArray(value) || value instanceof Map) return true;
  return (
    typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype
  );
}

/** The largest struct that one value of an entry can stand for. */
const ENTRY_VALUE_BYTES = 256;

/**
 * An entry stays bytes here, and is decoded by its kind later, also to find the rights that writing
 * it needs. What that will take counts toward the limits of a request or a site's reply now.
 */
export function weighed(reader: MsgpackReader, body: Uint8Array): Uint8Array {
  if (!reader.isLimited) return body;
  const before = reader.values;
  const violation = entrySizeViolation(reader.inside(body, (inner) => inner.any()));
  if (violation !== null) throw new MalformedError(violation);
  reader.charge((reader.values - before) * ENTRY_VALUE_BYTES);
  return body;
}

function decodeRequest(reader: MsgpackReader): ConfigEntryRequest {
  const texts = { Datacenter: '', Op: '', Token: '' };
  const kind = reader.string();
  let entry: ConfigEntryRow | null = null;
  for (let left = reader.mapHeader(); left > 0; left--) {
    const key = reader.string();
    if (key === 'Datacenter' || key === 'Op' || key === 'Token') texts[key] = str.decode(reader);
    else if (key === 'Entry') entry = readEntryRow(reader, kind);
    else reader.skip();
  }
  if (entry === null) throw new MalformedError(`config entry request of kind ${kind} has no entry`);
  return { Kind: kind, ...texts, Entry: entry };
}

/** Reads an entry that is a map, or a map wrapped in a raw value. */
export function readEntryRow(reader: MsgpackReader, kind = ''): ConfigEntryRow {
  return configEntryRow(weighed(reader, entryBytes(reader)), kind);
}

function entryBytes(reader: MsgpackReader): Uint8Array {
  if (reader.peek() === 'raw') return reader.raw();
  const start = reader.offset;
  reader.skip();
  return reader.bytes.subarray(start, reader.offset);
}
