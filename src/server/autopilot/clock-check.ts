/**
 * Compares the clock of a server with those of the other voters. A leader that they outvote hands over, but only
 * after some seconds, and not at all if a silent voter leaves no majority (`better-leader.ts`). Meanwhile it must
 * not delete what seems to have expired, which nobody could undo.
 */

import { SECOND_MS } from '../../base/time.ts';
import type { Clock } from '../../world/world.ts';
import { CLOCK_TOLERANCE_MS } from './better-leader.ts';

/** An older survey is still used, while the voters are asked again. */
const RECENT_MS = 10 * SECOND_MS;

/** How far the clocks of the other voters are ahead. A server of Consul answers, but leaves its time `untold`. */
export type ClockOffsets = readonly (number | 'untold' | 'silent')[];

export function listKnownOffsets(offsets: ClockOffsets): readonly number[] {
  return offsets.filter((one) => typeof one === 'number');
}

interface Survey {
  readonly askedAtMs: number;
  /** The wall clock less the monotonic one. A change shows that the clock was set. */
  readonly wallOffsetMs: number;
  readonly offsets: Promise<ClockOffsets>;
}

export class ClockCheck {
  readonly #clock: Pick<Clock, 'now' | 'monotonic'>;
  readonly #readOffsets: () => Promise<ClockOffsets>;
  #survey: Survey | undefined;

  /** `readOffsets` never rejects. */
  constructor(clock: Pick<Clock, 'now' | 'monotonic'>, readOffsets: () => Promise<ClockOffsets>) {
    this.#clock = clock;
    this.#readOffsets = readOffsets;
  }

  async isWrong(): Promise<boolean> {
    return isOutvoted(listKnownOffsets(await this.#findSurvey().offsets));
  }

  /**
   * The time that most voters have reached, and at most this server's. It is `-Infinity` while most are silent.
   */
  async agreedNow(): Promise<number> {
    const known = this.#findSurvey();
    // A moment of silence must not count for as long as an answer does.
    if (findLeadMs(await known.offsets) === Infinity && this.#survey === known)
      this.#survey = undefined;
    // The clock may have been set during the wait, so it is read together with the survey that fits it.
    const [nowMs, { offsets }] = [this.#clock.now(), this.#findSurvey()];
    return nowMs - findLeadMs(await offsets);
  }

  /** A caller waits for the other voters only the first time, and after the clock was set. */
  #findSurvey(): Survey {
    const askedAtMs = this.#clock.monotonic();
    const wallOffsetMs = this.#clock.now() - askedAtMs;
    const known = this.#survey;
    if (known === undefined || Math.abs(wallOffsetMs - known.wallOffsetMs) > SECOND_MS) {
      this.#survey = { askedAtMs, wallOffsetMs, offsets: this.#readOffsets() };
      return this.#survey;
    }
    if (askedAtMs - known.askedAtMs > RECENT_MS) void this.#renew({ ...known, askedAtMs });
    return known;
  }

  async #renew(former: Survey): Promise<void> {
    this.#survey = former;
    const offsets = Promise.resolve(await this.#readOffsets());
    if (this.#survey === former) this.#survey = { ...former, offsets };
  }
}

/** The time by which a leader may delete what has ended. */
export async function readAgreedNow(deps: {
  readonly clock: Pick<Clock, 'now'>;
  readonly clockCheck?: Pick<ClockCheck, 'agreedNow'>;
}): Promise<number> {
  return (await deps.clockCheck?.agreedNow()) ?? deps.clock.now();
}

/** Where no majority agrees on any time, no server is better, and so this one goes on. */
function isOutvoted(ofOthersMs: readonly number[]): boolean {
  const allMs = [0, ...ofOthersMs];
  const hasMajority = (ownMs: number): boolean =>
    allMs.filter((ms) => Math.abs(ms - ownMs) <= CLOCK_TOLERANCE_MS).length > allMs.length / 2;
  return !hasMajority(0) && ofOthersMs.some(hasMajority);
}

/**
 * How far this server is ahead of the time that most voters have reached; 0 within the tolerance. If a majority
 * answers but too few tell their time, the earliest known one counts.
 */
function findLeadMs(ofOthers: ClockOffsets): number {
  const silent = ofOthers.filter((one) => one === 'silent').length;
  if (silent >= (ofOthers.length + 1) / 2) return Infinity;
  const latestFirst = [0, ...listKnownOffsets(ofOthers)].sort((a, b) => b - a);
  const majority = Math.floor((latestFirst.length + silent) / 2) + 1;
  const leadMs = -Math.min(...latestFirst.slice(0, majority));
  return leadMs > CLOCK_TOLERANCE_MS ? leadMs : 0;
}
