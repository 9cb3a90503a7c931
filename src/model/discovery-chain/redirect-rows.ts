/**
 * Shortcuts through long rows of redirects, in which each service leads to the next. Thousands of
 * splits, failover targets or chains may enter one row, and only the first of them walks it.
 */

import type { TargetName } from './target-name.ts';

/** The most redirects of a row that is always walked, so that errors name each step as Consul's do. */
const SHORT_ROW_MAX = 8;

/** A redirect to another service. An empty namespace or datacenter in `to` keeps the caller's. */
export interface Leap {
  readonly from: string;
  readonly to: TargetName;
}

/** It holds only as long as the config entries do not change. */
export class RedirectRows {
  /** By protocol and service, because all services of a row must have the protocol of the chain. */
  readonly #ends = new Map<string, TargetName>();

  /** The leap from a service to the end of its row, if that is known. */
  shortcut(protocol: string, from: string): Leap | undefined {
    const to = this.#ends.size === 0 ? undefined : this.#ends.get(keyOf(protocol, from));
    return to && { from, to };
  }

  /** Takes note of a row that has led to a valid target. */
  remember(protocol: string, row: readonly Leap[]): void {
    if (row.length <= SHORT_ROW_MAX) return;
    let end: TargetName | undefined;
    for (const { from, to } of [...row].reverse()) {
      end = end === undefined ? to : arrival(to, end);
      this.#ends.set(keyOf(protocol, from), end);
    }
  }
}

/** The target that a leap to `to` makes of `target`. */
export function arrival(target: TargetName, to: TargetName): TargetName {
  const namespace = to.namespace || target.namespace;
  return { ...to, namespace, datacenter: to.datacenter || target.datacenter };
}

function keyOf(protocol: string, service: string): string {
  return JSON.stringify([protocol, service]);
}
