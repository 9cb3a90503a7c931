/**
 * The reads that the configuration of one proxy is made from, each under its own key. After each
 * answer the listener learns which are still missing, or gets the value that they make together.
 */

/** Most keys of each kind in a report; a gateway may wait for thousands of services. */
const MISSING_MAX = 10;

/** How long a configuration waits for an answer. */
export type Waiting = 'always' | 'a while' | 'never';

/** Keys of reads without an answer: those that are waited for always, and for a while. */
export interface Missing {
  readonly needed: readonly string[];
  readonly slow: readonly string[];
}

export interface WatchListener<Value> {
  incomplete(missing: Missing): void;
  complete(value: Value): void;
}

export interface Watch {
  /** Stops waiting for the answers that are waited for a while and are missing now. */
  skipSlow(): void;
  stop(): void;
}

export interface GatheredReadsOptions {
  readonly waitsFor: (key: string) => Waiting;
  /** Called with the key of each answer, before `complete`. */
  readonly answered?: (key: string) => void;
  readonly incomplete: (missing: Missing) => void;
  /** Called when all answers have arrived, and after each later change. */
  readonly complete: () => void;
}

/** Calls `changed` with the first answer and after each change, until the result is called. */
export type Follow<Reply> = (changed: (answer: Reply) => void) => () => void;

export class GatheredReads implements Watch {
  readonly #options: GatheredReadsOptions;
  /** Functions that end the reads, by key: `roots`, `service web`, `gateways dc2`. */
  readonly #ends = new Map<string, () => void>();
  /** Keys without an answer, except for those that were skipped. */
  readonly #unanswered = new Set<string>();
  #gathering = 0;

  constructor(options: GatheredReadsOptions) {
    this.#options = options;
  }

  /** Starts a read under this key, unless there is one already. */
  begin<Reply>(key: string, follow: Follow<Reply>, take: (answer: Reply) => void): void {
    if (this.#ends.has(key)) return;
    this.#unanswered.add(key);
    this.#ends.set(key, () => {});
    const end = follow((answer) => {
      // An answer may reach its other followers after one of them has ended this read.
      if (!this.#ends.has(key)) return;
      this.gather(() => {
        take(answer);
        this.#options.answered?.(key);
        this.#unanswered.delete(key);
      });
    });
    this.#ends.set(key, end);
  }

  /**
   * Runs `work`, which starts reads. Some of them answer at once, so nothing is reported before
   * `work` has returned.
   */
  gather(work: () => void): void {
    this.#gathering += 1;
    try {
      work();
    } finally {
      this.#gathering -= 1;
    }
    if (this.#gathering === 0) this.#report();
  }

  /** Ends all reads of a kind except those for these names. Returns the names of the ended ones. */
  keepOnly(kind: string, names: Iterable<string>): readonly string[] {
    const kept = new Set(Array.from(names, (name) => `${kind} ${name}`));
    const gone = [...this.#ends.keys()].filter(
      (key) => key.startsWith(`${kind} `) && !kept.has(key),
    );
    for (const key of gone) {
      this.#ends.get(key)?.();
      this.#ends.delete(key);
      this.#unanswered.delete(key);
    }
    return gone.map((key) => key.slice(kind.length + 1));
  }

  skipSlow(): void {
    for (const key of this.#unanswered) {
      if (this.#options.waitsFor(key) === 'a while') this.#unanswered.delete(key);
    }
    this.#report();
  }

  stop(): void {
    for (const end of this.#ends.values()) end();
    this.#ends.clear();
  }

  #report(): void {
    const needed: string[] = [];
    const slow: string[] = [];
    for (const key of this.#unanswered) {
      const waiting = this.#options.waitsFor(key);
      if (waiting === 'a while' && slow.length < MISSING_MAX) slow.push(key);
      if (waiting === 'always' && needed.push(key) === MISSING_MAX) break;
    }
    if (needed.length + slow.length === 0) this.#options.complete();
    else this.#options.incomplete({ needed, slow });
  }
}
