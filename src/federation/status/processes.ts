/**
 * Warns of a child process that fails again and again. Each replacement works for a while, so health
 * checks and links look well at most moments, although every failure ends all its connections.
 */

import { advice } from '../../base/shell/remedy.ts';
import { MINUTE_MS } from '../../base/time.ts';
import type { Clock } from '../../world/world.ts';
import type { Warning } from './warnings.ts';

/** So many losses within the period are no accident. */
const LOSSES_MIN = 3;
const PERIOD_MINUTES = 10;

export interface ProcessPlace {
  /** The kind of child, such as `gateway`. */
  readonly kind: string;
  readonly datacenter: string;
  readonly node: string;
}

/** The latest losses of one kind of child process. */
export class ProcessLosses {
  readonly #clock: Pick<Clock, 'monotonic'>;
  /** The newest first. */
  #timesMs: readonly number[] = [];
  #how = '';

  constructor(clock: Pick<Clock, 'monotonic'>) {
    this.#clock = clock;
  }

  /** `reason` ends a sentence about the process. What follows a colon, such as a stack, stays in the log. */
  note(reason: string): void {
    this.#timesMs = [this.#clock.monotonic(), ...this.#timesMs].slice(0, LOSSES_MIN);
    [this.#how = ''] = reason.split(':');
  }

  warnings({ kind, datacenter, node }: ProcessPlace): readonly Warning[] {
    const firstMs = this.#timesMs[LOSSES_MIN - 1] ?? Number.NEGATIVE_INFINITY;
    if (this.#clock.monotonic() - firstMs >= PERIOD_MINUTES * MINUTE_MS) return [];
    const often = `at least ${LOSSES_MIN} times in ${PERIOD_MINUTES} minutes`;
    return [
      {
        kind: 'process.failing',
        cause: `The process mobius-${kind} of ${node} in ${datacenter} has failed ${often}. The last one ${this.#how}.`,
        remedy: advice`Look for "a child process is replaced" in the log of ${node}, which has the whole reason. If the process ran out of memory or was ended by SIGKILL, give the host or its container more memory.`,
      },
    ];
  }
}
