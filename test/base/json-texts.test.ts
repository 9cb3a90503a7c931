/** Long texts are scanned in another way than short ones. Both agree with `JSON.parse`. */

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { JsonDecodeError, parseJson } from '../../src/base/json/parse.ts';

const piece = fc.constantFrom(
  'a',
  'x'.repeat(11),
  ' ',
  ']',
  'é',
  '\uffff',
  '\\n',
  '\\"',
  '\\',
  '\n',
);

it('reads a text of any length, or refuses it', async () => {
  await fc.assert(
    fc.property(fc.array(piece, { maxLength: 12 }), fc.constantFrom('"]', ''), (pieces, end) => {
      const json = `["${pieces.join('')}${end}`;
      let expected: unknown;
      try {
        expected = JSON.parse(json);
      } catch {
        // What follows the first value is ignored, and a quote in the text may have ended it.
        if (!json.includes('\\\\"')) expect(() => parseJson(json)).toThrow(JsonDecodeError);
        return;
      }
      expect(parseJson(json)).toEqual(expected);
    }),
    { numRuns: 500 },
  );
});
