/**
 * A cache for the results of reads. A result is evicted when anything that it was read from
 * changes.
 *
 * The cache is behind the RPC methods and not at the HTTP routes, so that HTTP, DNS and other
 * servers share it. Leadership, consistency, rights and metadata are still determined for each
 * request. `base/memoize.ts` caches what is derived from these results.
 */

import { startMemoizing } from '../base/memoize.ts';
import { type Indexed, query, type StoreQuery } from '../state/store/blocking-query.ts';
import { ExactReader } from '../state/store/exact-reader.ts';
import type { StoreSource } from '../state/store/store.ts';
import { Cache } from '../world/cache.ts';

/**
 * A question counts as repeated only among this many. Answers to rarer ones would mostly be evicted
 * before their next use, which costs more than reading them again.
 */
const QUESTIONS_MAX = 8192;
/** The answer to a longer question is not cached: it would evict too many others. */
const QUESTION_LENGTH_MAX = 64 * 1024;
/** A character of a question takes up to two bytes, in the key and in what is watched. */
const QUESTION_BYTES_EACH = 8;
/** Size of a cached answer without its content: map entries and watches. */
const ANSWER_BYTES = 1024;

/** A read that may be answered from the cache. */
export interface KeptRead<Found, T extends object> {
  /** Identifies the method and everything in the request that the result depends on. */
  readonly question: string;
  readonly read: StoreQuery<Found>;
  /**
   * Completes the result. It must be immutable afterwards and must not refer to a store version.
   */
  readonly finish: (found: Found) => T | Promise<T>;
  /** Size of the result without the rows of the store, bytes. */
  readonly bytesOf: (result: T) => number;
  /** Whether the same question is known to have been sent before. */
  readonly comesAgain: boolean;
}

/** The result may still be a promise. */
type Answer<T> = Indexed<T | Promise<T>>;

const NOTHING = (): void => {};

/**
 * Emptied when it is evicted. The maps that refer to it are old objects for V8, so all that it still
 * refers to would survive until a full garbage collection.
 */
class Entry {
  readonly question: string;
  answer: Answer<unknown> | undefined;
  /** Ends the watch on everything that the answer was read from. */
  release = NOTHING;

  constructor(question: string, answer: Answer<unknown>) {
    this.question = question;
    this.answer = answer;
  }

  empty(): void {
    this.release();
    this.release = NOTHING;
    this.answer = undefined;
  }
}

class KeptAnswers {
  readonly #store: StoreSource;
  /** By question. The values that are derived from an answer count toward its size. */
  readonly #kept = new Cache<string, Entry>('answers', { removed: (kept) => kept.empty() });
  /** An answer is cached when its question is repeated. */
  readonly #asked = new Cache<string, true>('notes');

  constructor(store: StoreSource) {
    this.#store = store;
  }

  /** Size of all cached answers. */
  get bytes(): number {
    return this.#kept.bytes;
  }

  /** The cached answer, which is what a read would find now. */
  find<T>(question: string): Answer<T> | undefined {
    return this.#kept.get(question)?.answer as Answer<T> | undefined;
  }

  /**
   * Reads the latest view. Most keys are read only once, so an answer is cached from the second
   * read on.
   */
  read<Found, T extends object>(asked: KeptRead<Found, T>): Answer<T> {
    const { question, read, finish } = asked;
    const view = this.#store.view();
    if (
      question.length > QUESTION_LENGTH_MAX ||
      !(asked.comesAgain || this.#isRepeated(question))
    ) {
      const { index, result } = query(view, read);
      return { index, result: finish(result) };
    }
    const reader = new ExactReader(view);
    const { index, result } = query(reader, read);
    const answer = { index, result: finish(result) };
    const kept = new Entry(question, answer);
    kept.release = this.#store.keep(reader.watches, () => this.#drop(kept));
    this.#kept.set(question, kept, ANSWER_BYTES + question.length * QUESTION_BYTES_EACH);
    void this.#complete(kept, answer, asked.bytesOf);
    return answer;
  }

  /** Remembers a question that is new. */
  #isRepeated(question: string): boolean {
    if (this.#asked.get(question)) return true;
    if (this.#asked.size >= QUESTIONS_MAX) this.#asked.clear();
    this.#asked.set(question, true, 0);
    return false;
  }

  /** Adds to the size of an answer. Returns false if the answer has been evicted, now or before. */
  grow(kept: Entry, bytes: number): boolean {
    return kept.answer !== undefined && this.#kept.grow(kept.question, bytes);
  }

  async #complete<T extends object>(
    kept: Entry,
    answer: { result: T | Promise<T> },
    bytesOf: (result: T) => number,
  ): Promise<void> {
    try {
      if (answer.result instanceof Promise) answer.result = await answer.result;
    } catch {
      // The error goes to the requests that wait for this answer; later ones read again.
      this.#drop(kept);
      return;
    }
    if (!this.grow(kept, bytesOf(answer.result))) return;
    const grow = (bytes: number): boolean => this.grow(kept, bytes);
    for (const part of Object.values(answer.result)) startMemoizing(part, grow);
  }

  #drop(kept: Entry): void {
    if (kept.answer !== undefined) this.#kept.delete(kept.question);
  }
}

const BY_STORE = new WeakMap<StoreSource, KeptAnswers>();

/** The cache that belongs to a store. */
export function keptAnswers(store: StoreSource): KeptAnswers {
  let answers = BY_STORE.get(store);
  if (answers === undefined) {
    answers = new KeptAnswers(store);
    BY_STORE.set(store, answers);
  }
  return answers;
}
