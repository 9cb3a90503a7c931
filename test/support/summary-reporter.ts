/**
 * Ends a run with its failures in short and one plain line, for those who see only the end of a log
 * and for scripts that read it.
 */

import { stripVTControlCharacters } from 'node:util';
import type { Reporter, TestModule } from 'vitest/node';

const MESSAGE_MAX = 700;
const DIFFERENCES_MAX = 12;

interface Thrown {
  readonly message: string;
  readonly stack?: string;
  readonly diff?: string;
}

/** The lines in which two values differ, since the message shows only the beginning of each. */
function differenceIn(diff: string): readonly string[] {
  const lines = stripVTControlCharacters(diff).split('\n');
  const changed = lines.filter((line) => /^[-+] /.test(line));
  return changed.slice(0, DIFFERENCES_MAX).map((line) => line.slice(0, MESSAGE_MAX));
}

function failure(subject: string, { message, stack = '', diff = '' }: Thrown): string {
  const places = [...stack.matchAll(/^ +at .*\/(test\/[^\s:]+:\d+)/gm)].map(([, place]) => place);
  const lines = [message.slice(0, MESSAGE_MAX), ...differenceIn(diff), places.join(' < ')];
  // A seed plays the same run only on the same version of Node.
  return `FAILED: ${subject} (Node ${process.version})\n  ${lines.join('\n  ')}\n`;
}

export function failuresOf(module: TestModule): readonly string[] {
  const file = module.relativeModuleId;
  const outsideTests = [module, ...module.children.allSuites()].flatMap((part) => part.errors());
  return [
    ...outsideTests.map((error) => failure(file, error)),
    ...[...module.children.allTests('failed')].flatMap((test) =>
      (test.result().errors ?? []).map((error) => failure(`${file} > ${test.fullName}`, error)),
    ),
  ];
}

export default class SummaryReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[], unhandled: readonly Thrown[]): void {
    const counts = { passed: 0, failed: 0, skipped: 0 };
    for (const module of modules) {
      let tests = 0;
      for (const test of module.children.allTests()) {
        tests += 1;
        const { state } = test.result();
        if (state === 'pending') counts.skipped += 1;
        else counts[state] += 1;
      }
      // A file that fails to load has no tests, but counts as a failure.
      if (tests === 0 && module.state() === 'failed') counts.failed += 1;
    }
    const failures = [
      ...modules.flatMap(failuresOf),
      ...unhandled.map((error) => failure('outside of all tests', error)),
    ];
    const { passed, failed, skipped } = counts;
    process.stdout.write(
      `${failures.join('')}\n${passed} passed, ${failed} failed, ${skipped} skipped\n`,
    );
  }
}
