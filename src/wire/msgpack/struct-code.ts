/**
 * Generates the functions of a struct that is used often. V8 reads and writes a property several
 * times faster in code that sees one struct than in a loop that all structs share. The code consists
 * only of the names in the struct's description, never of input.
 */

import type { MsgpackReader } from './reader.ts';
import type { StructField } from './struct-steps.ts';
import { headerWithUnknown, UNKNOWN } from './unknown-fields.ts';
import type { MsgpackWriter } from './writer.ts';

export type Fields = Record<string, unknown>;

/** Uses of a struct before its code is generated. Most are used a few times during the start. */
export const USES_BEFORE_CODE = 32;

export type FieldsEncoder = (writer: MsgpackWriter, record: Readonly<Fields>) => void;

/** Reads a map with `count` entries, whose header has been read. */
export type FieldsDecoder = (reader: MsgpackReader, count: number) => Fields;

/** `sorted`: the fields in the order of the wire. */
export function generatedEncoder(sorted: readonly StructField[]): FieldsEncoder {
  const reads = sorted.map(({ name, omitEmpty }, at) => {
    const read = `const value${at} = record[${JSON.stringify(name)}];`;
    if (!omitEmpty) return read;
    return `${read} const omit${at} = isEmpty${at}(value${at}); if (omit${at}) count -= 1;`;
  });
  const writes = sorted.map(({ omitEmpty }, at) => {
    const write = `{ writer.bytes(header${at}); encode${at}(writer, value${at}); }`;
    return omitEmpty ? `if (!omit${at}) ${write}` : write;
  });
  const make = new Function(
    'headerWithUnknown',
    'sorted',
    ...sorted.flatMap((_, at) => [`header${at}`, `encode${at}`, `isEmpty${at}`]),
    `return (writer, record) => {
      let count = ${sorted.length};
      ${reads.join('\n')}
      const unknown = record.${UNKNOWN};
      if (unknown === undefined) writer.mapHeader(count);
      else headerWithUnknown(writer, count, unknown, sorted);
      ${writes.join('\n')}
    };`,
  );
  return make(
    headerWithUnknown,
    sorted,
    ...sorted.flatMap(({ header, encode, isEmpty }) => [header, encode, isEmpty]),
  );
}

/**
 * Senders sort their keys, so the generated code reads the fields in that order. From the first key
 * that is unknown or out of order, it leaves the remaining entries to `readRest`.
 */
export function generatedDecoder(
  sorted: readonly StructField[],
  zero: Readonly<Fields>,
  readRest: (reader: MsgpackReader, count: number, into: Fields) => Fields,
): FieldsDecoder {
  const reads = sorted.map(
    (_, at) => `let value${at} = zero${at};
      if (left > 0 && reader.tryBytes(header${at})) { value${at} = decode${at}(reader); left -= 1; }`,
  );
  const members = Object.keys(zero).map(
    (name) => `${JSON.stringify(name)}: value${sorted.findIndex((field) => field.name === name)}`,
  );
  const make = new Function(
    'readRest',
    ...sorted.flatMap((_, at) => [`header${at}`, `decode${at}`, `zero${at}`]),
    `return (reader, left) => {
      ${reads.join('\n')}
      const record = { ${members.join(', ')} };
      return left === 0 ? record : readRest(reader, left, record);
    };`,
  );
  return make(
    readRest,
    ...sorted.flatMap(({ name, header, decode }) => [header, decode, zero[name]]),
  );
}
