/**
 * Warns of a child process that fails again and again. Each replacement works for a while, so health
 * checks and links look well at most moments, although every failure ends all its connections.
 */

import { MINUTE_MS } from '../../base/time.ts';
import type { Clock } from '../../world/world.ts';
import type { Warning } from './warnings.ts';
import { warning } from './warnings.ts';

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
    const often = { times: LOSSES_MIN, minutes: PERIOD_MINUTES, how: this.#how };
    return [warning('process.failing', { datacenter, node, process: kind, ...often })];
  }
}
