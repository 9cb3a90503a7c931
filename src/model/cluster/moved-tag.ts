/**
 * The tag by which a node tells its pools that it has followed its host to a new address. Gossip
 * otherwise keeps a name for its old address until that has been dead for 30 s. Consul
 * does so in any case.
 *
 *     mobius_moved=1798761600000 10.2.0.31     when it has moved, and from where
 */

import type { Tags } from './consul-tags.ts';

const MOVED_TAG = 'mobius_moved';

interface Move {
  readonly from: string;
  readonly atMs: number;
}

export function movedTags({ from, atMs }: Move): Tags {
  return { [MOVED_TAG]: `${atMs} ${from}` };
}

function moveOf(tags: Tags): Move {
  const [time, from = ''] = (tags[MOVED_TAG] ?? '').split(' ');
  return { from, atMs: Number(time) || 0 };
}

/** Whether the member with the tags `later` is the node `earlier`, after a move away from its address. */
export function hasMovedFrom(
  later: Tags,
  earlier: { readonly tags: Tags; readonly address: string },
) {
  const move = moveOf(later);
  return (
    later['id'] === earlier.tags['id'] &&
    move.from === earlier.address &&
    move.atMs > moveOf(earlier.tags).atMs
  );
}
