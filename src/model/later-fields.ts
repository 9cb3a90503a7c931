/**
 * Records that keep the fields which later versions of Consul added. For a rule about access,
 * dropping such a field could allow more than its author meant.
 */

import type { MsgpackAny } from '../wire/msgpack/reader.ts';
import type { StructOf } from '../wire/msgpack/schema.ts';
import { UNKNOWN, type UnknownFields } from '../wire/msgpack/unknown-fields.ts';
import type { BoundedFields } from './limits/limit.ts';
import { storedRecord } from './limits/limits.ts';
import type { StoredRecord } from './record.ts';

/** The msgpack of each unknown field that has a value, by its name. */
export type LaterFields = UnknownFields;

type WithLater = { readonly later?: LaterFields };

/** Set by servers of later versions for internal use. */
export const INTERNAL_FIELDS: ReadonlySet<string> = new Set(['Hash', 'CreateIndex', 'ModifyIndex']);

/** The same record; its msgpack keeps unknown fields in `later`. All other forms lack them. */
export function keepingLater<T extends object>(
  known: StoredRecord<T>,
): StoredRecord<T & WithLater> {
  const { steps: _, ...whole } = known as StoredRecord<T & WithLater>;
  return {
    ...whole,
    decode(reader) {
      // These records keep their fields with any reader. One that collects names still gets them.
      const outer = reader.unknown;
      const names = new Set<string>();
      reader.unknown = names;
      const value = known.decode(reader);
      reader.unknown = outer;
      for (const name of names)
        if (!INTERNAL_FIELDS.has(name.replace(/^.*\./s, ''))) outer?.add(name);
      return names.size === 0 ? value : withLater(value);
    },
    encode(writer, value) {
      known.encode(
        writer,
        value.later === undefined ? value : { ...value, [UNKNOWN]: value.later },
      );
    },
  };
}

/** Describes a stored record that keeps later fields. */
export function openRecord<F extends BoundedFields>(
  name: string,
  fields: F,
): StoredRecord<StructOf<F> & WithLater> {
  return keepingLater(storedRecord(name, fields));
}

function withLater<T extends object>(value: T): T & WithLater {
  const { [UNKNOWN]: fields = {}, ...own } = value as { readonly [UNKNOWN]?: LaterFields };
  const later = Object.entries(fields).filter(([name]) => !INTERNAL_FIELDS.has(name));
  return (later.length === 0 ? own : { ...own, later: Object.fromEntries(later) }) as T & WithLater;
}

/** The paths of all later fields in a decoded value: `Sources[0].Permissions[1].JWT`. */
export function laterPaths(value: unknown, path = ''): readonly string[] {
  if (!hasLater(value)) return [];
  if (Array.isArray(value)) return value.flatMap((one, at) => laterPaths(one, `${path}[${at}]`));
  const below = (name: string): string => (path === '' ? name : `${path}.${name}`);
  return Object.entries(value as object).flatMap(([name, one]) =>
    isLater(name, one) ? Object.keys(one).map(below) : laterPaths(one, below(name)),
  );
}

/** Hardly any value has later fields, and one may have thousands of records. So this builds no paths. */
function hasLater(value: unknown): boolean {
  if (Array.isArray(value)) return value.some(hasLater);
  const fields = value as MsgpackAny;
  if (!isMap(fields)) return false;
  for (const name in fields) if (isLater(name, fields[name]) || hasLater(fields[name])) return true;
  return false;
}

/** Users' maps of texts may have a key of this name. */
function isLater(name: string, value: unknown): boolean {
  return name === 'later' && isMap(value as MsgpackAny);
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
