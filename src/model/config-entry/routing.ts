/**
 * Config entries that route, split and resolve the traffic to a service. Compiled chains contain
 * parts of them.
 */

import {
  bool,
  duration,
  durationText,
  f32,
  type TypeOf,
  u32,
  u64,
} from '../../wire/msgpack/schema.ts';
import { RaftIndex } from '../blocks.ts';
import {
  FEW,
  fileText,
  listOf,
  longText,
  mapOf,
  metadata,
  orNull,
  SOME,
  shortText,
  storedRecord,
} from '../limits/limits.ts';
import { field, optional } from '../record.ts';
import { ENTRY_ITEMS_MAX } from './config-entry.ts';
import { HEADER_FIELDS } from './header-changes.ts';

const HeaderMatch = storedRecord('ServiceRouteHTTPMatchHeader', {
  Name: shortText,
  Present: optional(bool),
  Exact: optional(longText),
  Prefix: optional(longText),
  Suffix: optional(longText),
  Regex: optional(longText),
  Invert: optional(bool),
});
export type HeaderMatch = TypeOf<typeof HeaderMatch>;

const QueryParamMatch = storedRecord('ServiceRouteHTTPMatchQueryParam', {
  Name: shortText,
  Present: optional(bool),
  Exact: optional(longText),
  Regex: optional(longText),
});
export type QueryParamMatch = TypeOf<typeof QueryParamMatch>;

/** The conditions that a request must match. At most one of the three paths is set. */
export const HttpRouteMatch = storedRecord('ServiceRouteHTTPMatch', {
  PathExact: optional(longText),
  PathPrefix: optional(longText),
  PathRegex: optional(longText),
  /** Applies to the path. */
  CaseInsensitive: field(bool, { since: '1.18' }),
  Header: optional(listOf(HeaderMatch, FEW)),
  QueryParam: optional(listOf(QueryParamMatch, FEW)),
  Methods: optional(listOf(shortText, FEW)),
});
export type HttpRouteMatch = TypeOf<typeof HttpRouteMatch>;

export const RouteMatch = storedRecord('ServiceRouteMatch', {
  HTTP: optional(orNull(HttpRouteMatch)),
});
export type RouteMatch = TypeOf<typeof RouteMatch>;

/** An empty `Service` means the service that the router is named after. */
export const RouteDestination = storedRecord('ServiceRouteDestination', {
  Service: optional(shortText),
  ServiceSubset: optional(shortText),
  Namespace: optional(shortText),
  Partition: field(shortText, { since: '1.11' }),
  PrefixRewrite: optional(longText),
  /** Nanoseconds, for the request with all its retries. A negative timeout is none. */
  RequestTimeout: optional(durationText, { jsonBefore: 'Service' }),
  /** Nanoseconds without any data in either direction. */
  IdleTimeout: field(durationText, { since: '1.15', jsonBefore: 'Service' }),
  NumRetries: optional(u32),
  RetryOnConnectFailure: optional(bool),
  RetryOn: field(listOf(shortText, FEW), { since: '1.14' }),
  RetryOnStatusCodes: optional(listOf(u32, SOME)),
  ...HEADER_FIELDS,
});
export type RouteDestination = TypeOf<typeof RouteDestination>;

export const ServiceRoute = storedRecord('ServiceRoute', {
  Match: optional(orNull(RouteMatch)),
  Destination: optional(orNull(RouteDestination)),
});
export type ServiceRoute = TypeOf<typeof ServiceRoute>;

export const ServiceRouterEntry = storedRecord('ServiceRouterConfigEntry', {
  Kind: shortText,
  Name: shortText,
  Routes: listOf(ServiceRoute, ENTRY_ITEMS_MAX),
  Meta: optional(metadata),
  ...RaftIndex.fields,
});
export type ServiceRouterEntry = TypeOf<typeof ServiceRouterEntry>;

/** `Weight`: percent, in steps of 0.01. An empty `Service` is the one named like the splitter. */
export const ServiceSplit = storedRecord('ServiceSplit', {
  Weight: f32,
  Service: optional(shortText),
  ServiceSubset: optional(shortText),
  Namespace: optional(shortText),
  Partition: field(shortText, { since: '1.11' }),
  ...HEADER_FIELDS,
});
export type ServiceSplit = TypeOf<typeof ServiceSplit>;

export const ServiceSplitterEntry = storedRecord('ServiceSplitterConfigEntry', {
  Kind: shortText,
  Name: shortText,
  Splits: listOf(ServiceSplit, SOME),
  Meta: optional(metadata),
  ...RaftIndex.fields,
});
export type ServiceSplitterEntry = TypeOf<typeof ServiceSplitterEntry>;

