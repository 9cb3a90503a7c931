/**
 * Enforces the rights that methods require. All requests to a server pass through here. Small reads
 * are checked without promises, which would cost more than the check.
 */

import type { Authorizer } from '../acl/authorizer.ts';
import { PERMISSION_DENIED } from '../acl/errors.ts';
import { lackedRight, refusalText } from '../acl/refusal.ts';
import { accessorIn } from '../acl/store-tokens.ts';
import { textOf } from '../base/errors/text.ts';
import type { StoreSource } from '../state/store/store.ts';
import { after } from '../world/maybe-promise.ts';
import { findFairQueue } from '../world/queue/fair-queue.ts';
import { WaitController } from '../world/signals.ts';
import { atOnceOrInTurns, type Steps } from '../world/turns.ts';
import type { Clock } from '../world/world.ts';
import { FilteredAnswers, type RightsWatch } from './changed-rights.ts';
import { RpcError, type RpcOrigin, type ServedMethod } from './method.ts';
import type { Demand, NeedsSettings } from './needs.ts';

const RIGHTS_CHANGED = new Error('the rights of the token have changed');

export interface Guard {
  /** The rights of a token. Throws or rejects if the token is unknown. */
  resolve(secret: string): Authorizer | Promise<Authorizer>;
  readonly settings: NeedsSettings;
}

export interface GuardDeps {
  readonly store: StoreSource;
  readonly clock: Clock;
  readonly rights: Pick<RightsWatch, 'watch'>;
  /**
   * Resolves when the store is current enough for this request, including the token. Returns `null`
   * if it already is.
   */
  untilCurrent(request: unknown): Promise<void> | null;
  /** Whether the request proves its right in another way than by a token of the ACL system. */
  readonly isProven?: ((request: unknown) => boolean) | undefined;
}

