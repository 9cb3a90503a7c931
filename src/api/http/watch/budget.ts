/** The limits that all streams of an agent share. */

import type { HttpContext } from '../context.ts';
import { HttpError } from '../message.ts';
import { requestBytesMax } from '../request-memory.ts';

const WATCHES_PER_CLIENT_MAX = 2_048;
const WATCHES_MAX = 16_384;
const ROWS_PER_LIST_MAX = 250_000;
/** About 200 MB; fewer with a small heap. */
const ROWS_MAX = 2_000_000;
const ROW_BYTES = 100;

export class WatchBudget {
  /** Of all hashes. An `Index` is therefore valid only at the process that has sent it. */
  readonly seed: number;
  readonly #byClient = new Map<string, number>();
  #watches = 0;
  #rows = 0;
  readonly #rowsMax = Math.min(ROWS_MAX, Math.floor(requestBytesMax() / 2 / ROW_BYTES));

  constructor(seed: number) {
    this.seed = seed;
  }

  /** Throws an HttpError (429) if there is no room. The result releases them, and may be called again. */
  takeWatches(client: string, watches: number): () => void {
    const full = (whose: string, max: number) =>
      new HttpError(429, `${whose} may have ${max} watches at most: close other streams`);
    if ((this.#byClient.get(client) ?? 0) + watches > WATCHES_PER_CLIENT_MAX) {
      throw full('a client address', WATCHES_PER_CLIENT_MAX);
    }
    if (this.#watches + watches > WATCHES_MAX) throw full('an agent', WATCHES_MAX);
    this.#holdWatches(client, watches);
    let held = watches;
    return () => {
      this.#holdWatches(client, -held);
      held = 0;
    };
  }

  /** A negative number releases them. */
  #holdWatches(client: string, watches: number): void {
    const held = (this.#byClient.get(client) ?? 0) + watches;
    if (held === 0) this.#byClient.delete(client);
    else this.#byClient.set(client, held);
    this.#watches += watches;
  }

  /** How long a list may be that replaces `held` rows. */
  rowsMax(held: number): number {
    return Math.max(0, Math.min(ROWS_PER_LIST_MAX, this.#rowsMax - this.#rows + held));
  }

  holdRows(rows: number): void {
    this.#rows += rows;
  }
}

const BUDGETS = new WeakMap<object, WatchBudget>();

export function budgetOf({ cache, random }: HttpContext): WatchBudget {
  const budget = BUDGETS.get(cache) ?? new WatchBudget(random.uint32());
  BUDGETS.set(cache, budget);
  return budget;
}
