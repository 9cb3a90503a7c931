/**
 * Memoizes values that are derived from immutable objects. A value is attached to the object that
 * it was derived from, so it cannot be returned for another one, and lives as long as that object.
 */

/** For a source that has few keys: its values are not counted, and none is evicted. */
export class Memo<Source extends object, Value> {
  readonly #values = new WeakMap<Source, Map<string, Value>>();

  /** `key` identifies everything else that the value depends on. */
  from(source: Source, key: string, derive: () => Value): Value {
    const known = this.get(source, key);
    if (known !== undefined) return known;
    const value = derive();
    this.#values.set(source, (this.#values.get(source) ?? new Map()).set(key, value));
    return value;
  }

  get(source: Source, key: string): Value | undefined {
    return this.#values.get(source)?.get(key);
  }

  forget(source: Source): void {
    this.#values.delete(source);
  }
}

/** Adds to the size of a cached answer. Returns false if the answer has been evicted. */
type Grow = (bytes: number) => boolean;

/**
 * What is derived from parts of cached answers, such as JSON or the rows that a token may see, by its
 * maker. The makers are not kept alive: one may be the compiled rights of a token that is deleted.
 */
const OF_ANSWERS = new WeakMap<object, WeakMap<object, unknown>>();
/** What the maps take for a value. Many tokens may each see an empty list. */
export const MEMOIZED_BYTES = 128;
const SIZES = new WeakMap<object, Grow>();

/** From now on, values that are derived from `part` are memoized, and count toward its answer. */
export function startMemoizing(part: unknown, grow: Grow): void {
  if (typeof part !== 'object' || part === null) return;
  OF_ANSWERS.delete(part);
  SIZES.set(part, grow);
}

export function isMemoizing(part: object): boolean {
  return SIZES.has(part);
}

/** The value that `maker` derived from `part`. */
export function memoized(part: object, maker: object): unknown {
  return OF_ANSWERS.get(part)?.get(maker);
}

/**
 * Stores a value that `maker` derived from `part`, if `part` belongs to a cached answer. Further
 * values may be derived from this one.
 */
export function memoize(part: object, maker: object, value: unknown, bytes: number): void {
  const grow = SIZES.get(part);
  // Requests that arrive together may all have derived the value: only the first one is stored.
  if (grow === undefined || memoized(part, maker) !== undefined) return;
  if (!grow(MEMOIZED_BYTES + bytes)) return;
  OF_ANSWERS.set(part, (OF_ANSWERS.get(part) ?? new WeakMap()).set(maker, value));
  if (value !== part) startMemoizing(value, grow);
}

/** Counts more memory for a value that grows. Returns false if its answer is not cached. */
export function countMemoized(part: object, bytes: number): boolean {
  return SIZES.get(part)?.(bytes) ?? false;
}
