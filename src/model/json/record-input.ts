/** Reads records from JSON, as their descriptions in `src/model` say. */

import type { Codec, ScalarKind } from '../../wire/msgpack/codec.ts';
import { type RecordCodec, recordOf, shapeOf } from '../record.ts';
import type { JsonInput } from './input.ts';
import * as input from './input.ts';

type FieldsOf<T> = { readonly [Name in keyof T]: JsonInput<T[Name]> };

/** A record such as a service is part of dozens of others, which share its reader. */
const RECORDS = new WeakMap<object, JsonInput<object>>();

/** Reads a whole record. Its `internal` fields, which JSON does not have, get their zero value. */
export function inputOf<T extends object>(codec: RecordCodec<T>): JsonInput<T> {
  const made = RECORDS.get(codec) ?? recordInput(codec);
  RECORDS.set(codec, made);
  return made as JsonInput<T>;
}

function recordInput<T extends object>(codec: RecordCodec<T>): JsonInput<T> {
  const { name, fields, unknownKeys = 'refuse' } = recordOf(codec);
  const read = input.object(inputFields(codec), { name, unknown: unknownKeys }) as JsonInput<T>;
  const isWhole = fields.every(({ notes }) => notes.internal !== true);
  return isWhole ? read : input.into(read, (value) => codec.of(value));
}

/** The fields that clients can set, for objects in which some fields differ from the record. */
export function inputFields<T>(codec: RecordCodec<T>): FieldsOf<T> {
  const settable = recordOf(codec).fields.filter(({ notes }) => notes.internal !== true);
  const entries = settable.map(({ name, codec }) => [name, inputOfAny(codec)]);
  return Object.fromEntries(entries) as FieldsOf<T>;
}

function inputOfAny(codec: Codec<unknown>): JsonInput<unknown> {
  const shape = shapeOf(codec);
  switch (shape.kind) {
    case 'record':
      return inputOf(codec as RecordCodec<object>);
    case 'list':
    case 'sequence':
      return input.list(inputOfAny(shape.of));
    case 'map':
      return input.map(inputOfAny(shape.of));
    case 'pointer':
      return input.pointer(inputOfAny(shape.of));
    default:
      return SCALARS[shape.kind];
  }
}

const SCALARS: Readonly<Record<ScalarKind, JsonInput<unknown>>> = {
  text: input.str,
  bool: input.bool,
  int: input.int,
  uint: input.uint,
  'big uint': input.bigUint,
  index: input.uint,
  float: input.float,
  float32: input.float,
  duration: input.duration,
  'duration text': input.duration,
  time: input.time,
  bytes: input.base64,
  any: input.any,
};
