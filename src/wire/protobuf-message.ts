/**
 * Protobuf messages that are read and written, by RPC and as JSON in files. Each is described once,
 * by the numbers and types of its fields. Unknown fields are skipped, so that later versions may
 * add some. As in proto3, fields with their default value are left out.
 */

import type { Codec } from './msgpack/codec.ts';
import { MalformedError } from './msgpack/reader.ts';
import { type GoTime, goTimeToRfc3339 } from './msgpack/time.ts';
import { decodeMessage, type Field } from './protobuf.ts';
import { encodeProtobuf, type ProtobufWriter } from './protobuf-writer.ts';

const UTC = -1;

/** A number as a bigint, everything else as bytes. */
type WireValue = Field['value'];

/** Writes one value as field `number`, unless it is the default value. */
export type WriteField<T> = FieldType<T>['write'];

/** The type of a field, in both of its forms. */
export interface FieldType<T> {
  readonly zero: T;
  write(writer: ProtobufWriter, number: number, value: T): void;
  /** `values`: all values of the field, at least one. Throws `MalformedError`. */
  fromWire(values: readonly WireValue[], fieldsMax?: number): T;
  /** `undefined`: the field is left out. */
  toJson(value: T): unknown;
  /** Throws `MalformedError`. */
  fromJson(json: unknown): T;
}

type Fields = Readonly<Record<string, readonly [number: number, type: FieldType<unknown>]>>;

type ValueOf<F extends Fields> = {
  readonly [Name in keyof F]: F[Name][1] extends FieldType<infer T> ? T : never;
};

export interface Message<T> {
  /** The message with these fields; the others have their default values. */
  of(given: Partial<T>): T;
  encode(value: T): Buffer;
  /** `fieldsMax` also limits each message within this one. Throws `MalformedError`. */
  decode(bytes: Uint8Array, fieldsMax?: number): T;
  toJson(value: T): Readonly<Record<string, unknown>>;
  /** Throws `MalformedError`. */
  fromJson(json: unknown): T;
}

/** The value that a message describes. */
export type MessageValue<M> = M extends Message<infer T> ? T : never;

/** Describes a message: the name of each field with its number and type. */
export function message<F extends Fields>(fields: F): Message<ValueOf<F>> {
  type T = ValueOf<F>;
  const described = Object.entries(fields).map(([name, [number, type]]) => ({
    name,
    number,
    type,
  }));
  const made = (readField: (field: (typeof described)[number]) => unknown): T =>
    Object.fromEntries(described.map((field) => [field.name, readField(field)])) as T;
  const valuesOf = (value: T) =>
    described.map((field) => ({ ...field, value: value[field.name as keyof T] as unknown }));
  return {
    of: (given) => ({ ...made(({ type }) => type.zero), ...given }),
    encode: (whole) =>
      encodeProtobuf((writer) => {
        const ordered = valuesOf(whole).sort((a, b) => a.number - b.number);
        for (const { number, type, value } of ordered) type.write(writer, number, value);
      }, null),
    decode(encoded, fieldsMax) {
      const read = decodeMessage(encoded, fieldsMax);
      return made(({ number, type }) => {
        const values = read.filter((field) => field.number === number).map(({ value }) => value);
        return values.length === 0 ? type.zero : type.fromWire(values, fieldsMax);
      });
    },
    toJson: (value) =>
      Object.fromEntries(
        valuesOf(value)
          .map(({ name, type, value }) => [name, type.toJson(value)] as const)
          .filter(([, json]) => json !== undefined),
      ),
    fromJson(json) {
      const given = objectOf(json);
      return made(({ name, type }) => {
        const value = given[name] ?? null;
        return value === null ? type.zero : type.fromJson(value);
      });
    },
  };
}

/** Two bytes can stand for a field, which takes a hundred when it is decoded. */
const REQUEST_BYTES_MAX = 256 * 1024;

/** A message as the body of an RPC request or reply: bytes in one raw value. */
export function rawMessageOf<T>(described: Message<T>): Codec<T> {
  return {
    encode: (writer, value) => writer.raw(described.encode(value)),
    decode(reader) {
      const raw = reader.tryNil() ? new Uint8Array(0) : reader.raw();
      if (reader.isLimited && raw.length > REQUEST_BYTES_MAX) {
        const allowed = `at most ${REQUEST_BYTES_MAX} are allowed`;
        throw new MalformedError(`a protobuf message of ${raw.length} bytes; ${allowed}`);
      }
      return described.decode(Uint8Array.from(raw));
    },
    zero: () => described.of({}),
    isEmpty: () => false,
  };
}

export const text: FieldType<string> = {
  zero: '',
  write(writer, number, value) {
    if (value !== '') writer.text(number, value);
  },
  fromWire: (values) => Buffer.from(bytesOf(values.at(-1))).toString('utf8'),
  toJson: (value) => value || undefined,
  fromJson(json) {
    if (typeof json !== 'string') throw new MalformedError('a text field with another value');
    return json;
  },
};

/** `null`: absent. In JSON it is base64. */
export const bytes: FieldType<Uint8Array | null> = {
  zero: null,
  write(writer, number, value) {
    if (value?.length) writer.encoded(number, value);
  },
  fromWire: (values) => bytesOf(values.at(-1)),
  toJson: (value) => (value?.length ? Buffer.from(value).toString('base64') : undefined),
  fromJson: (json) => Buffer.from(text.fromJson(json), 'base64'),
};

export const texts: FieldType<readonly string[]> = {
  zero: [],
  write(writer, number, values) {
    for (const value of values) writer.text(number, value);
  },
  fromWire: (values) => values.map((value) => text.fromWire([value])),
  toJson: (values) => (values.length === 0 ? undefined : values),
  fromJson: (json) => listOf(json).map(text.fromJson),
};

