/**
 * Keeps on the leader the latest report of each agent about a trouble that only this agent knows.
 * Agents repeat their reports (`machines/agent/leader-report.ts`), so a new leader soon has all.
 */

import { shortName } from '../../base/text/short-name.ts';
import type { Clock } from '../../world/world.ts';

export interface ReportRules<Item> {
  /** The time after which an agent repeats its report. */
  readonly everyMs: number;
  /** The age at which a report is forgotten. It outlasts a repetition that is lost. */
  readonly keptMs: number;
  readonly nodesMax: number;
  /** Of one node. */
  readonly itemsMax: number;
  /** A copy whose texts have a limited length. */
  cut(item: Item): Item;
}

export class NodeReports<Item> {
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #rules: ReportRules<Item>;
  /** By node, the oldest report first. */
  readonly #reports = new Map<string, { readonly atMs: number; readonly items: readonly Item[] }>();
  #droppedAtMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, 'monotonic'>, rules: ReportRules<Item>) {
    this.#clock = clock;
    this.#rules = rules;
  }

  note(reporter: string, sent: readonly Item[]): void {
    const { nodesMax, itemsMax, cut } = this.#rules;
    const [node, atMs] = [shortName(reporter), this.#clock.monotonic()];
    this.#forgetOld();
    this.#reports.delete(node);
    if (sent.length === 0) return;
    this.#reports.set(node, { atMs, items: sent.slice(0, itemsMax).map(cut) });
    if (this.#reports.size > nodesMax || sent.length > itemsMax) this.#droppedAtMs = atMs;
    const [oldest = node] = this.#reports.keys();
    if (this.#reports.size > nodesMax) this.#reports.delete(oldest);
  }

  /** In the order of the nodes' names. */
  all(): readonly (Item & { readonly node: string })[] {
    this.#forgetOld();
    return [...this.#reports.keys()]
      .sort()
      .flatMap((node) => (this.#reports.get(node)?.items ?? []).map((one) => ({ ...one, node })));
  }

  /**
   * Whether the limit has evicted a report that would not have expired yet. A token for many node
   * names can evict true reports with false ones, and then withdraw the false ones.
   */
  isIncomplete(): boolean {
    return this.#clock.monotonic() - this.#droppedAtMs < this.#rules.keptMs;
  }

  #forgetOld(): void {
    for (const [node, { atMs }] of this.#reports) {
      if (this.#clock.monotonic() - atMs < this.#rules.keptMs) break;
      this.#reports.delete(node);
    }
  }
}
