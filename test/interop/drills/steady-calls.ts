// Calls that are repeated while the hosts of a drill restart, and what became of them.

import { pause } from '../program.ts';
import type { ReleaseNode } from './release-node.ts';

const PAUSE_MS = 200;

export interface SteadyCall {
  readonly what: string;
  /** The call does not count while one of these hosts restarts. */
  readonly needs: readonly ReleaseNode[];
  /** While one of these restarts, it may fail until another host has taken over. */
  readonly passes?: readonly ReleaseNode[];
  readonly works: (round: number) => Promise<boolean>;
}

export class SteadyCalls {
  made = 0;
  /** The failures that no restart excuses. */
  readonly wrong: string[] = [];
  /** The calls that have failed while a host on their way restarted. */
  interrupted = 0;
  /** The longest time from the start of a call that failed to the end of the next one that worked. */
  longestGapMs = 0;

  readonly #running = new Set<Promise<boolean>>();
  readonly #loops: Promise<void>[];
  #away: ReleaseNode | undefined;
  #isOver = false;

  constructor(calls: readonly SteadyCall[]) {
    this.#loops = calls.map((call) => this.#repeat(call));
  }

  /** `restart` resolves when the host is back. Calls that are under way then still belong to it. */
  async without(node: ReleaseNode, restart: () => Promise<void>): Promise<void> {
    this.#away = node;
    await restart();
    await Promise.all(this.#running);
    this.#away = undefined;
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#loops);
  }

  async #repeat({ what, needs, passes = [], works }: SteadyCall): Promise<void> {
    let failingSinceMs: number | undefined;
    for (let round = 0; !this.#isOver; await pause(PAUSE_MS)) {
      const [awayAtFirst, beganMs] = [this.#away, performance.now()];
      const running = works(round++);
      this.#running.add(running);
      const hasWorked = await running;
      this.#running.delete(running);
      const away = this.#away ?? awayAtFirst;
      const isAway = (node: ReleaseNode) => node === awayAtFirst || node === this.#away;
      if (needs.some(isAway)) continue;
      this.made += 1;
      if (!hasWorked) {
        failingSinceMs ??= beganMs;
        if (passes.some(isAway)) this.interrupted += 1;
        else this.wrong.push(`${what} has failed while ${away?.name ?? 'no host'} was restarted`);
      }
      const gapMs = performance.now() - (failingSinceMs ?? Number.POSITIVE_INFINITY);
      this.longestGapMs = Math.max(this.longestGapMs, gapMs);
      if (hasWorked) failingSinceMs = undefined;
    }
  }
}
