/**
 * The reads that the configuration of one proxy is made from, each under its own key. A
 * configuration is made when all have an answer, and again with each new answer. If the first one
 * after a restart of the agent were incomplete, the proxy would lose the resources missing in it.
 */

import type { QueryMeta, QueryOptions } from '../../model/blocks.ts';
import type { RpcMethod } from '../../rpc/method.ts';
import type { Clock, TimerId } from '../../world/world.ts';
import type { SharedReads } from './shared-reads.ts';

/** How long a configuration waits for answers that are waited for `a while`. */
const WHILE_MS = 2_000;

/** How long a configuration waits for an answer. */
export type Waiting = 'always' | 'a while' | 'never';

export interface GatheredReadsOptions {
  readonly reads: SharedReads;
  readonly clock: Clock;
  readonly waitsFor: (key: string) => Waiting;
  /** Called with the key of each answer, before `complete`. */
  readonly answered?: (key: string) => void;
  /** Called when all answers have arrived, and after each later change. */
  readonly complete: () => void;
}

/** Starts a watch; returns the function that ends it. */
export type Follow<Reply> = (changed: (answer: Reply) => void) => () => void;

export class GatheredReads {
  readonly #options: GatheredReadsOptions;
  /** Functions that end the reads, by key: `roots`, `service web`, `gateways dc2`. */
  readonly #ends = new Map<string, () => void>();
  readonly #unanswered = new Set<string>();
  /** Keys that still have no answer, but are no longer waited for. */
  readonly #late = new Set<string>();
  #timer: TimerId | undefined;
  #gathering = 0;

  constructor(options: GatheredReadsOptions) {
    this.#options = options;
  }

  /** Starts a blocking query under this key, unless there is one already. */
  follow<Request extends QueryOptions, Reply extends QueryMeta>(
    key: string,
    method: RpcMethod<Request, Reply>,
    request: Request,
    take: (answer: Reply) => void,
  ): void {
    this.begin(key, take, (changed) => this.#options.reads.follow(method, request, changed));
  }

  /** The same for any other watch. */
  begin<Reply>(key: string, take: (answer: Reply) => void, follow: Follow<Reply>): void {
    if (this.#ends.has(key)) return;
    this.#unanswered.add(key);
    this.#ends.set(key, () => {});
    const end = follow((answer) =>
      this.gather(() => {
        take(answer);
        this.#options.answered?.(key);
        this.#unanswered.delete(key);
        this.#late.delete(key);
      }),
    );
    this.#ends.set(key, end);
  }

  /**
   * Runs `work`, which starts reads. Some of them answer at once, so `complete` is not called
   * before `work` has returned.
   */
  gather(work: () => void): void {
    this.#gathering += 1;
    try {
      work();
    } finally {
      this.#gathering -= 1;
    }
    this.#publish();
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
      this.#late.delete(key);
    }
    return gone.map((key) => key.slice(kind.length + 1));
  }

  stop(): void {
    if (this.#timer !== undefined) this.#options.clock.clearTimeout(this.#timer);
    for (const end of this.#ends.values()) end();
    this.#ends.clear();
  }

  #publish(): void {
    if (this.#gathering > 0) return;
    const { clock, waitsFor, complete } = this.#options;
    const missing = [...this.#unanswered].filter(
      (key) => !this.#late.has(key) && waitsFor(key) !== 'never',
    );
    if (missing.length === 0) {
      complete();
      return;
    }
    const isEnough = missing.every((key) => waitsFor(key) === 'a while');
    if (this.#timer !== undefined || !isEnough) return;
    this.#timer = clock.setTimeout(() => {
      this.#timer = undefined;
      for (const key of this.#unanswered) if (waitsFor(key) === 'a while') this.#late.add(key);
      this.#publish();
    }, WHILE_MS);
  }
}
