/**
 * Returns the memory that the start of a process has used. Loading and setting up leave garbage, and
 * enlarge the space for young objects, together by a third of an idle agent's private memory.
 */

import { beginShrinking } from './engine.ts';

/** The waits before each collection. A start goes on while a leader sets up, and datacenters join. */
const WAITS_MS = [6_000, 14_000, 20_000, 40_000];
/** By then a collection has ended, and has left the heap at its smallest. */
const COLLECTED_MS = 3_000;
/** A heap that has grown by less since the last collection is not worth another. */
const GROWTH_BYTES_MIN = 3 * 2 ** 20;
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
  /** The memory that the heap takes, with its garbage and its free space. */
  heapBytes(): number;
  beginShrinking(): void;
}

const THIS_PROCESS: ShrinkingProcess = {
  pause: (ms) => new Promise((resolve) => setTimeout(resolve, ms).unref()),
  busyMs: () => performance.eventLoopUtilization().active,
  heapBytes: () => process.getBuiltinModule('node:v8').getHeapStatistics().total_physical_size,
  beginShrinking,
};

/** A busy process would need the memory again at once, so each collection waits for a quiet moment. */
export async function returnStartGarbage(own = THIS_PROCESS): Promise<void> {
  /** The heap after the last collection; `undefined` while one runs. */
  let shrunkBytes: number | undefined = 0;
  for (const waitMs of WAITS_MS) {
    await own.pause(COLLECTED_MS);
    shrunkBytes ??= own.heapBytes();
    await own.pause(waitMs - COLLECTED_MS - QUIET_MS);
    while (await isBusy(own));
    const bytes = own.heapBytes();
    if (bytes > HEAP_BYTES_MAX) return;
    if (bytes < shrunkBytes + GROWTH_BYTES_MIN) continue;
    own.beginShrinking();
    shrunkBytes = undefined;
  }
}

async function isBusy(own: ShrinkingProcess): Promise<boolean> {
  const beforeMs = own.busyMs();
  await own.pause(QUIET_MS);
  return own.busyMs() - beforeMs > BUSY_SHARE_MAX * QUIET_MS;
}
