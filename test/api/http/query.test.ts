// Escapes in the query of a URL.

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { percentBytes, percentDecode } from '../../../src/api/http/query.ts';

it('decodes escapes to the text of their bytes, and refuses the same malformed ones', async () => {
  const piece = fc.constantFrom(
    '%',
    '%2',
    '%25',
    '%7f',
    '%00',
    '%80',
    '%C3',
    '%a9',
    '%g0',
    'é',
    '1',
  );
  const property = fc.property(fc.array(piece, { maxLength: 6 }), (pieces) => {
    const text = pieces.join('');
    expect(percentDecode(text)).toBe(percentBytes(text)?.toString('utf8') ?? null);
  });
  await fc.assert(property, { seed: 1, numRuns: 1_000 });
});
