/** Resolves names to targets: follows redirects and applies default subsets. */

import type { ResolverRedirect, ServiceResolverEntry } from '../config-entry/routing.ts';
import { ChainError } from './chain-error.ts';
import type { ChainDraft } from './draft.ts';
import { requireSameProtocol } from './protocol.ts';
import { arrival, type Leap } from './redirect-rows.ts';
import { addTarget, retargeted, targetId } from './target.ts';
import type { TargetName } from './target-name.ts';

const CONNECT_TIMEOUT_NS = 5e9;

export interface Resolution {
  readonly target: TargetName;
  /** Key of the target in the chain. */
  readonly id: string;
  /** The entry of the target's service. */
  readonly resolver: ServiceResolverEntry | null;
  /** Nanoseconds. */
  readonly connectTimeout: number;
}

/** Resolves a name to its target, and adds the target to the chain. */
export function resolve(draft: ChainDraft, wanted: TargetName): Resolution {
  const passed = new Set<string>();
  const row: Leap[] = [];
  for (let target = wanted; ;) {
    const id = targetId(target);
    if (!target.peer) requireSameProtocol(draft, target.service);
    const resolver = draft.entries.resolver(target.service);
    if (passed.has(id)) {
      throw new ChainError(
        `detected circular resolver redirect: [${[...passed, id].join(' -> ')}]`,
      );
    }
    passed.add(id);
    const shortcut = draft.redirectRows.shortcut(draft.protocol, target.service);
    // Consul applies the default subset to a peer's service too, which leads back to the local one.
    const takesSubset = !target.peer || (draft.request.appliesSubsetToPeers && target !== wanted);
    const defaultSubset = takesSubset ? (resolver?.DefaultSubset ?? '') : '';
    const next = shortcut
      ? arrival(target, shortcut.to)
      : nextTarget(target, resolver, defaultSubset);
    if (targetId(next) !== id) {
      if (next.service !== target.service) row.push(shortcut ?? leapOf(target.service, resolver));
      target = next;
      continue;
    }
    requireSubset(target, resolver);
    draft.redirectRows.remember(draft.protocol, row);
    const connectTimeout = connectTimeoutOf(draft, resolver);
    return {
      target,
      id: addTarget(draft, target, resolver, connectTimeout),
      resolver,
      connectTimeout,
    };
  }
}

/** The target of a redirect, else the default subset, else the same target. */
function nextTarget(
  target: TargetName,
  resolver: ServiceResolverEntry | null,
  defaultSubset: string,
): TargetName {
  if (resolver === null) return target;
  const moved = redirected(target, resolver.Redirect);
  if (targetId(moved) !== targetId(target)) return moved;
  return target.subset === '' && defaultSubset !== ''
    ? retargeted(target, { subset: defaultSubset })
    : target;
}

function redirected(target: TargetName, redirect: ResolverRedirect | null): TargetName {
  if (redirect === null) return target;
  return retargeted(target, {
    service: redirect.Service,
    subset: redirect.ServiceSubset,
    namespace: redirect.Namespace,
    datacenter: redirect.Datacenter,
    peer: redirect.Peer,
  });
}

function leapOf(from: string, resolver: ServiceResolverEntry | null): Leap {
  const anywhere = { service: from, subset: '', namespace: '', datacenter: '' };
  return { from, to: redirected(anywhere, resolver?.Redirect ?? null) };
}

function requireSubset({ service, subset }: TargetName, resolver: ServiceResolverEntry | null) {
  if (subset === '' || Object.hasOwn(resolver?.Subsets ?? {}, subset)) return;
  throw new ChainError(
    `service ${JSON.stringify(service)} does not have a subset named ${JSON.stringify(subset)}`,
  );
}

function connectTimeoutOf(draft: ChainDraft, resolver: ServiceResolverEntry | null): number {
  const configured = resolver?.ConnectTimeout || CONNECT_TIMEOUT_NS;
  const wanted = draft.request.overrides.connectTimeout;
  if (wanted <= 0 || wanted === configured) return configured;
  draft.customizedBy.add('connectTimeout');
  return wanted;
}
