/** `service-defaults` and `proxy-defaults`. */

import { i64, pointer, str, struct, type TypeOf, u32 } from '../../wire/msgpack/schema.ts';
import { RaftIndex } from '../blocks.ts';
import {
  EnvoyExtension,
  ExposeConfig,
  MeshGatewayConfig,
  TransparentProxyConfig,
} from '../catalog/service-parts.ts';
import {
  FEW,
  freeMap,
  listOf,
  metadata,
  orNull,
  SOME,
  shortText,
  storedRecord,
} from '../limits/limits.ts';
import { field, optional } from '../record.ts';
import { AccessLogs } from './access-logs.ts';
import { FailoverPolicy, LocalityPolicy } from './routing.ts';
import { UpstreamConfiguration } from './upstream-settings.ts';

/** Addresses outside the mesh, which transparent proxies reach through a terminating gateway. */
export const OutsideDestination = storedRecord('DestinationConfig', {
  Addresses: optional(listOf(shortText, SOME)),
  Port: optional(i64),
});

/** How connections get to the proxy. */
export const MODE_FIELDS = {
  /** `direct` or `transparent`. */
  Mode: field(shortText, { since: '1.10' }),
  /** Terraform's provider crashes if the JSON lacks it. */
  TransparentProxy: field(orNull(TransparentProxyConfig), {
    since: '1.10',
    usual: TransparentProxyConfig.zero(),
  }),
  /** `strict`, or `permissive`: a transparent proxy also accepts connections without TLS. */
  MutualTLSMode: field(shortText, { since: '1.16' }),
};

export const ServiceDefaultsEntry = storedRecord('ServiceConfigEntry', {
  Kind: shortText,
  Name: shortText,
  Protocol: shortText,
  ...MODE_FIELDS,
  MeshGateway: MeshGatewayConfig,
  Expose: ExposeConfig,
  ExternalSNI: optional(shortText),
  UpstreamConfig: field(orNull(UpstreamConfiguration), { since: '1.10' }),
  Destination: field(orNull(OutsideDestination), { since: '1.13' }),
  MaxInboundConnections: field(i64, { since: '1.13' }),
  LocalConnectTimeoutMs: field(i64, { since: '1.14' }),
  LocalRequestTimeoutMs: field(i64, { since: '1.14' }),
  BalanceInboundConnections: field(shortText, { since: '1.14' }),
  EnvoyExtensions: field(listOf(EnvoyExtension, FEW), { since: '1.15' }),
  Meta: optional(metadata),
  ...RaftIndex.fields,
  MaxRequestHeadersKB: field(pointer(u32), { since: '1.22' }),
});
export type ServiceDefaultsEntry = TypeOf<typeof ServiceDefaultsEntry>;

export const ProxyDefaultsEntry = storedRecord('ProxyConfigEntry', {
  Kind: shortText,
  Name: shortText,
  /** The copy of `Config.protocol` that servers of Consul store. */
  Protocol: field(shortText, { since: '1.16', internal: true }),
  Config: freeMap,
  ...MODE_FIELDS,
  MeshGateway: MeshGatewayConfig,
  Expose: ExposeConfig,
  AccessLogs: field(orNull(AccessLogs), { since: '1.15', usual: AccessLogs.zero() }),
  EnvoyExtensions: field(listOf(EnvoyExtension, FEW), { since: '1.15' }),
  FailoverPolicy: field(orNull(FailoverPolicy), { since: '1.16' }),
  PrioritizeByLocality: field(orNull(LocalityPolicy), { since: '1.16' }),
  Meta: optional(metadata),
  ...RaftIndex.fields,
});
export type ProxyDefaultsEntry = TypeOf<typeof ProxyDefaultsEntry>;

/** The fields of both kinds, for code that reads entries of either. */
export const DefaultsEntry = struct({
  ...ServiceDefaultsEntry.fields,
  ...ProxyDefaultsEntry.fields,
  Protocol: str,
});
export type DefaultsEntry = TypeOf<typeof DefaultsEntry>;

/** The extensions of a service's proxies, in the order in which they are applied. */
export function extensionsOf(
  own: DefaultsEntry | null,
  all: DefaultsEntry | null,
): DefaultsEntry['EnvoyExtensions'] {
  const both = [...(all?.EnvoyExtensions ?? []), ...(own?.EnvoyExtensions ?? [])];
  return both.length === 0 ? null : both;
}
