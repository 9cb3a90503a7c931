/**
 * JSON input described as data, and read as leniently as in Go: keys match regardless of case and
 * `_`, `null` leaves a field at its zero value, durations are texts or nanoseconds. The result has
 * all fields of its description; missing ones have Go's zero value.
 */

import { decodeGoBase64 } from '../../base/go/base64.ts';
import { durationViolation, parseGoDuration } from '../../base/go/duration.ts';
import { JsonDecodeError, JsonNumber, type JsonValue, parseJson } from '../../base/json/parse.ts';
import type { MsgpackAny } from '../../wire/msgpack/reader.ts';
import { type GoTime, goTimeFromUnixMs, ZERO_TIME } from '../../wire/msgpack/time.ts';
import { BODY_ENTRIES_MAX, entriesViolation } from './entries.ts';
import type { InputShape } from './input-shape.ts';
import {
  lenientBool,
  lenientFloat,
  lenientInt,
  lenientList,
  lenientMap,
  lenientText,
  single,
} from './lenient-values.ts';

export interface JsonInput<T> {
  /** Throws a JsonDecodeError. */
  read(value: JsonValue, path: string): T;
  zero(): T;
  /** For lenient readers: converts a value of another type to one that `read` accepts. */
  loosen?(value: JsonValue): JsonValue;
  /**
   * Removes the keys that match no field. The paths of those that have a value are added to
   * `unknown`: without them the input would mean something else.
   */
  prune?(value: JsonValue, path: string, unknown: string[]): JsonValue;
  /** The accepted form, for callers that check values by other rules than `read`; absent: any. */
  readonly shape?: InputShape;
}

export type InputOf<I> = I extends JsonInput<infer T> ? T : never;

/** Reads a request body. The message of a JsonDecodeError follows `Request decode failed: `. */
export function decodeJson<T>(input: JsonInput<T>, body: string): T {
  const value = parseJson(body);
  // Each entry takes two characters at least.
  const isShort = body.length <= 2 * BODY_ENTRIES_MAX;
  const excess = isShort ? null : entriesViolation(value, input.shape ?? ANY);
  if (excess !== null) throw new JsonDecodeError(excess);
  return input.read(value, '');
}

/**
 * Reads a body that may have texts for numbers and the like; `lenient-values.ts` has the rules.
 * Adds the paths of unknown keys to `unknown`.
 */
export function readLoose<T>(input: JsonInput<T>, body: JsonValue, unknown: string[]): T {
  return input.read(pruned(input, loosened(input, body), '', unknown), '');
}

function pruned<T>(
  input: JsonInput<T>,
  value: JsonValue,
  path: string,
  unknown: string[],
): JsonValue {
  return value === null || input.prune === undefined ? value : input.prune(value, path, unknown);
}

function saysNothing(value: JsonValue): boolean {
  if (isList(value)) return value.every(saysNothing);
  if (value instanceof JsonNumber) return Number(value.text) === 0;
  if (value instanceof Map) return [...value.values()].every(saysNothing);
  return value === null || value === '' || value === '0s' || value === false;
}

function loosened<T>(input: JsonInput<T>, value: JsonValue): JsonValue {
  return value === null || input.loosen === undefined ? value : input.loosen(value);
}

const ANY: InputShape = { kind: 'any' };

const SCALARS: Readonly<Record<string, InputShape>> = {
  string: { kind: 'text' },
  bool: { kind: 'truth' },
  int: { kind: 'whole' },
  uint64: { kind: 'whole' },
  float64: { kind: 'fraction' },
};

/** A scalar. Other JSON types are refused with Go's error text; `null` is zero. */
function scalar<T>(goType: string, zero: T, accept: (value: JsonValue) => T | undefined) {
  return {
    shape: SCALARS[goType] ?? ANY,
    zero: () => zero,
    read(value: JsonValue, path: string): T {
      if (value === null) return zero;
      const accepted = accept(value);
      if (accepted === undefined) throw mismatch(value, path, goType);
      return accepted;
    },
  };
}

