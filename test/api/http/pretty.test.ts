// `?pretty` never makes a whole copy of long cached JSON.

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { jsonAnswer } from '../../../src/api/http/message.ts';
import { indentAnswer } from '../../../src/api/http/pretty.ts';

it('indents long JSON in slices, whatever its texts contain', async () => {
  const text = fc.array(fc.constantFrom(...'",\\{}[]:ä😀')).map((signs) => signs.join(''));
  const property = fc.property(text, text, async (key, value) => {
    const rows = Array.from({ length: 3_000 }, (_, at) => ({ [key]: [value, at, {}] }));
    const answer = await indentAnswer(jsonAnswer(Buffer.from(JSON.stringify(rows))), undefined);
    const chunks: Uint8Array[] = [];
    for await (const chunk of answer.chunks ?? []) chunks.push(chunk);
    expect(chunks.length).toBeGreaterThan(4);
    expect(Buffer.concat(chunks).toString()).toBe(`${JSON.stringify(rows, null, 4)}\n`);
  });
  await fc.assert(property, { seed: 1, numRuns: 10 });
});
