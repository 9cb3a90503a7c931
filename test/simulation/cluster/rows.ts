/**
 * Compares two stores row by row, including rows that are not in a snapshot and rows that are
 * derived from others. A server that continued from a snapshot must be equal to one that has
 * applied every entry.
 */

import { inspect, isDeepStrictEqual } from 'node:util';
import type { StoreView } from '../../../src/state/store/view.ts';
import type { SimulatedServer } from './server.ts';
import { SafetyViolation } from './violation.ts';

/** I12: all servers that are up have the same state: the bytes of a snapshot, and every row. */
export function requireSameState(servers: readonly SimulatedServer[]): void {
  const [first, ...others] = servers.filter(({ up }) => up);
  if (first?.store === undefined) return;
  const state = first.state();
  for (const other of others) {
    const names = `${first.host.name} and ${other.host.name}`;
    if (!other.state().equals(state)) {
      throw new SafetyViolation(`I12: the states of ${names} differ`);
    }
    const rows = other.store && differingRows(first.store, other.store);
    if (rows !== undefined) throw new SafetyViolation(`I12: ${names} differ: ${rows}`);
  }
}

/** The first rows that differ, each after its key; `undefined` when all are equal. */
function differingRows(one: StoreView, other: StoreView): string | undefined {
  for (const [slot, tree] of one.trees.entries()) {
    const ours = tree.entries();
    const theirs = other.trees[slot]?.entries();
    for (;;) {
      const [a, b] = [ours.next(), theirs?.next()];
      if (!isDeepStrictEqual(a.value, b?.value)) {
        return inspect([a.value, b?.value], { breakLength: Number.POSITIVE_INFINITY });
      }
      if (a.done) break;
    }
  }
  return undefined;
}
