// Regular expressions of users and other members: with the syntax of Go, and always in linear time.

import * as fc from 'fast-check';
import { RE2JS } from 're2js';
import { expect, test } from 'vitest';
import { expressionViolation } from '../../src/model/envoy/expression.ts';
import { compilePattern, patternOrNull } from '../../src/model/pattern.ts';
import { estimateCompileWork, expandedSize } from '../../src/model/pattern-size.ts';
import { collectGarbage } from '../support/garbage.ts';

function matches(expression: string, text: string): boolean {
  return compilePattern(expression).matches(text);
}

test('supports the syntax of RE2 that JavaScript lacks', () => {
  expect(matches('(?i)^WEB$', 'web')).toBe(true);
  expect(matches('^(?i:w)eb$', 'WeB')).toBe(false);
  expect(matches('(?P<role>web|db)', 'a db')).toBe(true);
  expect(matches('\\Aweb\\z', 'web')).toBe(true);
  expect(matches('[[:alpha:]]+[[:^digit:]]', 'ab')).toBe(true);
  expect(matches('(?s)a.b', 'a\nb')).toBe(true);
});

test('rejects invalid patterns with the texts of Go', () => {
  const faults = {
    '(': 'missing closing ): `(`',
    ')': 'unexpected ): `)`',
    '[a': 'missing closing ]: `[a`',
    'a{2,1}': 'invalid repeat count: `{2,1}`',
    '*': 'missing argument to repetition operator: `*`',
    '\\q': 'invalid escape sequence: `\\q`',
    'a{1001}': 'invalid repeat count: `{1001}`',
    'a**': 'invalid nested repetition operator: `**`',
    '(?=a)': 'invalid or unsupported Perl syntax: `(?=`',
  };
  for (const [source, fault] of Object.entries(faults)) {
    expect(() => compilePattern(source)).toThrow(`error parsing regexp: ${fault}`);
    expect(patternOrNull(source)).toBeNull();
  }
});

test('takes linear time where a backtracking engine would take exponential time', () => {
  expect(matches('^(a+)+$', `${'a'.repeat(500)}b`)).toBe(false);
  expect(matches('(a|aa)*c', 'a'.repeat(500))).toBe(false);
  for (const source of ['((a{1000}){1000}){1000}', '(a{30}){30}'.repeat(90), 'a'.repeat(1_025)]) {
    expect(patternOrNull(source)).toBeNull();
  }
});

test('refuses what would take long to compile, without compiling it', () => {
  const long = 'a.'.repeat(495);
  const large = [
    `(${'é'.repeat(1000)}){1000}`,
    `(${'[^b]'.repeat(250)}){0,1000}`,
    // A count passes over flags and over empty quotes.
    `(${long})(?i){1000}`,
    `(${long})\\Q\\E{1000}`,
    `(\\Q${long}\\E){1000}`,
    // With a leading zero it is text, and no count.
    `((${long}){00}){1000}`,
    // The second bracket ends a range, and begins no named class.
    `[!-[:a:](${long}){1000}`,
    // What matches no character takes instructions too.
    ...['()', '(?:)', 'a{0}'].map((empty) => `(?:${empty.repeat(250)}){1000}`),
  ];
  for (const source of [...large, 'a{1000}'.repeat(146)]) {
    collectGarbage();
    const started = process.cpuUsage();
    expect(patternOrNull(source)).toBeNull();
    expect(process.cpuUsage(started).user, source).toBeLessThan(100_000);
  }
  expect(matches('^[^\\]{}]{1000}$', 'a'.repeat(1000))).toBe(true);
});

test('compiles an anchored row of optional characters as quickly as any other', () => {
  const row = Array.from({ length: 480 }, (_, at) => `${String.fromCodePoint(0x4e00 + 2 * at)}?`);
  const optional = `${row.join('')}\\PL$`;
  compilePattern(optional);
  // The third loses its first alternative, which matches nothing.
  for (const start of ['^', '\\A', '[^\\s\\S]|^']) {
    collectGarbage();
    const started = process.cpuUsage();
    expect(matches(start + optional, '一1')).toBe(true);
    expect(expressionViolation(start + optional)).toBeNull();
    expect(process.cpuUsage(started).user, start).toBeLessThan(300_000);
  }
});

test('keeps no tables for an anchored expression', () => {
  const row = Array.from({ length: 30 }, (_, at) => `${String.fromCodePoint(0x4e00 + 2 * at)}?`);
  collectGarbage();
  const before = process.memoryUsage().arrayBuffers;
  const kept = row.slice(0, 10).map((_, at) => compilePattern(`^${row.slice(at).join('')}\\PL$`));
  collectGarbage();
  expect((process.memoryUsage().arrayBuffers - before) / kept.length).toBeLessThan(50_000);
});

