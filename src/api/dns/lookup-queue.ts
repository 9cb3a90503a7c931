/**
 * Bounds the lookups that run at once for one subject, such as a service. Clients over UDP do not wait for
 * each other, and repeat a question that is late. Without a bound, each question would hold its own list of
 * all instances, and so many would share the time that none is answered.
 *
 * Equal questions that have to wait share one lookup. It begins after all of them have arrived, so its answer
 * is as fresh as that of a lookup of their own.
 */

import { findFairQueue } from '../../world/queue/fair-queue.ts';
import type { Clock } from '../../world/world.ts';

export const RUNNING_LOOKUPS_MAX = 4;
/**
 * Clients have given up after this time. A question waits no longer for its lookup to begin, and an older
 * lookup, which may hang at a frozen server, no longer holds up the next question.
 */
export const PATIENCE_MS = 5_000;

const TOO_MANY =
  'questions arrive faster than the catalog answers them; "mobius top" shows the load';

interface WaitingLookup<T> {
  readonly answer: Promise<T>;
  readonly look: () => Promise<T>;
  readonly settle: (answer: Promise<T>) => void;
  lastAskedMs: number;
}

interface Subject<T> {
  readonly name: string;
  readonly running: Set<{ readonly beganMs: number }>;
  /** By question; the oldest is first. */
  readonly waiting: Map<string, WaitingLookup<T>>;
}

export class LookupQueue<T> {
  readonly #clock: Clock;
  readonly #subjects = new Map<string, Subject<T>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `question` must name all that the answer depends on. Rejects if it has waited for too long. */
  lookUp(name: string, question: string, look: () => Promise<T>): Promise<T> {
    const subject: Subject<T> = this.#subjects.get(name) ?? {
      name,
      running: new Set(),
      waiting: new Map(),
    };
    this.#subjects.set(name, subject);
    if (subject.running.size < RUNNING_LOOKUPS_MAX) return this.#run(subject, look);
    const lookup = subject.waiting.get(question) ?? createWaitingLookup(look);
    lookup.lastAskedMs = this.#clock.monotonic();
    subject.waiting.set(question, lookup);
    this.#startWaiting(subject);
    return findFairQueue(this.#clock).resumeAfter(lookup.answer);
  }

  #run(subject: Subject<T>, look: () => Promise<T>): Promise<T> {
    const answer = look();
    const lookup = { beganMs: this.#clock.monotonic() };
    subject.running.add(lookup);
    const finish = (): void => {
      if (subject.running.delete(lookup)) this.#startWaiting(subject);
    };
    answer.then(finish, finish);
    return answer;
  }

  #startWaiting(subject: Subject<T>): void {
    const { name, running, waiting } = subject;
    const oldestMs = this.#clock.monotonic() - PATIENCE_MS;
    for (const lookup of running) if (lookup.beganMs < oldestMs) running.delete(lookup);
    for (const [question, { look, settle, lastAskedMs }] of waiting) {
      if (running.size >= RUNNING_LOOKUPS_MAX) break;
      waiting.delete(question);
      settle(
        lastAskedMs < oldestMs ? Promise.reject(new Error(TOO_MANY)) : this.#run(subject, look),
      );
    }
    if (running.size === 0) this.#subjects.delete(name);
  }
}

function createWaitingLookup<T>(look: () => Promise<T>): WaitingLookup<T> {
  let settle: WaitingLookup<T>['settle'] = () => {};
  const answer = new Promise<T>((resolve) => {
    settle = resolve;
  });
  return { answer, look, settle, lastAskedMs: 0 };
}