function mismatch(value: JsonValue, path: string, goType: string): JsonDecodeError {
  const where = path === '' ? 'value' : `struct field ${path}`;
  return new JsonDecodeError(
    `json: cannot unmarshal ${kindOf(value)} into Go ${where} of type ${goType}`,
  );
}

function kindOf(value: JsonValue): string {
  if (typeof value === 'string') return 'string';
  if (typeof value === 'boolean') return 'bool';
  if (value instanceof JsonNumber)
    return /[.eE]/.test(value.text) ? `number ${value.text}` : 'number';
  return Array.isArray(value) ? 'array' : 'object';
}

export const str: JsonInput<string> = {
  ...scalar('string', '', (value) => (typeof value === 'string' ? value : undefined)),
  loosen: lenientText,
};

export const bool: JsonInput<boolean> = {
  ...scalar('bool', false, (value) => (typeof value === 'boolean' ? value : undefined)),
  loosen: lenientBool,
};

/** An integer that a JavaScript number holds exactly, in a form that the type allows. */
function integer(goType: string, form: RegExp): JsonInput<number> {
  const accept = (value: JsonValue): number | undefined => {
    if (!(value instanceof JsonNumber) || !form.test(value.text)) return undefined;
    const number = Number(value.text);
    return Number.isSafeInteger(number) ? number : undefined;
  };
  return { ...scalar(goType, 0, accept), loosen: lenientInt };
}

export const int = integer('int', /^-?\d+$/);

export const uint = integer('uint64', /^\d+$/);

/** An unsigned 64-bit integer. */
export const bigUint: JsonInput<bigint> = scalar('uint64', 0n, (value) => {
  if (!(value instanceof JsonNumber) || !/^\d+$/.test(value.text)) return undefined;
  const number = BigInt(value.text);
  return number <= 0xffff_ffff_ffff_ffffn ? number : undefined;
});

export const float: JsonInput<number> = {
  ...scalar('float64', 0, (value) =>
    value instanceof JsonNumber ? Number(value.text) : undefined,
  ),
  loosen: lenientFloat,
};

/** A Go duration as text, or a number of nanoseconds. */
export const duration: JsonInput<number> = {
  shape: { kind: 'duration' },
  zero: () => 0,
  read(value, path) {
    if (typeof value !== 'string') {
      return scalar('time.Duration', 0, (given) =>
        given instanceof JsonNumber ? nanosecondsOf(given) : undefined,
      ).read(value, path);
    }
    const nanoseconds = parseGoDuration(value);
    if (nanoseconds === null) throw new JsonDecodeError(durationViolation(value));
    return nanoseconds;
  },
};

function nanosecondsOf({ text }: JsonNumber): number | undefined {
  const nanoseconds = Math.trunc(Number(text));
  return Math.abs(nanoseconds) < 2 ** 63 ? nanoseconds : undefined;
}

/** Base64 text to bytes; `null` is nil. */
export const base64: JsonInput<Uint8Array | null> = {
  shape: { kind: 'text' },
  zero: () => null,
  read(value, path) {
    if (value === null) return null;
    const text = str.read(value, path);
    const decoded = decodeGoBase64(text);
    if (!decoded.ok) throw new JsonDecodeError(decoded.error);
    return decoded.bytes;
  },
};

/** A time as text (RFC 3339). */
export const time: JsonInput<GoTime> = {
  zero: () => ZERO_TIME,
  read(value, path) {
    const text = str.read(value, path);
    const unixMs = text === '' ? Number.NaN : Date.parse(text);
    if (text.startsWith('0001-01-01T')) return ZERO_TIME;
    if (Number.isNaN(unixMs)) {
      throw new JsonDecodeError(`parsing time ${JSON.stringify(text)}: not a time (RFC 3339)`);
    }
    return goTimeFromUnixMs(unixMs);
  },
};

