/**
 * Broadcasts in the order in which they are sent: those with the fewest transmissions first, then
 * the longest, then the newest. A node that learns a pool has one for each member, for many minutes.
 * So this is an immutable search tree (a treap), and a change copies only one path of it.
 */

export interface Broadcast {
  /** Grows with each broadcast of the pool. */
  readonly id: number;
  /** A newer broadcast with the same key replaces this one; null: never replaced. */
  readonly key: string | null;
  /** The encoded message. */
  readonly bytes: Uint8Array;
  readonly transmits: number;
  /** ID of the wait that ends with this broadcast; 0: none. */
  readonly wait: number;
}

interface Branch {
  readonly before: BroadcastTree;
  readonly item: Broadcast;
  readonly after: BroadcastTree;
  /** Length of the shortest message in this branch. */
  readonly shortest: number;
}

export type BroadcastTree = Branch | null;

function branch(before: BroadcastTree, item: Broadcast, after: BroadcastTree): Branch {
  const own = item.bytes.length;
  const shortest = Math.min(own, before?.shortest ?? own, after?.shortest ?? own);
  return { before, item, after, shortest };
}

function compare(a: Broadcast, b: Broadcast): number {
  return a.transmits - b.transmits || b.bytes.length - a.bytes.length || b.id - a.id;
}

/** Higher ranks are nearer to the root. They look random, which keeps the tree shallow. */
function rank({ id }: Broadcast): number {
  const mixed = Math.imul(id ^ (id >>> 16), 0x85eb_ca6b);
  return Math.imul(mixed ^ (mixed >>> 13), 0xc2b2_ae35) >> 2;
}

export function inserted(tree: BroadcastTree, item: Broadcast): Branch {
  if (tree === null) return branch(null, item, null);
  if (compare(item, tree.item) < 0) {
    const low = inserted(tree.before, item);
    if (rank(low.item) <= rank(tree.item)) return branch(low, tree.item, tree.after);
    return branch(low.before, low.item, branch(low.after, tree.item, tree.after));
  }
  const high = inserted(tree.after, item);
  if (rank(high.item) <= rank(tree.item)) return branch(tree.before, tree.item, high);
  return branch(branch(tree.before, tree.item, high.before), high.item, high.after);
}

export function removed(tree: BroadcastTree, item: Broadcast): BroadcastTree {
  if (tree === null) return null;
  if (tree.item === item) return joined(tree.before, tree.after);
  return compare(item, tree.item) < 0
    ? branch(removed(tree.before, item), tree.item, tree.after)
    : branch(tree.before, tree.item, removed(tree.after, item));
}

function joined(low: BroadcastTree, high: BroadcastTree): BroadcastTree {
  if (low === null || high === null) return low ?? high;
  return rank(low.item) > rank(high.item)
    ? branch(low.before, low.item, joined(low.after, high))
    : branch(joined(low, high.before), high.item, high.after);
}

/** A broadcast with the transmissions that it has had since it was inserted as `first`. */
export function current(tree: BroadcastTree, first: Broadcast): Broadcast | undefined {
  const most = tree === null ? -1 : lastOf(tree).transmits;
  for (let transmits = first.transmits; transmits <= most; transmits++) {
    const wanted = { ...first, transmits };
    for (let at = tree; at !== null; at = compare(wanted, at.item) < 0 ? at.before : at.after) {
      if (at.item.id === first.id) return at.item;
    }
  }
  return undefined;
}

export function lastOf(tree: Branch): Broadcast {
  return tree.after === null ? tree.item : lastOf(tree.after);
}

/** The first broadcasts that fit into `bytesMax` together. One that does not fit is skipped. */
export function fitting(
  tree: BroadcastTree,
  bytesMax: number,
  overhead: number,
  countMax: number,
): readonly Broadcast[] {
  const found: Broadcast[] = [];
  let room = bytesMax;
  const fits = (length: number): boolean => length + overhead <= room && found.length < countMax;
  const visit = (at: BroadcastTree): void => {
    if (at === null || !fits(at.shortest)) return;
    visit(at.before);
    if (fits(at.item.bytes.length)) {
      found.push(at.item);
      room -= at.item.bytes.length + overhead;
    }
    visit(at.after);
  };
  visit(tree);
  return found;
}
