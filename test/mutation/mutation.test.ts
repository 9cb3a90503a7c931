/** Goal: the command for mutation tests counts no mutant as killed that a test has not noticed. */

import { describe, expect, test } from 'vitest';
import { coverageOf, type TestFile } from './coverage.ts';
import { Judge } from './judge.ts';
import { textOf } from './kept.ts';
import { type Mutant, mutantsOf, withOurSwitches } from './mutants.ts';
import type { Outcome, Request } from './protocol.ts';
import { parseReasons } from './reasons.ts';
import { type Fate, survivorLines, tableLines } from './report.ts';
import { due } from './results.ts';

const MUTANT: Mutant = {
  id: '0123456789ab',
  number: 1,
  file: 'src/a.ts',
  version: '',
  line: 3,
  original: 'a < b',
  replacement: 'true',
};
const PASSED: Outcome = { kind: 'passed' };
const failed = (place: number): Outcome => ({ kind: 'failed', place, message: 'wrong' });

/** Each of its tests has one of these costs, and reaches the mutant. */
function testFile(path: string, costsMs: readonly number[], statics: number[] = []): TestFile {
  const usual = { setupMs: 0, idleMs: 0, reached: [1] };
  const tests = costsMs.map((cpuMs, place) => ({ name: `test ${place}`, place, cpuMs, ...usual }));
  return { path, version: path, tests, statics, failures: [] };
}

function judging(files: TestFile[], answer: (request: Request) => Outcome, effortMs = 10_000) {
  const requests: string[] = [];
  const run = async (request: Request) => {
    requests.push(`${request.mutant} ${request.modules} ${request.file} ${request.tests}`);
    return answer(request);
  };
  const coverage = coverageOf(files, [MUTANT]);
  return { judge: new Judge(coverage, { run, stop() {} }, effortMs), requests, coverage };
}

describe('a mutant', () => {
  test('meets the cheapest test first, and is killed if that passes without it', async () => {
    const { judge, requests } = judging([testFile('a', [900, 100, 500])], ({ mutant, tests }) =>
      mutant === 1 && tests[0] === 2 ? failed(2) : PASSED,
    );
    const result = await judge.judge(MUTANT, undefined);
    expect(result).toMatchObject({ verdict: 'killed', killer: { file: 'a', name: 'test 2' } });
    expect(requests).toEqual(['1 loaded a 1', '1 loaded a 2', '0 loaded a 2']);
  });

  test.each([failed(0), { kind: 'endless' } as const])(
    'survives a test that has $kind without it too',
    async (outcome) => {
      const { judge } = judging([testFile('a', [100])], () => outcome);
      expect((await judge.judge(MUTANT, undefined)).verdict).toBe('survived');
      expect(judge.unreliable.size).toBe(1);
    },
  );

  test('is not killed by a test that only needs the one before it', async () => {
    const { judge, requests } = judging([testFile('a', [900, 100])], ({ tests }) =>
      tests[0] === 1 ? failed(1) : PASSED,
    );
    expect((await judge.judge(MUTANT, undefined)).verdict).toBe('survived');
    expect(requests).toContain('1 loaded a 0,1');
  });

  test('that runs while modules load gets fresh modules', async () => {
    const { judge, requests } = judging([testFile('a', [100], [1])], () => PASSED);
    await judge.judge(MUTANT, undefined);
    expect(requests).toEqual(['1 fresh a 0']);
  });

  test('that has survived gets only new tests, or the others at a higher effort', async () => {
    const old = testFile('a', [100, 200]);
    const result = await judging([old], () => PASSED, 50).judge.judge(MUTANT, undefined);
    const { coverage } = judging([old, testFile('b', [300])], () => PASSED);
    const costs = (effortMs: number) =>
      due(coverage.testsOf(MUTANT), result, effortMs).map(({ cpuMs }) => cpuMs);
    expect([costs(50), costs(51)]).toEqual([[300], [200, 300]]);
  });

  test('keeps its ID when lines move, and loses it when an equal line is added', () => {
    const idsIn = (source: string) => {
      const found = source.split('\n').flatMap((text, line) => {
        const column = text.indexOf('a < b');
        const location = { start: { line, column }, end: { line, column: column + 5 } };
        return column < 0 ? [] : [{ id: String(line), location, replacement: 'true' }];
      });
      return mutantsOf('src/a.ts', source, found, 1).map(({ id }) => id);
    };
    const [id] = idsIn('f(a < b);');
    expect(idsIn('g();\n  f(a < b);')).toEqual([id]);
    expect(new Set([id, ...idsIn('f(a < b);\nf(a < b);')]).size).toBe(3);
  });
});

test('a constant in place of a condition is passed to `condition`, other mutants are marked', () => {
  const text =
    'stryMutAct_9fa48("1") ? a <= b : stryMutAct_9fa48("0") ? false : (stryCov_9fa48("0", "1"), a < b)';
  expect(withOurSwitches(text, 5)).toBe(
    '(__switches.active === 6) ? a <= b : (__switches.active === 5) ? false : ' +
      '__switches.condition(0, 5, (__switches.reached[6] = 1), a < b)',
  );
});

test('a printed survivor with a sentence is a reason', () => {
  const [line = ''] = survivorLines([{ mutant: MUTANT, fate: 'survived' }]);
  expect(parseReasons(`# A comment.\n\n${line}\nBoth are sorted.\n`)).toEqual([
    { id: MUTANT.id, file: 'src/a.ts' },
  ]);
  expect(() => parseReasons(line)).toThrow('needs mutants and a reason');
});

test('the committed reasons can be read', () => {
  expect(parseReasons(textOf('test/mutation/reasons.txt')).length).toBeGreaterThan(0);
});

test('unreached and unfinished mutants lower the score, explained and unloadable ones do not count', () => {
  const fates: Fate[] = ['killed', 'endless', 'unreached', 'unfinished', 'explained', 'unloadable'];
  const sample = fates.map((fate) => ({ mutant: MUTANT, fate }));
  expect(tableLines(Array(9).fill(MUTANT), sample).at(-1)?.replace(/ +/g, ' ')).toBe(
    'all 9 6 1 1 0 1 1 1 1 50 % 15-85 %',
  );
});
