/** Follows the writes of the store, and finds the raft index of the latest one that withdraws a right. */

import type { StoreSource } from '../../state/store/store.ts';
import type { StoreView } from '../../state/store/view.ts';
import type { Touched } from '../../state/store/watch.ts';
import type { Clock } from '../../world/world.ts';
import { RULE_TABLES, type RuleTable } from './rule-tables.ts';

export interface LatestWithdrawals {
  readonly any: number;
  /** The latest one that other datacenters must apply too. */
  readonly shared: number;
}

export interface LatestDeps {
  readonly store: StoreSource;
  readonly clock: Clock;
  readonly isLeading: () => boolean;
}

/**
 * Calls `changed` at once, and during each publication with a withdrawal. Returns the function that ends
 * this. What was written before the start is not known row by row, so all of it counts.
 */
export function followWithdrawals(
  { store, clock, isLeading }: LatestDeps,
  changed: (latest: LatestWithdrawals) => void,
): () => void {
  let before = store.view();
  let latest = atIndex(latestWrite(before));
  changed(latest);
  return store.follow((touched) => {
    const [earlier, view] = [before, store.view()];
    before = view;
    if (touched === 'restored') {
      // The leader's store is replaced only by an operator's restore, which may take any right away.
      latest = atIndex(isLeading() ? view.appliedIndex : latestWrite(view));
    } else {
      const scope = widestWithdrawal(touched, earlier, view, clock);
      if (scope === undefined) return;
      latest = { ...latest, any: view.appliedIndex, [scope]: view.appliedIndex };
    }
    changed(latest);
  });
}

const atIndex = (index: number): LatestWithdrawals => ({ any: index, shared: index });

/** The table of system metadata has many other rows, which are written all day. */
function latestWrite(view: StoreView): number {
  let latest = 0;
  for (const { table, prefixes } of RULE_TABLES) {
    if (table.name !== 'system-metadata') latest = Math.max(latest, view.indexRow(table.name) ?? 0);
    else {
      for (const row of prefixes.flatMap((prefix) => view.scan(table, prefix)))
        latest = Math.max(latest, row.ModifyIndex);
    }
  }
  return Math.min(latest, view.appliedIndex);
}

function widestWithdrawal(touched: Touched, earlier: StoreView, later: StoreView, clock: Clock) {
  let scope: keyof LatestWithdrawals | undefined;
  for (const rules of RULE_TABLES) {
    for (const key of touched[rules.table.slot] ?? []) {
      if (!rules.prefixes.some((prefix) => key.startsWith(prefix))) continue;
      const [before, after] = [earlier.first(rules.table, key), later.first(rules.table, key)];
      const row = before ?? after;
      if (row === undefined || !mayWithdraw(rules, before, after, clock)) continue;
      if (rules.isShared(row)) return 'shared';
      scope = 'any';
    }
  }
  return scope;
}

/** This runs within the state machine, which a row that cannot be read must not stop. */
function mayWithdraw(rules: RuleTable, ...change: Parameters<RuleTable['withdraws']>): boolean {
  try {
    return rules.withdraws(...change);
  } catch {
    return true;
  }
}
