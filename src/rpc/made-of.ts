/**
 * Caches values that are derived from parts of cached answers, such as the rows that a token may
 * see, or JSON. Each value is attached to the object that it was derived from, which is immutable.
 * So it cannot be returned for another object, and is evicted with the answer.
 */

interface Part {
  /** Adds to the size of the answer. Returns false if the answer has been evicted. */
  readonly grow: (bytes: number) => boolean;
  /** The derived values, by their `maker`. */
  readonly made: Map<object, unknown>;
}

const PARTS = new WeakMap<object, Part>();

/** From now on, values that are derived from `part` are cached. */
export function keepPart(part: unknown, grow: Part['grow']): void {
  if (typeof part === 'object' && part !== null) PARTS.set(part, { grow, made: new Map() });
}

/** The cached value that `maker` derived from `part`. */
export function madeOf(part: object, maker: object): unknown {
  return PARTS.get(part)?.made.get(maker);
}

export function isKept(part: object): boolean {
  return PARTS.has(part);
}

/**
 * Caches a value that `maker` derived from `part`, if `part` belongs to a cached answer. Further
 * values may be derived from this one.
 */
export function keepMade(part: object, maker: object, made: unknown, bytes: number): void {
  const known = PARTS.get(part);
  // Requests that arrive together may all have derived the value: only the first one is cached.
  if (known === undefined || known.made.has(maker) || !known.grow(bytes)) return;
  known.made.set(maker, made);
  if (made !== part) keepPart(made, known.grow);
}

/** Counts more memory for a value that was cached before it was complete. */
export function countMade(part: object, bytes: number): void {
  PARTS.get(part)?.grow(bytes);
}