export const flag: FieldType<boolean> = {
  zero: false,
  write: (writer, number, value) => int32.write(writer, number, value ? 1 : 0),
  fromWire: (values) => numberOf(values.at(-1)) !== 0n,
  toJson: (value) => value || undefined,
  fromJson: (json) => json === true,
};

/** A number of 64 bits; in JSON it is a text, as JavaScript would round it. */
export const uint64: FieldType<bigint> = {
  zero: 0n,
  write(writer, number, value) {
    if (value !== 0n) writer.integer(number, value);
  },
  fromWire: (values) => numberOf(values.at(-1)),
  toJson: (value) => (value === 0n ? undefined : String(value)),
  fromJson(json) {
    const given = String(json);
    if (!/^\d+$/.test(given)) throw new MalformedError('a number field with another value');
    return BigInt(given);
  },
};

export const int32: FieldType<number> = {
  zero: 0,
  write(writer, number, value) {
    if (value !== 0) writer.integer(number, value);
  },
  fromWire: (values) => Number(BigInt.asIntN(32, numberOf(values.at(-1)))),
  toJson: (value) => value || undefined,
  fromJson: (json) => Number(uint64.fromJson(json)),
};

/** An index of the log, which JavaScript holds exactly. */
export const index: FieldType<number> = {
  ...int32,
  fromWire: (values) => Number(numberOf(values.at(-1))),
};

/** Seconds and nanoseconds since the Unix epoch. `null`: not set. */
export const timestamp: FieldType<GoTime | null> = {
  zero: null,
  write(writer, number, time) {
    if (time === null) return;
    const { unixSeconds, nanoseconds } = time;
    const seconds = BigInt.asUintN(64, BigInt(unixSeconds));
    writer.encoded(number, TIMESTAMP.encode({ seconds, nanos: nanoseconds }));
  },
  fromWire(values, fieldsMax) {
    const { seconds, nanos } = TIMESTAMP.decode(bytesOf(values.at(-1)), fieldsMax);
    const unixSeconds = Number(BigInt.asIntN(64, seconds));
    return { unixSeconds, nanoseconds: nanos, zoneMinutes: UTC };
  },
  toJson: (time) => (time === null ? undefined : goTimeToRfc3339(time)),
  fromJson(json) {
    const ms = Date.parse(text.fromJson(json));
    if (Number.isNaN(ms)) throw new MalformedError('a time field with another value');
    const nanoseconds = Number(
      (/\.(\d+)/.exec(String(json))?.[1] ?? '').padEnd(9, '0').slice(0, 9),
    );
    return { unixSeconds: Math.floor(ms / 1000), nanoseconds, zoneMinutes: UTC };
  },
};

const TIMESTAMP = message({ seconds: [1, uint64], nanos: [2, int32] });

/** A message inside another one; `null`: absent. */
export function nested<T>(inner: Message<T>): FieldType<T | null> {
  return {
    zero: null,
    write(writer, number, value) {
      if (value !== null) writer.encoded(number, inner.encode(value));
    },
    fromWire: (values, fieldsMax) => inner.decode(bytesOf(values.at(-1)), fieldsMax),
    toJson: (value) => (value === null ? undefined : inner.toJson(value)),
    fromJson: (json) => inner.fromJson(json),
  };
}

export function repeated<T>(inner: Message<T>): FieldType<readonly T[]> {
  return {
    zero: [],
    write(writer, number, values) {
      for (const value of values) writer.encoded(number, inner.encode(value));
    },
    fromWire: (values, fieldsMax) => values.map((value) => inner.decode(bytesOf(value), fieldsMax)),
    toJson: (values) => (values.length === 0 ? undefined : values.map(inner.toJson)),
    fromJson: (json) => listOf(json).map(inner.fromJson),
  };
}

/** A map with text keys; `null`: it has no pairs. */
export function mapOf<T>(type: FieldType<T>): FieldType<Readonly<Record<string, T>> | null> {
  const pairs = repeated(message({ key: [1, text], value: [2, type] }));
  type Pairs = readonly { readonly key: string; readonly value: T }[];
  const listed = (map: Readonly<Record<string, T>> | null) =>
    Object.entries(map ?? {}).map(([key, value]) => ({ key, value })) as never;
  const mapped = (found: unknown) =>
    Object.fromEntries((found as Pairs).map(({ key, value }) => [key, value]));
  return {
    zero: null,
    write: (writer, number, map) => pairs.write(writer, number, listed(map)),
    fromWire: (values, fieldsMax) => mapped(pairs.fromWire(values, fieldsMax)),
    toJson: (map) => pairs.toJson(listed(map)),
    fromJson: (json) => mapped(pairs.fromJson(json)),
  };
}

function bytesOf(value: WireValue | undefined): Uint8Array {
  if (value instanceof Uint8Array) return value;
  throw new MalformedError('a protobuf number where bytes are expected');
}

function numberOf(value: WireValue | undefined): bigint {
  if (typeof value === 'bigint') return value;
  throw new MalformedError('protobuf bytes where a number is expected');
}

function objectOf(json: unknown): Readonly<Record<string, unknown>> {
  if (typeof json === 'object' && json !== null && !Array.isArray(json)) {
    return json as Readonly<Record<string, unknown>>;
  }
  throw new MalformedError('a message that is no JSON object');
}

function listOf(json: unknown): readonly unknown[] {
  if (Array.isArray(json)) return json;
  throw new MalformedError('a repeated field that is no JSON list');
}
