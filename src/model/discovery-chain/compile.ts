/**
 * Discovery chains: how requests to a service are routed, split and sent to instances, compiled
 * from config entries. A chain may start with a router, followed by splitters, and ends with
 * resolvers.
 */

import { extensionsOf } from '../config-entry/defaults.ts';
import { ChainError } from './chain-error.ts';
import { customized } from './customization.ts';
import type { CompiledDiscoveryChain } from './discovery-chain.ts';
import { type ChainDraft, type ChainRequest, NAMESPACE, newDraft, PARTITION } from './draft.ts';
import type { ChainEntries } from './entries.ts';
import { flattened } from './flatten.ts';
import { protocolOf, requireReadableRequests } from './protocol.ts';
import { RedirectRows } from './redirect-rows.ts';
import { firstNode } from './router.ts';
import { requireAllFailovers } from './size.ts';
import { ValidParts } from './valid-parts.ts';
import { reachable } from './walk.ts';

/** Throws a `ChainError` when the entries do not form a valid chain. */
export function compileChain(request: ChainRequest, entries: ChainEntries): CompiledDiscoveryChain {
  const { draft, first, order } = assembled(newDraft(request, entries));
  requireAllFailovers(draft);
  const nodes = flattened(request.service, draft.nodes, order);
  const kept = new Set(reachable(nodes, first));
  const { protocol, hash } = customized(draft);
  const defaults = entries.serviceDefaults(request.service);
  return {
    ServiceName: request.service,
    Namespace: NAMESPACE,
    Partition: PARTITION,
    Default: isDefault(draft, first),
    Datacenter: request.datacenter,
    CustomizationHash: hash,
    Protocol: protocol,
    ServiceMeta: defaults?.Meta ?? null,
    EnvoyExtensions: extensionsOf(defaults, entries.proxyDefaults()),
    StartNode: first,
    Nodes: Object.fromEntries([...nodes].filter(([key]) => kept.has(key))),
    Targets: Object.fromEntries(draft.targets),
    AutoVirtualIPs: null,
    ManualVirtualIPs: null,
  };
}

/** Whether the chain is the same as without any config entry for the service. */
function isDefault(draft: ChainDraft, first: string): boolean {
  const resolver = draft.nodes.get(first)?.Resolver;
  if (!resolver?.Default) return false;
  return draft.targets.get(resolver.Target)?.Service === draft.request.service;
}

/** What gateways and intentions that refer to a service are checked against. */
export interface ChainHead {
  readonly protocol: string;
  /** `router`, `splitter` or `resolver`. */
  readonly startsWith: string;
}

/**
 * Throws as `compileChain` does, but is cheaper: nested splitters are not merged. It refuses no
 * chain for its size, because servers of Consul must judge a write alike.
 */
export function checkChain(request: ChainRequest, entries: ChainEntries): ChainHead {
  return headOf(assembled(newDraft(request, entries)));
}

/**
 * Returns a `checkChain` for many services of the same entries. It answers and throws alike, but
 * checks only once what their chains share.
 */
export function chainChecker(
  common: Omit<ChainRequest, 'service'>,
  entries: ChainEntries,
): (service: string) => ChainHead {
  const validParts = new ValidParts();
  const shared = { isOnlyChecked: true, validParts, redirectRows: new RedirectRows() };
  return (service) => {
    // A gateway may list tens of thousands of such services.
    if (isPlain(entries, service)) {
      return { protocol: protocolOf(entries, service), startsWith: 'resolver' };
    }
    const request = { ...common, service };
    try {
      const head = headOf(assembled({ ...newDraft(request, entries), ...shared }));
      validParts.keep(head.protocol);
      return head;
    } catch (error) {
      validParts.drop();
      if (!(error instanceof ChainError)) throw error;
      // Only the whole chain shows which error Consul names, and whether it overlooks this one.
      return checkChain(request, entries);
    }
  };
}

/** Whether the chain is only a default resolver, which is always valid. */
function isPlain(entries: ChainEntries, service: string): boolean {
  if (service === '') return false;
  return (
    (entries.router(service) ?? entries.splitter(service) ?? entries.resolver(service)) === null
  );
}

function headOf({ draft, first }: Assembled): ChainHead {
  return { protocol: draft.protocol, startsWith: draft.nodes.get(first)?.Type ?? '' };
}

/**
 * The targets of a chain without those of failover. Like `checkChain`, it merges no splitters and
 * refuses no chain for its size.
 */
export function firstTargets(request: ChainRequest, entries: ChainEntries) {
  const { nodes, targets } = assembled(newDraft(request, entries)).draft;
  const spare = new Set(
    [...nodes.values()].flatMap(({ Resolver }) => Resolver?.Failover?.Targets ?? []),
  );
  return [...targets.values()].filter(({ ID }) => !spare.has(ID));
}

interface Assembled {
  readonly draft: ChainDraft;
  readonly first: string;
  readonly order: readonly string[];
}

function assembled(draft: ChainDraft): Assembled {
  if (draft.request.service === '') throw new ChainError('serviceName is required');
  const first = firstNode(draft);
  const order = reachable(draft.nodes, first);
  requireReadableRequests(draft);
  return { draft, first, order };
}
