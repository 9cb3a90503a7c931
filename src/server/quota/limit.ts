/**
 * How large the store may grow. Each server derives a limit from its memory, and the leader keeps to
 * the lowest limit of the voters, because every server stores all data.
 */

import type { StoreSize } from '../../state/store/size.ts';
import type { MemoryLimits } from '../../world/memory.ts';

const MIB = 2 ** 20;
/** What a server without data takes, in the heap and in all. */
const IDLE_HEAP_BYTES = 32 * MIB;
const IDLE_TOTAL_BYTES = 128 * MIB;
/**
 * A server that installs a snapshot holds its old and its new state for a moment. Both must fit even
 * when the reserve above the limit is used up.
 */
export const HEAP_SHARE = 1 / 3;
/** Outside the heap, replaced values also stay until they make up a third of all. */
export const TOTAL_SHARE = 1 / 4;

/** `Infinity` stands for no limit. */
export type StoreLimit = StoreSize;

export const NO_LIMIT: StoreLimit = { heapBytes: Infinity, totalBytes: Infinity };

export interface ServerLimit extends StoreLimit {
  readonly node: string;
}

/** The lowest limits among several servers, each with the server that has it. */
export interface GroupLimit extends StoreLimit {
  readonly heapNode: string;
  readonly totalNode: string;
}

export type QuotaLevel = 'roomy' | 'filling' | 'full';

/** What the actor `store-quota` publishes. */
export interface QuotaView {
  readonly level: QuotaLevel;
  /** The quota in force: on the leader the lowest of all voters, on a follower its own. */
  readonly limit: GroupLimit;
  /** The last measurement; `machines/server/store-quota.ts` explains both fields. */
  readonly percent: number;
  readonly epoch: string;
  /** The reserve for needed writes begins at this percentage of the limit: 100 or more. */
  readonly reserveFrom: number;
}

export const NO_QUOTA: QuotaView = {
  level: 'roomy',
  limit: { ...NO_LIMIT, heapNode: '', totalNode: '' },
  percent: 0,
  epoch: '',
  reserveFrom: 100,
};

/** The memory that is left for data. */
export function roomOf(memory: MemoryLimits | undefined): StoreSize {
  if (memory === undefined) return NO_LIMIT;
  const { heapBytes, totalBytes } = memory;
  return {
    heapBytes: Math.max(heapBytes - IDLE_HEAP_BYTES, heapBytes / 4),
    totalBytes: Math.max(totalBytes - IDLE_TOTAL_BYTES, totalBytes / 4),
  };
}

/**
 * `configuredBytes` is `limits.store_max_bytes`: 0 derives the limit, and -1 turns it off. A derived
 * limit is never above the size of the heap, so that a small heap makes a small server in all.
 */
export function limitOf(memory: MemoryLimits | undefined, configuredBytes: number): StoreLimit {
  if (configuredBytes < 0) return NO_LIMIT;
  const room = roomOf(memory);
  const derived = Math.min(TOTAL_SHARE * room.totalBytes, memory?.heapBytes ?? Infinity);
  return {
    heapBytes: Math.floor(HEAP_SHARE * room.heapBytes),
    totalBytes: configuredBytes > 0 ? configuredBytes : Math.floor(derived),
  };
}

/** Of equal limits, the server's own is named. */
export function lowestLimit(own: ServerLimit, others: readonly ServerLimit[]): GroupLimit {
  const lowest = (part: keyof StoreLimit): ServerLimit =>
    others.reduce((least, one) => (one[part] < least[part] ? one : least), own);
  const { heapBytes, node: heapNode } = lowest('heapBytes');
  const { totalBytes, node: totalNode } = lowest('totalBytes');
  return { heapBytes, heapNode, totalBytes, totalNode };
}

/** How much of the limit is taken, by the part that is nearer to its end. */
export function percentOf(size: StoreSize, limit: StoreLimit): number {
  return 100 * Math.max(size.heapBytes / limit.heapBytes, size.totalBytes / limit.totalBytes);
}

/** The part of a limit that is nearer to its end. */
export interface Bottleneck {
  readonly part: 'heap' | 'total';
  readonly node: string;
  readonly usedBytes: number;
  readonly limitBytes: number;
}

export function bottleneckOf(size: StoreSize, limit: GroupLimit): Bottleneck {
  const { heapBytes, heapNode, totalBytes, totalNode } = limit;
  return size.heapBytes / heapBytes > size.totalBytes / totalBytes
    ? { part: 'heap', node: heapNode, usedBytes: size.heapBytes, limitBytes: heapBytes }
    : { part: 'total', node: totalNode, usedBytes: size.totalBytes, limitBytes: totalBytes };
}

/** The fields of `Status.RaftStats` in which a server reports its limit; 0 stands for none. */
interface SentLimit {
  readonly StoreHeapMax: number;
  readonly StoreTotalMax: number;
}

export function sentLimit({ heapBytes, totalBytes }: StoreLimit): SentLimit {
  const sent = (bytes: number): number => (Number.isFinite(bytes) ? bytes : 0);
  return { StoreHeapMax: sent(heapBytes), StoreTotalMax: sent(totalBytes) };
}

/** Consul reports no limit. Its limit is unknown, and lowers nothing. */
export function receivedLimit({ StoreHeapMax, StoreTotalMax }: SentLimit): StoreLimit {
  return { heapBytes: StoreHeapMax || Infinity, totalBytes: StoreTotalMax || Infinity };
}
