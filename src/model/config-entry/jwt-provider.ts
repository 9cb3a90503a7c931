/** `jwt-provider`: who issues the JWTs that intentions ask for, and where requests carry them. */

import { bool, duration, i64, type TypeOf } from '../../wire/msgpack/schema.ts';
import { RaftIndex } from '../blocks.ts';
import { openRecord } from '../later-fields.ts';
import {
  FEW,
  fileBytes,
  fileText,
  listOf,
  longText,
  metadata,
  orNull,
  SOME,
  shortText,
} from '../limits/limits.ts';
import { field, optional } from '../record.ts';

export const JWT_PROVIDER = 'jwt-provider';
const CLOCK_SKEW_SECONDS = 30;

const TrustedCa = openRecord('JWKSTLSCertTrustedCA', {
  Filename: optional(longText),
  EnvironmentVariable: optional(shortText),
  InlineString: optional(fileText),
  InlineBytes: optional(fileBytes),
});

const Trust = openRecord('JWKSTLSCertificate', {
  CaCertificateProviderInstance: optional(
    orNull(
      openRecord('JWKSTLSCertProviderInstance', {
        InstanceName: optional(shortText),
        CertificateName: optional(shortText),
      }),
    ),
  ),
  TrustedCA: optional(orNull(TrustedCa)),
});

const KeysCluster = openRecord('JWKSCluster', {
  DiscoveryType: optional(shortText),
  TLSCertificates: optional(orNull(Trust)),
  ConnectTimeout: optional(duration),
});

const BackOff = openRecord('RetryPolicyBackOff', {
  BaseInterval: optional(duration),
  MaxInterval: optional(duration),
});

const Retries = openRecord('JWKSRetryPolicy', {
  NumRetries: optional(i64),
  RetryPolicyBackOff: optional(orNull(BackOff)),
});

const RemoteKeys = openRecord('RemoteJWKS', {
  URI: optional(longText),
  RequestTimeoutMs: optional(i64),
  CacheDuration: optional(duration),
  FetchAsynchronously: optional(bool),
  /** For proxies of Consul. Those of mobius always send the server name. */
  UseSNI: field(bool, { since: '1.21' }),
  RetryPolicy: optional(orNull(Retries)),
  JWKSCluster: optional(orNull(KeysCluster)),
});
export type RemoteKeys = TypeOf<typeof RemoteKeys>;

const KeySet = openRecord('JSONWebKeySet', {
  /** `JWKS` is the key set in base64; `Filename` is a path on the host of each proxy. */
  Local: optional(
    orNull(openRecord('LocalJWKS', { JWKS: optional(fileText), Filename: optional(longText) })),
  ),
  Remote: optional(orNull(RemoteKeys)),
});

const InHeader = openRecord('JWTLocationHeader', {
  Name: optional(shortText),
  ValuePrefix: optional(shortText),
  Forward: optional(bool),
});

const Location = openRecord('JWTLocation', {
  Header: optional(orNull(InHeader)),
  QueryParam: optional(orNull(openRecord('JWTLocationQueryParam', { Name: optional(shortText) }))),
  Cookie: optional(orNull(openRecord('JWTLocationCookie', { Name: optional(shortText) }))),
});

const Forwarding = openRecord('JWTForwardingConfig', {
  HeaderName: optional(shortText),
  PadForwardPayloadHeader: bool,
});

export const JwtProviderEntry = openRecord('JWTProviderConfigEntry', {
  Kind: shortText,
  Name: shortText,
  JSONWebKeySet: optional(orNull(KeySet)),
  Issuer: optional(longText),
  Audiences: optional(listOf(longText, SOME)),
  /** Without any: `Authorization: Bearer`, or the query parameter `access_token`. */
  Locations: optional(listOf(Location, FEW)),
  Forwarding: optional(orNull(Forwarding)),
  ClockSkewSeconds: optional(i64),
  CacheConfig: optional(orNull(openRecord('JWTCacheConfig', { Size: optional(i64) }))),
  Meta: optional(metadata),
  ...RaftIndex.fields,
});
export type JwtProviderEntry = TypeOf<typeof JwtProviderEntry>;

export function normalizedProvider(entry: JwtProviderEntry): JwtProviderEntry {
  return { ...entry, ClockSkewSeconds: entry.ClockSkewSeconds || CLOCK_SKEW_SECONDS };
}
