/**
 * JSON output described as data. A description formats one value and decides whether Go's
 * `omitempty` would leave it out. Objects list their fields in the order in which they are written.
 * The text is composed directly: 64-bit numbers keep all their digits, and only strings pass
 * through `JSON.stringify`.
 */

import { goDurationText } from '../../base/go/duration.ts';
import { itemMemoOf } from '../../base/item-memo.ts';
import { jsonString } from '../../base/text/json-escape.ts';
import type { MsgpackAny } from '../../wire/msgpack/reader.ts';
import { isEmpty as isEmptySequence, type Sequence } from '../../wire/msgpack/sequence.ts';
import { type GoTime, goTimeToRfc3339, isZeroTime } from '../../wire/msgpack/time.ts';
import type { Steps } from '../../world/turns.ts';
import { compareBytes, sortedByBytes } from './key-order.ts';
import { type JsonSchema, orNull, schemaOf } from './schema.ts';
import { giveUpIfLong, shortText } from './short-text.ts';

/** Minimum length of the joined items of a list, except for the last ones. */
const PIECE_CHARACTERS = 2_048;

export interface JsonOutput<T> {
  /** Compact JSON of the value. */
  text(value: T): string;
  /** Whether a field marked with `omit` is left out. */
  isEmpty(value: T): boolean;
  /**
   * For values that may be very long: the same text, generated piece by piece. A step of work that
   * generates no text, such as a part of a sort, yields an empty piece.
   */
  pieces?(value: T): Generator<string>;
  /** For values that are usually short: the same text, member by member, for one that is not. */
  parts?(value: T): Generator<string>;
  /** Absent: any JSON. */
  schema?(): JsonSchema;
}

function listSchema(item: JsonOutput<never>, nil: string): () => JsonSchema {
  return () => ({ type: nil === 'null' ? ['array', 'null'] : 'array', items: schemaOf(item) });
}

function mapSchema(item: JsonOutput<never>, nil: string): () => JsonSchema {
  return () => ({
    type: nil === 'null' ? ['object', 'null'] : 'object',
    additionalProperties: schemaOf(item),
  });
}

/** Describes an object whose text is composed by hand. */
export const anyObject = { schema: (): JsonSchema => ({ type: 'object' }) };

export const str: JsonOutput<string> = {
  text: jsonString,
  isEmpty: (value) => value === '',
  schema: () => ({ type: 'string' }),
};

export const bool: JsonOutput<boolean> = {
  text: (value) => (value ? 'true' : 'false'),
  isEmpty: (value) => !value,
  schema: () => ({ type: 'boolean' }),
};

/** Any integer, exact. */
export const int: JsonOutput<number | bigint> = {
  // V8 is slow at converting a bigint, and most of them are 0.
  text: (value) => (value === 0n ? '0' : String(value)),
  isEmpty: (value) => value === 0 || value === 0n,
  schema: () => ({ type: 'integer' }),
};

/** Go prints a float in plain digits between 1e-6 and 1e21, else with a two-digit exponent. */
export const float: JsonOutput<number> = {
  text(value) {
    const size = Math.abs(value);
    if (size !== 0 && (size < 1e-6 || size >= 1e21)) {
      return value
        .toExponential()
        .replace(/e([+-])(\d)$/, (_, sign: string, digit: string) =>
          sign === '-' ? `e-0${digit}` : `e+0${digit}`,
        );
    }
    return String(value);
  },
  isEmpty: (value) => value === 0,
  schema: () => ({ type: 'number' }),
};

/** Digits that distinguish any two 32-bit floats. */
const FLOAT32_DIGITS = 9;

/** The shortest number with the same 32-bit value: 33.33, not 33.33000183105469. */
export const float32: JsonOutput<number> = {
  text(value) {
    for (let digits = 1; digits <= FLOAT32_DIGITS; digits++) {
      const short = Number(value.toPrecision(digits));
      if (Math.fround(short) === Math.fround(value)) return float.text(short);
    }
    return float.text(value);
  },
  isEmpty: float.isEmpty,
  schema: () => ({ type: 'number' }),
};

/** Bytes in base64; nil is `null`. */
const base64: JsonOutput<Uint8Array | null> = {
  text: (value) => (value === null ? 'null' : `"${asBuffer(value).toString('base64')}"`),
  isEmpty: (value) => value === null || value.length === 0,
};

