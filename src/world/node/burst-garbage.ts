/**
 * Returns the memory that a burst of connections has left in a sidecar or a gateway. Two owners keep it:
 * V8 collects only when it needs room, which a quiet process never does, and the C library keeps the freed
 * buffers of sockets and TLS, because later blocks lie above them.
 */

import { residentBytes } from '../resident-memory.ts';
import { beginShrinking } from './engine.ts';
import { trimAllocator } from './system-calls.ts';

const LOOK_MS = 45_000;
/** By then a collection has ended. */
const COLLECTED_MS = 5_000;
/** A process that works for more of its time would soon need the memory again. */
const BUSY_SHARE_MAX = 0.1;
/** Ending many connections takes at least this much work. After less, little can have become free. */
const WORKED_MS_MIN = 100;
const GROWTH_BYTES_MIN = 24 * 2 ** 20;

export interface TrimmedProcess {
  /** The wait does not keep the process alive. */
  pause(ms: number): Promise<void>;
  /** The CPU time since the start. */
  workedMs(): number;
  residentBytes(): number;
  beginShrinking(): void;
  trimAllocator(): void;
}

const THIS_PROCESS: TrimmedProcess = {
  pause: (ms) => new Promise((resolve) => setTimeout(resolve, ms).unref()),
  workedMs: () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  },
  residentBytes,
  beginShrinking,
  trimAllocator,
};

/** Runs as long as the process. It must begin at the start, whose size is the measure of growth. */
export async function returnBurstGarbage(own = THIS_PROCESS): Promise<never> {
  const startBytes = own.residentBytes();
  for (let trimmedAtMs = own.workedMs(); ;) {
    const beforeMs = own.workedMs();
    await own.pause(LOOK_MS);
    const isQuiet = own.workedMs() - beforeMs < BUSY_SHARE_MAX * LOOK_MS;
    const hasWorked = own.workedMs() - trimmedAtMs >= WORKED_MS_MIN;
    if (!isQuiet || !hasWorked || own.residentBytes() < startBytes + GROWTH_BYTES_MIN) continue;
    own.beginShrinking();
    await own.pause(COLLECTED_MS);
    own.trimAllocator();
    trimmedAtMs = own.workedMs();
  }
}
