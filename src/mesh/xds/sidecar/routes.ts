/**
 * The routes of upstreams with a configured discovery chain: they follow from its `service-router`,
 * the shares of its `service-splitter`, and the resolvers at the end.
 */

import { Memo } from '../../../base/memoize.ts';
import { NS_PER_MS } from '../../../base/time.ts';
import {
  changesHeaders,
  type WithHeaderChanges,
} from '../../../model/config-entry/header-changes.ts';
import type {
  HttpRouteMatch,
  QueryParamMatch,
  RouteDestination,
} from '../../../model/config-entry/routing.ts';
import type {
  CompiledDiscoveryChain,
  DiscoveryGraphNode,
  DiscoverySplit,
} from '../../../model/discovery-chain/discovery-chain.ts';
import {
  type Duration,
  type HeaderOptions,
  milliseconds,
  type Route,
  type RouteAction,
  type RouteConfiguration,
  type RouteMatch,
} from '../envoy.ts';
import { headerOptions } from '../header-changes.ts';
import { headerMatcher, methodMatcher, regex } from '../matchers.ts';
import { hashPolicies } from './balancing.ts';
import { isHttp } from './options.ts';
import type { SidecarState } from './state.ts';
import { clusterOf, isDefaultChain } from './targets.ts';

const EVERYTHING: RouteMatch = { prefix: '/' };

/** All proxies that call a service share the routes of its chain, and so their encoding. */
const CONFIGURATIONS = new Memo<CompiledDiscoveryChain, RouteConfiguration>();

export function sidecarRoutes({ upstreams }: SidecarState): readonly RouteConfiguration[] {
  return upstreams.flatMap((upstream) => {
    if (upstream.kind !== 'service') return [];
    const { id, chain } = upstream;
    if (!isHttp(chain.Protocol) || isDefaultChain(chain)) return [];
    return [CONFIGURATIONS.from(chain, id, () => describeRoutes(id, chain))];
  });
}

/** The routes are made only when they are encoded, which takes a step for each upstream. */
function describeRoutes(name: string, chain: CompiledDiscoveryChain): RouteConfiguration {
  let routes: readonly Route[] | undefined;
  const virtualHost = {
    name,
    domains: ['*'],
    get routes() {
      routes ??= routesOf(chain);
      return routes;
    },
  };
  return { name, virtualHosts: [virtualHost], validateClusters: { value: true } };
}

export function routesOf(chain: CompiledDiscoveryChain): readonly Route[] {
  const start = nodeOf(chain, chain.StartNode);
  if (start.Type !== 'router') {
    const route = {
      ...actionOf(chain, start),
      ...requestTimeout(start.Resolver?.RequestTimeout ?? 0),
    };
    return [{ match: EVERYTHING, route }];
  }
  return (start.Routes ?? []).map(({ Definition, NextNode }) => ({
    match: matchOf(Definition?.Match?.HTTP ?? null),
    route: {
      ...actionOf(chain, nodeOf(chain, NextNode)),
      ...(Definition?.Destination && treatmentOf(Definition.Destination)),
    },
    ...headersOf(Definition?.Destination),
  }));
}

export function headersOf(place: WithHeaderChanges | null | undefined): HeaderOptions {
  return place && changesHeaders(place) ? headerOptions(place) : {};
}

/** 0 leaves Envoy's default of 15 s. */
export function requestTimeout(nanoseconds: number): Pick<RouteAction, 'timeout'> {
  return nanoseconds === 0 ? {} : { timeout: timeoutOf(nanoseconds) };
}

/** A negative timeout is none, which Envoy writes as 0. */
function timeoutOf(nanoseconds: number): Duration {
  return milliseconds(Math.max(nanoseconds, 0) / NS_PER_MS);
}

function nodeOf(chain: CompiledDiscoveryChain, name: string): DiscoveryGraphNode {
  const node = chain.Nodes?.[name];
  if (node !== undefined) return node;
  throw new Error(
    `the discovery chain of ${chain.ServiceName} has no node ${JSON.stringify(name)}`,
  );
}