/** The same memory, not a copy. */
function asBuffer(bytes: Uint8Array): Buffer {
  if (bytes instanceof Buffer) return bytes;
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Bytes in base64; nil and empty are `null`. */
export const base64OrNull: JsonOutput<Uint8Array | null> = {
  text: (value) => base64.text(value === null || value.length === 0 ? null : value),
  isEmpty: base64.isEmpty,
  schema: () => ({ type: ['string', 'null'], contentEncoding: 'base64' }),
};

/** Nanoseconds as text, `10s`. */
export const durationText: JsonOutput<number> = {
  text: (value) => `"${goDurationText(value)}"`,
  isEmpty: (value) => value === 0,
  schema: () => ({ type: 'string' }),
};

export const time: JsonOutput<GoTime> = {
  text: (value) => `"${goTimeToRfc3339(value)}"`,
  isEmpty: isZeroTime,
  schema: () => ({ type: 'string', format: 'date-time' }),
};

/** A list; `nil` is the JSON for a missing one. */
export function list<T>(
  item: JsonOutput<T>,
  nil: 'null' | '[]' = '[]',
): JsonOutput<readonly T[] | null> {
  return {
    text(value) {
      if (value === null) return nil;
      let text = '';
      for (const one of value) {
        text += (text === '' ? '[' : ',') + item.text(one);
        giveUpIfLong(text);
      }
      return text === '' ? '[]' : `${text}]`;
    },
    *parts(value) {
      if (value === null) yield nil;
      else yield* longItems(item, value);
    },
    isEmpty: (value) => value === null || value.length === 0,
    schema: listSchema(item, nil),
  };
}

/** A map, keys sorted by their bytes as in Go; `nil` is the JSON for a missing one. */
export function map<T>(
  item: JsonOutput<T>,
  nil: 'null' | '{}' = 'null',
): JsonOutput<Readonly<Record<string, T>> | null> {
  return {
    text(value) {
      if (value === null) return nil;
      const entries = Object.entries(value).sort(([a], [b]) => compareBytes(a, b));
      let text = '';
      for (const [key, one] of entries) {
        text += `${text === '' ? '{' : ','}${jsonString(key)}:${item.text(one)}`;
        giveUpIfLong(text);
      }
      return text === '' ? '{}' : `${text}}`;
    },
    parts: (value) => mapPieces(item, nil, value),
    isEmpty: (value) => value === null || Object.keys(value).length === 0,
    schema: mapSchema(item, nil),
  };
}

/** A list of any length: what `list` writes, item by item. */
export function sequence<T>(
  item: JsonOutput<T>,
  nil: 'null' | '[]' = '[]',
): JsonOutput<Sequence<T> | null> {
  return inPieces(
    listSchema(item, nil),
    (value) => value === null || isEmptySequence(value),
    function* pieces(value) {
      if (value === null) {
        yield nil;
        return;
      }
      if (item.pieces === undefined) yield* shortItems(item, value);
      else yield* longItems(item, value);
    },
  );
}

/** Short items are joined, because each step of a generator takes as long as writing some fields. */
function* shortItems<T>(item: JsonOutput<T>, items: Sequence<T>): Generator<string> {
  const textOf = keptTexts(item, items) ?? item.text;
  let text = '[';
  let before = '';
  for (const one of items) {
    const short = shortText(textOf, one);
    text += before + (short ?? '');
    before = ',';
    if (short === undefined) {
      yield text;
      yield* partsOf(item, one);
      text = '';
    }
    if (text.length < PIECE_CHARACTERS) continue;
    yield text;
    text = '';
  }
  yield `${text}]`;
}

/** For a list that is kept up to date: only its new items are written. */
function keptTexts<T>(item: JsonOutput<T>, items: Sequence<T>): ((one: T) => string) | undefined {
  return itemMemoOf(items)?.deriving({
    maker: item,
    key: '',
    derive: (one: T) => item.text(one),
    bytesOf: flatBytes,
  });
}

/** Counting also makes V8 join the pieces of the text, which take many times its size. */
function flatBytes(text: string): number {
  const bytes = Buffer.byteLength(text);
  return bytes === text.length ? bytes : 2 * text.length;
}

function* longItems<T>(item: JsonOutput<T>, items: Sequence<T>): Generator<string> {
  let before = '[';
  for (const one of items) {
    yield* behind(before, item, one);
    before = ',';
  }
  yield before === '[' ? '[]' : ']';
}

/** A map of any length: what `map` writes, entry by entry. */
export function longMap<T>(
  item: JsonOutput<T>,
  nil: 'null' | '{}' = 'null',
): JsonOutput<Readonly<Record<string, T>> | null> {
  return inPieces(mapSchema(item, nil), map(item).isEmpty, (value) => mapPieces(item, nil, value));
}

function* mapPieces<T>(
  item: JsonOutput<T>,
  nil: string,
  value: Readonly<Record<string, T>> | null,
): Generator<string> {
  if (value === null) yield nil;
  else yield* entryPieces(item, Object.keys(value), (key) => value[key] as T);
}

/** The same for a `Map`, which may have very many entries. */
export function textMap<T>(
  item: JsonOutput<T>,
  nil: 'null' | '{}' = 'null',
): JsonOutput<ReadonlyMap<string, T> | null> {
  return inPieces(
    mapSchema(item, nil),
    (value) => value === null || value.size === 0,
    function* pieces(value) {
      if (value === null) yield nil;
      else yield* entryPieces(item, [...value.keys()], (key) => value.get(key) as T);
    },
  );
}

function* entryPieces<T>(
  item: JsonOutput<T>,
  keys: readonly string[],
  of: (key: string) => T,
): Generator<string> {
  let before = '{';
  let text = '';
  for (const key of yield* asPieces(sortedByBytes(keys))) {
    text += `${before}${jsonString(key)}:`;
    before = ',';
    const short = shortTextOf(item, of(key));
    text += short ?? '';
    if (short !== undefined && text.length < PIECE_CHARACTERS) continue;
    yield text;
    if (short === undefined) yield* partsOf(item, of(key));
    text = '';
  }
  yield before === '{' ? '{}' : `${text}}`;
}

/** `before` and the text of a value, in as few pieces as possible. */
function* behind<T>(before: string, out: JsonOutput<T>, value: T): Generator<string> {
  const short = shortTextOf(out, value);
  if (short !== undefined) {
    yield before + short;
    return;
  }
  if (before !== '') yield before;
  yield* partsOf(out, value);
}

/** The text of a value; `undefined` if it is to be written with `partsOf`. */
export function shortTextOf<T>(out: JsonOutput<T>, value: T): string | undefined {
  return out.pieces === undefined ? shortText(out.text, value) : undefined;
}

/** The text of a value, in pieces as short as its description allows. */
export function* partsOf<T>(out: JsonOutput<T>, value: T): Generator<string> {
  yield* out.pieces?.(value) ?? out.parts?.(value) ?? [out.text(value)];
}

function inPieces<T>(
  schema: () => JsonSchema,
  isEmpty: (value: T) => boolean,
  pieces: (value: T) => Generator<string>,
): JsonOutput<T> {
  return { text: (value) => [...pieces(value)].join(''), isEmpty, pieces, schema };
}

/** A pointer; nil is `null`. */
export function nullable<T>(target: JsonOutput<T>): JsonOutput<T | null> {
  const isNil = (value: T | null): value is null => value === null;
  const schema = () => orNull(schemaOf(target));
  if (target.pieces === undefined) {
    return {
      text: (value) => (isNil(value) ? 'null' : target.text(value)),
      *parts(value) {
        yield* isNil(value) ? ['null'] : partsOf(target, value);
      },
      isEmpty: isNil,
      schema,
    };
  }
  return inPieces(schema, isNil, function* pieces(value) {
    if (isNil(value)) yield 'null';
    else yield* behind('', target, value);
  });
}

/** Converts a value with `shape` before it is written. */
export function via<T, Shown>(shape: (value: T) => Shown, out: JsonOutput<Shown>): JsonOutput<T> {
  return {
    text: (value) => out.text(shape(value)),
    parts: (value) => partsOf(out, shape(value)),
    isEmpty: (value) => out.isEmpty(shape(value)),
    schema: () => schemaOf(out),
  };
}

/** A value of unknown shape. */
export const any: JsonOutput<MsgpackAny | undefined> = {
  text: anyText,
  isEmpty: (value) => value === null || value === undefined,
};

function anyText(value: MsgpackAny | undefined): string {
  if (value === null || value === undefined) return 'null';
  if (typeof value === 'string') return jsonString(value);
  if (typeof value === 'number') return float.text(value);
  if (typeof value === 'boolean' || typeof value === 'bigint') return String(value);
  if (value instanceof Uint8Array) return base64.text(value);
  if (isList(value)) return `[${value.map(anyText).join(',')}]`;
  return map(any).text(value);
}

function isList(value: MsgpackAny): value is readonly MsgpackAny[] {
  return Array.isArray(value);
}

/** A field that is left out when empty. */
export interface OmittedField<T> {
  readonly omit: JsonOutput<T>;
  /** The key, if it is not the name of the field. */
  readonly key?: string | undefined;
}

export function omit<T>(out: JsonOutput<T>, key?: string): OmittedField<T> {
  return { omit: out, key };
}

export type ObjectField<T> = JsonOutput<T> | OmittedField<T>;

interface WrittenField<T> {
  readonly name: keyof T;
  /** Name and colon. */
  readonly head: string;
  readonly out: JsonOutput<unknown>;
  readonly omit: boolean;
}

/** An object: fields in the order of output. Fields of `T` that are not listed are left out. */
export function object<T>(
  fields: { readonly [K in keyof T]?: ObjectField<T[K]> },
  title?: string,
): JsonOutput<T> {
  const written = Object.entries(fields).map(([name, field]): WrittenField<T> => {
    const described = field as ObjectField<unknown>;
    return {
      name: name as keyof T,
      head: `${jsonString(('omit' in described && described.key) || name)}:`,
      out: 'omit' in described ? described.omit : described,
      omit: 'omit' in described,
    };
  });
  const never = (): boolean => false;
  const schema = (): JsonSchema => ({
    ...(title !== undefined && { title }),
    type: 'object',
    properties: Object.fromEntries(written.map((one) => [keyOf(one), schemaOf(one.out)])),
    required: written.filter(({ omit }) => !omit).map(keyOf),
  });
  if (written.some(({ out }) => out.pieces !== undefined)) {
    return inPieces(schema, never, (value) => objectPieces(written, value));
  }
  let write: ((value: T) => string) | undefined;
  return {
    text(value) {
      write ??= compiled(written);
      return write(value);
    },
    parts: (value) => objectPieces(written, value),
    isEmpty: never,
    schema,
  };
}

function keyOf({ head }: { readonly head: string }): string {
  return JSON.parse(head.slice(0, -1));
}

/**
 * Generates a function that writes an object with these fields. V8 reads a property much faster in
 * code that sees only one record than in a loop that is shared by all of them.
 */
function compiled<T>(fields: readonly WrittenField<T>[]): (value: T) => string {
  const steps = fields.map(({ name, head, omit }, at) => {
    const [first, later] = [JSON.stringify(`{${head}`), JSON.stringify(`,${head}`)];
    const add = `text += (text === '' ? ${first} : ${later}) + text${at}(member);`;
    const step = omit ? `if (!isEmpty${at}(member)) ${add}` : add;
    return `member = value[${JSON.stringify(name)}]; ${step}`;
  });
  const make = new Function(
    ...fields.flatMap((_, at) => [`text${at}`, `isEmpty${at}`]),
    `return (value) => {
      let text = '', member;
      ${steps.join('\n')}
      return text === '' ? '{}' : text + '}';
    };`,
  );
  return make(...fields.flatMap(({ out }) => [out.text, out.isEmpty]));
}

function* objectPieces<T>(fields: readonly WrittenField<T>[], value: T): Generator<string> {
  let before = '{';
  let text = '';
  for (const { name, head, out, omit } of fields) {
    const member = value[name];
    if (omit && out.isEmpty(member)) continue;
    text += before + head;
    before = ',';
    const short = shortTextOf(out, member);
    if (short !== undefined) {
      text += short;
      continue;
    }
    yield text;
    yield* partsOf(out, member);
    text = '';
  }
  yield before === '{' ? '{}' : `${text}}`;
}

function* asPieces<T>(steps: Steps<T>): Generator<string, T> {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    yield '';
  }
}
