/** Goal: the checks of one write share one decoded entry, and never get that of another. */

import { expect, it } from 'vitest';
import { decodedEntryBody, hasUnknownField } from '../../src/model/config-entry/decoded.ts';
import { ServiceIntentions } from '../../src/model/intention/intention.ts';
import { MalformedError } from '../../src/wire/msgpack/reader.ts';
import { encode, str, struct } from '../../src/wire/msgpack/schema.ts';

const bodyOf = (Name: string) => encode(ServiceIntentions, ServiceIntentions.of({ Name }));

it('decodes a body once while no other is read', () => {
  const body = bodyOf('web');
  expect(decodedEntryBody(ServiceIntentions, body)).toBe(decodedEntryBody(ServiceIntentions, body));
});

it('does not decode a copy of that body again', () => {
  const body = bodyOf('web');
  const first = decodedEntryBody(ServiceIntentions, body);
  expect(decodedEntryBody(ServiceIntentions, Uint8Array.from(body))).toBe(first);
});

it('finds an unknown field, and keeps it out of the shared entry', () => {
  const [Known, Later] = [struct({ Name: str }), struct({ Name: str, Zone: str })];
  expect(hasUnknownField(Known, encode(Later, { Name: 'web', Zone: '' }))).toBe(false);
  const body = encode(Later, { Name: 'web', Zone: 'east' });
  expect(hasUnknownField(Known, body)).toBe(true);
  expect(decodedEntryBody(Known, body)).toEqual({ Name: 'web' });
});

it('remembers the last body only', () => {
  const [web, db] = [bodyOf('web'), bodyOf('db')];
  const first = decodedEntryBody(ServiceIntentions, web);
  expect(decodedEntryBody(ServiceIntentions, db).Name).toBe('db');
  const again = decodedEntryBody(ServiceIntentions, web);
  expect(again).toEqual(first);
  expect(again).not.toBe(first);
});

it('decodes the same body anew for another record', () => {
  const body = bodyOf('web');
  decodedEntryBody(ServiceIntentions, body);
  expect(decodedEntryBody(struct({ Name: str }), body)).toEqual({ Name: 'web' });
});

it('throws for a malformed body each time', () => {
  const body = encode(str, 'no entry');
  expect(() => decodedEntryBody(ServiceIntentions, body)).toThrow(MalformedError);
  expect(() => decodedEntryBody(ServiceIntentions, body)).toThrow(MalformedError);
});
