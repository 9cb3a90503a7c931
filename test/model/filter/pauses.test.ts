// A filter that pauses gives the same results as one that does not, and its steps are short.

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { CHECK_SERVICE_NODE_FIELDS as FIELDS } from '../../../src/model/filter/fields.ts';
import { compileFilter, compileFilterInSteps } from '../../../src/model/filter/filter.ts';
import { compilePattern } from '../../../src/model/pattern.ts';
import { isSlowToCompile } from '../../../src/model/pattern-size.ts';
import { Selection } from '../../../src/state/store/selection.ts';
import { atOnce } from '../../../src/world/turns.ts';

const TEXT = fc.string({ unit: fc.constantFrom(...'abAk\u212a1 \nä😀', '\ud83d'), maxLength: 6 });
const ATOMS =
  String.raw`a b k . (?s:.) [^a] [a-k] \pL \d \W 😀 \n ^ $ (?m:^) (?m:$) \b \B (?:)`.split(' ');
const { pattern: PATTERN } = fc.letrec<{ pattern: string }>((tie) => {
  const part = tie('pattern');
  return {
    pattern: fc.oneof(
      { maxDepth: 3 },
      fc.constantFrom(...ATOMS),
      fc.tuple(part, fc.constantFrom('', '', '|'), part).map((parts) => parts.join('')),
      fc
        .tuple(
          fc.constantFrom('(', '(?:', '(?i:'),
          part,
          fc.constantFrom(')', ')*', ')+?', ')?', '){2,3}'),
        )
        .map((parts) => parts.join('')),
    ),
  };
});

function startFilter<Row>(expression: string, rows: readonly Row[]) {
  const { passes } = atOnce(compileFilterInSteps<Row>(expression, FIELDS));
  return Selection.of(rows).filter(passes).collect();
}

it('matches in steps what the library matches', async () => {
  const property = fc.property(PATTERN, fc.boolean(), fc.array(TEXT), (source, isWhole, texts) => {
    const pattern = compilePattern(isWhole ? `^(?:${source})$` : source);
    const packed = pattern.pack();
    return texts.every((text) => {
      const expected = pattern.matches(text);
      return atOnce(pattern.matchInSteps(text)) === expected && packed.matches(text) === expected;
    });
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
});

it('lets the same records pass with pauses as without', async () => {
  const row = fc.record({
    Service: fc.record({ ID: TEXT, Meta: fc.dictionary(fc.constant('note'), TEXT) }),
    Checks: fc.array(fc.record({ Output: TEXT }), { maxLength: 3 }),
  });
  const term = fc.tuple(
    fc.constantFrom('', 'not'),
    fc.constantFrom('Service.ID', 'Service.Meta.note', 'Checks.Output'),
    fc.constantFrom('matches', 'not matches', 'contains', '!='),
    fc.constantFrom('"a"', '"^.?$"', '"[bk]"'),
    fc.constantFrom('and', 'or'),
  );
  // With so many terms, each record is tested with pauses.
  const padding = ' or Service.Port == 1'.repeat(256);
  const property = fc.property(
    fc.array(term, { minLength: 1, maxLength: 4 }),
    fc.array(row),
    (terms, rows) => {
      const expression = terms.flat().slice(0, -1).join(' ');
      expect(atOnce(startFilter(expression + padding, rows))).toEqual(
        rows.filter(compileFilter(expression, FIELDS)),
      );
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 30 });
});

it('pauses many times within one costly record', () => {
  const rows = [{ Service: { ID: 'a'.repeat(200) } }];
  expect([...startFilter('Service.ID matches "(?:.?){990}[^a]"', rows)].length).toBeGreaterThan(30);
});

it('keeps the limit on its work', () => {
  const rows = [{ Service: { ID: 'a'.repeat(20_000) } }];
  expect(() => atOnce(startFilter('Service.ID matches "(?:.?){990}[^a]"', rows))).toThrow(
    'too much work',
  );
});

it.each(['(((()))){1000}'.repeat(70), `(?i)${'[B-\u{1e942}]'.repeat(150)}`])(
  'refuses expression %#, which would take seconds to compile',
  (source) => expect(() => startFilter(`Service.ID matches "${source}"`, [])).toThrow('too large'),
);

it.each([
  '^(서울-강남|서울-종로|서울-마포|부산-해운대|대구-중구|인천-송도|광주-서구)$',
  `^${'[가-힣]?'.repeat(8)}-마포$`,
  `^${'[-힣]?[힣-]?'.repeat(8)}서울-마포$`,
])('counts only the real ranges of %s, each by its width', (source) => {
  const rows = [{ Service: { ID: '서울-마포' } }];
  expect(atOnce(startFilter(`Service.ID matches "(?i)${source}"`, rows))).toEqual(rows);
});

it.each(['[]-𞥂]', '[^]-𞥂]', '[--𞥂]', '[\\d[-𞥂]', '[\\102-\\x{1E942}]', '[[:alpha:]\\x42-𞥂]'])(
  'finds the wide range in %s',
  (wide) => {
    const isSlow = (times: number) => isSlowToCompile(`(?i)${wide.repeat(times)}`);
    expect([isSlow(2), isSlow(3)]).toEqual([false, true]);
  },
);

it('accepts the ranges of whole alphabets in any case', () => {
  const rows = [{ Service: { ID: 'Яb中' } }];
  expect(atOnce(startFilter('Service.ID matches "(?i)^[a-zа-я一-龥]+$"', rows))).toEqual(rows);
});
