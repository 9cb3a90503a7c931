/**
 * Records that keep the fields which later versions of Consul added. For a rule about access,
 * dropping such a field could allow more than its author meant.
 */

import { type MsgpackAny, MsgpackReader } from '../wire/msgpack/reader.ts';
import { MsgpackWriter } from '../wire/msgpack/writer.ts';
import type { RecordCodec } from './record.ts';

/** The msgpack of each unknown field that has a value, by its name. */
export type LaterFields = Readonly<Record<string, Uint8Array>>;

type WithLater = { readonly later?: LaterFields };

/** Set by servers of later versions for internal use. */
export const BOOKKEEPING: ReadonlySet<string> = new Set(['Hash', 'CreateIndex', 'ModifyIndex']);

/** The same record; its msgpack keeps unknown fields in `later`. All other forms lack them. */
export function keepingLater<T extends object>(known: RecordCodec<T>): RecordCodec<T & WithLater> {
  const { steps: _, ...whole } = known as RecordCodec<T & WithLater>;
  return {
    ...whole,
    decode(reader) {
      const start = reader.offset;
      const value = known.decode(reader);
      const later = laterIn(new MsgpackReader(reader.bytes, start), known.fields);
      return later === undefined ? value : { ...value, later };
    },
    encode(writer, value) {
      if (value.later === undefined) return known.encode(writer, value);
      const own = new MsgpackWriter();
      known.encode(own, value);
      const reader = new MsgpackReader(own.finish());
      const later = Object.entries(value.later);
      writer.mapHeader(reader.mapHeader() + later.length);
      writer.bytes(reader.bytes.subarray(reader.offset));
      for (const [name, bytes] of later) {
        writer.string(name);
        writer.bytes(bytes);
      }
    },
  };
}

function laterIn(reader: MsgpackReader, known: object): LaterFields | undefined {
  if (reader.peek() !== 'map') return undefined;
  const found: [string, Uint8Array][] = [];
  for (let left = reader.mapHeader(); left > 0; left--) {
    const name = reader.string();
    const start = reader.offset;
    if (Object.hasOwn(known, name) || BOOKKEEPING.has(name)) reader.skip();
    else if (matters(name, reader.any())) {
      found.push([name, Uint8Array.from(reader.bytes.subarray(start, reader.offset))]);
    }
  }
  return found.length === 0 ? undefined : Object.fromEntries(found);
}

/** Everything here is in the default namespace and partition. */
function matters(name: string, value: MsgpackAny): boolean {
  return !saysNothing(value) && !(value === 'default' && /(Namespace|Partition)$/.test(name));
}

/** The paths of all later fields in a decoded value: `Sources[0].Permissions[1].JWT`. */
export function laterPaths(value: unknown, path = ''): readonly string[] {
  if (Array.isArray(value)) return value.flatMap((one, at) => laterPaths(one, `${path}[${at}]`));
  if (!isMap(value as MsgpackAny)) return [];
  const below = (name: string): string => (path === '' ? name : `${path}.${name}`);
  return Object.entries(value as object).flatMap(([name, one]) =>
    // Users' maps of texts may have a key of this name.
    name === 'later' && isMap(one) ? Object.keys(one).map(below) : laterPaths(one, below(name)),
  );
}

export function saysNothing(value: MsgpackAny): boolean {
  if (Array.isArray(value)) return value.length === 0;
  return isMap(value) ? Object.values(value).every(saysNothing) : !value;
}

export function isMap(value: MsgpackAny): value is Readonly<Record<string, MsgpackAny>> {
  return (
    typeof value === 'object' &&
    value !== null &&
    !Array.isArray(value) &&
    !(value instanceof Uint8Array)
  );
}
