/**
 * Ends the blocking queries that other agents have left waiting at this server, when it no longer
 * follows its leader. No change would wake them. They get an ordinary answer, as if their time were
 * over, and its `LastContact` makes their agent try another server (`src/rpc/outdated-replies.ts`).
 * The connections of laptops end in the same way.
 */

import { SECOND_MS } from '../../base/time.ts';
import { OUTDATED_AFTER_MS } from '../../rpc/outdated-replies.ts';
import type { EarlyEnds } from '../../state/store/blocking-query.ts';
import { untilNextBeat } from '../../world/pause.ts';
import type { TimerId } from '../../world/world.ts';
import type { ConsensusAccess, ReadDeps } from './deps.ts';

const CHECK_INTERVAL_MS = 6 * SECOND_MS;
/**
 * The most queries that one check ends, the oldest first. While no server has a leader, all of them
 * return, and answering them must leave time for an election.
 */
const ENDED_MAX = 1_000;

type Deps = Pick<ReadDeps, 'clock' | 'consensus'>;

class StaleWaits implements EarlyEnds {
  readonly #deps: Deps;
  readonly #waiting = new Set<() => void>();
  /** Runs only while a query waits. */
  #timer: TimerId | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  add(end: () => void): void {
    this.#waiting.add(end);
    this.#timer ??= this.#scheduleCheck();
  }

  delete(end: () => void): void {
    this.#waiting.delete(end);
    if (this.#waiting.size > 0 || this.#timer === undefined) return;
    this.#deps.clock.clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #scheduleCheck(): TimerId {
    const { clock } = this.#deps;
    return clock.setTimeout(() => this.#check(), untilNextBeat(clock, CHECK_INTERVAL_MS));
  }

  #check(): void {
    this.#timer = this.#scheduleCheck();
    if ((this.#deps.consensus.view().lastContactMs ?? 0) <= OUTDATED_AFTER_MS) return;
    for (const end of [...this.#waiting].slice(0, ENDED_MAX)) end();
  }
}

const BY_SERVER = new WeakMap<ConsensusAccess, StaleWaits>();

/** Returns the one list of such queries that this server has. */
export function findStaleWaits(deps: Deps): EarlyEnds {
  const waits = BY_SERVER.get(deps.consensus) ?? new StaleWaits(deps);
  BY_SERVER.set(deps.consensus, waits);
  return waits;
}
