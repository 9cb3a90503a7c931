/**
 * Config entries over RPC. Each response is one raw value with kinds and entries one after the
 * other, because the kind determines how an entry is decoded.
 */

import type { Codec } from '../../wire/msgpack/codec.ts';
import type { MsgpackReader } from '../../wire/msgpack/reader.ts';
import { bool, map, pointer, slice, str, struct, type TypeOf } from '../../wire/msgpack/schema.ts';
import { MsgpackWriter } from '../../wire/msgpack/writer.ts';
import { QueryMeta, QueryOptions } from '../blocks.ts';
import { EnvoyExtension, ExposeConfig, MeshGatewayConfig } from '../catalog/service-parts.ts';
import { opaqueMap } from '../opaque.ts';
import { AccessLogs } from './access-logs.ts';
import {
  type ConfigEntryRow,
  configEntryBody,
  configEntryRow,
  readEntryRow,
} from './config-entry.ts';
import { MODE_FIELDS, OutsideDestination } from './defaults.ts';

/** The kind whose entry is always encoded as a raw value. */
const PROXY_DEFAULTS = 'proxy-defaults';

export const ConfigEntryQuery = struct({
  Kind: str,
  Name: str,
  Datacenter: str,
  ...QueryOptions.fields,
});
export type ConfigEntryQuery = TypeOf<typeof ConfigEntryQuery>;

/** Empty or nil `Kinds` means all kinds of Consul 1.8. */
export const ConfigEntryListAllRequest = struct({
  Kinds: slice(str),
  Datacenter: str,
  ...QueryOptions.fields,
});
export type ConfigEntryListAllRequest = TypeOf<typeof ConfigEntryListAllRequest>;

/** `Entry` is null if there is no entry with this name. */
export interface ConfigEntryResponse extends QueryMeta {
  readonly Entry: ConfigEntryRow | null;
}

export interface IndexedGenericConfigEntries extends QueryMeta {
  readonly Entries: readonly ConfigEntryRow[];
}

export const ConfigEntryResponse: Codec<ConfigEntryResponse> = {
  encode(writer, { Entry, ...meta }) {
    const inner = new MsgpackWriter();
    if (Entry === null) inner.string('');
    else writeEntry(inner, Entry);
    QueryMeta.encode(inner, meta);
    writer.raw(inner.finish());
  },
  decode: wrapped((inner) => ({ Entry: readEntry(inner), ...QueryMeta.decode(inner) })),
  zero: () => ({ Entry: null, ...QueryMeta.zero() }),
  isEmpty: () => false,
};

/** `Deleted` is sent only for `delete-cas`. Servers before Consul 1.11 delete without comparing. */
export const ConfigEntryDeleteResponse = struct(
  { Deleted: pointer(bool) },
  { omitEmpty: ['Deleted'] },
);
export type ConfigEntryDeleteResponse = TypeOf<typeof ConfigEntryDeleteResponse>;

/** Not part of Consul. `Refusal` is empty if the write would be applied. */
export const ConfigEntryDryRunResponse = struct({ Refusal: str, Current: ConfigEntryResponse });
export type ConfigEntryDryRunResponse = TypeOf<typeof ConfigEntryDryRunResponse>;

/** The list with other metadata, which must include the fields of `QueryMeta`. */
export function genericConfigEntries(Meta: Codec<QueryMeta>): Codec<IndexedGenericConfigEntries> {
  return {
    encode(writer, { Entries, ...meta }) {
      const inner = new MsgpackWriter();
      inner.int(Entries.length);
      for (const entry of Entries) writeEntry(inner, entry);
      Meta.encode(inner, meta);
      writer.raw(inner.finish());
    },
    decode: wrapped((inner) => {
      const Entries: ConfigEntryRow[] = [];
      for (let left = inner.int(); left > 0; left--) {
        const entry = readEntry(inner);
        if (entry !== null) Entries.push(entry);
      }
      return { Entries, ...Meta.decode(inner) };
    }),
    zero: () => ({ Entries: [], ...Meta.zero() }),
    isEmpty: () => false,
  };
}

export const IndexedGenericConfigEntries = genericConfigEntries(QueryMeta);

/** `Kind` is that of all entries. `''` = entries of several kinds, which only mobius can decode. */
export interface IndexedConfigEntries extends QueryMeta {
  readonly Kind: string;
  readonly Entries: readonly ConfigEntryRow[];
}

export const IndexedConfigEntries: Codec<IndexedConfigEntries> = {
  encode(writer, { Kind, Entries, ...meta }) {
    const inner = new MsgpackWriter();
    inner.int(Entries.length);
    inner.string(Kind);
    EntriesBody.encode(inner, { Kind, Entries, ...meta });
    writer.raw(inner.finish());
  },
  decode: wrapped((inner) => {
    inner.int();
    inner.string();
    const { Entries, ...rest } = EntriesBody.decode(inner);
    const rows = (Entries ?? []).map((row) =>
      row.Kind ? row : configEntryRow(row.body, rest.Kind),
    );
    return { ...rest, Entries: rows };
  }),
  zero: () => ({ Kind: '', Entries: [], ...QueryMeta.zero() }),
  isEmpty: () => false,
};

