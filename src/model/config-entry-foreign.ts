/**
 * Kinds of config entries that only agents of Consul act on: API gateways with their routes and
 * certificates, and providers of JWTs. Such an agent writes them through the primary datacenter, so
 * they are stored and copied. Only the fields to which a primary gives defaults are described here;
 * all others are kept as they came.
 */

import type { Codec } from '../wire/msgpack/codec.ts';
import { decode, encode, i64, slice, str, type TypeOf } from '../wire/msgpack/schema.ts';
import { RaftIndex } from './blocks.ts';
import { keepingLater } from './later-fields.ts';
import { record } from './record.ts';

interface ForeignKind {
  /** The minor version of Consul 1 that added the kind. Older servers crash at such an entry. */
  readonly since: number;
  normalized(body: Uint8Array): Uint8Array;
}

const CLOCK_SKEW_SECONDS = 30;
const HEAD = { Kind: str, Name: str, ...RaftIndex.fields };

const Plain = keepingLater(record('ConfigEntry', HEAD));
const Reference = keepingLater(record('ResourceReference', { Kind: str }));
const References = slice(Reference);

const ListenerTls = keepingLater(
  record('APIGatewayTLSConfiguration', { Certificates: References }),
);
const Listener = keepingLater(record('APIGatewayListener', { Protocol: str, TLS: ListenerTls }));
const Gateway = keepingLater(
  record('APIGatewayConfigEntry', { ...HEAD, Listeners: slice(Listener) }),
);

const Path = keepingLater(record('HTTPPathMatch', { Match: str, Value: str }));
const Match = keepingLater(record('HTTPMatch', { Method: str, Path }));
const Rule = keepingLater(record('HTTPRouteRule', { Matches: slice(Match) }));
const TcpRoute = keepingLater(record('TCPRouteConfigEntry', { ...HEAD, Parents: References }));
const HttpRoute = keepingLater(
  record('HTTPRouteConfigEntry', { ...HEAD, Parents: References, Rules: slice(Rule) }),
);

const JwtProvider = keepingLater(
  record('JWTProviderConfigEntry', { ...HEAD, ClockSkewSeconds: i64 }),
);

function kind<Entry>(
  since: number,
  codec: Codec<Entry>,
  normalized: (entry: Entry) => Entry = (entry) => entry,
): ForeignKind {
  return { since, normalized: (body) => encode(codec, normalized(decode(codec, body))) };
}

function withKind(references: TypeOf<typeof References>, usual: string): TypeOf<typeof References> {
  return references?.map((one) => ({ ...one, Kind: one.Kind || usual })) ?? null;
}

function withParents<Route extends TypeOf<typeof TcpRoute>>(route: Route): Route {
  return { ...route, Parents: withKind(route.Parents, 'api-gateway') };
}

function normalizedListener(listener: TypeOf<typeof Listener>): TypeOf<typeof Listener> {
  const { Protocol, TLS } = listener;
  const Certificates = withKind(TLS.Certificates, 'inline-certificate');
  return { ...listener, Protocol: Protocol.toLowerCase(), TLS: { ...TLS, Certificates } };
}

function normalizedRule(rule: TypeOf<typeof Rule>): TypeOf<typeof Rule> {
  const Matches = rule.Matches?.map((match) => ({
    ...match,
    Method: match.Method.toUpperCase(),
    Path: match.Path.Match === '' ? { Match: 'prefix', Value: '/' } : match.Path,
  }));
  return { ...rule, Matches: Matches ?? null };
}

export const FOREIGN_KINDS: ReadonlyMap<string, ForeignKind> = new Map([
  [
    'api-gateway',
    kind(15, Gateway, (one) => ({
      ...one,
      Listeners: one.Listeners?.map(normalizedListener) ?? null,
    })),
  ],
  ['bound-api-gateway', kind(15, Plain)],
  [
    'http-route',
    kind(15, HttpRoute, (one) => ({
      ...withParents(one),
      Rules: one.Rules?.map(normalizedRule) ?? null,
    })),
  ],
  ['tcp-route', kind(15, TcpRoute, withParents)],
  ['inline-certificate', kind(15, Plain)],
  ['file-system-certificate', kind(19, Plain)],
  [
    'jwt-provider',
    kind(16, JwtProvider, (one) => ({
      ...one,
      ClockSkewSeconds: one.ClockSkewSeconds || CLOCK_SKEW_SECONDS,
    })),
  ],
]);
