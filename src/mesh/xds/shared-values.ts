/**
 * Caches values that are derived from objects which many proxies share. All proxies get the same
 * value, and so its encoding is shared as well. A value is kept as long as the object that it was
 * derived from.
 */
export class SharedValues<Source extends object, Made> {
  readonly #made = new WeakMap<Source, Map<string, Made>>();

  /** `key` identifies everything else that the value depends on. */
  from(source: Source, key: string, make: () => Made): Made {
    let known = this.#made.get(source);
    if (known === undefined) {
      known = new Map();
      this.#made.set(source, known);
    }
    const before = known.get(key);
    if (before !== undefined) return before;
    const made = make();
    known.set(key, made);
    return made;
  }
}
