/**
 * Keeps laptops away from a server that follows no leader, because it is cut off or its disk fails. Such a
 * server can sign no certificate, and hears of no login and no removal. It cannot know whether another
 * server is better off, so it refuses nobody. It only lets the others answer first.
 */

import { SECOND_MS } from '../../base/time.ts';
import { OUTDATED_AFTER_MS } from '../../rpc/outdated-replies.ts';
import { pause } from '../../world/pause.ts';
import type { ReadDeps } from '../endpoints/deps.ts';
import { findStaleWaits } from '../endpoints/stale-waits.ts';

/** Within this time the laptop has tried its next gateways, and each of those its next server. */
const YIELD_MS = 2.5 * SECOND_MS;

type Deps = Pick<ReadDeps, 'clock' | 'consensus'>;

export class LeaderContact {
  readonly #deps: Deps;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  get isLost(): boolean {
    const { leading, leaderAddress, lastContactMs } = this.#deps.consensus.view();
    return !leading && (leaderAddress === null || (lastContactMs ?? 0) > OUTDATED_AFTER_MS);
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
