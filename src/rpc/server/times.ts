/** Measures the duration of RPC methods, under Consul's metric names. */

import { caught } from '../../world/maybe-promise.ts';
import { TIMED_METHODS } from '../../world/metrics/catalog.ts';
import type { Metrics } from '../../world/metrics/metrics.ts';
import type { Clock } from '../../world/world.ts';
import type { ServedMethod } from '../method.ts';

/** Wraps a method so that its calls are timed, and its errors counted. */
export function timedMethod(served: ServedMethod, metrics: Metrics, clock: Clock): ServedMethod {
  const { method } = served;
  const name = TIMED_METHODS.get(method.name);
  const failed = (error: unknown): never => {
    metrics.count('rpc.request_error');
    throw error;
  };
  const counted: ServedMethod['handle'] = (request, origin) => {
    if (origin.remote === null) return served.handle(request, origin);
    return caught(() => served.handle(request, origin), failed);
  };
  if (name === undefined) return { method, handle: counted };
  return {
    method,
    async handle(request, origin) {
      const beganAt = clock.monotonic();
      try {
        return await counted(request, origin);
      } finally {
        metrics.sample(name, clock.monotonic() - beganAt);
      }
    },
  };
}
