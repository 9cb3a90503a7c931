import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { base64Of, bytesOf, sizeOf, textOf } from '../../../src/api/page/app/editor/bytes.ts';
import { differenceOf, merged } from '../../../src/base/text/difference.ts';

const RUNS = { seed: 1, numRuns: 150 };
const lines = fc.array(fc.constantFrom('a', 'b', 'c', 'd'), { maxLength: 30, size: 'max' });

function commonLength(a: readonly string[], b: readonly string[]): number {
  let row = Array.from({ length: b.length + 1 }, () => 0);
  for (const line of a) {
    const next = [0];
    for (const [at, other] of b.entries()) {
      next.push(line === other ? (row[at] ?? 0) + 1 : Math.max(next[at] ?? 0, row[at + 1] ?? 0));
    }
    row = next;
  }
  return row.at(-1) ?? 0;
}

it('a difference leads from the old text to the new one, with the fewest changed lines', async () => {
  const property = fc.property(lines, lines, (before, after) => {
    const rows = differenceOf(before.join('\n'), after.join('\n'));
    const old = [...before];
    const made = rows.flatMap((row) => {
      if (row.kind === 'skipped') return old.splice(0, row.count);
      expect((row.kind === 'removed' ? before : after)[row.line - 1]).toBe(row.text);
      if (row.kind !== 'added') expect(old.shift()).toBe(row.text);
      return row.kind === 'removed' ? [] : [row.text];
    });
    expect([...made, ...old]).toEqual(after);
    const removed = rows.filter(({ kind }) => kind === 'removed');
    expect(removed.length).toBe(before.length - commonLength(before, after));
  });
  await fc.assert(property, RUNS);
});

it('two long texts with nothing in common are one replacement', () => {
  const text = (word: string) => Array.from({ length: 20_000 }, (_, at) => word + at).join('\n');
  expect(differenceOf(text('a'), text('b'))).toHaveLength(40_000);
});

it('a merge with no change, or with the same change, is that change', async () => {
  const text = lines.map((all) => all.join('\n'));
  const property = fc.property(text, text, (base, mine) => {
    const merges = [merged(base, mine, base), merged(base, base, mine), merged(base, mine, mine)];
    expect(merges).toEqual([mine, mine, mine]);
  });
  await fc.assert(property, RUNS);
});

it.each([
  ['a b c', 'A b c', 'a b C', 'A b C'],
  ['a b c', 'a c', 'a b c d', 'a c d'],
  ['a b c', 'a X c', 'a Y c', null],
  ['a b c', 'a b c X', 'a b c Y', null],
  ['a b c', 'a c', 'a B c', null],
])('%s, changed to %s and to %s, merges to %s', (base, mine, theirs, both) => {
  const text = (words: string) => words.replaceAll(' ', '\n');
  expect(merged(text(base), text(mine), text(theirs))).toBe(both && text(both));
});

it('a value is text only if that text gives the same bytes again', async () => {
  const texts = fc.string({ unit: 'grapheme' }).map((text) => Buffer.from(`\ufeff${text}\r\n`));
  const property = fc.property(fc.oneof(fc.uint8Array({ maxLength: 4 }), texts), (bytes) => {
    const value = base64Of(bytes);
    expect([...bytesOf(value)]).toEqual([...bytes]);
    expect(sizeOf(value)).toBe(bytes.length);
    expect(base64Of(textOf(value) ?? bytes)).toBe(value);
  });
  await fc.assert(property, RUNS);
  expect(textOf(base64Of('\ufeffä\r\n'))).toBe('\ufeffä\r\n');
});
