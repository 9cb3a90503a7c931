/**
 * Lets a filter pause within one record. A predicate cannot yield, and nearly never needs to. When a
 * record is too much work for one step, the predicate throws the steps that test it. The loop over the
 * records runs those steps, and then asks the predicate again.
 */

import type { Steps } from '../../world/turns.ts';

export class UnfinishedTest extends Error {
  override readonly name = 'UnfinishedTest';
  readonly steps: Steps<void>;

  constructor(steps: Steps<void>) {
    super('a filter that may pause was applied where it cannot');
    this.steps = steps;
  }
}

/** Handles what `pick` has thrown for this row, and returns its result. Throws any other error again. */
export function* finishTest<Row, Item>(
  error: unknown,
  pick: (row: Row) => Item,
  row: Row,
): Steps<Item> {
  if (!(error instanceof UnfinishedTest)) throw error;
  yield* error.steps;
  return pick(row);
}
