/** One page of keys out of the pages of all datacenters. */

import type { KeyPage } from '../../../../http/watch/protocol.ts';

export interface KeyRow {
  readonly key: string;
  readonly datacenters: readonly string[];
}

interface Answer {
  readonly dc: string;
  readonly value: KeyPage | undefined;
}

const byKey = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

/**
 * Folders come first. The page ends where the first datacenter's page ends: of a later key it is
 * not known whether that datacenter has it.
 */
export function mergedPages(answers: readonly Answer[]): {
  readonly rows: readonly KeyRow[];
  readonly next: string | null;
} {
  const next = answers.flatMap(({ value }) => value?.Next ?? []).sort(byKey)[0] ?? null;
  const places = new Map<string, string[]>();
  for (const { dc, value } of answers) {
    for (const key of value?.Keys ?? []) {
      if (next === null || key <= next) places.set(key, [...(places.get(key) ?? []), dc]);
    }
  }
  const rows = [...places].map(([key, datacenters]) => ({ key, datacenters }));
  const rank = ({ key }: KeyRow): number => (key.endsWith('/') ? 0 : 1);
  return { rows: rows.sort((a, b) => rank(a) - rank(b) || byKey(a.key, b.key)), next };
}
