/** Gives the caches of a test the limits that they have on a small server. */

import { onTestFinished } from 'vitest';

/** Until the end of the test. The real heap stays as large as it is. */
export function limitCachesToHeapOf(mebibytes: number): void {
  const before = process.execArgv;
  process.execArgv = [...before, `--max-old-space-size=${mebibytes}`];
  onTestFinished(() => {
    process.execArgv = before;
  });
}
