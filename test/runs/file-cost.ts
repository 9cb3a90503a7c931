/** Runs before each test file of a measured run, and notes its cost for `times-reporter.ts`. */

import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { existsSync, readFileSync } from 'node:fs';
import { afterAll, TestRunner } from 'vitest';

declare module 'vitest' {
  interface TaskMeta {
    cpuSeconds?: number;
    starts?: number;
  }
}

/** Linux reports CPU time in hundredths of a second. */
const TICKS_PER_SECOND = 100;

/** The fields `cutime` and `cstime` of proc(5). Other systems count no children. */
function cpuSecondsOfChildren(): number {
  if (!existsSync('/proc/self/stat')) return 0;
  const afterName = readFileSync('/proc/self/stat', 'latin1')
    .replace(/^.*\) /s, '')
    .split(' ');
  return (Number(afterName[13]) + Number(afterName[14])) / TICKS_PER_SECOND;
}

function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6 + cpuSecondsOfChildren();
}

const before = cpuSeconds();
const { file } = TestRunner.getCurrentSuite();
let starts = 0;
const countStart = (): void => {
  starts += 1;
};
subscribe('child_process', countStart);

afterAll(() => {
  unsubscribe('child_process', countStart);
  file.meta.cpuSeconds = cpuSeconds() - before;
  file.meta.starts = starts;
});
