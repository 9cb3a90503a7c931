/** Logs one line when a route stops working, and one when it works again. */

import { SECOND_MS } from '../../base/time.ts';
import { Cache } from '../../world/cache.ts';
import type { Log, LogFields } from '../../world/log/log.ts';
import type { Clock } from '../../world/world.ts';

/**
 * The grace period for a destination that starts or restarts, since it is dialed before it listens.
 */
const STARTING_MS = 5 * SECOND_MS;
const OUTAGE_BYTES = 64;

export class RouteOutages {
  readonly #log: Log;
  readonly #clock: Pick<Clock, 'monotonic'>;
  /** An outage that is evicted is logged again if it lasts. */
  readonly #outages = new Cache<string, { readonly sinceMs: number; warned: boolean }>('notes');

  constructor(log: Log, clock: Pick<Clock, 'monotonic'>) {
    this.#log = log;
    this.#clock = clock;
  }

  /** Records that no address of the route has connected. */
  failed(route: string, fields: LogFields): void {
    const nowMs = this.#clock.monotonic();
    const outage = this.#outages.get(route);
    if (outage === undefined) {
      this.#outages.set(route, { sinceMs: nowMs, warned: false }, OUTAGE_BYTES);
      this.#log.info(`waits for ${route}`, fields);
    } else if (!outage.warned && nowMs - outage.sinceMs >= STARTING_MS) {
      outage.warned = true;
      this.#log.warn(`cannot reach ${route}`, fields);
    }
  }

  connected(route: string): void {
    if (this.#outages.peek(route) === undefined) return;
    this.#outages.delete(route);
    this.#log.info(`reaches ${route} again`);
  }
}
