/** Writes config entries that may depend on each other. */

import { textOf } from '../../base/errors/text.ts';
import { StoreError } from '../store/transaction.ts';

export interface AnyOrder<Item> {
  readonly write: (item: Item) => Promise<unknown>;
  /** Describes the write, for the error text. */
  readonly attempt: (item: Item) => string;
}

/**
 * Writes the items one after the other. A splitter is refused until the protocol of its service is
 * known, and a protocol cannot be changed while a splitter exists. So items that the store refuses
 * are retried after the rest, as long as each round writes at least one. Rejects with the first
 * refusal that remains, and at once with any other error.
 */
export async function writeInAnyOrder<Item>(
  items: readonly Item[],
  { write, attempt }: AnyOrder<Item>,
): Promise<void> {
  let left = items;
  while (left.length > 0) {
    const refused: Item[] = [];
    let refusal: Error | undefined;
    for (const item of left) {
      try {
        await write(item);
      } catch (cause) {
        const error = new Error(`${attempt(item)}: ${textOf(cause)}`, { cause });
        if (!(cause instanceof StoreError)) throw error;
        refusal ??= error;
        refused.push(item);
      }
    }
    if (refusal !== undefined && refused.length === left.length) throw refusal;
    left = refused;
  }
}
