/**
 * The reporter of a measured run. It appends the cost of each test file to the file that
 * `MOBIUS_TIMES` names, and prints each failure at once, since the run may go on for long.
 */

import { appendFileSync } from 'node:fs';
import type { Reporter, TestModule } from 'vitest/node';
import { failuresOf } from '../support/summary-reporter.ts';
import type { FileTime } from './times.ts';

const rounded = (seconds: number): number => Math.round(seconds * 100) / 100;

export default class TimesReporter implements Reporter {
  onTestModuleEnd(module: TestModule): void {
    for (const text of failuresOf(module)) process.stdout.write(`just now ${text}`);
    const { setupDuration, collectDuration, duration } = module.diagnostic();
    const { cpuSeconds = 0, starts = 0 } = module.meta();
    const seconds = rounded((setupDuration + collectDuration + duration) / 1000);
    const time: FileTime = { seconds, cpuSeconds: rounded(cpuSeconds), starts };
    const path = process.env['MOBIUS_TIMES'];
    if (path) appendFileSync(path, `${JSON.stringify([module.relativeModuleId, time])}\n`);
  }
}
