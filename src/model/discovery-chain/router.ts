/** The router at the top of a chain. Routers of other services are ignored. */

import {
  HttpRouteMatch,
  RouteDestination,
  RouteMatch,
  type ServiceRoute,
  type ServiceRouterEntry,
} from '../config-entry/routing.ts';
import { DiscoveryGraphNode } from './discovery-chain.ts';
import {
  addNode,
  type ChainDraft,
  NAMESPACE,
  nodeKey,
  PARTITION,
  serviceNodeName,
} from './draft.ts';
import { requireSameProtocol, unlessOverridden } from './protocol.ts';
import { resolverNode } from './resolver.ts';
import { splitterOrResolver } from './splitter.ts';
import { targetHere } from './target.ts';

/** Adds all nodes of the chain and returns the key of the first. */
export function firstNode(draft: ChainDraft): string {
  const { service } = draft.request;
  const router = unlessOverridden(draft, draft.entries.router(service));
  return router === null ? splitterOrResolver(draft, service) : addRouter(draft, router);
}

function addRouter(draft: ChainDraft, { Name, Routes }: ServiceRouterEntry): string {
  draft.readsRequests = true;
  requireSameProtocol(draft, Name);
  // A router may have thousands of routes to a few destinations, and each is resolved only once.
  const nodes = new Map<string, string>();
  const routes = (Routes ?? []).map((Definition) => {
    const to = Definition.Destination;
    const key = to === null ? '' : JSON.stringify([to.Service, to.ServiceSubset, to.Namespace]);
    const NextNode = nodes.get(key) ?? destinationOf(draft, Definition);
    nodes.set(key, NextNode);
    return { Definition, NextNode };
  });
  // Requests that match no route go where all would go without a router.
  routes.push({ Definition: everythingTo(Name), NextNode: splitterOrResolver(draft, Name) });
  const node = { Type: 'router', Name: serviceNodeName(draft, Name), Routes: routes };
  return addNode(draft, DiscoveryGraphNode.of(node));
}

/** A subset belongs to one service, so its requests are not split further. */
function destinationOf(draft: ChainDraft, { Destination }: ServiceRoute): string {
  const service = Destination?.Service || draft.request.service;
  const subset = Destination?.ServiceSubset ?? '';
  const namespace = Destination?.Namespace ?? '';
  if (subset === '') return splitterOrResolver(draft, service, namespace);
  return nodeKey(resolverNode(draft, targetHere(draft, service, { subset, namespace })));
}

function everythingTo(Service: string): ServiceRoute {
  return {
    Match: RouteMatch.of({ HTTP: HttpRouteMatch.of({ PathPrefix: '/' }) }),
    Destination: RouteDestination.of({ Service, Namespace: NAMESPACE, Partition: PARTITION }),
  };
}
