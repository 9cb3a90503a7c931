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

/** A stream, as the holder of its watches. */
export interface WatchHolder {
  readonly address: string;
  readonly watches: number;
  /** Whether its token is valid, as far as that is known by now. */
  hasToken: boolean;
  /** Ends the stream, because its watches have gone to another one. */
  readonly evict: () => void;
}

export class WatchBudget {
  /** Of all hashes. An `Index` is therefore valid only at the process that has sent it. */
  readonly seed: number;
  readonly #byClient = new Map<string, number>();
  /** The oldest is first. */
  readonly #holders = new Set<WatchHolder>();
  #watches = 0;
  #rows = 0;
  readonly #rowsMax = Math.min(ROWS_MAX, Math.floor(requestBytesMax() / 2 / ROW_BYTES));

  constructor(seed: number) {
    this.seed = seed;
  }

  /**
   * Streams without a token give way to one that has a token. Throws an HttpError (429) if there is still
   * no room. The result releases the watches, and may be called again.
   */
  takeWatches(holder: WatchHolder): () => void {
    const { address, watches, hasToken } = holder;
    const isClientFull = () =>
      (this.#byClient.get(address) ?? 0) + watches > WATCHES_PER_CLIENT_MAX;
    const isFull = () => isClientFull() || this.#watches + watches > WATCHES_MAX;
    for (const other of this.#holders) {
      if (!hasToken || !isFull()) break;
      if (other.hasToken || (isClientFull() && other.address !== address)) continue;
      this.#release(other);
      other.evict();
    }
    const full = (whose: string, max: number) =>
      new HttpError(429, `${whose} may have ${max} watches at most: close other streams`);
    if (isClientFull()) throw full('a client address', WATCHES_PER_CLIENT_MAX);
    if (isFull()) throw full('an agent', WATCHES_MAX);
    this.#holders.add(holder);
    this.#holdWatches(address, watches);
    return () => this.#release(holder);
  }

  #release(holder: WatchHolder): void {
    if (this.#holders.delete(holder)) this.#holdWatches(holder.address, -holder.watches);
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