function actionOf(chain: CompiledDiscoveryChain, node: DiscoveryGraphNode): RouteAction {
  const policies = hashPolicies(node.LoadBalancer);
  const hashPolicy = policies.length > 0 && { hashPolicy: policies };
  if (node.Resolver !== null) {
    return { cluster: clusterOf(chain, node.Resolver.Target), ...hashPolicy };
  }
  return { weightedClusters: { clusters: sharesOf(chain, node.Splits ?? []) }, ...hashPolicy };
}

/** Shares are percentages in steps of 0.01; the weights of clusters are whole numbers. */
const WEIGHT_PER_PERCENT = 100;

function sharesOf(
  chain: CompiledDiscoveryChain,
  splits: readonly DiscoverySplit[],
): NonNullable<RouteAction['weightedClusters']>['clusters'] {
  return splits.map(({ Definition, Weight, NextNode }) => ({
    name: clusterOf(chain, nodeOf(chain, NextNode).Resolver?.Target ?? ''),
    weight: { value: Math.round(Weight * WEIGHT_PER_PERCENT) },
    ...headersOf(Definition),
  }));
}

export function treatmentOf(destination: RouteDestination): Partial<RouteAction> {
  const { PrefixRewrite, RequestTimeout, IdleTimeout } = destination;
  const retryPolicy = retriesOf(destination);
  return {
    ...(PrefixRewrite !== '' && { prefixRewrite: PrefixRewrite }),
    ...requestTimeout(RequestTimeout),
    ...(IdleTimeout !== 0 && { idleTimeout: timeoutOf(IdleTimeout) }),
    ...(retryPolicy !== undefined && { retryPolicy }),
  };
}

function retriesOf(destination: RouteDestination): RouteAction['retryPolicy'] {
  const { NumRetries, RetryOnConnectFailure } = destination;
  const codes = destination.RetryOnStatusCodes ?? [];
  const reasons = new Set([
    ...(destination.RetryOn ?? []),
    ...(RetryOnConnectFailure ? ['connect-failure'] : []),
    ...(codes.length > 0 ? ['retriable-status-codes'] : []),
  ]);
  if (NumRetries === 0 && reasons.size === 0) return undefined;
  return {
    retryOn: [...reasons].join(','),
    ...(NumRetries > 0 && { numRetries: { value: NumRetries } }),
    ...(codes.length > 0 && { retriableStatusCodes: codes }),
  };
}

export function matchOf(http: HttpRouteMatch | null): RouteMatch {
  if (http === null) return EVERYTHING;
  const methods = http.Methods ?? [];
  const headers = [
    ...(http.Header ?? []).map(headerMatcher),
    ...(methods.length > 0 ? [methodMatcher(methods)] : []),
  ];
  const queryParameters = (http.QueryParam ?? []).map(parameterMatcher);
  return {
    ...pathOf(http),
    ...(headers.length > 0 && { headers }),
    ...(queryParameters.length > 0 && { queryParameters }),
  };
}

function pathOf({ PathExact, PathPrefix, PathRegex, CaseInsensitive }: HttpRouteMatch): RouteMatch {
  const anyCase = CaseInsensitive && { caseSensitive: { value: false } };
  if (PathExact !== '') return { path: PathExact, ...anyCase };
  if (PathPrefix !== '') return { prefix: PathPrefix, ...anyCase };
  if (PathRegex === '') return EVERYTHING;
  // Envoy ignores `caseSensitive` for an expression.
  return { safeRegex: regex(CaseInsensitive ? `(?i)${PathRegex}` : PathRegex) };
}

function parameterMatcher({ Name, Exact, Regex }: QueryParamMatch): object {
  if (Exact !== '') return { name: Name, stringMatch: { exact: Exact } };
  if (Regex !== '') return { name: Name, stringMatch: { safeRegex: regex(Regex) } };
  return { name: Name, presentMatch: true };
}
