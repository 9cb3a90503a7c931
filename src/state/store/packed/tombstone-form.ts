/** Binary form of tombstones, without the key: their index. */

import type { RowForm } from './packed-tree.ts';

/** Marks a deleted key (or prefix), so that the index of a list rises with the deletion. */
export interface Tombstone {
  readonly key: string;
  readonly index: number;
}

const INDEX_BYTES = 8;

export const tombstoneForm: RowForm<Tombstone> = {
  bytesMax: () => INDEX_BYTES,
  put: (into, at, { index }) => into.writeDoubleLE(index, at),
  take: (slab, from, _to, key) => ({ key, index: slab.readDoubleLE(from) }),
  indexOf: (slab, from) => slab.readDoubleLE(from),
};