test('gives an anchored expression the groups, size and errors that the library gives it', async () => {
  const piece = fc.constantFrom(
    ...['^', '\\A', '$', 'a', 'b', '(a)', '(b*)', '|', '?', '*', '(', ')', '(?i)', '[^b]'],
    ...['\\', '\\Q', '\\E', '{2}'],
  );
  const expression = fc.array(piece, { maxLength: 6 }).map((parts) => parts.join(''));
  const outcome = (find: () => unknown): unknown => {
    try {
      return find();
    } catch (error) {
      return (error as Error).message;
    }
  };
  const text = fc.string({ unit: fc.constantFrom('a', 'b', 'A', '^', '\\'), maxLength: 4 });
  await fc.assert(
    fc.property(expression, text, (source, subject) => {
      const expected = outcome(() => {
        const compiled = RE2JS.compile(source);
        const matcher = compiled.matcher(subject);
        const groups = { length: compiled.groupCount() + 1 };
        const found = matcher.find()
          ? Array.from(groups, (_, at) => matcher.group(at) ?? '')
          : null;
        return [compiled.programSize(), found];
      });
      const actual = outcome(() => {
        const pattern = compilePattern(source);
        return [pattern.size, pattern.groups(subject)];
      });
      expect(actual).toEqual(expected);
    }),
    { numRuns: 3_000, seed: 1 },
  );
});

test('never takes an expression for larger than it is', async () => {
  const atom = fc.constantFrom(
    ...[
      'a',
      'é',
      '.',
      '\\d',
      '\\pL',
      '\\p{Greek}',
      '\\x{e9}',
      '\\xe9',
      '\\Qa{9}\\E',
      '\\b',
      '^',
      '$',
    ],
    ...['[a{9}]', '[^]b]', '[]b]', '[\\]b]', '[[:alpha:]\\d]', '(?i)', '{', '{,9}'],
  );
  const suffix = fc.constantFrom('', '', '*', '+?', '{3}', '{2,}', '{0,4}', '{1,3}?');
  const { expression } = fc.letrec<{ expression: string; element: string }>((tie) => ({
    element: fc.oneof(
      { maxDepth: 3 },
      atom,
      fc
        .tuple(fc.constantFrom('(', '(?:', '(?i:'), tie('expression'))
        .map(([open, inner]) => `${open}${inner})`),
    ),
    expression: fc
      .array(fc.tuple(tie('element'), suffix), { maxLength: 4 })
      .map((parts) => parts.map((part) => part.join('')).join('')),
  }));
  const compiled = (await fc.sample(expression, { numRuns: 3_000, seed: 1 })).flatMap((source) => {
    try {
      return [{ source, least: expandedSize(source), size: RE2JS.compile(source).programSize() }];
    } catch {
      return [];
    }
  });
  expect(compiled.length).toBeGreaterThan(1_000);
  expect(compiled.filter(({ least, size }) => least > size)).toEqual([]);
});

test('never takes an expression for much smaller than it is', async () => {
  // Pieces in any order, so that each meets the library's parser where nobody expects it.
  const piece = fc.constantFrom(
    ...['a', '!', '-', '^', '|', '*', '?', '[', '[^', ']', '[!-', '[:alpha:]', '\\d', '\\x41'],
    ...['\\', '\\Q', '\\E', '\\Q\\E', '\\b', '\\01', '(', ')', '()', '(?:', '(?:)', '(?i)', '(?)'],
    ...['(?P<n>', '{', '}', '{0}', '{00}', '{1}', '{0,1}', '{0,00}', '{1,}'],
  );
  const pieces = fc.array(piece, { maxLength: 3 }).map((parts) => parts.join(''));
  const expression = fc
    .tuple(pieces, pieces, pieces, pieces, pieces)
    .map(([a, b, c, d, e]) => `${a}(?:${b}(?:${c.repeat(12)})${d})${e}{30}`);
  const compiled = (await fc.sample(expression, { numRuns: 6_000, seed: 1 })).flatMap((source) => {
    try {
      const size = RE2JS.compile(source).programSize();
      return [{ source, work: estimateCompileWork(source), size }];
    } catch {
      return [];
    }
  });
  expect(compiled.length).toBeGreaterThan(500);
  // An optional repetition, and a `*` of what may be empty, add branches.
  expect(compiled.filter(({ work, size }) => size > 3 * work)).toEqual([]);
});

test('rejects a class that is not closed without backtracking', { timeout: 30_000 }, () => {
  // If each escape had two meanings, this would take minutes.
  expect(patternOrNull(`[${'\\a'.repeat(34)}`)).toBeNull();
});

test('finds the content of groups, greedy and lazy, like JavaScript', async () => {
  const group = fc.constantFrom(
    '(a*)',
    '(a+?)',
    '(a|ab)',
    '(?:b)?',
    '(b)?',
    '(.*)',
    '(.*?)',
    '-',
    'b',
    '(?P<name>[ab])',
  );
  const expression = fc.array(group, { minLength: 1, maxLength: 5 }).map((parts) =>
    // A name may be used only once.
    parts.map((part, at) => part.replace('name', `n${at}`)).join(''),
  );
  const text = fc.string({ unit: fc.constantFrom('a', 'b', '-'), maxLength: 8 });
  await fc.assert(
    fc.property(expression, text, (made, subject) => {
      const expected = new RegExp(made.replaceAll('(?P<', '(?<')).exec(subject);
      const groups = expected === null ? null : [...expected].map((part) => part ?? '');
      expect(compilePattern(made).groups(subject)).toEqual(groups);
    }),
    { numRuns: 2_000 },
  );
});
