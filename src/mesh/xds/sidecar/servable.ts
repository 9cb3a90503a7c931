/** The upstreams of a sidecar or an ingress gateway from which Envoy accepts all resources. */

import type { ServiceRoute } from '../../../model/config-entry/routing.ts';
import type {
  CompiledDiscoveryChain,
  DiscoveryGraphNode,
} from '../../../model/discovery-chain/discovery-chain.ts';
import {
  balancerViolation,
  headersViolation,
  routeViolation,
} from '../../../model/envoy/requests.ts';
import {
  about,
  aboutEach,
  lineViolation,
  serverNameViolation,
  type Violation,
} from '../../../model/envoy/values.ts';
import { CLUSTER_TYPE, LISTENER_TYPE } from '../envoy.ts';
import { queryName } from '../names.ts';
import { failureOf, type Sorted, servicePart, sortedOut } from '../omissions.ts';
import { readUserResource } from '../user-resource.ts';
import { balancing, hashPolicies } from './balancing.ts';
import { readUpstreamOptions } from './options.ts';
import type { CallerState, UpstreamState } from './state.ts';

/** A chain is shared by all proxies that call its service, and outlasts many changes. */
const VIOLATIONS = new WeakMap<CompiledDiscoveryChain, Violation>();

export function servableUpstreams({ upstreams, trustDomain }: CallerState): Sorted<UpstreamState> {
  return sortedOut(
    upstreams,
    ({ id }) => servicePart(id),
    (upstream) =>
      about('its name', lineViolation(upstream.id)) ??
      (upstream.kind === 'service'
        ? chainViolation(upstream.chain)
        : sniViolation(queryName(upstream.query, upstream.datacenter, trustDomain))) ??
      userViolation(upstream),
  );
}

function chainViolation(chain: CompiledDiscoveryChain): Violation {
  const known = VIOLATIONS.get(chain);
  if (known !== undefined) return known;
  const violations = [
    ...Object.values(chain.Targets ?? {}).map(({ SNI }) => sniViolation(SNI)),
    ...Object.values(chain.Nodes ?? {}).map(nodeViolation),
  ];
  const violation = violations.find((one) => one !== null) ?? null;
  VIOLATIONS.set(chain, violation);
  return violation;
}

function sniViolation(name: string): Violation {
  return about('the server name (SNI)', serverNameViolation(name));
}

/** The chains of one service in several datacenters have the same routes. */
const ROUTE_VIOLATIONS = new WeakMap<ServiceRoute, Violation>();

function checkRouteOnce(route: ServiceRoute): Violation {
  const known = ROUTE_VIOLATIONS.get(route);
  if (known !== undefined) return known;
  const violation = routeViolation(route);
  ROUTE_VIOLATIONS.set(route, violation);
  return violation;
}

function nodeViolation({ Routes, Splits, LoadBalancer }: DiscoveryGraphNode): Violation {
  return (
    aboutEach('Routes', Routes, ({ Definition }) => Definition && checkRouteOnce(Definition)) ??
    aboutEach('Splits', Splits, ({ Definition, Weight }) =>
      Weight < 0 ? '.Weight must not be negative' : Definition && headersViolation(Definition),
    ) ??
    about('LoadBalancer', balancerViolation(LoadBalancer)) ??
    failureOf(() => [balancing(LoadBalancer), hashPolicies(LoadBalancer)])
  );
}

function userViolation({ config }: UpstreamState): Violation {
  if (Object.keys(config).length === 0) return null;
  const { clusterJson, listenerJson } = readUpstreamOptions(config);
  return failureOf(() => [
    clusterJson && readUserResource(CLUSTER_TYPE, clusterJson),
    listenerJson && readUserResource(LISTENER_TYPE, listenerJson),
  ]);
}
