/**
 * The queue of broadcasts. Each is sent a number of times that grows with the logarithm of the
 * pool's size. The queue is immutable.
 */

import {
  type Broadcast,
  type BroadcastTree,
  current,
  fitting,
  inserted,
  lastOf,
  removed,
} from './broadcast-tree.ts';
import { CopyOnWriteMap } from './copy-on-write-map.ts';

export interface BroadcastQueue {
  readonly length: number;
  readonly tree: BroadcastTree;
  /** As they were added. */
  readonly byKey: ReadonlyMap<string, Broadcast>;
}

export const NO_BROADCASTS: BroadcastQueue = { length: 0, tree: null, byKey: new Map() };

/** The queue after a change, and the waits for the broadcasts that are over. */
export interface QueueChange {
  readonly queue: BroadcastQueue;
  readonly ended: readonly number[];
}

/** How often a message is sent in a pool of `nodes`. */
export function retransmitLimit(mult: number, nodes: number): number {
  return mult * Math.ceil(Math.log10(nodes + 1));
}

function waitsOf(over: readonly Broadcast[]): readonly number[] {
  return over.filter(({ wait }) => wait !== 0).map(({ wait }) => wait);
}

/** The queue that is left of `queue` with `tree`, which lacks the broadcasts that are `over`. */
function without(queue: BroadcastQueue, tree: BroadcastTree, over: readonly Broadcast[]) {
  const byKey = new CopyOnWriteMap(queue.byKey);
  for (const { key } of over) if (key !== null) byKey.delete(key);
  return { length: queue.length - over.length, tree, byKey: byKey.current };
}

export function enqueue(queue: BroadcastQueue, item: Broadcast): QueueChange {
  const first = item.key === null ? undefined : queue.byKey.get(item.key);
  const replaced = first && current(queue.tree, first);
  const byKey = new CopyOnWriteMap(queue.byKey);
  if (item.key !== null) byKey.set(item.key, item);
  const tree = inserted(replaced ? removed(queue.tree, replaced) : queue.tree, item);
  return {
    queue: { length: queue.length + (replaced ? 0 : 1), tree, byKey: byKey.current },
    ended: replaced ? waitsOf([replaced]) : [],
  };
}

export interface Taken extends QueueChange {
  readonly messages: readonly Uint8Array[];
  /** Bytes of the messages with their overhead. */
  readonly bytes: number;
}

/**
 * Takes messages that fit into `bytesMax`, with `overhead` bytes for each, and at most `countMax`.
 */
export function take(
  queue: BroadcastQueue,
  bytesMax: number,
  overhead: number,
  limit: number,
  countMax: number,
): Taken {
  const sent = fitting(queue.tree, bytesMax, overhead, countMax);
  if (sent.length === 0) return { queue, ended: [], messages: [], bytes: 0 };
  // In a small pool, all messages usually fit.
  let tree = sent.length === queue.length ? null : sent.reduce(removed, queue.tree);
  const messages: Uint8Array[] = [];
  const over: Broadcast[] = [];
  let bytes = 0;
  for (const item of sent) {
    bytes += item.bytes.length + overhead;
    messages.push(item.bytes);
    if (item.transmits + 1 >= limit) over.push(item);
    else tree = inserted(tree, { ...item, transmits: item.transmits + 1 });
  }
  return { queue: without(queue, tree, over), ended: waitsOf(over), messages, bytes };
}

/** Drops messages beyond `countMax` from the end of the queue: the most sent, shortest, oldest. */
export function prune(queue: BroadcastQueue, countMax: number): QueueChange {
  if (queue.length <= countMax) return { queue, ended: [] };
  const over: Broadcast[] = [];
  let { tree } = queue;
  while (queue.length - over.length > countMax && tree !== null) {
    const last = lastOf(tree);
    over.push(last);
    tree = removed(tree, last);
  }
  return { queue: without(queue, tree, over), ended: waitsOf(over.reverse()) };
}
