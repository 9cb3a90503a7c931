/**
 * Decides the fate of one mutant. It runs the tests that reach the mutant, those first that promise
 * the most kills for their cost, until one fails or the effort is spent. A failure counts only if
 * the same tests then pass without the mutant: an earlier mutant may have damaged the process.
 */

import type { Coverage, Test, TestFile } from './coverage.ts';
import type { Mutant } from './mutants.ts';
import type { Outcome, Request } from './protocol.ts';
import { due, type Result, untried } from './results.ts';
import type { Runner } from './runner.ts';

/** The cost of a request that runs nothing. */
const REQUEST_MS = 10;
/** Tests of one file that cost so little together are run in one request. */
const BATCH_MS = 40;
/** A test that killed a mutant so few lines away is likely to kill this one. */
const NEAR_LINES = 6;
/** A new process must also load and compile the code. */
const LIMIT = { factor: 5, cpuMs: 8000, idleMs: 4000 };

/** How a test has done against the mutants of one source file. */
interface Score {
  passes: number;
  readonly killedLines: number[];
}

export class Judge {
  /** Tests that have failed without a mutant, also in a new process. They are not used again. */
  readonly unreliable = new Set<Test>();
  /** Files whose tests need the ones before them. */
  readonly #ordered = new Set<TestFile>();
  readonly #scores = new Map<string, Score>();
  readonly #coverage: Coverage;
  readonly #runner: Runner;
  readonly #effortMs: number;

  constructor(coverage: Coverage, runner: Runner, effortMs: number) {
    this.#coverage = coverage;
    this.#runner = runner;
    this.#effortMs = effortMs;
  }

  /** Takes a result into account for the order of tests. */
  learn(mutant: Mutant, { killer, passed }: Result): void {
    for (const test of this.#coverage.testsOf(mutant)) {
      if (passed[test.file.version]?.includes(test.place)) this.#score(mutant, test).passes++;
      if (killer?.file === test.file.path && killer.name === test.name) {
        this.#score(mutant, test).killedLines.push(mutant.line);
      }
    }
  }

  async judge(mutant: Mutant, earlier: Result | undefined): Promise<Result> {
    const all = this.#coverage.testsOf(mutant);
    const passed = Object.fromEntries(
      all.map(({ file }) => [file.version, [...(earlier?.passed[file.version] ?? [])]]),
    );
    const effortMs = Math.max(this.#effortMs, earlier?.effortMs ?? 0);
    const result = { id: mutant.id, version: mutant.version, passed, effortMs };
    const candidates = due(all, earlier, this.#effortMs);
    for (let spentMs = 0; spentMs < this.#effortMs;) {
      const left = untried(candidates, passed).filter((test) => !this.unreliable.has(test));
      const batch = this.#nextBatch(mutant, left, passed);
      const [first] = batch;
      if (first === undefined) break;
      const outcome = await this.#confirmed(mutant, first.file, batch);
      if (outcome === undefined) continue;
      if (outcome.kind === 'unloadable') return { ...result, verdict: 'unloadable' };
      if (outcome.kind === 'failed' || outcome.kind === 'endless') {
        const { place, message } = { place: first.place, message: 'no end', ...outcome };
        const { name } = first.file.tests.find((test) => test.place === place) ?? first;
        const verdict = outcome.kind === 'failed' ? 'killed' : 'endless';
        return { ...result, verdict, killer: { file: first.file.path, name, message } };
      }
      passed[first.file.version]?.push(...batch.map(({ place }) => place));
      spentMs += costOf(this.#withPredecessors(first.file, batch));
    }
    return { ...result, verdict: 'survived' };
  }

  #score({ file }: Mutant, test: Test): Score {
    const key = `${file} ${test.file.path} ${test.place}`;
    const score = this.#scores.get(key) ?? { passes: 0, killedLines: [] };
    this.#scores.set(key, score);
    return score;
  }

  /** The most promising test, and others of its file that cost little beside their shared setup. */
  #nextBatch(mutant: Mutant, tests: readonly Test[], passed: Result['passed']): readonly Test[] {
    const promise = (test: Test): number => {
      const { passes, killedLines } = this.#score(mutant, test);
      const near = killedLines.filter((line) => Math.abs(line - mutant.line) <= NEAR_LINES);
      const chance = (killedLines.length + 0.5) / (killedLines.length + passes + 2) + near.length;
      // The tests of one file resemble each other, so each one that passes speaks against the rest.
      const misses = passed[test.file.version]?.length ?? 0;
      return chance / (1 + misses) / costOf([test]);
    };
    const [best, ...others] = tests
      .map((test) => ({ test, promise: promise(test) }))
      .sort((a, b) => b.promise - a.promise)
      .map(({ test }) => test);
    if (best === undefined) return [];
    const batch = [best];
    let roomMs = best.setupMs + BATCH_MS;
    for (const test of others) {
      if (test.file !== best.file || test.cpuMs > roomMs) continue;
      batch.push(test);
      roomMs -= test.cpuMs;
    }
    return batch;
  }

  #withPredecessors(file: TestFile, batch: readonly Test[]): TestFile['tests'] {
    if (!this.#ordered.has(file)) return batch;
    const last = Math.max(...batch.map(({ place }) => place));
    return file.tests.filter(({ place }) => place <= last);
  }

  /** Returns `undefined` if the tests also fail without the mutant. They are then used differently. */
  async #confirmed(
    mutant: Mutant,
    file: TestFile,
    batch: readonly Test[],
  ): Promise<Outcome | undefined> {
    const tests = this.#withPredecessors(file, batch);
    const places = tests.map(({ place }) => place);
    const idleMs = tests.reduce((sum, test) => sum + test.idleMs, 0);
    const limits = {
      cpuMs: LIMIT.cpuMs + LIMIT.factor * costOf(tests),
      idleMs: LIMIT.idleMs + LIMIT.factor * idleMs,
    };
    const modules = this.#coverage.isStatic(mutant) ? 'fresh' : 'loaded';
    const request: Request = { file: file.path, tests: places, mutant: 0, modules, limits };
    let suspect: number | undefined;
    for (let attempt = 0; attempt < 2; attempt++) {
      const outcome = await this.#runner.run({ ...request, mutant: mutant.number });
      if (outcome.kind === 'passed') return outcome;
      const last = ('place' in outcome ? outcome.place : undefined) ?? Number.POSITIVE_INFINITY;
      const control = await this.#runner.run({
        ...request,
        tests: places.filter((place) => place <= last),
        modules: 'loaded',
      });
      if (control.kind === 'passed') return outcome;
      suspect = 'place' in control ? control.place : undefined;
      this.#runner.stop();
    }
    if (this.#ordered.has(file)) {
      const named = batch.filter(({ place }) => place === suspect);
      for (const test of named.length > 0 ? named : batch) this.unreliable.add(test);
    }
    this.#ordered.add(file);
    return undefined;
  }
}

function costOf(tests: TestFile['tests']): number {
  const setupMs = Math.max(...tests.map((test) => test.setupMs));
  return tests.reduce((sum, test) => sum + test.cpuMs, REQUEST_MS + setupMs);
}
