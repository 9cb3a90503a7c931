/** Callers whose entries are in the log and not applied yet. */

import type { AnyReply } from '../../machines/raft/node.ts';
import { answer, refuse } from '../replies.ts';

interface Waiting {
  readonly index: number;
  readonly reply: AnyReply;
}

export class PendingReplies {
  #waiting: Waiting[] = [];
  #head = 0;
  #applying: readonly number[] = [];

  get size(): number {
    return this.#waiting.length - this.#head;
  }

  /** Adds the callers of the entries from `firstIndex` on. Indexes must ascend. */
  add(firstIndex: number, replies: readonly AnyReply[]): void {
    let index = firstIndex;
    for (const reply of replies) this.#waiting.push({ index: index++, reply });
  }

  /** The commands that the state machine is applying now. Their responses come next, maybe in parts. */
  applying(indexes: readonly number[]): void {
    this.#applying = indexes;
  }

  /** Answers all callers up to `throughIndex`: commands with their response, others with null. */
  applied(throughIndex: number, responses: readonly unknown[]): void {
    const indexes = this.#applying;
    this.#applying = indexes.slice(responses.length);
    let at = 0;
    while (this.#head < this.#waiting.length) {
      const { index, reply } = this.#waiting[this.#head] as Waiting;
      if (index > throughIndex) break;
      this.#head += 1;
      while (at < indexes.length && (indexes[at] as number) < index) at += 1;
      const isCommand = indexes[at] === index && at < responses.length;
      answer(reply, isCommand ? responses[at] : null);
    }
    if (this.#head === this.#waiting.length || this.#head > 4096) {
      this.#waiting = this.#waiting.slice(this.#head);
      this.#head = 0;
    }
  }

  /** Refuses all waiting callers with `error`. */
  abandon(error: Error): void {
    const waiting = this.#waiting.slice(this.#head);
    this.#waiting = [];
    this.#head = 0;
    for (const { reply } of waiting) refuse(reply, error);
  }
}
