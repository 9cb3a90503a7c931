/**
 * What the next fault would break, as the parts of a server report it. Nothing is broken yet, so a
 * warning leaves the federation healthy. Like metrics, warnings have many writers and wake none.
 */

import type { Remedy } from '../../base/shell/remedy.ts';

export interface Warning {
  /** Stable, for programs, and the label of a metric: `backup.old`. Never has a name in it. */
  readonly kind: string;
  /** Whole sentences that name node or datacenter, and have no value that changes by the second. */
  readonly cause: string;
  readonly remedy: Remedy;
  /** Unix milliseconds. */
  readonly sinceMs?: number;
}

/** `leader`: the warnings count only while this server leads, so that a datacenter has them once. */
type Scope = 'server' | 'leader';

interface Source {
  readonly read: () => readonly Warning[];
  readonly scope: Scope;
}

export class Warnings {
  readonly #sources = new Map<string, Source>();

  /** Replaces what `source` has reported; an empty list takes it back. */
  set(source: string, warnings: readonly Warning[], scope: Scope = 'server'): void {
    this.derive(source, () => warnings, scope);
  }

  /** For what follows from a view or the clock. `read` runs at each look, and must be cheap. */
  derive(source: string, read: () => readonly Warning[], scope: Scope = 'server'): void {
    this.#sources.set(source, { read, scope });
  }

  of(role: 'leader' | 'follower'): readonly Warning[] {
    return [...this.#sources.values()]
      .filter(({ scope }) => scope === 'server' || role === 'leader')
      .flatMap(({ read }) => read());
  }
}

/** In the order of their first appearance. */
export function byKind<Part extends { readonly Fault?: { readonly ID: string } | null }>(
  warnings: readonly Part[],
): ReadonlyMap<string, readonly Part[]> {
  const kinds = new Map<string, Part[]>();
  for (const warning of warnings) {
    const kind = warning.Fault?.ID ?? '';
    if (!kinds.get(kind)?.push(warning)) kinds.set(kind, [warning]);
  }
  return kinds;
}
