/**
 * Limits how many searches and undos a server runs at a time. A search may read all files, and holds one
 * of them in memory; an undo holds its plan. Neither needs a right to begin, so a part of the slots is
 * kept for operators, and no other token gets more than a part of the rest.
 */

import { ANONYMOUS_ACCESSOR } from '../../acl/builtin.ts';
import { RpcError } from '../../rpc/errors.ts';
import type { Reader } from './visible.ts';

interface SlotLimits {
  readonly all: number;
  /** For all tokens without `operator:read` together, and for each of them. */
  readonly others: number;
  readonly each: number;
}

export const SEARCH_SLOTS: SlotLimits = { all: 16, others: 10, each: 6 };
export const UNDO_SLOTS: SlotLimits = { all: 3, others: 2, each: 1 };

export class Slots {
  readonly #limits: SlotLimits;
  /** For each running request, the accessor ID of its token; `null` for an operator. */
  readonly #holders: (string | null)[] = [];

  constructor(limits: SlotLimits) {
    this.#limits = limits;
  }

  /** Rejects at once if the caller may have no further slot. */
  async run<Reply>({ may, accessor }: Reader, work: () => Promise<Reply>): Promise<Reply> {
    const isAnonymous = accessor === '' || accessor === ANONYMOUS_ACCESSOR;
    const holder = may === null || (!isAnonymous && may.allows('operator:read')) ? null : accessor;
    const busy = this.#obstacleFor(holder);
    if (busy !== undefined) throw new RpcError(`the history is busy with ${busy}: try again later`);
    this.#holders.push(holder);
    try {
      return await work();
    } finally {
      this.#holders.splice(this.#holders.indexOf(holder), 1);
    }
  }

  #obstacleFor(holder: string | null): string | undefined {
    const { all, others, each } = this.#limits;
    if (this.#holders.length >= all) return `${all} other requests`;
    if (holder === null) return undefined;
    const held = this.#holders.filter((one) => one !== null);
    if (held.filter((one) => one === holder).length >= each) return 'other requests of this token';
    return held.length >= others ? `${others} other requests` : undefined;
  }
}
