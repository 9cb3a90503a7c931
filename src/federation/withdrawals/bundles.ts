/**
 * Stores many entries of the ledger in one row. One write can delete thousands of intentions or exports, and a write to
 * raft for each of them would keep the leader busy for more than a second.
 */

import type { Withdrawal, WithdrawalKind } from '../../model/withdrawals/withdrawal.ts';

/** An entry, or with `Names` a **bundle**: entries that differ only in their names. A bundle never changes. */
export type StoredEntry = Withdrawal & { readonly Names?: readonly string[] };

/** Fewer entries get a row each, which a later entry of that name replaces. */
const NAMES_MIN = 64;
/** Keeps a row, and so its entry in raft's log, small. */
const NAMES_MAX = 256;

/** The kinds whose entries come in such numbers. Only their readers look into bundles. */
export const BUNDLED_KINDS: ReadonlySet<string> = new Set<WithdrawalKind>([
  'intention',
  'export',
  'device',
]);

export function toBundles(entries: readonly Withdrawal[]): readonly StoredEntry[] {
  const groups = Map.groupBy(entries, (one) =>
    BUNDLED_KINDS.has(one.Kind)
      ? [one.Kind, one.AtMs, one.UntilMs, one.IsRevived, one.Detail, one.Origin].join(' ')
      : one,
  );
  return [...groups.values()].flatMap((group): readonly StoredEntry[] => {
    const [first] = group;
    if (first === undefined || group.length < NAMES_MIN) return group;
    return Array.from({ length: Math.ceil(group.length / NAMES_MAX) }, (_, at) => {
      const Names = group.slice(at * NAMES_MAX, (at + 1) * NAMES_MAX).map(({ Name }) => Name);
      return { ...first, Name: '', Names };
    });
  });
}

/** Stored records keep their identity, so each bundle is opened once, and its entries keep theirs. */
const OPENED = new WeakMap<StoredEntry, ReadonlyMap<string, Withdrawal>>();

/** The entries of a bundle, by their names. */
export function openBundle(bundle: StoredEntry): ReadonlyMap<string, Withdrawal> {
  return OPENED.getOrInsertComputed(
    bundle,
    ({ Names = [], ...shared }) => new Map(Names.map((Name) => [Name, { ...shared, Name }])),
  );
}

export function entriesIn(stored: StoredEntry): readonly Withdrawal[] {
  return stored.Names === undefined ? [stored] : [...openBundle(stored).values()];
}
