/** A chain that is being compiled: the request, and the result so far. */

import type { DiscoveryGraphNode, DiscoveryTarget } from './discovery-chain.ts';
import type { ChainEntries } from './entries.ts';
import { RedirectRows } from './redirect-rows.ts';
import { ValidParts } from './valid-parts.ts';

/** Settings of the caller that override the config entries. Empty values change nothing. */
export interface Overrides {
  readonly meshGatewayMode: string;
  readonly protocol: string;
  /** Nanoseconds. */
  readonly connectTimeout: number;
}

export const NO_OVERRIDES: Overrides = { meshGatewayMode: '', protocol: '', connectTimeout: 0 };

export const NAMESPACE = 'default';
/** The only partition outside of Consul Enterprise. */
export const PARTITION = 'default';

export interface ChainRequest {
  readonly service: string;
  /** The datacenter of names that do not include one. */
  readonly datacenter: string;
  /** Datacenter of the proxy that uses the chain. Mesh gateways lead from there to all others. */
  readonly usedIn: string;
  readonly trustDomain: string;
  /** Part of all names for callers since Consul 1.11, which parse them; else absent or empty. */
  readonly partition?: string;
  readonly overrides: Overrides;
  /** As in Consul, a redirect to a peer gets the default subset of the local service of that name. */
  readonly appliesSubsetToPeers?: boolean;
}

export interface ChainDraft {
  readonly request: ChainRequest;
  readonly entries: ChainEntries;
  /** By key: `<type>:<name>`. */
  readonly nodes: Map<string, DiscoveryGraphNode>;
  readonly targets: Map<string, DiscoveryTarget>;
  /** The protocol of all services in the chain; empty until the first service was added. */
  protocol: string;
  /** Whether requests are routed or split, so that proxies must be able to parse them. */
  readsRequests: boolean;
  /** How many failover targets the resolvers have asked for so far. */
  failoverTargets: number;
  /** The failover rules whose targets have been resolved, each as its subset and its service. */
  readonly checkedRules: Set<string>;
  /** Overrides that had an effect. */
  readonly customizedBy: Set<keyof Overrides>;
  readonly redirectRows: RedirectRows;
  /** Whether the chain is only checked, and so may leave out its `validParts`. */
  readonly isOnlyChecked: boolean;
  readonly validParts: ValidParts;
}

export function newDraft(request: ChainRequest, entries: ChainEntries): ChainDraft {
  return {
    request,
    entries,
    nodes: new Map(),
    targets: new Map(),
    protocol: '',
    readsRequests: false,
    failoverTargets: 0,
    checkedRules: new Set(),
    customizedBy: new Set(),
    redirectRows: new RedirectRows(),
    isOnlyChecked: false,
    validParts: new ValidParts(),
  };
}

/** The name of a router or splitter. */
export function serviceNodeName({ request }: ChainDraft, service: string): string {
  const name = `${service}.${NAMESPACE}`;
  return request.partition ? `${name}.${request.partition}` : name;
}

export function nodeKey({ Type, Name }: Pick<DiscoveryGraphNode, 'Type' | 'Name'>): string {
  return `${Type}:${Name}`;
}

/** Adds a node and returns its key. */
export function addNode(draft: ChainDraft, node: DiscoveryGraphNode): string {
  const key = nodeKey(node);
  draft.nodes.set(key, node);
  return key;
}
