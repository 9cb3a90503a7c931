/** Relates the changes on a page of the history: writes to their commands, and copies to their originals. */

import type { Author, HistoryPage } from '../../model/history/change.ts';
import {
  belongsTo,
  type Head,
  headOf,
  lastWriteMs,
  type PlacedChange,
  SKEW_MS,
} from '../../model/history/scope.ts';

/** Of the commands that overlap in time, so many are considered for a write. */
const OVERLAPPING_MAX = 32;

/** For each write that belongs to a command on this page: that command. */
export function commandsOf(
  changes: readonly PlacedChange[],
): ReadonlyMap<PlacedChange, PlacedChange> {
  const ordered = changes.toSorted((a, b) => a.TimeMs - b.TimeMs);
  const heads = ordered.flatMap((change) => headOf(change) ?? []);
  const found = new Map<PlacedChange, PlacedChange>();
  let open: readonly Head[] = [];
  let next = 0;
  for (const change of ordered) {
    for (
      let head = heads[next];
      head && head.change.TimeMs <= change.TimeMs + SKEW_MS;
      head = heads[++next]
    )
      open = [head, ...open.slice(0, OVERLAPPING_MAX - 1)];
    open = open.filter((head) => lastWriteMs(head) >= change.TimeMs);
    const own = open.find((head) => belongsTo(head, change));
    if (own !== undefined) found.set(change, own.change);
  }
  // A command may be a step of another one.
  for (const [change, command] of found) found.set(change, found.get(command) ?? command);
  return found;
}

export interface Original {
  readonly Datacenter: string;
  readonly Author: Author;
}

/**
 * Returns the function that finds the write of which a change is the copy, in the histories of all other
 * datacenters. A copy carries no author, because Consul's replication has none. Where more than one write
 * could be the original, none is named.
 */
export function originalsIn(
  others: readonly { readonly Datacenter: string; readonly page: HistoryPage }[],
) {
  const byName = new Map<string, PlacedChange[]>();
  for (const { Datacenter, page } of others) {
    for (const change of page.Changes.filter(({ Author }) => Author.By !== 'replication')) {
      const known = byName.get(keyOf(change)) ?? [];
      byName.set(keyOf(change), known);
      known.push({ Datacenter, ...change });
    }
  }
  const knownFromMs = Math.max(0, ...others.map(({ page }) => page.Next?.TimeMs ?? 0));
  return (copy: PlacedChange): Original | undefined => {
    const all = byName.get(keyOf(copy)) ?? [];
    const earlier = all.filter(({ TimeMs }) => TimeMs <= copy.TimeMs + SKEW_MS);
    const [last] = earlier;
    if (last === undefined || last.TimeMs <= knownFromMs) return undefined;
    const isRival = (other: PlacedChange): boolean => {
      // The copy may be of an earlier write if both are so close to it, or if the last seems to follow it.
      const isPossible = other.TimeMs > copy.TimeMs - SKEW_MS || last.TimeMs > copy.TimeMs;
      const { Token, From, By } = other.Author;
      const isSame =
        Token === last.Author.Token && From === last.Author.From && By === last.Author.By;
      return other.Datacenter !== last.Datacenter || (isPossible && !isSame);
    };
    return earlier.some(isRival) ? undefined : last;
  };
}

/** A replica has no locks, so there the same write is one of a key. */
function keyOf({ Kind, Name }: Pick<PlacedChange, 'Kind' | 'Name'>): string {
  return `${Kind === 'lock' ? 'key' : Kind} ${Name}`;
}
