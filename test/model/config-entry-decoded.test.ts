/** Goal: the checks of one write share one decoded entry, and never get that of another. */

import { expect, it } from 'vitest';
import { decodedBody } from '../../src/model/config-entry/decoded.ts';
import { ServiceIntentions } from '../../src/model/intention/intention.ts';
import { MalformedError } from '../../src/wire/msgpack/reader.ts';
import { encode, str, struct } from '../../src/wire/msgpack/schema.ts';

const bodyOf = (Name: string) => encode(ServiceIntentions, ServiceIntentions.of({ Name }));

it('decodes a body once while no other is read', () => {
  const body = bodyOf('web');
  expect(decodedBody(ServiceIntentions, body)).toBe(decodedBody(ServiceIntentions, body));
});

it('remembers the last body only', () => {
  const [web, db] = [bodyOf('web'), bodyOf('db')];
  const first = decodedBody(ServiceIntentions, web);
  expect(decodedBody(ServiceIntentions, db).Name).toBe('db');
  const again = decodedBody(ServiceIntentions, web);
  expect(again).toEqual(first);
  expect(again).not.toBe(first);
});

it('decodes the same body anew for another record', () => {
  const body = bodyOf('web');
  decodedBody(ServiceIntentions, body);
  expect(decodedBody(struct({ Name: str }), body)).toEqual({ Name: 'web' });
});

it('throws for a malformed body each time', () => {
  const body = encode(str, 'no entry');
  expect(() => decodedBody(ServiceIntentions, body)).toThrow(MalformedError);
  expect(() => decodedBody(ServiceIntentions, body)).toThrow(MalformedError);
});
