import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { WatchBudget } from '../../../../src/api/http/watch/budget.ts';
import { WatchLines } from '../../../../src/api/http/watch/lines.ts';
import type { RowsLine } from '../../../../src/api/http/watch/protocol.ts';
import { changedRows } from '../../../../src/api/http/watch/rows.ts';
import { atOnce } from '../../../../src/world/turns.ts';

const linesOf = (budget = new WatchBudget(7)) => new WatchLines({ ID: 'a', Path: '/v1/x' }, budget);
const lineFor = (lines: WatchLines, json: string) =>
  atOnce(lines.answered(Buffer.from(json))).join('');

it('a client that applies the lines has the rows of each answer', async () => {
  const name = fc.constantFrom('a', 'a#2', '__proto__', '],"\\', 'ü\n', '');
  const row = fc.oneof(
    name,
    fc.record({ Name: name, V: fc.nat(2) }),
    fc.jsonValue({ maxDepth: 2 }),
  );
  const texts = (rows: Iterable<unknown>) => [...rows].map((one) => JSON.stringify(one)).sort();
  await fc.assert(
    fc.property(fc.array(fc.array(row), { maxLength: 6 }), (answers) => {
      const [lines, known] = [linesOf(), new Map<string, unknown>()];
      for (const rows of answers) {
        const text = lineFor(lines, JSON.stringify(rows));
        expect(text).toMatch(/^(.*\n)?$/s);
        const line: RowsLine = JSON.parse(text || '{"Set":{},"Removed":[]}');
        for (const key of line.Removed) expect(known.delete(key)).toBe(true);
        for (const [key, one] of Object.entries(line.Set)) known.set(key, one);
        expect(texts(known.values())).toEqual(texts(rows));
      }
    }),
    { seed: 1, numRuns: 200 },
  );
});

it('one changed row of 50,000 is sent alone', () => {
  const rows = Array.from({ length: 50_000 }, (_, at) => ({ Name: `s${at}`, Passing: 1 }));
  const lines = linesOf();
  expect(Object.keys(JSON.parse(lineFor(lines, JSON.stringify(rows))).Set)).toHaveLength(50_000);
  const changed = JSON.stringify(rows.with(777, { Name: 's777', Passing: 0 }).slice(1));
  expect(JSON.parse(lineFor(lines, changed))).toEqual({
    ...{ ID: 'a', Index: expect.any(Number), Removed: ['s0'] },
    Set: { s777: { Name: 's777', Passing: 0 } },
  });
});

it('numbers keep all their digits', () => {
  const row = '{"Key":"a","Flags":18446744073709551615}';
  expect(lineFor(linesOf(), `[${row}]`)).toContain(`"Set":{"a":${row}}`);
});

it('refuses a list beyond the limit, which the rows of other watches lower', () => {
  const rules = { seed: 1, rowsMax: 2 };
  expect(() => atOnce(changedRows(Buffer.from('[1,2,3]'), new Map(), rules))).toThrow(/than the 2/);
  const budget = new WatchBudget(1);
  budget.holdRows(1_999_997);
  const [first, second] = [linesOf(budget), linesOf(budget)];
  lineFor(first, '[1,2]');
  expect(() => lineFor(second, '[1,2]')).toThrow(/than the 1 rows/);
  first.close();
  expect(lineFor(second, '[1,2]')).toContain('"Reset":true');
});
