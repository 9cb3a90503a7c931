/** Goal: the known limits hold only what no default can prevent, and each says why. */

import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

const PAGE = 'docs/reference/known-limits.md';
const HEAD = ['| Limit | Why no default prevents it | What to do |', '| --- | --- | --- |'];
/** Short input: a cell of a table. */
const REASON = /^(Inherent|Cost): \S+( \S+){3,}\.$/;
const LIST_ITEM = /^([-*>]|\d+\.) /;

/** The lines that state a limit without its kind, its reason and its remedy. */
function listUnexplained(page: string): readonly string[] {
  return page.split('\n').filter((line) => {
    if (!line.startsWith('|') || HEAD.includes(line)) return LIST_ITEM.test(line);
    const [, reason = '', remedy = '', ...more] = line.slice(2, -2).split(' | ');
    return !REASON.test(reason) || remedy === '' || more.length > 0;
  });
}

it('each known limit is inherent or a cost, and says why', () => {
  const page = readFileSync(PAGE, 'utf8');
  expect(page).toContain(HEAD.join('\n'));
  expect(listUnexplained(page)).toEqual([]);
});

it.each([
  '| A typo denies nothing. | Try each denial. |',
  '| A typo denies nothing. | Nobody has mended that yet. | Try each denial. |',
  '| A typo denies nothing. | Inherent: yes. | Try each denial. |',
  '- A typo denies nothing.',
])('%s is no such limit', (line) => expect(listUnexplained(line)).toEqual([line]));

it('no other page keeps a list of known limits', () => {
  const others = readdirSync('docs', { recursive: true, encoding: 'utf8' })
    .map((name) => `docs/${name}`)
    .filter((path) => path.endsWith('.md') && path !== PAGE);
  const listed = others.flatMap((path) =>
    readFileSync(path, 'utf8')
      .split(/^## /m)
      .filter((section) => /^Known (limit|issue|fault|problem)/i.test(section))
      .flatMap(listUnexplained),
  );
  expect(listed).toEqual([]);
});
