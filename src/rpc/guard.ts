/**
 * Enforces the rights that methods require. All requests to a server pass through here. Small reads
 * are checked without promises, which would cost more than the check.
 */

import type { Authorizer } from '../acl/authorizer.ts';
import { PERMISSION_DENIED } from '../acl/errors.ts';
import type { StoreSource } from '../state/store/store.ts';
import { after } from '../world/maybe-promise.ts';
import { inTurns, type Steps } from '../world/turns.ts';
import type { Clock } from '../world/world.ts';
import { RpcError, type RpcOrigin, type ServedMethod } from './method.ts';
import type { Demand, NeedsSettings } from './needs.ts';

/** Number of rows that are filtered at once. Longer lists are filtered in turns. */
const SHORT_LIST_MAX = 100;

export interface Guard {
  /** The rights of a token. Throws or rejects if the token is unknown. */
  resolve(secret: string): Authorizer | Promise<Authorizer>;
  readonly settings: NeedsSettings;
}

export interface GuardDeps {
  readonly store: StoreSource;
  readonly clock: Clock;
  /**
   * Resolves when the store is current enough for this request, including the token. Returns `null`
   * if it already is.
   */
  untilCurrent(request: unknown): Promise<void> | null;
}

export function guarded(served: ServedMethod, guard: Guard, deps: GuardDeps): ServedMethod {
  const { method, handle } = served;
  const { needs } = method;

  /** `null`: the method ignores tokens. */
  function allowed(request: unknown): Authorizer | null | Promise<Authorizer> {
    const demands = needs.rights === undefined ? [] : needs.rights(request, guard.settings);
    if (demands === null) return null;
    const pending = deps.untilCurrent(request);
    const resolved =
      pending === null
        ? guard.resolve(tokenOf(request))
        : pending.then(() => guard.resolve(tokenOf(request)));
    if (resolved instanceof Promise)
      return resolved.then((may) => permitted(request, demands, may));
    return permitted(request, demands, resolved);
  }

  function permitted(request: unknown, demands: readonly Demand[], may: Authorizer): Authorizer {
    // Without a closure for each request, which would cost as much as the check.
    let isPermitted = true;
    for (const [right, name] of demands) isPermitted &&= may.allows(right, name);
    isPermitted &&= needs.permits?.(request, may, deps.store.view()) ?? true;
    if (!isPermitted) throw new RpcError(needs.refusal?.(request) ?? PERMISSION_DENIED);
    return may;
  }

  function answer(request: unknown, origin: RpcOrigin, may: Authorizer | null): unknown {
    if (may === null) return handle(request, origin);
    const refused = needs.refused?.(request, may, deps.store.view()) ?? null;
    if (refused !== null) return refused;
    return after(handle(request, origin), (reply) => {
      if (!waits(request)) return shown(request, origin, reply, may);
      // The token may have lost rights during the blocking query.
      return after(allowed(request), (still) => shown(request, origin, reply, still));
    });
  }

  function shown(
    request: unknown,
    origin: RpcOrigin,
    reply: unknown,
    may: Authorizer | null,
  ): unknown {
    if (may === null || needs.shown === undefined) return reply;
    const seen = needs.shown(reply, may, request);
    return isSteps(seen) ? finished(seen, deps.clock, origin) : seen;
  }

  return {
    method,
    handle: (request, origin) => after(allowed(request), (may) => answer(request, origin, may)),
  };
}

function isSteps(shown: unknown): shown is Steps<unknown> {
  return typeof shown === 'object' && shown !== null && 'next' in shown;
}

/** Long lists are filtered only while the client is connected. */
function finished<T>(steps: Steps<T>, clock: Clock, origin: RpcOrigin): T | Promise<T> {
  for (let row = 0; row < SHORT_LIST_MAX; row += 1) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
  return inTurns(steps, clock, origin.signal);
}

function tokenOf(request: unknown): string {
  return (request as { readonly Token?: string } | null)?.Token ?? '';
}

function waits(request: unknown): boolean {
  return ((request as { readonly MinQueryIndex?: number } | null)?.MinQueryIndex ?? 0) > 0;
}
