/** Merges nested splitters into one, because proxies split a request only once. */

import { bothChanges, changedNames } from '../config-entry/header-changes.ts';
import type { ServiceSplit } from '../config-entry/routing.ts';
import { sharesOf } from '../config-entry/split-weights.ts';
import type { DiscoveryGraphNode, DiscoverySplit } from './discovery-chain.ts';
import { requireFewSplits } from './size.ts';
import type { Nodes } from './walk.ts';

/**
 * `order`: all nodes, each after those that it leads to. Throws a `ChainSizeError` before it merges
 * too much: a few dozen nested splitters can multiply to more splits than fit in memory.
 */
export function flattened(service: string, nodes: Nodes, order: readonly string[]): Nodes {
  const flat = new Map<string, DiscoveryGraphNode>();
  let merged = 0;
  const partsWithin = (split: DiscoverySplit, inner: readonly DiscoverySplit[] | null) => {
    if (inner === null) return [split];
    const own = changesIn(split);
    for (const one of inner) {
      merged += 1 + own + changesIn(one);
      requireFewSplits(service, inner.length, merged);
    }
    return partsOf(split, inner);
  };
  for (const key of order) {
    const node = nodes.get(key);
    if (node === undefined) continue;
    const splits = node.Splits ?? [];
    const inner = splits.map(({ NextNode }) => flat.get(NextNode)?.Splits ?? null);
    if (inner.every((one) => one === null)) {
      flat.set(key, node);
      continue;
    }
    const count = inner.reduce((sum, one) => sum + (one?.length ?? 1), 0);
    requireFewSplits(service, count, merged);
    const Splits = splits.flatMap((split, place) => partsWithin(split, inner[place] ?? null));
    flat.set(key, { ...node, Splits });
  }
  return flat;
}

/** How many headers a split changes. */
function changesIn({ Definition: split }: DiscoverySplit): number {
  if (split === null) return 0;
  return changedNames(split.RequestHeaders).length + changedNames(split.ResponseHeaders).length;
}

function partsOf(
  split: DiscoverySplit,
  inner: readonly DiscoverySplit[],
): readonly DiscoverySplit[] {
  const shares = sharesOf(
    split.Weight,
    inner.map(({ Weight }) => Weight),
  );
  return inner.map(({ Definition, NextNode }, place) => ({
    Definition: Definition && withHeadersOf(split.Definition, Definition),
    Weight: shares[place] ?? 0,
    NextNode,
  }));
}

/** A request passes the outer split first, and its response last. */
function withHeadersOf(outer: ServiceSplit | null, inner: ServiceSplit): ServiceSplit {
  return {
    ...inner,
    RequestHeaders: bothChanges(outer?.RequestHeaders ?? null, inner.RequestHeaders),
    ResponseHeaders: bothChanges(inner.ResponseHeaders, outer?.ResponseHeaders ?? null),
  };
}
