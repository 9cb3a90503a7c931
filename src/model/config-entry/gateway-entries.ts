/** Config entries that link services to ingress and terminating gateways. */

import { bool, i64, type TypeOf, u32 } from '../../wire/msgpack/schema.ts';
import { RaftIndex } from '../blocks.ts';
import {
  FEW,
  listOf,
  longText,
  MANY,
  metadata,
  orNull,
  SOME,
  shortText,
  storedRecord,
} from '../limits/limits.ts';
import { field, optional } from '../record.ts';
import { HEADER_FIELDS } from './header-changes.ts';
import { PassiveHealthCheck } from './upstream-settings.ts';

/** A certificate that Envoy fetches by itself, from a cluster of its bootstrap (SDS). */
const SecretSource = storedRecord('GatewayTLSSDSConfig', {
  ClusterName: optional(shortText),
  CertResource: optional(shortText),
});
export type SecretSource = TypeOf<typeof SecretSource>;

const GatewayTls = storedRecord('GatewayTLSConfig', {
  /** Listeners present the gateway's certificate of the mesh, unless `SDS` names another one. */
  Enabled: bool,
  SDS: field(orNull(SecretSource), { since: '1.11' }),
  TLSMinVersion: field(shortText, { since: '1.11' }),
  TLSMaxVersion: field(shortText, { since: '1.11' }),
  CipherSuites: field(listOf(shortText, FEW), { since: '1.11' }),
});
export type GatewayTls = TypeOf<typeof GatewayTls>;

const ServiceTls = storedRecord('GatewayServiceTLSConfig', { SDS: optional(orNull(SecretSource)) });

/** A limit of 0 is not set. */
const IngressLimits = storedRecord('IngressServiceConfig', {
  MaxConnections: u32,
  MaxPendingRequests: u32,
  MaxConcurrentRequests: u32,
  PassiveHealthCheck: optional(orNull(PassiveHealthCheck)),
});
export type IngressLimits = TypeOf<typeof IngressLimits>;

const IngressService = storedRecord('IngressService', {
  Name: shortText,
  Hosts: listOf(shortText, SOME),
  TLS: field(orNull(ServiceTls), { since: '1.11' }),
  ...HEADER_FIELDS,
  MaxConnections: field(u32, { since: '1.14' }),
  MaxPendingRequests: field(u32, { since: '1.14' }),
  MaxConcurrentRequests: field(u32, { since: '1.14' }),
  PassiveHealthCheck: field(orNull(PassiveHealthCheck), { since: '1.15' }),
  Meta: optional(metadata),
});
export type IngressService = TypeOf<typeof IngressService>;

const IngressListener = storedRecord('IngressListener', {
  Port: i64,
  Protocol: shortText,
  /** Replaces the gateway's settings one by one. */
  TLS: field(orNull(GatewayTls), { since: '1.11' }),
  /** The name `*` means every service with the listener's protocol. */
  Services: listOf(IngressService, MANY),
});
export type IngressListener = TypeOf<typeof IngressListener>;

export const IngressGatewayEntry = storedRecord('IngressGatewayConfigEntry', {
  Kind: shortText,
  Name: shortText,
  TLS: GatewayTls,
  Listeners: listOf(IngressListener, SOME),
  Defaults: field(orNull(IngressLimits), { since: '1.14' }),
  Meta: optional(metadata),
  ...RaftIndex.fields,
});
export type IngressGatewayEntry = TypeOf<typeof IngressGatewayEntry>;

const LinkedService = storedRecord('LinkedService', {
  Name: shortText,
  CAFile: optional(longText),
  CertFile: optional(longText),
  KeyFile: optional(longText),
  SNI: optional(shortText),
  /** Requests keep their `Host` header, also for an instance that has a host name. */
  DisableAutoHostRewrite: field(bool, { since: '1.19' }),
});
export type LinkedService = TypeOf<typeof LinkedService>;

export const TerminatingGatewayEntry = storedRecord('TerminatingGatewayConfigEntry', {
  Kind: shortText,
  Name: shortText,
  /** The name `*` means every service that is not named itself. */
  Services: listOf(LinkedService, MANY),
  Meta: optional(metadata),
  ...RaftIndex.fields,
});
export type TerminatingGatewayEntry = TypeOf<typeof TerminatingGatewayEntry>;
