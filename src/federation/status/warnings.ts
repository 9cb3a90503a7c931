/**
 * Collects the warnings of `federation status` from all parts of a server. A warning says what the
 * next fault would break. Nothing is broken yet, so the federation stays healthy. Like metrics,
 * warnings have many writers, and wake no actor.
 */

import { type Found, found } from '../problems/found.ts';
import type { GivenFor, Kind } from '../problems/table.ts';

/** A warning of the status. No field may change by the second, because a health check shows it. */
export interface Warning extends Omit<Found, 'id'> {
  /** Its kind in the table of problems. It labels a metric. */
  readonly kind: string;
  /** Since when the warning applies, in Unix milliseconds. */
  readonly sinceMs?: number;
  /** The untrusted site or hub that it is about, in whose row the overview shows it. */
  readonly peer?: string;
}

export function warning<K extends Kind>(kind: K, given: GivenFor<K>): Warning {
  return warningOf(found(kind, given));
}

export function warningOf({ id: kind, fields, cause, remedy }: Found): Warning {
  return { kind, fields, cause, remedy };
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

  /**
   * Adds warnings that are computed from a view or the clock. `read` runs whenever the warnings are
   * read, and must be cheap.
   */
  derive(source: string, read: () => readonly Warning[], scope: Scope = 'server'): void {
    this.#sources.set(source, { read, scope });
  }

  has(source: string, kind: string): boolean {
    const reported = this.#sources.get(source)?.read() ?? [];
    return reported.some((one) => one.kind === kind);
  }

  of(role: 'leader' | 'follower'): readonly Warning[] {
    return [...this.#sources.values()]
      .filter(({ scope }) => scope === 'server' || role === 'leader')
      .flatMap(({ read }) => read());
  }
}

/** Groups warnings by their kind, in the order in which the kinds first appear. */
export function byKind<Part extends { readonly Fault?: { readonly ID: string } | null }>(
  warnings: readonly Part[],
): ReadonlyMap<string, readonly Part[]> {
  const kinds = new Map<string, Part[]>();
  for (const one of warnings) {
    const kind = one.Fault?.ID ?? '';
    if (!kinds.get(kind)?.push(one)) kinds.set(kind, [one]);
  }
  return kinds;
}
