/**
 * Lets the steps of a start share one lock of the data directory. Repair, setup and agent each lock
 * it for themselves, which takes a dozen calls to the disk each time.
 */

import type { AgentSurroundings } from './agent-process.ts';

type LockFolder = AgentSurroundings['lockFolder'];

/** Runs `work` with a function that locks only at its first call. The lock ends with `work`. */
export async function withKeptLock<Result>(
  lockFolder: LockFolder,
  work: (lockFolder: LockFolder) => Promise<Result>,
): Promise<Result> {
  let giveBack: (() => Promise<void>) | undefined;
  const weaknesses: unknown[] = [];
  try {
    return await work(async (folder, weakened) => {
      giveBack ??= await lockFolder(folder, (cause) => weaknesses.push(cause));
      if (weaknesses.length > 0) weakened?.(weaknesses.at(-1));
      return async () => {};
    });
  } finally {
    await giveBack?.();
  }
}
