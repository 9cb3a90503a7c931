/** What is known of each mutant. Each result is appended to a file at once, so a run can be stopped. */

import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import type { Coverage, Test } from './coverage.ts';
import type { Mutant } from './mutants.ts';

export interface Result {
  readonly id: string;
  /** The version of the mutant's source file. */
  readonly version: string;
  /** `endless` is killed by a time limit. `unloadable` throws while the modules are evaluated. */
  readonly verdict: 'killed' | 'endless' | 'unloadable' | 'survived';
  readonly killer?: { readonly file: string; readonly name: string; readonly message: string };
  /** The places of the tests that pass with the mutant, by the version of each file that reaches it. */
  readonly passed: Readonly<Record<string, readonly number[]>>;
  /** The limit under which it was tried. */
  readonly effortMs: number;
}

/** The results that still hold: their source is unchanged, and the test that killed them passes. */
export function readResults(
  path: string,
  mutants: readonly Mutant[],
  { files }: Coverage,
): Map<string, Result> {
  const versions = new Map(mutants.map(({ id, version }) => [id, version]));
  const tests = new Set(files.flatMap((file) => file.tests.map(({ name }) => file.path + name)));
  const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n') : [];
  const results = new Map<string, Result>();
  // A line without its end was being written when a run was killed.
  for (const line of lines.filter((text) => text.endsWith(';'))) {
    const result: Result = JSON.parse(line.slice(0, -1));
    const { id, version, killer } = result;
    if (versions.get(id) !== version) continue;
    if (killer === undefined || tests.has(killer.file + killer.name)) results.set(id, result);
    else results.delete(id);
  }
  return results;
}

export function appendResult(path: string, result: Result): void {
  appendFileSync(path, `\n${JSON.stringify(result).replaceAll(';', '\\u003b')};`);
}

/** The tests that have not yet passed with the mutant. */
export function untried(tests: readonly Test[], passed: Result['passed']): readonly Test[] {
  return tests.filter(({ file, place }) => !passed[file.version]?.includes(place));
}

/** The tests to try now. A survivor gets those of new or changed files, or all at a higher effort. */
export function due(
  tests: readonly Test[],
  result: Result | undefined,
  effortMs: number,
): readonly Test[] {
  if (result === undefined) return tests;
  if (result.verdict !== 'survived') return [];
  if (effortMs > result.effortMs) return untried(tests, result.passed);
  return tests.filter(({ file }) => result.passed[file.version] === undefined);
}