/** `goType` is Go's name of the list, for error texts. */
export function list<T>(item: JsonInput<T>, goType = '[]'): JsonInput<readonly T[] | null> {
  return {
    shape: { kind: 'list', item: item.shape ?? ANY },
    zero: () => null,
    read(value, path) {
      if (value === null) return null;
      if (!isList(value)) throw mismatch(value, path, goType);
      return value.map((one) => item.read(one, path));
    },
    loosen: (value) => lenientList(value).map((one) => loosened(item, one)),
    prune: (value, path, unknown) =>
      isList(value) ? value.map((one, at) => pruned(item, one, `${path}[${at}]`, unknown)) : value,
  };
}

export function map<T>(item: JsonInput<T>): JsonInput<Readonly<Record<string, T>> | null> {
  return {
    shape: { kind: 'map', item: item.shape ?? ANY },
    zero: () => null,
    read(value, path) {
      if (value === null) return null;
      if (!(value instanceof Map)) throw mismatch(value, path, 'map');
      const entries: [string, T][] = [];
      for (const [key, one] of value) entries.push([key, item.read(one, path)]);
      return Object.fromEntries(entries);
    },
    loosen: (given) => {
      const value = lenientMap(given);
      if (!(value instanceof Map)) return value;
      return new Map([...value].map(([key, one]) => [key, loosened(item, one)]));
    },
    prune: (value, path, unknown) => {
      if (!(value instanceof Map)) return value;
      const entries: readonly (readonly [string, JsonValue])[] = [...value];
      return new Map(
        entries.map(([key, one]) => [key, pruned(item, one, `${path}[${key}]`, unknown)]),
      );
    },
  };
}

/** A pointer: missing and `null` are nil. */
export function pointer<T>(target: JsonInput<T>): JsonInput<T | null> {
  return {
    shape: target.shape ?? ANY,
    zero: () => null,
    read: (value, path) => (value === null ? null : target.read(value, path)),
    loosen: (value) => loosened(target, value),
    prune: (value, path, unknown) => pruned(target, value, path, unknown),
  };
}

/** Reads a value in one shape and converts it to another. */
export function into<Read, T>(input: JsonInput<Read>, shape: (read: Read) => T): JsonInput<T> {
  return {
    shape: input.shape ?? ANY,
    zero: () => shape(input.zero()),
    read: (value, path) => shape(input.read(value, path)),
    loosen: (value) => loosened(input, value),
    prune: (value, path, unknown) => pruned(input, value, path, unknown),
  };
}

/** A value of unknown shape. */
export const any: JsonInput<MsgpackAny> = { zero: () => null, read: plain };

function plain(value: JsonValue): MsgpackAny {
  if (value === null || typeof value === 'string' || typeof value === 'boolean') return value;
  if (value instanceof JsonNumber) return Number(value.text);
  if (isList(value)) return value.map(plain);
  const entries = [...(value as ReadonlyMap<string, JsonValue>)];
  return Object.fromEntries(entries.map(([key, one]) => [key, plain(one)]));
}

function isList(value: JsonValue): value is readonly JsonValue[] {
  return Array.isArray(value);
}

// biome-ignore lint/suspicious/noExplicitAny: the only way to accept an input of any type here
type Fields = Readonly<Record<string, JsonInput<any>>>;
type ObjectOf<F extends Fields> = { readonly [K in keyof F]: InputOf<F[K]> };

export interface ObjectRules<F> {
  /** Go's name of the struct, for error texts. */
  readonly name: string;
  /** Whether keys that match no field are refused, or only those that have a value. */
  readonly unknown: 'refuse' | 'refuse values';
  /** Further spellings: `{ Args: 'ScriptArgs' }`. */
  readonly alias?: Readonly<Record<string, keyof F & string>>;
}

/**
 * Keys that later releases always send. They are ignored if they are empty, and refused otherwise:
 * a service with a partition or a peer must not be registered without them.
 */