/** The instances of a service that are in a subset. `Filter` is an expression over their fields. */
export const ResolverSubset = storedRecord('ServiceResolverSubset', {
  Filter: optional(fileText),
  OnlyPassing: optional(bool),
});
export type ResolverSubset = TypeOf<typeof ResolverSubset>;

export const ResolverRedirect = storedRecord('ServiceResolverRedirect', {
  Service: optional(shortText),
  ServiceSubset: optional(shortText),
  Namespace: optional(shortText),
  Datacenter: optional(shortText),
  Peer: field(shortText, { since: '1.14' }),
});
export type ResolverRedirect = TypeOf<typeof ResolverRedirect>;

const FailoverTarget = storedRecord('ServiceResolverFailoverTarget', {
  Service: optional(shortText),
  ServiceSubset: optional(shortText),
  Datacenter: optional(shortText),
  Peer: field(shortText, { since: '1.14' }),
});

/** The free edition tries targets in their order, which is the mode `sequential`. */
export const FailoverPolicy = storedRecord('ServiceResolverFailoverPolicy', {
  Mode: optional(shortText),
});

/** The free edition has only the mode `none`. */
export const LocalityPolicy = storedRecord('ServiceResolverPrioritizeByLocality', {
  Mode: optional(shortText),
});

export const ResolverFailover = storedRecord('ServiceResolverFailover', {
  Service: optional(shortText),
  ServiceSubset: optional(shortText),
  Namespace: optional(shortText),
  Datacenters: optional(listOf(shortText, SOME)),
  /** In place of the fields above. */
  Targets: field(listOf(FailoverTarget, SOME), { since: '1.14' }),
  Policy: field(orNull(FailoverPolicy), { since: '1.16' }),
});
export type ResolverFailover = TypeOf<typeof ResolverFailover>;

/** `TTL`: nanoseconds; 0 for session cookies. */
const CookieConfig = storedRecord('CookieConfig', {
  Session: optional(bool),
  TTL: optional(duration),
  Path: optional(longText),
});
export type CookieConfig = TypeOf<typeof CookieConfig>;

/** What requests are hashed by: source IP or `Field` (`header`, `cookie`, `query_parameter`). */
export const HashPolicy = storedRecord('HashPolicy', {
  Field: optional(shortText),
  FieldValue: optional(shortText),
  CookieConfig: optional(orNull(CookieConfig)),
  SourceIP: optional(bool),
  Terminal: optional(bool),
});
export type HashPolicy = TypeOf<typeof HashPolicy>;

const RingHashConfig = storedRecord('RingHashConfig', {
  MinimumRingSize: optional(u64),
  MaximumRingSize: optional(u64),
});

const LeastRequestConfig = storedRecord('LeastRequestConfig', { ChoiceCount: optional(u32) });

/** `Policy`: `''`, `random`, `round_robin`, `least_request`, `ring_hash` or `maglev`. */
export const LoadBalancer = storedRecord('LoadBalancer', {
  Policy: optional(shortText),
  RingHashConfig: optional(orNull(RingHashConfig)),
  LeastRequestConfig: optional(orNull(LeastRequestConfig)),
  HashPolicies: optional(listOf(HashPolicy, FEW)),
});
export type LoadBalancer = TypeOf<typeof LoadBalancer>;

export const ServiceResolverEntry = storedRecord('ServiceResolverConfigEntry', {
  Kind: shortText,
  Name: shortText,
  DefaultSubset: optional(shortText),
  Subsets: optional(mapOf(ResolverSubset, SOME)),
  Redirect: optional(orNull(ResolverRedirect)),
  /** By subset; `*` applies to all subsets that are not named. */
  Failover: optional(mapOf(ResolverFailover, SOME)),
  PrioritizeByLocality: field(orNull(LocalityPolicy), { since: '1.16' }),
  /** Nanoseconds. */
  ConnectTimeout: optional(durationText, { jsonBefore: 'Kind' }),
  /** Nanoseconds. Applies where no router or splitter comes before the resolver. */
  RequestTimeout: field(durationText, { since: '1.15', jsonBefore: 'Kind' }),
  LoadBalancer: optional(orNull(LoadBalancer)),
  Meta: optional(metadata),
  ...RaftIndex.fields,
});
export type ServiceResolverEntry = TypeOf<typeof ServiceResolverEntry>;
