/** Runs one test file in a process of its own, and reads its results. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ROOT } from './bundle.ts';

export interface TestResult {
  readonly name: string;
  /** The number after `seed` in the name. */
  readonly seed: number | undefined;
  readonly failure: string | undefined;
  /** Whether it has failed by running out of time, which a busy machine is enough to cause. */
  readonly isTimedOut: boolean;
}

export interface FileRun {
  /** The tests that were not skipped. */
  readonly tests: readonly TestResult[];
  /** Why the run failed although no test did: the file does not load, or a promise was rejected. */
  readonly trouble: string | undefined;
}

/** The report has only the stack of an error, and vitest gives a timeout the stack of this one. */
const TIMEOUT_STACK = 'Error: STACK_TRACE_ERROR';

interface JsonReport {
  readonly testResults: readonly {
    readonly message: string;
    readonly assertionResults: readonly {
      readonly fullName: string;
      readonly status: string;
      readonly failureMessages: readonly string[];
    }[];
  }[];
}

export async function runTestFile(
  file: string,
  options: readonly string[],
  variables: Readonly<Record<string, string>>,
): Promise<FileRun> {
  const folder = mkdtempSync(join(tmpdir(), 'mobius-results-'));
  const results = join(folder, 'results.json');
  const reports = ['--reporter=dot', '--reporter=json', `--outputFile.json=${results}`];
  const words = ['node_modules/vitest/vitest.mjs', 'run', file, '--maxWorkers=1', '--silent'];
  try {
    const child = spawn(process.execPath, [...words, ...reports, ...options], {
      cwd: ROOT,
      env: { ...process.env, NO_COLOR: '1', ...variables },
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    const printed: Buffer[] = [];
    child.stderr.on('data', (chunk: Buffer) => printed.push(chunk));
    const [code] = await once(child, 'close');
    const tests = existsSync(results) ? testsIn(JSON.parse(readFileSync(results, 'utf8'))) : [];
    const explained = code === 0 || tests.some(({ failure }) => failure !== undefined);
    return { tests, trouble: explained ? undefined : Buffer.concat(printed).toString().trim() };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function testsIn({ testResults }: JsonReport): readonly TestResult[] {
  return testResults
    .flatMap(({ assertionResults }) => assertionResults)
    .filter(({ status }) => status === 'passed' || status === 'failed')
    .map(({ fullName, status, failureMessages }) => {
      const seed = /seed (\d+)/.exec(fullName)?.[1];
      const failure = status === 'failed' ? failureMessages.join('\n') : undefined;
      return {
        name: fullName,
        seed: seed === undefined ? undefined : Number(seed),
        failure,
        isTimedOut: failure?.startsWith(TIMEOUT_STACK) ?? false,
      };
    });
}

/** Calls `work` for each item, `jobs` at a time. */
export async function inParallel<Item>(
  items: readonly Item[],
  jobs: number,
  work: (item: Item) => Promise<void>,
): Promise<void> {
  const next = items.values();
  const employ = async (): Promise<void> => {
    for (const item of next) await work(item);
  };
  await Promise.all(Array.from({ length: jobs }, employ));
}
