/**
 * Limits the work of one filter. Each character of a text may pass through each instruction of a regular
 * expression, so a filter of some hundred bytes could otherwise keep a server busy for minutes.
 */

import { FilterError } from './parse.ts';

/** The steps that each record may take. A step is one instruction for one character: up to 0.1 µs. */
const RECORD_STEPS = 2_000_000;
/** The steps beyond that which all records may take together. */
const RESERVE_STEPS = 20_000_000;
/** A record that takes more steps is tested with pauses, where that is possible. */
const UNPAUSED_STEPS_MAX = 200_000;
/** How many characters a search for a plain text reads in the time of one step. */
export const SEARCHED_PER_STEP = 16;

/** The filter is valid, but too much work for the records that it has met. */
export class FilterWorkError extends FilterError {
  constructor() {
    super(
      'the filter is too much work for texts of this length: use fewer or simpler regular expressions, or search a shorter field',
    );
  }
}

/** Thrown instead of long work within an attempt. It never leaves the filter. */
export const NEEDS_PAUSES = new Error('this record must be tested with pauses');

export class FilterWork {
  /** Set while a record is tested without pauses, although it could be tested with them. */
  isAttempt = false;
  #ofRecord = RECORD_STEPS;
  #reserve = RESERVE_STEPS;

  nextRecord(): void {
    this.#ofRecord = RECORD_STEPS;
  }

  /** Call it before the steps are done. Throws a `FilterWorkError` if they are too many. */
  take(steps: number): void {
    if (this.isAttempt && RECORD_STEPS - this.#ofRecord + steps > UNPAUSED_STEPS_MAX)
      throw NEEDS_PAUSES;
    const own = Math.min(steps, this.#ofRecord);
    if (steps - own > this.#reserve) throw new FilterWorkError();
    this.#ofRecord -= own;
    this.#reserve -= steps - own;
  }
}
