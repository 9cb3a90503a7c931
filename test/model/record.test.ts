/** A made-up record: all its forms follow from one description. */

import { expect, it } from 'vitest';
import { completed } from '../../src/migrations/agent/completed.ts';
import { RaftIndex } from '../../src/model/blocks.ts';
import { filterFields } from '../../src/model/filter/fields.ts';
import { compileFilter } from '../../src/model/filter/filter.ts';
import { decodeJson } from '../../src/model/json/input.ts';
import { inputOf } from '../../src/model/json/record-input.ts';
import { jsonOf } from '../../src/model/json/record-output.ts';
import { field, optional, record } from '../../src/model/record.ts';
import { messageOf } from '../../src/server/grpc/record-message.ts';
import {
  any,
  bool,
  decode,
  duration,
  durationText,
  encode,
  i64,
  map,
  pointer,
  slice,
  str,
  type TypeOf,
} from '../../src/wire/msgpack/schema.ts';
import { encodeProtobuf } from '../../src/wire/protobuf-writer.ts';

const Lamp = record('Lamp', { Watts: i64, Dimmed: optional(bool) });

const Room = record(
  'Room',
  {
    Name: field(str, { protobuf: 2 }),
    Lamps: field(slice(Lamp), { neverNull: true }),
    Labels: field(map(str), { neverNull: 'always', protobuf: 1 }),
    Ceiling: field(pointer(Lamp), { usual: { Watts: 60, Dimmed: false } }),
    Colour: field(str, { omitEmpty: 'agent' }),
    Secret: field(str, { internal: true }),
    AiredFor: field(durationText, { jsonBefore: 'Name', filter: false }),
    LitFor: duration,
    Carpet: field(str, { since: '1.10' }),
    ...RaftIndex.fields,
  },
  { protobuf: { indexes: 3 } },
);
type Room = TypeOf<typeof Room>;

const hall = Room.of({ Name: 'hall', AiredFor: 90e9, LitFor: 5, Secret: 'key', ModifyIndex: 7 });

it('writes JSON with the exceptions of each field and form', () => {
  expect(jsonOf(Room).text(hall)).toBe(
    '{"AiredFor":"1m30s","Name":"hall","Lamps":[],"Labels":{},"Ceiling":{"Watts":60},' +
      '"Colour":"","LitFor":5,"CreateIndex":0,"ModifyIndex":7}',
  );
  expect(JSON.parse(jsonOf(Room, 'stored').text(hall))).toMatchObject({ Lamps: null, Labels: {} });
  expect(jsonOf(Room, 'agent').text(hall)).not.toContain('Colour');
  expect(jsonOf(Room).text({ ...hall, Carpet: 'red' })).toContain('"Carpet":"red"');
});

it('reads JSON, without the fields that clients do not have', () => {
  const input = inputOf(Room);
  const body =
    '{"name":"hall","aired_for":"1m30s","LitFor":5,"Lamps":[{"Watts":3}],"Carpet":"red"}';
  const read: Room = { ...hall, Carpet: 'red', Secret: '', ModifyIndex: 0 };
  expect(decodeJson(input, body)).toEqual({ ...read, Lamps: [{ Watts: 3, Dimmed: false }] });
  expect(() => decodeJson(input, '{"Secret":"key"}')).toThrow('unknown field "Secret"');
  expect(() => decodeJson(input, '{"Lamps":[{"Watts":"3"}]}')).toThrow(
    'json: cannot unmarshal string into Go struct field Room.Lamps.Watts of type int',
  );
});

it('encodes fields of later versions only when they are set', () => {
  const names = (room: Room) => Object.keys(decode(map(any), encode(Room, room)) ?? {});
  expect(names(hall)).not.toContain('Carpet');
  expect(names({ ...hall, Carpet: 'red' })).toContain('Carpet');
  expect(decode(Room, encode(Room, { ...hall, Carpet: 'red' }))).toEqual({
    ...hall,
    Carpet: 'red',
  });
});

it('filters by the fields that clients see, except for indexes', () => {
  const fields = filterFields(Room);
  expect(compileFilter<Room>('Name == hall and Ceiling.Watts != 60', fields)(hall)).toBe(true);
  for (const name of ['Secret', 'AiredFor', 'ModifyIndex']) {
    expect(() => compileFilter(`${name} == 1`, fields)).toThrow(`Selector "${name}" is not valid`);
  }
});

it('writes the fields that have a number as protobuf, in order of their numbers', () => {
  const message = encodeProtobuf(messageOf(Room), { ...hall, Labels: { a: 'b' } });
  expect(message.toString('latin1')).toBe('\n\x06\n\x01a\x12\x01b\x12\x04hall\x1a\x02\x10\x07');
});

it('completes a value that an older version has written', () => {
  const { Carpet: _carpet, ...older } = { ...hall, Lamps: [{ Watts: 3 }] };
  expect(completed(Room, older)).toEqual({ ...hall, Lamps: [{ Watts: 3, Dimmed: false }] });
});