const LATER_NAMES = new Set(
  [
    'Peer',
    'PeerName',
    'Partition',
    'SamenessGroup',
    'Locality',
    'H2PING',
    'H2PingUseTLS',
    'UDP',
    'OSService',
    'FailuresBeforeWarning',
    'DisableRedirects',
    'TLSServerName',
    'ExposedPort',
    'DestinationPeer',
    'DestinationPartition',
    'Mode',
    'TransparentProxy',
    'EnvoyExtensions',
    'AccessLogs',
    'PeerMeta',
  ].map(folded),
);

export function object<F extends Fields>(fields: F, rules: ObjectRules<F>): JsonInput<ObjectOf<F>> {
  const byFolded = new Map<string, string>();
  for (const name of Object.keys(fields)) byFolded.set(folded(name), name);
  for (const [spelling, name] of Object.entries(rules.alias ?? {})) {
    byFolded.set(folded(spelling), name);
  }
  // Most clients spell keys as the fields are named, and folding costs more than the lookup.
  const byExact = new Map(Object.keys(fields).map((name) => [name, byFolded.get(folded(name))]));
  // Copying one zero value is faster than building it again. The nested values that all copies
  // share are never changed.
  let template: Readonly<Record<string, unknown>> | undefined;
  const zero = (): Record<string, unknown> => {
    template ??= Object.fromEntries(
      Object.entries(fields).map(([name, field]) => [name, field.zero()]),
    );
    return { ...template };
  };
  const fieldOf = (key: string): InputShape | 'later' | undefined => {
    const field = fields[byFolded.get(folded(key)) ?? ''];
    if (field !== undefined) return field.shape ?? ANY;
    return isOfLater(key) ? 'later' : undefined;
  };
  return {
    shape: { kind: 'object', name: rules.name, fields, fieldOf },
    zero: () => zero() as ObjectOf<F>,
    read(value, path) {
      const read = zero();
      if (value === null) return read as ObjectOf<F>;
      if (!(value instanceof Map)) throw mismatch(value, path, rules.name);
      for (const [key, one] of value as ReadonlyMap<string, JsonValue>) {
        const name = byExact.get(key) ?? byFolded.get(folded(key));
        if (name !== undefined) {
          const at = `${path === '' ? rules.name : path}.${name}`;
          read[name] = (fields[name] as JsonInput<unknown>).read(one, at);
        } else if (!isUsual(one) || (rules.unknown === 'refuse' && !isOfLater(key))) {
          throw unknownField(key);
        }
      }
      return read as ObjectOf<F>;
    },
    loosen: (given) => {
      const value = single(given);
      if (!(value instanceof Map)) return value;
      const fieldOf = (key: string): JsonInput<unknown> =>
        fields[byFolded.get(folded(key)) ?? ''] ?? any;
      return new Map([...value].map(([key, one]) => [key, loosened(fieldOf(key), one)]));
    },
    prune: (value, path, unknown) => {
      if (!(value instanceof Map)) return value;
      const known = new Map<string, JsonValue>();
      for (const [key, one] of value as ReadonlyMap<string, JsonValue>) {
        const name = byFolded.get(folded(key));
        const at = path === '' ? (name ?? key) : `${path}.${name ?? key}`;
        if (name !== undefined) {
          known.set(key, pruned(fields[name] as JsonInput<unknown>, one, at, unknown));
        } else if (!saysNothing(one)) unknown.push(at);
      }
      return known;
    },
  };
}

function isOfLater(key: string): boolean {
  return LATER_NAMES.has(folded(key));
}

/** Whether the value has no effect: it is empty, or `default`, the only partition. */
function isUsual(value: JsonValue): boolean {
  return value === 'default' || saysNothing(value);
}

function unknownField(key: string): JsonDecodeError {
  const enterprise = key === 'Namespace' ? ' - Namespaces are a Consul Enterprise feature' : '';
  return new JsonDecodeError(`json: unknown field ${JSON.stringify(key)}${enterprise}`);
}

function folded(key: string): string {
  return key.replaceAll('_', '').toLowerCase();
}
