/**
 * Tells the values whose JSON can be composed at once from those that must be written in parts.
 * Limits of single fields do not bound an item of a response: an instance repeats its tags in each
 * check, a node has all its services, and an escape takes six characters. Measuring each item first
 * would slow every read, so its text is begun, and given up when a list or map in it grows too long.
 */

/** Far more than an ordinary item has, and little enough to waste. */
const SHORT_CHARACTERS = 1_048_576;
const TOO_LONG = new Error('this JSON is too long to be composed at once');

/** The length at which a text is given up. It is finite only during a call of `shortText`. */
let lengthMax = Infinity;

/** The result of `compose`; `undefined` if a list or map in it is too long. */
export function shortText<T>(compose: (value: T) => string, value: T): string | undefined {
  const outer = lengthMax;
  lengthMax = SHORT_CHARACTERS;
  try {
    return compose(value);
  } catch (error) {
    if (error === TOO_LONG) return undefined;
    throw error;
  } finally {
    lengthMax = outer;
  }
}

/** A list or map calls this as its text grows. */
export function giveUpIfLong(text: string): void {
  if (text.length > lengthMax) throw TOO_LONG;
}
