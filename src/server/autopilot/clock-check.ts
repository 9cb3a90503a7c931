/**
 * Tells a server whether the other voters outvote its clock. Such a leader hands over, but only after some
 * seconds (`better-leader.ts`). Until then it must not delete what seems to have expired, which nobody could undo.
 */

import { SECOND_MS } from '../../base/time.ts';
import type { Clock } from '../../world/world.ts';
import { CLOCK_TOLERANCE_MS } from './better-leader.ts';

/** An older verdict is still used, while the voters are asked again. */
const RECENT_MS = 10 * SECOND_MS;

interface Verdict {
  readonly askedAtMs: number;
  /** The wall clock less the monotonic one. A change shows that the clock was set. */
  readonly wallOffsetMs: number;
  readonly isWrong: Promise<boolean>;
}

export class ClockCheck {
  readonly #clock: Pick<Clock, 'now' | 'monotonic'>;
  readonly #readOffsets: () => Promise<readonly number[]>;
  #verdict: Verdict | undefined;

  /** `readOffsets` resolves with how far the clocks of the other voters are ahead, and never rejects. */
  constructor(
    clock: Pick<Clock, 'now' | 'monotonic'>,
    readOffsets: () => Promise<readonly number[]>,
  ) {
    this.#clock = clock;
    this.#readOffsets = readOffsets;
  }

  /** Waits for the other voters only the first time, and after the clock was set. */
  isWrong(): Promise<boolean> {
    const askedAtMs = this.#clock.monotonic();
    const wallOffsetMs = this.#clock.now() - askedAtMs;
    const known = this.#verdict;
    if (known === undefined || Math.abs(wallOffsetMs - known.wallOffsetMs) > SECOND_MS) {
      this.#verdict = { askedAtMs, wallOffsetMs, isWrong: this.#readOffsets().then(isOutvoted) };
      return this.#verdict.isWrong;
    }
    if (askedAtMs - known.askedAtMs > RECENT_MS) void this.#renew({ ...known, askedAtMs });
    return known.isWrong;
  }

  async #renew(former: Verdict): Promise<void> {
    this.#verdict = former;
    const isWrong = Promise.resolve(isOutvoted(await this.#readOffsets()));
    if (this.#verdict === former) this.#verdict = { ...former, isWrong };
  }
}

/** Where no majority agrees on any time, no server is better, and so this one goes on. */
function isOutvoted(ofOthersMs: readonly number[]): boolean {
  const allMs = [0, ...ofOthersMs];
  const hasMajority = (ownMs: number): boolean =>
    allMs.filter((ms) => Math.abs(ms - ownMs) <= CLOCK_TOLERANCE_MS).length > allMs.length / 2;
  return !hasMajority(0) && ofOthersMs.some(hasMajority);
}
