/**
 * Limits the rate of an agent's own calls (`limits.rpc_rate`). Calls from other agents do not
 * count. On a server, its own calls are also limited like those of other agents.
 */

import { type BucketRules, fullBucket, takeToken } from '../world/token-bucket.ts';
import type { Clock } from '../world/world.ts';
import { RPC_RATE_EXCEEDED } from './errors.ts';
import { askBy, callerBy, type LimitedMethod, type RpcCaller, RpcError } from './method.ts';

export interface LimitedCaller extends RpcCaller {
  /** Sets a new limit; `null`: no limit. An unchanged limit has no effect. */
  limit(rules: BucketRules | null): void;
}

export interface LimitedCallerOptions {
  readonly clock: Clock;
  /** Throws to reject the call; absent: no other limit. */
  readonly admit?: (method: LimitedMethod) => void;
}

/** Calls through `caller` while the bucket has tokens. Rejects at once when it is empty. */
export function limitedCaller(
  caller: RpcCaller,
  rules: BucketRules | null,
  { clock, admit }: LimitedCallerOptions,
): LimitedCaller {
  let current = rules;
  let bucket = rules && fullBucket(rules);
  return {
    ...callerBy((method, request, by) => {
      if (current !== null && bucket !== null) {
        const taken = takeToken(bucket, current, clock.monotonic()).bucket;
        if (taken.tokens < 0) throw new RpcError(RPC_RATE_EXCEEDED);
        bucket = taken;
      }
      admit?.(method);
      return askBy(caller, method, request, by);
    }, caller),
    limit(next) {
      if (next?.rate === current?.rate && next?.burst === current?.burst) return;
      current = next;
      bucket = next && fullBucket(next);
    },
  };
}
