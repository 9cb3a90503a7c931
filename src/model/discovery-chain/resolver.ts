/** Resolvers: the nodes at which a chain ends, each with a target and its failover targets. */

import type { ServiceResolverEntry } from '../config-entry/routing.ts';
import { DiscoveryGraphNode } from './discovery-chain.ts';
import { addNode, type ChainDraft, nodeKey } from './draft.ts';
import { checkFailover, failoverOf } from './failover.ts';
import { resolve } from './resolution.ts';
import type { TargetName } from './target-name.ts';

/** The node of a target. Nodes are shared by all routes and splits that lead to them. */
export function resolverNode(draft: ChainDraft, wanted: TargetName): DiscoveryGraphNode {
  if (draft.isOnlyChecked) return checkedNode(draft, wanted);
  const resolution = resolve(draft, wanted);
  const { id, resolver, connectTimeout } = resolution;
  const known = draft.nodes.get(nodeKey({ Type: 'resolver', Name: id }));
  if (known !== undefined) return known;
  const node = DiscoveryGraphNode.of({
    Type: 'resolver',
    Name: id,
    Resolver: {
      Default: resolver === null || changesNothing(resolver),
      ConnectTimeout: connectTimeout,
      RequestTimeout: resolver?.RequestTimeout ?? 0,
      Target: id,
      Failover: failoverOf(draft, resolution),
    },
    LoadBalancer: resolver?.LoadBalancer ?? null,
  });
  addNode(draft, node);
  return node;
}

/** What stands for all resolvers in a chain that is only checked. */
const ANY_RESOLVER = DiscoveryGraphNode.of({ Type: 'resolver' });

function checkedNode(draft: ChainDraft, wanted: TargetName): DiscoveryGraphNode {
  const { service, subset, namespace } = wanted;
  if (!draft.validParts.covers(draft, ['name', service, subset, namespace])) {
    checkFailover(draft, resolve(draft, wanted));
  }
  addNode(draft, ANY_RESOLVER);
  return ANY_RESOLVER;
}

function changesNothing(entry: ServiceResolverEntry): boolean {
  return (
    entry.DefaultSubset === '' &&
    Object.keys(entry.Subsets ?? {}).length === 0 &&
    entry.Redirect === null &&
    Object.keys(entry.Failover ?? {}).length === 0 &&
    entry.ConnectTimeout === 0 &&
    entry.RequestTimeout === 0 &&
    entry.PrioritizeByLocality === null &&
    entry.LoadBalancer === null
  );
}
