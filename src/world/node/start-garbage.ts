/**
 * Returns the memory that the start of a process has used. Loading and setting up leave garbage, and
 * enlarge the space for young objects, together by a third of an idle agent's private memory.
 */

import { beginShrinking } from './engine.ts';

/**
 * The waits before each collection: a start goes on while a leader sets up, and datacenters join. With
 * each is the share of it for which the process may have worked, or have waited for a core to work on.
 * The first allows more, because a process that young has little optimized code to lose.
 */
const WAITS = [
  { waitMs: 6_000, busyShareMax: 0.5 },
  { waitMs: 14_000, busyShareMax: 0.05 },
  { waitMs: 20_000, busyShareMax: 0.05 },
  { waitMs: 40_000, busyShareMax: 0.05 },
] as const;
/** By then a collection has ended, and has left the heap at its smallest. */
const COLLECTED_MS = 3_000;
/** A heap that has grown by less since the last collection is not worth another. */
const GROWTH_BYTES_MIN = 3 * 2 ** 20;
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

/**
 * A process that is in use leaves a collection out, also between two bursts of requests. It would need
 * the memory again at once, and V8 drops optimized code in such a collection.
 */
export async function returnStartGarbage(own = THIS_PROCESS): Promise<void> {
  /** The heap after the last collection; `undefined` while one runs. */
  let shrunkBytes: number | undefined = 0;
  for (const { waitMs, busyShareMax } of WAITS) {
    await own.pause(COLLECTED_MS);
    shrunkBytes ??= own.heapBytes();
    if ((await busyShare(own, waitMs - COLLECTED_MS)) > busyShareMax) continue;
    const bytes = own.heapBytes();
    if (bytes > HEAP_BYTES_MAX) return;
    if (bytes < shrunkBytes + GROWTH_BYTES_MIN) continue;
    own.beginShrinking();
    shrunkBytes = undefined;
  }
}

async function busyShare(own: ShrinkingProcess, forMs: number): Promise<number> {
  const beforeMs = own.busyMs();
  await own.pause(forMs);
  return (own.busyMs() - beforeMs) / forMs;
}
