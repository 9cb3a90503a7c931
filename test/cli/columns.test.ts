import { expect, it } from 'vitest';
import { printableLines } from '../../src/base/text/printable.ts';
import { columns } from '../../src/cli/columns.ts';

it('escapes names that would look like two rows, or contain terminal commands', () => {
  expect(columns([['web\nforged', 'x'], ['\u001b[2J']])).toBe('web\\u000aforged  x\n\\u001b[2J');
});

it('keeps the lines of a text', () => {
  expect(printableLines('a\tb\n\u001b]0;title\u0007')).toBe('a\tb\n\\u001b]0;title\\u0007');
});

it('one huge word, as in the answer of a site, does not widen all other rows', () => {
  const rows = [['w'.repeat(100_000), 'x'], ...Array.from({ length: 100 }, () => ['a', 'b'])];
  expect(columns(rows).split('\n')[1]).toBe('a  b');
});
