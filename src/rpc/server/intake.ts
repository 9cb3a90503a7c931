/**
 * Lets only a few of the agents' TLS handshakes into each turn of the event loop. Sockets are served in
 * the order in which they become ready, so a heartbeat of raft or a probe of gossip would otherwise
 * wait for thousands of them. What waits too long is refused before any work. The fair queue cannot
 * pace handshakes, since their work is done in the sockets, where it cannot be measured.
 */

import type { Clock } from '../../world/world.ts';

export interface IntakeRules {
  /** Admitted in one turn. */
  readonly eachTurn: number;
  readonly waitingMax: number;
  readonly waitMsMax: number;
}

/** Most turns in a row that `putOff` leaves unused. */
const SKIPPED_MAX = 16;
/** About as many refusals cost as much as the work that is admitted once. */
const REFUSALS_AN_ADMISSION = 8;

interface Waiting {
  readonly sinceMs: number;
  readonly decide: (isAdmitted: boolean) => void;
}

export class Intake {
  readonly #clock: Clock;
  readonly #rules: IntakeRules;
  /** In the order of arrival. */
  readonly #waiting: Waiting[] = [];
  #admitted = 0;
  #isArmed = false;
  #isPutOff = false;
  #skipped = 0;

  constructor(clock: Clock, rules: IntakeRules) {
    this.#clock = clock;
    this.#rules = rules;
  }

  get waiting(): number {
    return this.#waiting.length;
  }

  /** Whether the work may be done. The answer comes at once if there is no need to wait. */
  enter(): boolean | Promise<boolean> {
    const { eachTurn, waitingMax } = this.#rules;
    if (this.#waiting.length >= waitingMax) return false;
    this.#arm();
    if (this.#waiting.length === 0 && this.#admitted < eachTurn && !this.#isPutOff) {
      this.#admitted += 1;
      return true;
    }
    const sinceMs = this.#clock.monotonic();
    return new Promise((decide) => this.#waiting.push({ sinceMs, decide }));
  }

  /** Leaves this turn to other work. */
  putOff(): void {
    this.#isPutOff = true;
    this.#arm();
  }

  #arm(): void {
    if (this.#isArmed) return;
    this.#isArmed = true;
    this.#clock.setTimeout(() => this.#turn(), 0);
  }

  #turn(): void {
    const isSkipped = this.#isPutOff && this.#skipped < SKIPPED_MAX;
    this.#skipped = isSkipped ? this.#skipped + 1 : 0;
    this.#isArmed = false;
    this.#isPutOff = false;
    this.#admitted = 0;
    if (!isSkipped) this.#decide();
    if (this.#waiting.length > 0 || this.#admitted > 0) this.#arm();
  }

  #decide(): void {
    const { eachTurn, waitMsMax } = this.#rules;
    const lateMs = this.#clock.monotonic() - waitMsMax;
    let count = 0;
    for (; count < REFUSALS_AN_ADMISSION * eachTurn && this.#admitted < eachTurn; count++) {
      const next = this.#waiting[count];
      if (next === undefined) break;
      const isAdmitted = next.sinceMs >= lateMs;
      if (isAdmitted) this.#admitted += 1;
      next.decide(isAdmitted);
    }
    this.#waiting.splice(0, count);
  }
}
