/**
 * Limits how many searches and undos a server runs at a time. A search may read all files, and holds one
 * of them in memory; an undo holds its plan. Neither needs a right to begin, so a part of the slots is
 * kept for operators, and no other token gets more than a part of the rest.
 *
 * Diagnosis tokens have slots of their own. Callers without rights must not keep them from reading, and
 * they must not keep operators from it, because every host has such a token.
 */

import { ANONYMOUS_ACCESSOR } from '../../acl/builtin.ts';
import { isDiagnosisToken } from '../../acl/diagnosis.ts';
import { PERMISSION_DENIED } from '../../acl/errors.ts';
import { RpcError } from '../../rpc/errors.ts';
import type { Reader } from './visible.ts';

/** For all tokens of a group together, and for each of them. */
interface Share {
  readonly together: number;
  readonly each: number;
}

interface SlotLimits {
  readonly all: number;
  /** Absent: diagnosis tokens are refused. */
  readonly diagnosis?: Share;
  /** The tokens without `operator:read`, and callers without a token. */
  readonly others: Share;
}

export const SEARCH_SLOTS: SlotLimits = {
  all: 22,
  diagnosis: { together: 6, each: 3 },
  others: { together: 10, each: 6 },
};
export const UNDO_SLOTS: SlotLimits = { all: 3, others: { together: 2, each: 1 } };

interface Holder {
  readonly group: 'operators' | 'diagnosis' | 'others';
  readonly token: string;
}

/** A diagnosis token has no accessor ID, so its secret tells it from the others. */
function holderOf({ may, accessor }: Reader, secret: string): Holder {
  if (may === null) return { group: 'operators', token: accessor };
  if (isDiagnosisToken(secret)) return { group: 'diagnosis', token: secret };
  const isAnonymous = accessor === '' || accessor === ANONYMOUS_ACCESSOR;
  const isOperator = !isAnonymous && may.allows('operator:read');
  return { group: isOperator ? 'operators' : 'others', token: accessor };
}

export class Slots {
  readonly #limits: SlotLimits;
  /** One for each running request. */
  readonly #holders = new Set<Holder>();

  constructor(limits: SlotLimits) {
    this.#limits = limits;
  }

  /** `reader` is what `secret` was resolved to. Rejects at once if it may have no further slot. */
  async run<Reply>(reader: Reader, secret: string, work: () => Promise<Reply>): Promise<Reply> {
    const holder = holderOf(reader, secret);
    const busy = this.#obstacleFor(holder);
    if (busy !== undefined) throw new RpcError(`the history is busy with ${busy}: try again later`);
    this.#holders.add(holder);
    try {
      return await work();
    } finally {
      this.#holders.delete(holder);
    }
  }

  #obstacleFor({ group, token }: Holder): string | undefined {
    const { all } = this.#limits;
    if (this.#holders.size >= all) return `${all} other requests`;
    if (group === 'operators') return undefined;
    const share = this.#limits[group];
    if (share === undefined)
      throw new RpcError(`${PERMISSION_DENIED}: a diagnosis token changes nothing`);
    const held = [...this.#holders].filter((one) => one.group === group);
    if (held.filter((one) => one.token === token).length >= share.each)
      return 'other requests of this token';
    return held.length >= share.together ? `${share.together} other requests` : undefined;
  }
}
