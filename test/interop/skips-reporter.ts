/** Counts the skipped tests by their reason, and names those that `skips.ts` does not list. */

import type { Reporter, TestModule } from 'vitest/node';
import { LISTED_SKIPS } from './skips.ts';

export default class SkipsReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    if (process.env['MOBIUS_SKIPS'] !== 'listed') return;
    const skipped = modules.flatMap((module) =>
      [...module.children.allTests('skipped')].map(
        ({ fullName }) => `${module.relativeModuleId.replace('test/interop/', '')} > ${fullName}`,
      ),
    );
    const listed = (name: string) => LISTED_SKIPS.find(({ tests }) => tests.test(name));
    for (const skip of LISTED_SKIPS) {
      const { length } = skipped.filter((name) => listed(name) === skip);
      if (length > 0) process.stdout.write(`${length} skipped: ${skip.why}\n`);
    }
    for (const name of skipped.filter((one) => listed(one) === undefined)) {
      process.stdout.write(`FAILED: skipped, but not listed in test/interop/skips.ts: ${name}\n`);
      process.exitCode = 1;
    }
  }
}
