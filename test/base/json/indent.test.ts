/** Compact JSON is indented as Go does it, down to a depth. */

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { Indenter, indentedLength } from '../../../src/base/json/indent.ts';

it('indents as JSON.stringify does, within the length that it has announced', async () => {
  await fc.assert(
    fc.property(fc.jsonValue({ maxDepth: 6 }), (value) => {
      const compact = JSON.stringify(value);
      const indented = new Indenter().indent(compact);
      expect(indented).toBe(JSON.stringify(value, null, 4));
      expect(indented.length).toBeLessThanOrEqual(indentedLength(compact));
    }),
  );
});

it('leaves what is deeper than 16 levels on one line', () => {
  const deep = `${'['.repeat(400)}{"a":1,"b":2}${']'.repeat(400)}`;
  const lines = new Indenter().indent(deep).split('\n');
  expect(lines).toHaveLength(33);
  expect(lines[16]).toBe(`${' '.repeat(64)}${deep.slice(16, -16)}`);
});
