/**
 * Finds out which tests reach which mutants, and what each test costs. A test file is measured once,
 * and again when its own text or a source of the subject has changed.
 */

import { digest, keep, keptPath, readKept, textOf } from './kept.ts';
import type { Mutant } from './mutants.ts';
import type { MeasuredTest, Measurement } from './protocol.ts';
import type { Runner } from './runner.ts';
import type { Subject } from './subjects.ts';

const LIMITS = { cpuMs: 900_000, idleMs: 120_000 };

export interface TestFile extends Measurement {
  readonly path: string;
  /** A digest of its path and text. */
  readonly version: string;
}

export interface Test extends MeasuredTest {
  readonly file: TestFile;
}

export interface Coverage {
  readonly files: readonly TestFile[];
  isStatic(mutant: Mutant): boolean;
  /** The tests that may notice the mutant. */
  testsOf(mutant: Mutant): readonly Test[];
}

/** Returns `undefined` if the time is over before all files are measured. */
export async function measureFiles(
  subject: Subject,
  runner: Runner,
  hasTime: () => boolean,
): Promise<readonly TestFile[] | undefined> {
  const sources = digest(...subject.sources.flatMap((file) => [file, textOf(file)]));
  const files: TestFile[] = [];
  for (const path of subject.tests) {
    const version = digest(path, textOf(path));
    const kept = keptPath(subject.name, 'coverage', `${digest(sources, version)}.json`);
    let measurement = readKept<Measurement>(kept);
    if (measurement === undefined) {
      if (!hasTime()) return undefined;
      process.stderr.write(`measuring ${path}\n`);
      measurement = await measure(path, runner);
      keep(kept, measurement);
    }
    files.push({ ...measurement, path, version });
  }
  return files;
}

async function measure(file: string, runner: Runner): Promise<Measurement> {
  const request = { file, tests: 'measure', mutant: 0, modules: 'loaded', limits: LIMITS } as const;
  const outcome = await runner.run(request);
  if (outcome.kind === 'measured') return outcome.measurement;
  const cause = 'message' in outcome ? outcome.message : 'it does not end';
  throw new Error(`${file} cannot be measured; mend it, or take it out of subjects.ts: ${cause}`);
}

export function coverageOf(files: readonly TestFile[], mutants: readonly Mutant[]): Coverage {
  const tests = files.flatMap((file) => file.tests.map((test) => ({ ...test, file })));
  const statics = new Set(files.flatMap((file) => file.statics));
  const sourceOf = new Map(mutants.map(({ number, file }) => [number, file]));
  const byMutant = new Map<number, Test[]>();
  const bySource = new Map<string | undefined, Set<Test>>();
  for (const test of tests) {
    for (const number of test.reached) {
      byMutant.get(number)?.push(test) ?? byMutant.set(number, [test]);
      const source = sourceOf.get(number);
      bySource.set(source, (bySource.get(source) ?? new Set<Test>()).add(test));
    }
  }
  return {
    files,
    isStatic: ({ number }) => statics.has(number),
    // Nothing shows which tests use a constant or a chart. Those that run code of its file are
    // taken, and all tests if the file has no such code.
    testsOf: ({ number, file }) =>
      statics.has(number) ? [...(bySource.get(file) ?? tests)] : (byMutant.get(number) ?? []),
  };
}
