/**
 * The one budget of an agent in a container. The agent with its store, its child processes and their
 * workers all draw on the container's limit, and in a full container the kernel ends the largest
 * process, which is the server. So the others give way, in this order:
 *
 * 1. The quota of the store leaves each running child its idle size.
 * 2. A worker is started only while the budget has room for it.
 * 3. Above the budget, the largest child is replaced, with its workers, if that frees memory.
 */

import type { MemoryLimits, MemoryUse } from './memory.ts';

const MIB = 2 ** 20;
/** The rest of the limit is for the kernel's buffers of sockets, for code, and for programs. */
const BUDGET_SHARE = 0.9;
/** The private memory of a child without traffic. */
const IDLE_CHILD_BYTES = 32 * MIB;
/** The replacement of a smaller child would soon be as large again. */
const GROWN_CHILD_BYTES = 96 * MIB;
/** The memory that a busy worker takes. */
export const WORKER_BYTES = 50 * MIB;

function spareBytes({ limitBytes, ownBytes, children }: MemoryUse): number {
  return children.reduce((left, { bytes }) => left - bytes, BUDGET_SHARE * limitBytes - ownBytes);
}

/** The limits from which a server with so many child processes derives the quota of its store. */
export function limitsBesideChildren(limits: MemoryLimits, count: number): MemoryLimits {
  const { heapBytes, totalBytes } = limits;
  return { heapBytes, totalBytes: Math.max(totalBytes - count * IDLE_CHILD_BYTES, totalBytes / 2) };
}

/** The workers that run may still grow, so there must be room for one more than the new one. */
export function hasRoomForWorker(use: MemoryUse | undefined): boolean {
  return use === undefined || spareBytes(use) >= 2 * WORKER_BYTES;
}

/** Whether the child with this process ID must be replaced to keep the budget. */
export function mustGiveWay(use: MemoryUse | undefined, pid: number): boolean {
  if (use === undefined || spareBytes(use) >= 0) return false;
  const [largest] = use.children.toSorted((a, b) => b.bytes - a.bytes);
  return largest?.pid === pid && largest.bytes >= GROWN_CHILD_BYTES;
}
