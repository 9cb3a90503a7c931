/**
 * Warns of a second group of servers that asks to join under the name of this datacenter. The group
 * is refused and harms nothing, but its operator may believe that it has joined.
 */

import { printable } from '../../base/text/printable.ts';
import { SECOND_MS } from '../../base/time.ts';
import type { FaultStatus } from '../../model/federation/federation-status.ts';
import type { ServedMethod } from '../../rpc/method.ts';
import { STATUS_CLAIM_NAME } from '../../rpc/methods/federation-status.ts';
import type { Clock } from '../../world/world.ts';
import type { Warning } from './warnings.ts';
import { warning } from './warnings.ts';

/** A refused group asks again every 30 s. */
const KEPT_MS = 70 * SECOND_MS;
/** Of the names that the other group has sent. */
const NAMES_MAX = 7;
const NAME_LENGTH_MAX = 64;

export class RefusedClaims {
  readonly #clock: Clock;
  #last: { readonly atMs: number; readonly warning: Warning } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Wraps the method that answers claims, and leaves all others as they are. */
  watching(served: ServedMethod): ServedMethod {
    if (served.method.name !== STATUS_CLAIM_NAME.name) return served;
    return {
      ...served,
      handle: async (request, origin) => {
        const reply = await served.handle(request, origin);
        for (const { Datacenter: datacenter, Fields } of reply as readonly FaultStatus[]) {
          const { first = [], second: sent = [] } = Fields ?? {};
          const second = sent
            .slice(0, NAMES_MAX)
            .map((name) => printable(name.slice(0, NAME_LENGTH_MAX)));
          const claimed = warning('datacenter.name-claimed', { datacenter, first, second });
          this.#last = { atMs: this.#clock.monotonic(), warning: claimed };
        }
        return reply;
      },
    };
  }

  warnings(): readonly Warning[] {
    const last = this.#last;
    return last && this.#clock.monotonic() - last.atMs < KEPT_MS ? [last.warning] : [];
  }
}
