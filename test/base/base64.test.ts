/** Goal: base64 is accepted and refused as by Go's standard decoder. */

import fc from 'fast-check';
import { expect, it } from 'vitest';
import { decodeGoBase64 } from '../../src/base/go/base64.ts';

it('skips line breaks at any place', () => {
  const breaks = fc.array(fc.tuple(fc.nat(), fc.constantFrom('\n', '\r\n')), { maxLength: 5 });
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), breaks, (value, places) => {
      const bytes = Buffer.from(value);
      const chars = [...bytes.toString('base64')];
      for (const [at, text] of places) chars.splice(at % (chars.length + 1), 0, text);
      expect(decodeGoBase64(chars.join(''))).toEqual({ ok: true, bytes });
    }),
    { seed: 1 },
  );
});

// The offsets are those of Go's `base64.StdEncoding`.
it.each([
  ['QUJDQQ', 4],
  ['Q\nQUJD', 5],
  ['QUJD-A==', 4],
  ['QUJD ', 4],
  ['QUJŁ', 3],
  ['QQ==QUJD', 4],
  ['QQ=', 3],
  ['QQ=\nA', 3],
  ['Q\r\n===', 3],
  ['QUI=\n=', 5],
])('refuses %j at byte %i', (text, at) => {
  const error = `illegal base64 data at input byte ${at}`;
  expect(decodeGoBase64(text)).toEqual({ ok: false, error });
});
