/** The JSON of records, derived from their descriptions in `src/model`. */

import type { Codec, ScalarKind } from '../../wire/msgpack/codec.ts';
import {
  type FieldNotes,
  type JsonForm,
  type RecordCodec,
  type RecordField,
  recordOf,
  shapeOf,
} from '../record.ts';
import type { JsonOutput, ObjectField } from './output.ts';
import * as output from './output.ts';

/** Returns functions that write a record. Call it once for each record, not for each value. */
export function jsonOf<T>(codec: Codec<T>, form: JsonForm = 'catalog'): JsonOutput<T> {
  return outputOf(codec, form, {}) as JsonOutput<T>;
}

type FieldsOf<T> = { readonly [Name in keyof T]: ObjectField<T[Name]> };

/** The fields in order of output, for objects in which some fields differ from the record. */
export function jsonFields<T>(codec: RecordCodec<T>, form: JsonForm = 'catalog'): FieldsOf<T> {
  const shown = inJsonOrder(recordOf(codec).fields.filter(({ notes }) => notes.internal !== true));
  const entries = shown.map(({ name, codec, notes }) => {
    const out = outputOf(codec, form, notes);
    return [name, isOmitted(notes, form) ? output.omit(out, notes.jsonKey) : out];
  });
  return Object.fromEntries(entries) as FieldsOf<T>;
}

function inJsonOrder(fields: readonly RecordField[]): readonly RecordField[] {
  const ordered = fields.filter(({ notes }) => notes.jsonBefore === undefined);
  for (const field of fields) {
    const { jsonBefore } = field.notes;
    if (jsonBefore === undefined) continue;
    ordered.splice(
      ordered.findIndex(({ name }) => name === jsonBefore),
      0,
      field,
    );
  }
  return ordered;
}

function isOmitted({ omitEmpty, since }: FieldNotes, form: JsonForm): boolean {
  if (since !== undefined || omitEmpty === true) return true;
  return omitEmpty === (form === 'agent' ? 'agent' : 'catalog');
}

function outputOf(codec: Codec<unknown>, form: JsonForm, notes: FieldNotes): JsonOutput<unknown> {
  const shape = shapeOf(codec);
  const { neverNull } = notes;
  const empty = neverNull === 'always' || (neverNull === true && form !== 'stored');
  switch (shape.kind) {
    case 'record':
      return recordOutput(codec as RecordCodec<Readonly<Record<string, unknown>>>, form);
    case 'list':
      return output.list(outputOf(shape.of, form, {}), empty ? '[]' : 'null');
    case 'sequence':
      return output.sequence(outputOf(shape.of, form, {}), empty ? '[]' : 'null');
    case 'map':
      return output.map(outputOf(shape.of, form, {}), empty ? '{}' : 'null');
    case 'pointer': {
      const target = outputOf(shape.of, form, {});
      return notes.usual === undefined
        ? output.nullable(target)
        : output.via((value) => value ?? notes.usual, target);
    }
    default:
      return SCALARS[shape.kind];
  }
}

/** A record such as a service is part of dozens of others. They share its code, compiled once. */
const RECORDS: Readonly<Record<JsonForm, WeakMap<object, JsonOutput<unknown>>>> = {
  catalog: new WeakMap(),
  stored: new WeakMap(),
  agent: new WeakMap(),
};

const TITLE_ENDS = { catalog: '', stored: 'Stored', agent: 'OfAgent' } as const;

function recordOutput(
  codec: RecordCodec<Readonly<Record<string, unknown>>>,
  form: JsonForm,
): JsonOutput<unknown> {
  const made =
    RECORDS[form].get(codec) ??
    output.object(jsonFields(codec, form), codec.record.name + TITLE_ENDS[form]);
  RECORDS[form].set(codec, made);
  return made;
}

const SCALARS: Readonly<Record<ScalarKind, JsonOutput<unknown>>> = {
  text: output.str,
  bool: output.bool,
  int: output.int,
  uint: output.int,
  'big uint': output.int,
  index: output.int,
  float: output.float,
  float32: output.float32,
  duration: output.int,
  'duration text': output.durationText,
  time: output.time,
  // Go decodes empty bytes as nil, which is `null` in JSON.
  bytes: output.base64OrNull,
  any: output.any,
};
