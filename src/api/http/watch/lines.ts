/** What a client knows of one watch, and the lines that bring it up to date. */

import type { Steps } from '../../../world/turns.ts';
import type { WatchBudget } from './budget.ts';
import type { ReadFailure, Watch } from './protocol.ts';
import { changedRows, hashOf, isArray, type KnownRows } from './rows.ts';

/** A line in pieces; none if the client knows everything. */
export type Line = readonly string[];

/** Routes that answer `null` for an empty list, as in Consul. */
const NULL_IS_EMPTY = /^\/v1\/internal\/ui\/(services|gateway-services-nodes)\b/;
const EMPTY = Buffer.from('[]');
const NO_ROWS: KnownRows = new Map();
const ROWS_PER_PIECE = 256;

export class WatchLines {
  readonly #watch: Watch;
  readonly #budget: WatchBudget;
  /** `null` until a list has been sent, and after any other value. */
  #rows: KnownRows | null = null;
  /** The index or the failure of the last line. */
  #sent: number | string | null = null;

  constructor(watch: Watch, budget: WatchBudget) {
    this.#watch = watch;
    this.#budget = budget;
  }

  /** Nothing changes unless all steps have run. */
  *answered(json: Buffer): Steps<Line> {
    if (isArray(json)) return yield* this.#list(json);
    const text = json.toString().replaceAll('\n', '');
    const isList = this.#rows !== null || NULL_IS_EMPTY.test(this.#watch.Path);
    if (text === 'null' && isList) return yield* this.#list(EMPTY);
    const index = hashOf(json, 0, json.length, this.#budget.seed);
    this.#keep(null);
    return this.#isNews(index) ? [`${this.#head(index)},"Value":${text}}\n`] : [];
  }

  failed(failure: ReadFailure): Line {
    const line = `${JSON.stringify({ ID: this.#watch.ID, Error: failure })}\n`;
    return this.#isNews(line) ? [line] : [];
  }

  close(): void {
    this.#keep(null);
  }

  *#list(json: Buffer): Steps<Line> {
    const before = this.#rows ?? NO_ROWS;
    const rules = { seed: this.#budget.seed, rowsMax: this.#budget.rowsMax(before.size) };
    const { rows, hash, set, removed } = yield* changedRows(json, before, rules);
    const isFirst = this.#rows === null;
    const isKnown = isFirst && typeof this.#sent !== 'number' && hash === this.#watch.Index;
    const line = [`${this.#head(hash)}${isFirst && !isKnown ? ',"Reset":true' : ''},"Set":{`];
    for (let from = 0; !isKnown && from < set.length; from += ROWS_PER_PIECE) {
      const piece = set.slice(from, from + ROWS_PER_PIECE).join(',');
      line.push((from === 0 ? '' : ',') + piece.replaceAll('\n', ''));
      yield;
    }
    line.push(`},"Removed":${JSON.stringify(removed)}}\n`);
    this.#keep(rows);
    return this.#isNews(hash) ? line : [];
  }

  #head(index: number): string {
    return `{"ID":${JSON.stringify(this.#watch.ID)},"Index":${index}`;
  }

  #isNews(sent: number | string): boolean {
    const isNews = sent !== this.#sent;
    this.#sent = sent;
    return isNews;
  }

  #keep(rows: KnownRows | null): void {
    this.#budget.holdRows((rows?.size ?? 0) - (this.#rows?.size ?? 0));
    this.#rows = rows;
  }
}
