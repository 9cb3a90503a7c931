/** Long work whose result several requests wait for. It ends when all their callers have left. */

import type { RpcOrigin } from '../../rpc/method.ts';
import { findFairQueue } from '../../world/queue/fair-queue.ts';
import { atOnceOrInTurns, type Steps } from '../../world/turns.ts';
import type { Clock } from '../../world/world.ts';

/** The callers that wait for a result, until it is there. */
const CALLERS = new WeakMap<Promise<unknown>, RpcOrigin[]>();

export function runSharedSteps<T>(steps: Steps<T>, clock: Clock, first: RpcOrigin): T | Promise<T> {
  const callers = [first];
  const throwIfAborted = (): void => {
    while (callers.length > 1 && callers.at(-1)?.signal.aborted) callers.pop();
    callers.at(-1)?.signal.throwIfAborted();
  };
  const result = atOnceOrInTurns(steps, clock, { signal: { throwIfAborted } });
  if (result instanceof Promise) CALLERS.set(result, callers);
  return result;
}

/** Keeps the work going for one more caller, which then encodes the result in a turn of its own. */
export function awaitSharedResult<T>(
  result: T | Promise<T>,
  clock: Clock,
  caller: RpcOrigin,
): T | Promise<T> {
  if (!(result instanceof Promise)) return result;
  CALLERS.get(result)?.push(caller);
  return findFairQueue(clock).resumeAfter(result);
}
