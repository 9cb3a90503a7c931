/** Goal: base64 is accepted and refused as by Go's standard decoder. */

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { decodeGoBase64 } from '../../src/base/go/base64.ts';

it('skips line breaks at any place', async () => {
  const breaks = fc.array(fc.tuple(fc.nat(), fc.constantFrom('\n', '\r\n')), { maxLength: 5 });
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), breaks, (value, places) => {
      const bytes = Buffer.from(value);
      const chars = [...bytes.toString('base64')];
      for (const [at, text] of places) chars.splice(at % (chars.length + 1), 0, text);
      expect(decodeGoBase64(chars.join(''))).toEqual({ ok: true, bytes });
    }),
    { seed: 1 },
  );
});

it.each([
  'QUJDQQ',
  'Q\nQUJD',
  'QUJD-A==',
  'QUJD ',
  'QUJŁ',
  'QQ==QUJD',
  'QQ=',
  'QQ=\nA',
  'Q\r\n===',
  'QUI=\n=',
])('refuses %j', (text) => {
  const error = 'illegal base64 data';
  expect(decodeGoBase64(text)).toEqual({ ok: false, error });
});
