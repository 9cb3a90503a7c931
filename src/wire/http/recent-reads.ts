/**
 * Reads that are repeated when a connection needs them. They replace blocking queries, each of which
 * would hold one of the 200 connections that an agent allows for all programs of a host. A proxy
 * without traffic asks nothing, and a busy one asks once a second.
 */

import type { Clock } from '../../world/world.ts';

/** A read of this age is repeated. */
const REPEAT_MS = 1_000;
/** Up to this age, an answer is used while the next one is under way. */
const USABLE_MS = 2_000;
/** How long after its start a read is waited for, by default. */
const PATIENCE_MS = 2_000;

export interface RecentRead<Answer> {
  ask(): Promise<Answer>;
  answered(answer: Answer): void;
  failed(error: unknown): void;
}

interface Followed {
  /** Never rejects. */
  readonly run: () => Promise<void>;
  endedAtMs: number;
  pending?: { readonly ended: Promise<void>; readonly overdue: Promise<void> } | undefined;
}

export class RecentReads {
  readonly #clock: Clock;
  readonly #patienceMs: number;
  readonly #followed = new Set<Followed>();

  constructor(clock: Clock, patienceMs = PATIENCE_MS) {
    this.#clock = clock;
    this.#patienceMs = patienceMs;
  }

  /** Asks at once, and again when `refresh` finds the answer old. Returns what ends this. */
  follow<Answer>(read: RecentRead<Answer>): () => void {
    const followed: Followed = {
      endedAtMs: Number.NEGATIVE_INFINITY,
      run: async () => {
        try {
          const answer = await read.ask();
          if (this.#followed.has(followed)) read.answered(answer);
        } catch (error) {
          if (this.#followed.has(followed)) read.failed(error);
        }
      },
    };
    this.#followed.add(followed);
    this.#start(followed);
    return () => void this.#followed.delete(followed);
  }

  /** Repeats the old reads. Resolves when all are recent or overdue, also those that answers add. */
  async refresh(): Promise<void> {
    const nowMs = this.#clock.monotonic();
    this.renew();
    await this.#waitFor(({ endedAtMs, pending }) =>
      nowMs - endedAtMs >= USABLE_MS ? pending?.overdue : undefined,
    );
  }

  /** Repeats the reads whose answers have this age, and waits for none. */
  renew(ageMs = REPEAT_MS): void {
    const nowMs = this.#clock.monotonic();
    for (const one of this.#followed) if (nowMs - one.endedAtMs >= ageMs) this.#start(one);
  }

  /** Resolves when the reads under way have ended. For callers that the last answers have failed. */
  settled(): Promise<void> {
    return this.#waitFor(({ pending }) => pending?.ended);
  }

  /** Waits at most once for each read, so that steady traffic cannot prolong the wait. */
  async #waitFor(waitOf: (followed: Followed) => Promise<void> | undefined): Promise<void> {
    for (const one of this.#followed) {
      const wait = waitOf(one);
      if (wait !== undefined) await wait;
    }
  }

  #start(followed: Followed): void {
    if (followed.pending !== undefined) return;
    const clock = this.#clock;
    const ended = followed.run().then(() => {
      followed.endedAtMs = clock.monotonic();
      followed.pending = undefined;
    });
    const overdue = new Promise<void>((resolve) => {
      const timer = clock.setTimeout(() => resolve(), this.#patienceMs);
      void ended.then(() => {
        clock.clearTimeout(timer);
        resolve();
      });
    });
    followed.pending = { ended, overdue };
  }
}
