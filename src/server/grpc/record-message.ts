/**
 * The protobuf messages of records, derived from their descriptions in `src/model`. The numbers are
 * those that Consul has used since 1.9. Empty messages are written where Consul writes them.
 */

import { NS_PER_SECOND } from '../../base/time.ts';
import { type RecordCodec, recordOf, shapeOf } from '../../model/record.ts';
import type { Codec, ScalarKind } from '../../wire/msgpack/codec.ts';
import type { MsgpackAny } from '../../wire/msgpack/reader.ts';
import { flag, int32, text, texts, type WriteField } from '../../wire/protobuf-message.ts';
import type { Fields } from '../../wire/protobuf-writer.ts';

/** A record of any type; its description gives the types of its fields. */
type AnyRecord = Readonly<Record<string, never>>;

/** Returns a function that writes a record. Call it once for each record, not for each value. */
export function messageOf<T>(codec: RecordCodec<T>): Fields<T> {
  return messageOfAny(codec) as Fields<unknown>;
}

function messageOfAny(codec: Codec<unknown>): Fields<never> {
  const { fields, protobuf = {} } = recordOf(codec);
  const { indexes, blank = [] } = protobuf;
  const written = new Map<number, WriteField<AnyRecord>>(blank.map((at) => [at, inner(() => {})]));
  if (indexes !== undefined) written.set(indexes, raftIndexes);
  for (const { name, codec, notes } of fields) {
    if (notes.protobuf === undefined) continue;
    const write = kindOf(codec);
    const whenNull = written.get(notes.protobuf);
    written.set(notes.protobuf, (writer, number, value) =>
      whenNull !== undefined && value[name] === null
        ? whenNull(writer, number, value)
        : write(writer, number, value[name] as never),
    );
  }
  const ordered = [...written].sort(([a], [b]) => a - b);
  return (writer, value) => {
    for (const [number, write] of ordered) write(writer, number, value);
  };
}

const raftIndexes = inner<Readonly<Record<string, number>>>((writer, record) => {
  int32.write(writer, 1, record.CreateIndex ?? 0);
  int32.write(writer, 2, record.ModifyIndex ?? 0);
});

/** A nested message, written even when all its fields are absent. */
function inner<T>(fields: Fields<T>): WriteField<T> {
  return (writer, number, value) => writer.message(number, () => fields(writer, value));
}

function unlessNull<T>(write: WriteField<T>): WriteField<T | null> {
  return (writer, number, value) => {
    if (value !== null) write(writer, number, value);
  };
}

function repeated<T>(write: WriteField<T>): WriteField<readonly T[]> {
  return (writer, number, values) => {
    for (const value of values) write(writer, number, value);
  };
}

/** A map with text keys: each entry is a message with the key as field 1, the value as field 2. */
function mapOf<T>(kind: WriteField<T>): WriteField<Readonly<Record<string, T>> | null> {
  return (writer, number, map) => {
    for (const [key, value] of Object.entries(map ?? {})) {
      writer.message(number, () => {
        writer.text(1, key);
        kind(writer, 2, value);
      });
    }
  };
}

function kindOf(codec: Codec<unknown>): WriteField<never> {
  const shape = shapeOf(codec);
  switch (shape.kind) {
    case 'record':
      return inner(messageOfAny(codec));
    case 'pointer':
      return unlessNull(inner(messageOfAny(shape.of)));
    case 'list':
    case 'sequence':
      return unlessNull<never>(
        shape.of.shape?.kind === 'text' ? texts.write : repeated(inner(messageOfAny(shape.of))),
      );
    case 'map':
      return mapKind(shape.of);
    default: {
      const kind = SCALARS[shape.kind];
      if (kind === undefined) throw new Error(`${shape.kind} has no form in protobuf`);
      return kind;
    }
  }
}

function mapKind(value: Codec<unknown>): WriteField<never> {
  if (value.shape?.kind === 'any') return settings;
  // Protobuf has no map of lists: each list is a message of its own.
  return mapOf(value.shape?.kind === 'list' ? listMessage(kindOf(value)) : kindOf(value));
}

function listMessage(list: WriteField<never>): WriteField<never> {
  return (writer, number, value) => writer.message(number, () => list(writer, 1, value));
}

/** Nanoseconds as `google.protobuf.Duration`. */
const duration: WriteField<number> = (writer, number, value) =>
  writer.message(number, () => {
    int32.write(writer, 1, Math.trunc(value / NS_PER_SECOND));
    int32.write(writer, 2, value % NS_PER_SECOND);
  });

const SCALARS: Readonly<Partial<Record<ScalarKind, WriteField<never>>>> = {
  text: text.write,
  bool: flag.write,
  int: int32.write,
  uint: int32.write,
  duration,
  'duration text': duration,
};

/** Free-form settings as `google.protobuf.Struct`, whose numbers are all doubles. */
export const settings: WriteField<Readonly<Record<string, MsgpackAny>> | null> = (
  writer,
  number,
  value,
) => {
  if (value !== null) writer.message(number, () => mapOf(anything)(writer, 1, value));
};

const anything: WriteField<MsgpackAny> = (writer, number, value) =>
  writer.message(number, () => {
    if (value === null) writer.integer(1, 0);
    else if (typeof value === 'number' || typeof value === 'bigint') {
      writer.double(2, Number(value));
    } else if (typeof value === 'string') writer.text(3, value);
    else if (typeof value === 'boolean') writer.integer(4, Number(value));
    else if (value instanceof Uint8Array) writer.text(3, Buffer.from(value).toString());
    else if (isList(value)) {
      writer.message(6, () => {
        for (const one of value) anything(writer, 1, one);
      });
    } else settings(writer, 5, value);
  });

function isList(value: object): value is readonly MsgpackAny[] {
  return Array.isArray(value);
}
