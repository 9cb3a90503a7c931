/**
 * The memory from which the streams of tunnels get their windows. A window is a promise to hold that
 * many bytes if the reader pauses, and cannot be taken back. So it is counted when it is granted.
 *
 * A window has two parts:
 *
 * - The *base* is an equal share for every open stream. It shrinks as streams open and bytes pile up.
 * - The *growth* lets a fast stream fill a long line. It has 3/8 of the budget. Each stream gets only a
 *   fraction of what the others have left, so there is always some for the next one.
 *
 * Half of the budget is reserved for the bases of the first 1,024 streams. Otherwise the first few that pause would
 * keep nearly all of it, and each later one would move a few kilobytes in a round trip.
 *
 * The bytes that streams have read and cannot send yet count too. Reads shrink as they near a quarter of it.
 *
 * A process has one budget. Each other end has a part with a limit of its own, which draws on the whole.
 */

const MIB = 1024 * 1024;

/** The window with which a stream opens. The protocol fixes it, so no budget can lower it. */
export const WINDOW_FIRST = 256 * 1024;
const WINDOW_MIN = 4 * 1024;
/** A lone stream may have a third of the memory for growth. */
const GROWTH = { share: 3 / 8, divisor: 3 } as const;
const RESERVE = { share: 1 / 2, streams: 1024 } as const;

/** For pieces behind a missing one. A site's share lets each of its eight gateways fill one tunnel. */
const EARLY_SHARE = 5 / 16;

const UNSENT_SHARE = 1 / 4;
/** One write may take this part of what is left for unsent bytes. */
const WRITE_SHARE = 1 / 8;

const MEMORY_SHARE = 1 / 8;
const BUDGET_BYTES = { min: 32 * MIB, max: 320 * MIB } as const;
/** The limit of the part of one other gateway. */
export const GATEWAY_WINDOW_BYTES = 256 * MIB;

/** The budget of a process on a node with so much memory. */
export function createWindowBudget(memoryBytes = Infinity): WindowBudget {
  const { min, max } = BUDGET_BYTES;
  return new WindowBudget(Math.min(Math.max(memoryBytes * MEMORY_SHARE, min), max));
}

export class WindowBudget {
  readonly #limitBytes: number;
  readonly #whole: WindowBudget | undefined;
  #streams = 0;
  #grownStreams = 0;
  #growthBytes = 0;
  #heldBytes = 0;
  #earlyBytes = 0;
  #unsentBytes = 0;

  constructor(limitBytes: number, whole?: WindowBudget) {
    this.#limitBytes = limitBytes;
    this.#whole = whole;
  }

  get limitBytes(): number {
    return this.#limitBytes;
  }

  /** The most that a stream should be given at once, since it may have to hold all of it. */
  get writeBytes(): number {
    const share = (UNSENT_SHARE * this.#limitBytes - this.#unsentBytes) * WRITE_SHARE;
    return Math.min(share, this.#whole?.writeBytes ?? Infinity);
  }

  get #freeBytes(): number {
    return this.#limitBytes - this.#heldBytes - this.#unsentBytes;
  }

  /** The part of the reserve that each of its streams gets. */
  get #assuredBytes(): number {
    return Math.floor((RESERVE.share * this.#limitBytes) / RESERVE.streams);
  }

  /** What is free, and not reserved for the streams that may still open. */
  get #spareBytes(): number {
    return this.#freeBytes - this.#assuredBytes * Math.max(RESERVE.streams - this.#streams, 0);
  }

  /** The bytes that have arrived, and that their readers have not taken. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** The window that any stream may have now. */
  get baseBytes(): number {
    const shareOf = (bytes: number): number => Math.floor(bytes / (2 * this.#streams + 1));
    // Growth that is not held yet must leave the reserve whole too.
    const share =
      this.#streams <= RESERVE.streams
        ? Math.max(shareOf(this.#spareBytes - this.#growthBytes), this.#assuredBytes)
        : shareOf(this.#freeBytes);
    return Math.max(WINDOW_MIN, Math.min(share, this.#whole?.baseBytes ?? WINDOW_FIRST));
  }

  /** What a stream that has no growth may add to its base now. */
  get offeredGrowthBytes(): number {
    const leftBytes = GROWTH.share * this.#limitBytes - this.#growthBytes;
    const freeBytes = Math.min(leftBytes, this.#spareBytes);
    const share = Math.floor(freeBytes / (GROWTH.divisor + this.#grownStreams));
    return Math.max(0, Math.min(share, this.#whole?.offeredGrowthBytes ?? Infinity));
  }

  /**
   * Whether this part holds more than it may. It takes hundreds of streams that fill their first
   * windows, and whose readers take nothing. An end that holds little is not to blame for the others.
   */
  get isOverdrawn(): boolean {
    const whole = this.#whole ?? this;
    const isWholeOverdrawn = whole.#heldBytes > 3 * whole.#limitBytes;
    const limitBytes = isWholeOverdrawn
      ? Math.min(this.#limitBytes, whole.#limitBytes) / 8
      : this.#limitBytes;
    return this.#heldBytes > limitBytes;
  }

  /** Whether the tunnels of this part together have more pieces waiting than they may. */
  get hasTooManyEarly(): boolean {
    return this.#earlyBytes > EARLY_SHARE * this.#limitBytes;
  }

  countStreams(delta: number): void {
    this.#streams += delta;
    this.#whole?.countStreams(delta);
  }

  /** Counts the whole growth of one stream. The negative number gives it back. */
  countGrowth(bytes: number): void {
    this.#growthBytes += bytes;
    this.#grownStreams += Math.sign(bytes);
    this.#whole?.countGrowth(bytes);
  }

  countUnsent(delta: number): void {
    this.#unsentBytes += delta;
    this.#whole?.countUnsent(delta);
  }

  /** Counts pieces that wait behind a missing one, which are held bytes too. */
  countEarly(delta: number): void {
    this.#earlyBytes += delta;
    this.countHeld(delta);
  }

  countHeld(delta: number): void {
    this.#heldBytes += delta;
    this.#whole?.countHeld(delta);
  }
}
