/**
 * Keeps laptops away from a server that is unfit for them. One that follows no leader, because it is cut off
 * or its disk fails, can sign no certificate, and hears of no login and no removal. One with a wrong clock
 * misjudges when a session ends. Such a server cannot know whether the laptop reaches a better one, so it
 * turns nobody away. It only lets the others answer first.
 */

import { SECOND_MS } from '../../base/time.ts';
import { OUTDATED_AFTER_MS } from '../../rpc/outdated-replies.ts';
import { pause } from '../../world/pause.ts';
import type { Needs } from '../endpoints/deps.ts';
import { findStaleWaits } from '../endpoints/stale-waits.ts';

/** Within this time the laptop has tried its next gateways, and each of those its next server. */
const YIELD_MS = 2.5 * SECOND_MS;

type Deps = Needs<'clock' | 'consensus' | 'clockCheck'>;

export class ServerFitness {
  readonly #deps: Deps;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  async isUnfit(): Promise<boolean> {
    const { leading, leaderAddress, lastContactMs } = this.#deps.consensus.view();
    const follows = leaderAddress !== null && (lastContactMs ?? 0) <= OUTDATED_AFTER_MS;
    return !(leading || follows) || (await this.#deps.clockCheck?.isWrong()) === true;
  }

  yieldToOthers(): Promise<void> {
    return pause(this.#deps.clock, YIELD_MS);
  }

  endWhenOutdated(end: () => void): () => void {
    const waits = findStaleWaits(this.#deps);
    waits.add(end);
    return () => waits.delete(end);
  }
}
