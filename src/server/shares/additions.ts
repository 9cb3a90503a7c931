/**
 * Records when each datacenter was added to a share. All shares are one row, so its index cannot tell
 * which of them were changed after a revert. A restore on an old image needs that: a share that only one
 * of two histories has was ended in the other, unless the other has never seen it added.
 */

import { readEpochs } from '../../federation/lineage/branch.ts';
import { lineageIn } from '../../federation/replication/identity.ts';
import type { StoreView } from '../../state/store/view.ts';
import { type Share, sharesIn } from './records.ts';

/** Returns `share` with the record of its additions, for the write that follows `view`. */
export function recordAdditions(view: StoreView, share: Share): Share {
  const epoch = lineageIn(view)?.epoch;
  if (epoch === undefined) return share;
  const before = findShare(view, share.prefix)?.to ?? [];
  const earlier = narrowShare(share, (name) => before.includes(name)).additions ?? [];
  const to = share.to.filter((name) => !before.includes(name));
  if (to.length === 0 && share.additions === undefined) return share;
  const latest = to.length === 0 ? [] : [{ to, epoch, index: view.appliedIndex + 1 }];
  return { ...share, additions: [...earlier, ...latest] };
}

/** One of two histories with a common past. */
export interface Branch {
  readonly view: StoreView;
  /** Whether any share was changed after the common past. */
  readonly hasChanged: boolean;
}

/** The shares with the additions and the endings of both histories, in order of prefixes. */
export function mergeShares(present: Branch, snapshot: Branch): readonly Share[] {
  const shares = new Map<string, Share>();
  for (const share of [...listUnended(present, snapshot), ...listUnended(snapshot, present)]) {
    const first = shares.get(share.prefix);
    shares.set(share.prefix, first === undefined ? share : joinShares(first, share));
  }
  return [...shares.values()].sort((one, other) => (one.prefix < other.prefix ? -1 : 1));
}

/** An addition in format 2 has no record, and counts as part of the common past. */
function listUnended(own: Branch, other: Branch): readonly Share[] {
  if (!other.hasChanged) return sharesIn(own.view);
  const ends = new Map(readEpochs(other.view));
  return sharesIn(own.view).flatMap((share) => {
    const unseen = (share.additions ?? [])
      .filter(({ epoch, index }) => index > (ends.get(epoch) ?? 0))
      .flatMap(({ to }) => to);
    const names = new Set([...unseen, ...(findShare(other.view, share.prefix)?.to ?? [])]);
    const left = narrowShare(share, (name) => names.has(name));
    return left.to.length === 0 ? [] : [left];
  });
}

function joinShares(first: Share, second: Share): Share {
  const further = narrowShare(second, (name) => !first.to.includes(name));
  return {
    ...first,
    to: [...first.to, ...further.to].sort(),
    additions: [...(first.additions ?? []), ...(further.additions ?? [])],
  };
}

function narrowShare(share: Share, stays: (name: string) => boolean): Share {
  const names = new Set(share.to.filter(stays));
  const additions = (share.additions ?? [])
    .map((addition) => ({ ...addition, to: addition.to.filter((name) => names.has(name)) }))
    .filter(({ to }) => to.length > 0);
  return { ...share, to: [...names], additions };
}

function findShare(view: StoreView, prefix: string): Share | undefined {
  return sharesIn(view).find((share) => share.prefix === prefix);
}
