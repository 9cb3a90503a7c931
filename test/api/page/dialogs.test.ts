// Goal: no dialog that changes something can be left out of the table in test/interop/page/dialogs.

import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

const APP = new URL('../../../src/api/page/app/', import.meta.url);
const SOURCES = new Map(
  readdirSync(APP, { recursive: true, encoding: 'utf8' })
    .filter((path) => /\.tsx?$/.test(path))
    .map((path) => [path, readFileSync(new URL(path, APP), 'utf8')]),
);
const NAMES = 'parts/change-names.ts';

/** The dialogs that print no command of a change, by their file, each with what it does instead. */
const CHANGE_NOTHING: Readonly<Record<string, readonly string[]>> = {
  'editor/review.tsx': ['shows a conflict'],
  'shell/login-dialog.tsx': ['logs this browser in and out'],
  'shell/search.tsx': ['searches'],
  'views/access/people.tsx': ['shows a person'],
  'views/federation/hops.tsx': ['tries the hops of a link'],
  'views/keys/transfer.tsx': ['asks for the paths, and leads to a review'],
  'views/machines/invite.tsx': ['shows the invitation that was made'],
  'views/machines/view.tsx': ['shows a machine'],
  'views/peers/add.tsx': ['shows the token that was made'],
  'views/peers/device.tsx': ['shows the commands that open a device'],
  'views/services/service.tsx': ['shows an instance'],
};

it('each dialog prints the command of a named change, or is known to change nothing', () => {
  const countIn = (text: string, tag: RegExp) => text.match(tag)?.length ?? 0;
  const without = [...SOURCES]
    .map(([path, text]) => [path, countIn(text, /<Dialog\b/g) - countIn(text, /<SameCommand\b/g)])
    .filter(([, count]) => count !== 0);
  const listed = Object.entries(CHANGE_NOTHING).map(([path, reasons]) => [path, reasons.length]);
  expect(Object.fromEntries(without)).toEqual(Object.fromEntries(listed));
});

it('each name of a change belongs to one dialog', () => {
  const names: readonly string[] = SOURCES.get(NAMES)?.match(/(?<=\| ')[a-z-]+/g) ?? [];
  const others = [...SOURCES].flatMap(([path, text]) => (path === NAMES ? [] : text)).join('');
  const given = others.match(/(?<=\b(name: '|change="|of="))[a-z-]+/g) ?? [];
  expect(names.length).toBeGreaterThan(0);
  expect(given.filter((name) => names.includes(name)).sort()).toEqual(names.toSorted());
});
