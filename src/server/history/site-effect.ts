/**
 * The effect of a call that a hub passes on to an untrusted site, which is that of the method inside.
 * The site's own records cannot name the operator. Only the request counts: a site may lie in its reply.
 */

import type { SiteRequest } from '../../model/federation/site.ts';
import { type Effect, isRoutine, kindOfCall, namesOfCall, phrase } from '../../rpc/effect.ts';
import type { RpcRegistry } from '../../rpc/server/registry.ts';
import { tryDecode } from '../../wire/msgpack/schema.ts';
import { AT_SITE } from './visible.ts';

interface Inside {
  readonly effect: Effect<unknown, unknown>;
  readonly request: unknown;
}

/** A site of a later release may have a method that is unknown here, so that may change anything. */
const UNKNOWN: Inside = { effect: { does: 'change', object: () => '' }, request: null };

export function effectAtSite(registry: () => RpcRegistry): Effect<SiteRequest, unknown> {
  const decoded = new WeakMap<SiteRequest, Inside>();
  const inside = (call: SiteRequest): Inside => {
    const found = decoded.get(call) ?? insideOf(registry(), call);
    decoded.set(call, found);
    return found;
  };
  const namesOf = (call: SiteRequest) => {
    const { effect, request } = inside(call);
    return namesOfCall(effect, request, undefined);
  };
  const kindOf = (call: SiteRequest) => {
    const { effect, request } = inside(call);
    return isRoutine(effect) ? 'read' : kindOfCall(effect, request, undefined);
  };
  return {
    does: 'change',
    instead: kindOf,
    op: (call) => namesOf(call).Op,
    object: (call) => phrase(`${call.Site}:`, call.Method, namesOf(call).Name),
    command(call) {
      const { effect, request } = inside(call);
      if (effect.does === 'read' || kindOf(call) !== 'change') return undefined;
      const Name = `${AT_SITE} ${call.Site}:`;
      const { Op, Name: object } = namesOf(call);
      if (effect.command === undefined) return { Name, words: [call.Method, Op, object] };
      const asked = effect.command(request, undefined);
      const once = asked?.once === undefined ? {} : { once: asked.once };
      return asked && { Name, words: [asked.Name, ...(asked.words ?? [])], ...once };
    },
  };
}

function insideOf(registry: RpcRegistry, { Method, Body }: SiteRequest): Inside {
  const found = registry.lookup(Method);
  if (!found.found) return UNKNOWN;
  const { effect, request } = found.served.method;
  const decoded = tryDecode(request, Body ?? new Uint8Array(0));
  return decoded.ok ? { effect, request: decoded.value } : UNKNOWN;
}