export function guarded(served: ServedMethod, guard: Guard, deps: GuardDeps): ServedMethod {
  const { method, handle } = served;
  const { needs } = method;
  const filtered = new FilteredAnswers(deps.store);

  /** `null`: the method ignores tokens. */
  function allowed(request: unknown): Authorizer | null | Promise<Authorizer> {
    const demands = needs.rights === undefined ? [] : needs.rights(request, guard.settings);
    if (demands === null || deps.isProven?.(request)) return null;
    const pending = deps.untilCurrent(request);
    const resolved =
      pending === null
        ? guard.resolve(tokenOf(request))
        : pending.then(() => guard.resolve(tokenOf(request)));
    if (resolved instanceof Promise)
      return findFairQueue(deps.clock)
        .resumeAfter(resolved)
        .then((may) => permitted(request, demands, may));
    return permitted(request, demands, resolved);
  }

  function permitted(request: unknown, demands: readonly Demand[], may: Authorizer): Authorizer {
    // Without a closure for each request, which would cost as much as the check.
    for (const demand of demands) {
      if (!may.allows(demand[0], demand[1])) throw refusal(request, demand);
    }
    if (needs.permits?.(request, may, deps.store.view()) === false)
      throw notPermitted(request, may);
    return may;
  }

  function notPermitted(request: unknown, may: Authorizer): RpcError {
    return refusedBy(request, may, (noted) => needs.permits?.(request, noted, deps.store.view()));
  }

  /** Such a check may be about a stored name, which the refusal must not reveal. */
  function refusedBy(request: unknown, may: Authorizer, check: (may: Authorizer) => unknown) {
    const lacked = lackedRight(may, check);
    return refusal(request, lacked && (contains(request, lacked[1]) ? lacked : [lacked[0]]));
  }

  function refusal(request: unknown, lacked: Demand | undefined): RpcError {
    const own = needs.refusal?.(request);
    if (own !== undefined || lacked === undefined) return new RpcError(own ?? PERMISSION_DENIED);
    return new RpcError(refusalText(accessorIn(deps.store.view(), tokenOf(request)), ...lacked));
  }

  function visiblePart(request: unknown, reply: unknown, may: Authorizer): unknown {
    try {
      return needs.shown?.(reply, may, request);
    } catch (error) {
      if (textOf(error) !== PERMISSION_DENIED) throw error;
      throw refusedBy(request, may, (noted) => needs.shown?.(reply, noted, request));
    }
  }

  function handleFor(may: Authorizer, request: unknown, origin: RpcOrigin): unknown {
    if (needs.shown === undefined || !hasFilter(request)) return handle(request, origin);
    return handle(request, { rights: may, ...origin, signal: origin.signal });
  }

  function answer(request: unknown, origin: RpcOrigin, may: Authorizer | null): unknown {
    if (may === null) return handle(request, origin);
    const refused = needs.refused?.(request, may, deps.store.view()) ?? null;
    if (refused !== null) return refused;
    const indexMin = filtered.indexMin(tokenOf(request), may);
    const reply = waits(request)
      ? awaited(request, origin, may, indexMin)
      : after(handleFor(may, request, origin), (whole) => shown(request, origin, whole, may));
    return indexMin === 0 ? reply : after(reply, (seen) => withIndexMin(seen, indexMin));
  }

  async function awaited(request: unknown, origin: RpcOrigin, may: Authorizer, indexMin: number) {
    const atOnce = { ...(request as object), MinQueryIndex: 0 };
    if (indexMin > minQueryIndexOf(request)) return answer(atOnce, origin, may);
    const pending =
      needs.shown === undefined
        ? handle(request, origin)
        : unlessRightsChange(request, origin, may);
    const whole = await findFairQueue(deps.clock).resumeAfter(Promise.resolve(pending));
    // The token may have lost rights during the blocking query.
    if (whole !== RIGHTS_CHANGED) {
      const mayNow = await allowed(request);
      // The filter has not been applied to the rows that the old rights hid.
      if (mayNow === may || !hasFilter(request)) return shown(request, origin, whole, mayNow);
    }
    // Notes whether the old rights hid something: the client may have its answer from another server.
    await shown(request, origin, await handleFor(may, atOnce, origin), may);
    return answer(atOnce, origin, await allowed(request));
  }

  async function unlessRightsChange(request: unknown, origin: RpcOrigin, may: Authorizer) {
    const { signal } = origin;
    const over = new WaitController();
    const left = (): void => over.abort(signal.reason);
    const unwatch = deps.rights.watch(tokenOf(request), may, () => over.abort(RIGHTS_CHANGED));
    if (signal.aborted) left();
    signal.addEventListener('abort', left);
    try {
      return await handleFor(may, request, { ...origin, signal: over.signal });
    } catch (error) {
      if (over.signal.reason === RIGHTS_CHANGED) return RIGHTS_CHANGED;
      throw error;
    } finally {
      signal.removeEventListener('abort', left);
      unwatch();
    }
  }

  function shown(
    request: unknown,
    origin: RpcOrigin,
    reply: unknown,
    may: Authorizer | null,
  ): unknown {
    if (may === null || needs.shown === undefined) return reply;
    const seen = visiblePart(request, reply, may);
    if (seen === reply) return seen;
    return after(isSteps(seen) ? atOnceOrInTurns(seen, deps.clock, origin) : seen, (part) => {
      if (part === reply) return part;
      filtered.note(tokenOf(request), may);
      origin.filtered?.();
      return part;
    });
  }

  return {
    method,
    handle: (request, origin) => after(allowed(request), (may) => answer(request, origin, may)),
  };
}

/** Whether a text is one of the values of a request, at any depth. */
function contains(value: unknown, text: string): boolean {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array)
    return value === text;
  return Object.values(value).some((part) => contains(part, text));
}

function isSteps(shown: unknown): shown is Steps<unknown> {
  return typeof shown === 'object' && shown !== null && 'next' in shown;
}

function tokenOf(request: unknown): string {
  return (request as { readonly Token?: string } | null)?.Token ?? '';
}

function hasFilter(request: unknown): boolean {
  return Boolean((request as { readonly Filter?: string } | null)?.Filter);
}

function minQueryIndexOf(request: unknown): number {
  return (request as { readonly MinQueryIndex?: number } | null)?.MinQueryIndex ?? 0;
}

function waits(request: unknown): boolean {
  return minQueryIndexOf(request) > 0;
}

/** A reply without an index, or with 0, is none that clients wait on. */
function withIndexMin(reply: unknown, indexMin: number): unknown {
  const { Index = 0 } = reply as { readonly Index?: number };
  return Index > 0 && Index < indexMin ? { ...(reply as object), Index: indexMin } : reply;
}