const entryValue: Codec<ConfigEntryRow> = {
  encode: writeBody,
  decode: (reader) => readEntryRow(reader),
  zero: () => ({ Kind: '', Name: '', CreateIndex: 0, ModifyIndex: 0, body: new Uint8Array() }),
  isEmpty: () => false,
};

const EntriesBody = struct({ Kind: str, Entries: slice(entryValue), ...QueryMeta.fields });

/** An upstream as agents since Consul 1.14 name it. */
const NamedUpstream = struct({ ServiceName: struct({ Name: str }), Peer: str });
export type NamedUpstream = TypeOf<typeof NamedUpstream>;

export const ServiceConfigRequest = struct(
  {
    Name: str,
    Datacenter: str,
    Upstreams: slice(str),
    /** Sent by agents since Consul 1.8; older ones send names in `Upstreams`. */
    UpstreamIDs: slice(struct({ ID: str })),
    /** As the proxy is registered. Takes precedence over the defaults for all upstreams. */
    MeshGateway: pointer(MeshGatewayConfig),
    /** Sent by agents since Consul 1.14: the upstreams, and whether the proxy is transparent. */
    UpstreamServiceNames: slice(NamedUpstream),
    Mode: str,
    ...QueryOptions.fields,
  },
  { omitEmpty: ['MeshGateway', 'UpstreamServiceNames', 'Mode'] },
);
export type ServiceConfigRequest = TypeOf<typeof ServiceConfigRequest>;

const configsByName = map(opaqueMap);
const configsOfNamed = slice(struct({ Upstream: NamedUpstream, Config: opaqueMap }));
export type ConfigsOfNamed = NonNullable<TypeOf<typeof configsOfNamed>>;
type UpstreamConfigs = TypeOf<typeof configsByName> | ConfigsOfNamed;

/** One field with two forms: a map in response to `Upstreams`, a list to `UpstreamServiceNames`. */
const upstreamConfigs: Codec<UpstreamConfigs> = {
  encode(writer, value) {
    if (isList(value)) configsOfNamed.encode(writer, value);
    else configsByName.encode(writer, value);
  },
  decode: (reader) =>
    reader.peek() === 'array' ? configsOfNamed.decode(reader) : configsByName.decode(reader),
  zero: () => null,
  isEmpty: (value) => value === null || Object.keys(value).length === 0,
};

function isList(value: UpstreamConfigs): value is ConfigsOfNamed {
  return Array.isArray(value);
}

const ServiceConfigBody = struct(
  {
    ProxyConfig: opaqueMap,
    UpstreamConfigs: upstreamConfigs,
    /** The response to `UpstreamIDs`. */
    UpstreamIDConfigs: slice(struct({ Upstream: struct({ ID: str }), Config: opaqueMap })),
    MeshGateway: MeshGatewayConfig,
    Expose: ExposeConfig,
    AccessLogs: pointer(AccessLogs),
    ...MODE_FIELDS,
    Destination: pointer(OutsideDestination),
    EnvoyExtensions: slice(EnvoyExtension),
    Meta: map(str),
    ...QueryMeta.fields,
  },
  {
    omitEmpty: [
      'AccessLogs',
      'Mode',
      'TransparentProxy',
      'MutualTLSMode',
      'Destination',
      'EnvoyExtensions',
      'Meta',
    ],
  },
);

/** The settings that a proxy gets from `service-defaults` and `proxy-defaults`. */
export type ServiceConfigResponse = TypeOf<typeof ServiceConfigBody>;
export const ServiceConfigResponse: Codec<ServiceConfigResponse> = {
  ...ServiceConfigBody,
  encode(writer, value) {
    const inner = new MsgpackWriter();
    ServiceConfigBody.encode(inner, value);
    writer.raw(inner.finish());
  },
  decode: wrapped((inner) => ServiceConfigBody.decode(inner)),
};

function writeEntry(writer: MsgpackWriter, entry: ConfigEntryRow): void {
  writer.string(entry.Kind);
  writeBody(writer, entry);
}

function writeBody(writer: MsgpackWriter, entry: ConfigEntryRow): void {
  const body = configEntryBody(entry);
  if (entry.Kind === PROXY_DEFAULTS) writer.raw(body);
  else writer.bytes(body);
}

function readEntry(reader: MsgpackReader): ConfigEntryRow | null {
  const kind = reader.string();
  if (kind === '') return null;
  return { ...readEntryRow(reader, kind), Kind: kind };
}

/** Decodes the content of a raw value, within the limits that apply to the whole reply. */
function wrapped<T>(read: (inner: MsgpackReader) => T): (reader: MsgpackReader) => T {
  return (reader) => reader.inside(reader.raw(), read);
}
