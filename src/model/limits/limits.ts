/**
 * The limits of what callers can store. A field states its limit in the description of its record:
 *
 * ```ts
 * const Check = storedRecord('Check', { Name: shortText, Tags: listOf(longText, SOME), Port: i64 });
 * ```
 *
 * A limit changes no codec. An agent checks it where a caller's write enters (`violation.ts`), and
 * nothing else does: the Raft log, snapshots, replication and the agents of Consul carry any size. So
 * a reader must not rely on a limit. It shortens names with `shortName`.
 */

import type { Codec } from '../../wire/msgpack/codec.ts';
import { bytes, map, pointer, type StructOf, slice, str } from '../../wire/msgpack/schema.ts';
import { opaqueMap } from '../opaque.ts';
import { type RecordCodec, type RecordNotes, record, type StoredRecord } from '../record.ts';
import type { Bounded, BoundedFields, Limit, Limited } from './limit.ts';

const SHORT_LENGTH_MAX = 1_024;
const FILE_LENGTH_MAX = 1_048_576;

/** The same codec with a limit. */
export function limited<T>(codec: Codec<T>, limit: Limit): Limited<T> {
  return Object.assign({}, codec, { limit });
}

/** A name, an ID, an address, or one of a few words. A host name has up to 253 characters. */
export const shortText = limited(str, { kind: 'text', lengthMax: SHORT_LENGTH_MAX });

/**
 * A description, a path, a URL, a header, an expression or a tag. The tags of Traefik hold its rules,
 * and one rule may list hundreds of hosts.
 */
export const longText = limited(str, { kind: 'text', lengthMax: 65_536 });

/** The contents of a file: a policy, a chain of certificates, JSON for Envoy, or a program's output. */
export const fileText = limited(str, { kind: 'text', lengthMax: FILE_LENGTH_MAX });

export const fileBytes = limited(bytes, { kind: 'bytes', lengthMax: FILE_LENGTH_MAX });

/** A hash that the servers compute. */
export const hashBytes = limited(bytes, { kind: 'bytes', lengthMax: SHORT_LENGTH_MAX });

/** The count of a list that seldom has more than ten items, such as the headers of one route. */
export const FEW = 1_024;
/** The count of a list that people write, or that a program makes for one service. */
export const SOME = 4_096;
/**
 * The count of a list that may have an item for each service of a datacenter. A server handles a record
 * in one step, which takes a slow one most of a second at this size.
 */
export const MANY = 8_192;

export function listOf<T>(item: Bounded<T>, countMax: number): Limited<readonly T[] | null> {
  return limited(slice<T>(item), { kind: 'list', countMax });
}

/** A map whose keys are short texts. */
export function mapOf<T>(
  item: Bounded<T>,
  countMax: number,
): Limited<Readonly<Record<string, T>> | null> {
  return limited(map<T>(item), { kind: 'map', countMax, keyLengthMax: SHORT_LENGTH_MAX });
}

/** Texts by key. For services, nodes and config entries, Consul's own rules allow less. */
export const metadata = mapOf(longText, SOME);

/** The limit of a value that has no description. Envoy's extensions nest about ten levels deep. */
export const FREE_FORM: Limit = {
  kind: 'free form',
  depthMax: 32,
  valuesMax: MANY,
  keyLengthMax: SHORT_LENGTH_MAX,
  textLengthMax: FILE_LENGTH_MAX,
};

export const freeMap = limited(opaqueMap, FREE_FORM);

/** A `pointer` to a value that has its limits. */
export function orNull<T>(target: Limited<T>): Limited<T | null> {
  return limited(pointer(target), { kind: 'of parts' });
}

/** A `record` that callers can store. It compiles only if each field that can grow has a limit. */
export function storedRecord<F extends BoundedFields>(
  name: string,
  fields: F,
  notes?: RecordNotes & { readonly omitEmpty?: readonly (keyof F & string)[] },
): StoredRecord<StructOf<F>> {
  const described: RecordCodec<StructOf<F>> = record(name, fields, notes);
  return Object.assign(described, { limit: { kind: 'of parts' } }) as StoredRecord<StructOf<F>>;
}

/**
 * For a request that also reads or deletes: its limits apply only if it `stores`. What is stored
 * already can then be removed, whatever its size.
 */
export function limitedIf<C extends Codec<unknown>>(
  request: C,
  stores: (request: ReturnType<C['zero']>) => boolean,
): C {
  return Object.assign(request, { stores });
}
