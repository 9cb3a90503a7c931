/**
 * The order of the fair queue: a tree in which each node divides its time equally among those of its
 * children that have work. The child that has used the least time goes next, and each leaf is a plain
 * queue. Adding, taking and charging take logarithmic time in the number of callers.
 */

/**
 * The most time by which a share that was idle stays behind the others. A pause of the whole process is
 * charged to whoever happens to run, and must not delay that caller's next request for as long again.
 */
const IDLE_DEBT_MS_MAX = 25;
/** Idle children are forgotten when they exceed the busy ones by this number. */
const IDLE_CHILDREN_MAX = 1_024;

interface Link<Item> {
  readonly item: Item;
  next: Link<Item> | undefined;
}

export class TimeShare<Item> {
  /** The number of items in this share and below it. */
  size = 0;
  readonly #parent: TimeShare<Item> | undefined;
  #children: Map<string, TimeShare<Item>> | undefined;
  /** The children that have items, as a binary heap. */
  readonly #busy: TimeShare<Item>[] = [];
  /** The place in the heap of the parent; -1 while this share is idle. */
  #place = -1;
  #usedMs = 0;
  /** The used time of the child that was last served. Idle children save up nothing below it. */
  #floorMs = 0;
  /** Decides between shares that have used the same time: the one that has waited longer goes first. */
  #ticket = 0;
  #tickets = 0;
  #first: Link<Item> | undefined;
  #last: Link<Item> | undefined;

  constructor(parent?: TimeShare<Item>) {
    this.#parent = parent;
  }

  /** Returns the child of this name, which is created if necessary. */
  child(name: string): TimeShare<Item> {
    this.#children ??= new Map();
    const known = this.#children.get(name);
    if (known !== undefined) return known;
    if (this.#children.size > 2 * this.#busy.length + IDLE_CHILDREN_MAX) {
      for (const [key, { size }] of this.#children) if (size === 0) this.#children.delete(key);
    }
    const child = new TimeShare(this);
    child.#usedMs = this.#floorMs;
    this.#children.set(name, child);
    return child;
  }

  /** Appends an item to a leaf. */
  add(item: Item): void {
    const link = { item, next: undefined };
    if (this.#last === undefined) this.#first = link;
    else this.#last.next = link;
    this.#last = link;
    this.#grow();
  }

  /** Removes the item whose turn it is. Call it on the root. */
  take(): Item | undefined {
    if (this.size === 0) return undefined;
    this.size -= 1;
    const least = this.#busy[0];
    if (least === undefined) return this.#takeFirst();
    this.#floorMs = least.#usedMs;
    const item = least.take();
    if (least.size === 0) {
      const last = this.#busy.pop();
      if (last !== undefined && last !== least) this.#sink(last, 0);
      least.#place = -1;
    }
    return item;
  }

  /** Charges time to this share and to those above it. */
  charge(ms: number): void {
    const parent = this.#parent;
    if (parent === undefined) return;
    this.#usedMs += ms;
    this.#ticket = parent.#tickets++;
    if (this.#place >= 0) parent.#sink(this, this.#place);
    parent.charge(ms);
  }

  #takeFirst(): Item | undefined {
    const first = this.#first;
    this.#first = first?.next;
    if (this.#first === undefined) this.#last = undefined;
    return first?.item;
  }

  #grow(): void {
    this.size += 1;
    const parent = this.#parent;
    if (parent === undefined) return;
    if (this.size === 1) {
      const floorMs = parent.#floorMs;
      this.#usedMs = Math.min(Math.max(this.#usedMs, floorMs), floorMs + IDLE_DEBT_MS_MAX);
      this.#ticket = parent.#tickets++;
      parent.#raise(this, parent.#busy.length);
    }
    parent.#grow();
  }

  #precedes(other: TimeShare<Item>): boolean {
    if (this.#usedMs === other.#usedMs) return this.#ticket < other.#ticket;
    return this.#usedMs < other.#usedMs;
  }

  #raise(child: TimeShare<Item>, from: number): void {
    let place = from;
    while (place > 0) {
      const placeAbove = (place - 1) >> 1;
      const above = this.#busy[placeAbove];
      if (above === undefined || !child.#precedes(above)) break;
      this.#put(above, place);
      place = placeAbove;
    }
    this.#put(child, place);
  }

  #sink(child: TimeShare<Item>, from: number): void {
    let place = from;
    for (;;) {
      const left = this.#busy[2 * place + 1];
      if (left === undefined) break;
      const right = this.#busy[2 * place + 2] ?? left;
      const below = right.#precedes(left) ? right : left;
      if (!below.#precedes(child)) break;
      const placeBelow = below.#place;
      this.#put(below, place);
      place = placeBelow;
    }
    this.#put(child, place);
  }

  #put(child: TimeShare<Item>, place: number): void {
    this.#busy[place] = child;
    child.#place = place;
  }
}
