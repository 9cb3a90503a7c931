/**
 * The records of the config entries for API gateways: the gateway with its listeners, its routes
 * and its certificates.
 */

import { bool, duration, i64, pointer, type TypeOf, u32 } from '../../wire/msgpack/schema.ts';
import { time } from '../../wire/msgpack/time.ts';
import { RaftIndex } from '../blocks.ts';
import { UpstreamLimits } from '../config-entry/upstream-settings.ts';
import { openRecord } from '../later-fields.ts';
import {
  FEW,
  fileText,
  listOf,
  longText,
  MANY,
  mapOf,
  metadata,
  orNull,
  SOME,
  shortText,
  storedRecord,
} from '../limits/limits.ts';
import { field, optional, unlessEmpty } from '../record.ts';

export const API_GATEWAY = 'api-gateway';
export const BOUND_GATEWAY = 'bound-api-gateway';
export const HTTP_ROUTE = 'http-route';
export const TCP_ROUTE = 'tcp-route';
export const INLINE_CERTIFICATE = 'inline-certificate';
export const FILE_CERTIFICATE = 'file-system-certificate';

/** Names an entry, and with `SectionName` one listener of a gateway. */
export const Reference = openRecord('ResourceReference', {
  Kind: shortText,
  Name: shortText,
  SectionName: shortText,
});
export type Reference = TypeOf<typeof Reference>;

const Condition = storedRecord('Condition', {
  Type: shortText,
  /** `True` or `False`. */
  Status: shortText,
  Reason: shortText,
  Message: longText,
  Resource: orNull(Reference),
  LastTransitionTime: pointer(time),
});
export type Condition = TypeOf<typeof Condition>;

const HEAD = { Kind: shortText, Name: shortText };
const META = { Meta: optional(metadata) };
/** The last fields of gateway and route entries. Only the leader writes `Status`. */
const TAIL = {
  ...META,
  Status: storedRecord('ConfigEntryStatus', { Conditions: listOf(Condition, FEW) }),
  ...RaftIndex.fields,
};
const Limits = field(orNull(UpstreamLimits), { since: '2.0' });

const ListenerTls = openRecord('APIGatewayTLSConfiguration', {
  Certificates: listOf(Reference, SOME),
  MaxVersion: shortText,
  MinVersion: shortText,
  CipherSuites: listOf(shortText, FEW),
});

const ApiListener = openRecord('APIGatewayListener', {
  Name: shortText,
  /** Only routes for this host name are attached to the listener. It may begin with `*.`. */
  Hostname: shortText,
  Port: i64,
  Protocol: shortText,
  TLS: ListenerTls,
  MaxRequestHeadersKB: field(pointer(u32), { since: '1.22' }),
});
export type ApiListener = TypeOf<typeof ApiListener>;

export const ApiGatewayEntry = openRecord('APIGatewayConfigEntry', {
  ...HEAD,
  Listeners: listOf(ApiListener, FEW),
  /** The connection limits for services that have none in their route. */
  Defaults: Limits,
  ...TAIL,
});
export type ApiGatewayEntry = TypeOf<typeof ApiGatewayEntry>;

const HeaderFilters = listOf(
  openRecord('HTTPHeaderFilter', {
    Add: mapOf(longText, SOME),
    Remove: listOf(shortText, SOME),
    Set: mapOf(longText, SOME),
  }),
  SOME,
);

const RetryFilter = openRecord('RetryFilter', {
  NumRetries: u32,
  RetryOn: listOf(shortText, FEW),
  RetryOnStatusCodes: listOf(u32, SOME),
  RetryOnConnectFailure: bool,
});

const TimeoutFilter = openRecord('TimeoutFilter', {
  RequestTimeout: duration,
  IdleTimeout: duration,
});

const FILTERS = {
  Filters: openRecord('HTTPFilters', {
    Headers: HeaderFilters,
    /** Replaces the part of the path that has matched. */
    URLRewrite: orNull(openRecord('URLRewrite', { Path: longText })),
    RetryFilter: field(orNull(RetryFilter), { since: '1.17' }),
    TimeoutFilter: field(orNull(TimeoutFilter), { since: '1.17' }),
  }),
  ResponseFilters: field(
    unlessEmpty(storedRecord('HTTPResponseFilters', { Headers: HeaderFilters })),
    {
      since: '1.17',
    },
  ),
};

const NAMED_TEST = { Match: shortText, Name: shortText, Value: longText };

const HttpMatch = openRecord('HTTPMatch', {
  Headers: listOf(
    openRecord('HTTPHeaderMatch', { ...NAMED_TEST, Invert: field(bool, { since: '2.0' }) }),
    FEW,
  ),
  Method: shortText,
  Path: openRecord('HTTPPathMatch', { Match: shortText, Value: longText }),
  Query: listOf(openRecord('HTTPQueryMatch', NAMED_TEST), FEW),
});
export type HttpMatch = TypeOf<typeof HttpMatch>;

const HttpService = openRecord('HTTPService', { Name: shortText, Weight: i64, ...FILTERS, Limits });
export type HttpService = TypeOf<typeof HttpService>;

const HttpRule = openRecord('HTTPRouteRule', {
  ...FILTERS,
  /**
   * The rule applies to a request that meets one of these; to all requests if the list is empty.
   */
  Matches: listOf(HttpMatch, SOME),
  Services: listOf(HttpService, SOME),
});
export type HttpRule = TypeOf<typeof HttpRule>;

export const HttpRouteEntry = openRecord('HTTPRouteConfigEntry', {
  ...HEAD,
  Parents: listOf(Reference, SOME),
  Rules: listOf(HttpRule, MANY),
  Hostnames: listOf(shortText, SOME),
  ...TAIL,
});
export type HttpRouteEntry = TypeOf<typeof HttpRouteEntry>;

const TcpService = openRecord('TCPService', { Name: shortText, Limits });

export const TcpRouteEntry = openRecord('TCPRouteConfigEntry', {
  ...HEAD,
  Parents: listOf(Reference, SOME),
  Services: listOf(TcpService, SOME),
  ...TAIL,
});
export type TcpRouteEntry = TypeOf<typeof TcpRouteEntry>;

export type RouteEntry = HttpRouteEntry | TcpRouteEntry;

/**
 * The record of both kinds of certificate entry. Its two texts are PEM in an inline certificate,
 * else paths on the gateway's host.
 */
export const CertificateEntry = openRecord('CertificateConfigEntry', {
  ...HEAD,
  Certificate: fileText,
  PrivateKey: fileText,
  ...META,
  ...RaftIndex.fields,
});
export type CertificateEntry = TypeOf<typeof CertificateEntry>;

export function servicesOf(route: RouteEntry): readonly TypeOf<typeof TcpService>[] {
  if ('Services' in route) return route.Services ?? [];
  return (route.Rules ?? []).flatMap(({ Services }) => Services ?? []);
}

/**
 * The key that identifies an entry. It is equal for all spellings that the store takes for the same
 * entry.
 */
export function entryKey({ Kind, Name }: Pick<Reference, 'Kind' | 'Name'>): string {
  return `${Kind}/${Name.toLowerCase()}`;
}

export function certificatesOf({ Listeners }: ApiGatewayEntry): readonly Reference[] {
  return (Listeners ?? []).flatMap(({ TLS }) => TLS.Certificates ?? []);
}
