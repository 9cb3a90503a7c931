/**
 * Returns the memory that the start of a process has used. Loading and setting up leave garbage, and
 * enlarge the space for young objects, together by a third of an idle agent's private memory.
 */

import { beginShrinking } from './engine.ts';

/** The waits before each collection: until the code is loaded, and then until a leader has set up. */
const WAITS_MS = [6_000, 14_000];
/** How long the process must have been quiet. */
const QUIET_MS = 1_000;
/** The share of that time for which it may have worked, or have waited for a core to work on. */
const BUSY_SHARE_MAX = 0.25;
/** A larger heap consists of data, takes long to compact, and is left to V8. */
const HEAP_BYTES_MAX = 128 * 2 ** 20;

export interface ShrinkingProcess {
  /** The wait does not keep the process alive. */
  pause(ms: number): Promise<void>;
  /** For how long the event loop has not been idle since the start. */
  busyMs(): number;
  heapBytes(): number;
  beginShrinking(): void;
}

const THIS_PROCESS: ShrinkingProcess = {
  pause: (ms) => new Promise((resolve) => setTimeout(resolve, ms).unref()),
  busyMs: () => performance.eventLoopUtilization().active,
  heapBytes: () => process.getBuiltinModule('node:v8').getHeapStatistics().used_heap_size,
  beginShrinking,
};

/** A busy process would need the memory again at once, so each collection waits for a quiet moment. */
export async function returnStartGarbage(own = THIS_PROCESS): Promise<void> {
  for (const waitMs of WAITS_MS) {
    await own.pause(waitMs - QUIET_MS);
    while (await isBusy(own));
    if (own.heapBytes() > HEAP_BYTES_MAX) return;
    own.beginShrinking();
  }
}

async function isBusy(own: ShrinkingProcess): Promise<boolean> {
  const beforeMs = own.busyMs();
  await own.pause(QUIET_MS);
  return own.busyMs() - beforeMs > BUSY_SHARE_MAX * QUIET_MS;
}
