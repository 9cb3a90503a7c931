/**
 * The protobuf messages of records, derived from their descriptions in `src/model`. The numbers are
 * those that Consul has used since 1.9. Empty messages are written where Consul writes them.
 */

import { NS_PER_SECOND } from '../../base/time.ts';
import { type RecordCodec, recordOf, shapeOf } from '../../model/record.ts';
import type { Codec, ScalarKind } from '../../wire/msgpack/codec.ts';
import type { MsgpackAny } from '../../wire/msgpack/reader.ts';
import {
  describe,
  type Fields,
  flag,
  inner,
  integer,
  type Kind,
  mapOf,
  pointed,
  repeated,
  text,
  texts,
} from '../../wire/protobuf-writer.ts';

/** A record of any type; its description gives the types of its fields. */
type AnyRecord = Readonly<Record<string, never>>;

/** Returns a function that writes a record. Call it once for each record, not for each value. */
export function messageOf<T>(codec: RecordCodec<T>): Fields<T> {
  return messageOfAny(codec) as Fields<unknown>;
}

function messageOfAny(codec: Codec<unknown>): Fields<never> {
  const { fields, protobuf = {} } = recordOf(codec);
  const { indexes, blank = [] } = protobuf;
  return describe<AnyRecord>((at) => {
    const written = new Map(blank.map((number) => [number, at.blank(number)]));
    if (indexes !== undefined) written.set(indexes, at.own(indexes, raftIndexes));
    for (const { name, codec, notes } of fields) {
      const number = notes.protobuf;
      if (number !== undefined) written.set(number, at.field(number, name, kindOf(codec)));
    }
    return [...written].sort(([a], [b]) => a - b).map(([, write]) => write);
  });
}

const raftIndexes = describe<AnyRecord>((at) => [
  at.field(1, 'CreateIndex', integer),
  at.field(2, 'ModifyIndex', integer),
]);

function kindOf(codec: Codec<unknown>): Kind<never> {
  const shape = shapeOf(codec);
  switch (shape.kind) {
    case 'record':
      return inner(messageOfAny(codec));
    case 'pointer':
      return pointed(messageOfAny(shape.of));
    case 'list':
    case 'sequence':
      return shape.of.shape?.kind === 'text' ? texts : repeated(messageOfAny(shape.of));
    case 'map':
      return mapKind(shape.of);
    default: {
      const kind = SCALARS[shape.kind];
      if (kind === undefined) throw new Error(`${shape.kind} has no form in protobuf`);
      return kind;
    }
  }
}

function mapKind(value: Codec<unknown>): Kind<never> {
  if (value.shape?.kind === 'any') return settings;
  // Protobuf has no map of lists: each list is a message of its own.
  return mapOf(value.shape?.kind === 'list' ? listMessage(kindOf(value)) : kindOf(value));
}

function listMessage(list: Kind<never>): Kind<never> {
  return (writer, number, value) => writer.message(number, () => list(writer, 1, value));
}

/** Nanoseconds as `google.protobuf.Duration`. */
const duration: Kind<number> = (writer, number, value) =>
  writer.message(number, () => {
    integer(writer, 1, Math.trunc(value / NS_PER_SECOND));
    integer(writer, 2, value % NS_PER_SECOND);
  });

const SCALARS: Readonly<Partial<Record<ScalarKind, Kind<never>>>> = {
  text,
  bool: flag,
  int: integer,
  uint: integer,
  duration,
  'duration text': duration,
};

/** Free-form settings as `google.protobuf.Struct`, whose numbers are all doubles. */
const settings: Kind<Readonly<Record<string, MsgpackAny>> | null> = (writer, number, value) => {
  if (value !== null) writer.message(number, () => mapOf(anything)(writer, 1, value));
};

const anything: Kind<MsgpackAny> = (writer, number, value) =>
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
