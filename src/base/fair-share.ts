/**
 * Room that many owners share. When it is full, the owner that holds the most loses its oldest
 * item, so that none can push out the others.
 */

interface Holding<Item> {
  /** With their sizes, the oldest first. */
  readonly items: Map<Item, number>;
  size: number;
}

export class FairShare<Item> {
  readonly #sizeMax: number;
  readonly #holdings = new Map<string, Holding<Item>>();
  #size = 0;

  /** Without a size, the user decides when the room is full, and asks `findYielding`. */
  constructor(sizeMax = Number.POSITIVE_INFINITY) {
    this.#sizeMax = sizeMax;
  }

  /** Returns the items that have lost their place. */
  add(owner: string, item: Item, size = 1): readonly Item[] {
    this.remove(owner, item);
    const holding = this.#holdings.get(owner) ?? { items: new Map(), size: 0 };
    this.#holdings.set(owner, holding);
    holding.items.set(item, size);
    holding.size += size;
    this.#size += size;
    const evicted: Item[] = [];
    while (this.#size > this.#sizeMax) {
      const [largest, oldest] = this.findYielding() ?? [owner, item];
      this.remove(largest, oldest);
      evicted.push(oldest);
    }
    return evicted;
  }

  /** Returns whether the item had a place. */
  remove(owner: string, item: Item): boolean {
    const holding = this.#holdings.get(owner);
    const size = holding?.items.get(item);
    if (holding === undefined || size === undefined) return false;
    holding.items.delete(item);
    holding.size -= size;
    this.#size -= size;
    if (holding.items.size === 0) this.#holdings.delete(owner);
    return true;
  }

  sizeOf(owner: string): number {
    return this.#holdings.get(owner)?.size ?? 0;
  }

  /** The oldest item of the largest owner, if that holds more than `sizeAbove`. Among equals, the first owner yields. */
  findYielding(sizeAbove = 0): readonly [owner: string, item: Item] | undefined {
    let [largest, most]: [string | undefined, number] = [undefined, sizeAbove];
    for (const [owner, { size }] of this.#holdings) {
      if (size > most) [largest, most] = [owner, size];
    }
    if (largest === undefined) return undefined;
    return [largest, this.#holdings.get(largest)?.items.keys().next().value as Item];
  }
}
