/** Splitters: nodes that distribute requests by weight to resolvers and further splitters. */

import { isHashBased } from '../config-entry/balancer-rules.ts';
import type { ServiceSplit, ServiceSplitterEntry } from '../config-entry/routing.ts';
import { DiscoveryGraphNode, type DiscoverySplit } from './discovery-chain.ts';
import { addNode, type ChainDraft, nodeKey, serviceNodeName } from './draft.ts';
import { unlessOverridden } from './protocol.ts';
import { resolverNode } from './resolver.ts';
import { targetHere } from './target.ts';

/** A splitter whose splits have not all been followed yet. */
interface OpenSplitter {
  readonly service: string;
  left: ServiceSplit[];
  readonly splits: DiscoverySplit[];
  loadBalancer: DiscoveryGraphNode['LoadBalancer'];
}

/** Key of the node for a service: its splitter, or the resolver when it has none. */
export function splitterOrResolver(draft: ChainDraft, service: string, namespace = ''): string {
  const entry = splitterOf(draft, service);
  if (entry === null) {
    return nodeKey(resolverNode(draft, targetHere(draft, service, { namespace })));
  }
  addSplitters(draft, service, entry);
  return splitterKey(draft, service);
}

function splitterOf(draft: ChainDraft, service: string): ServiceSplitterEntry | null {
  return unlessOverridden(draft, draft.entries.splitter(service));
}

function splitterKey(draft: ChainDraft, service: string): string {
  return nodeKey({ Type: 'splitter', Name: serviceNodeName(draft, service) });
}

/**
 * Adds a splitter and all below it, depth first. Splitters may be nested to any depth, so this uses
 * a stack instead of recursion.
 */
function addSplitters(draft: ChainDraft, service: string, entry: ServiceSplitterEntry): void {
  const stack: OpenSplitter[] = [];
  const open = (name: string, { Splits }: ServiceSplitterEntry): void => {
    if (draft.nodes.has(splitterKey(draft, name))) return;
    const splitter: OpenSplitter = {
      service: name,
      left: [],
      splits: [],
      loadBalancer: null,
    };
    // Added to the chain at once, so that a splitter that leads back to itself is not opened again.
    close(draft, splitter);
    if (draft.isOnlyChecked && draft.validParts.covers(draft, ['splitter', name])) return;
    splitter.left = [...(Splits ?? [])].reverse();
    stack.push(splitter);
  };
  open(service, entry);
  for (let top = stack.at(-1); top !== undefined; top = stack.at(-1)) {
    const split = top.left.pop();
    if (split === undefined) {
      close(draft, top);
      stack.pop();
      continue;
    }
    const next = split.Service || top.service;
    const nested =
      next === top.service || split.ServiceSubset !== '' ? null : splitterOf(draft, next);
    if (nested === null) {
      addResolver(draft, top, split);
    } else {
      top.splits.push({
        Definition: split,
        Weight: split.Weight,
        NextNode: splitterKey(draft, next),
      });
      open(next, nested);
    }
  }
  draft.readsRequests = true;
}

function close(draft: ChainDraft, { service, splits, loadBalancer }: OpenSplitter): void {
  const Name = serviceNodeName(draft, service);
  const node = { Type: 'splitter', Name, Splits: splits, LoadBalancer: loadBalancer };
  addNode(draft, DiscoveryGraphNode.of(node));
}

/**
 * Proxies hash requests before they split them. So a splitter has only one hash policy: that of the
 * first resolver that has one.
 */
function addResolver(draft: ChainDraft, splitter: OpenSplitter, split: ServiceSplit): void {
  const service = split.Service || splitter.service;
  const node = resolverNode(draft, targetHere(draft, service, { subset: split.ServiceSubset }));
  splitter.splits.push({ Definition: split, Weight: split.Weight, NextNode: nodeKey(node) });
  if (splitter.loadBalancer === null && isHashBased(node.LoadBalancer)) {
    splitter.loadBalancer = node.LoadBalancer;
  }
}
