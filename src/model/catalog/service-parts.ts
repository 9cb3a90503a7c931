/** Small parts of service instances, used by catalog, config entries and definitions. */

import { bool, i64, type TypeOf } from '../../wire/msgpack/schema.ts';
import { freeMap, listOf, longText, SOME, shortText, storedRecord } from '../limits/limits.ts';
import { field, optional } from '../record.ts';

export const ServiceAddress = storedRecord('ServiceAddress', {
  Address: field(shortText, { protobuf: 1 }),
  Port: field(i64, { protobuf: 2 }),
});
export type ServiceAddress = TypeOf<typeof ServiceAddress>;

/** DNS weights by health. */
export const Weights = storedRecord('Weights', {
  Passing: field(i64, { protobuf: 1 }),
  Warning: field(i64, { protobuf: 2 }),
});
export type Weights = TypeOf<typeof Weights>;

export const DEFAULT_WEIGHTS: Weights = { Passing: 1, Warning: 1 };

/** The empty one leaves the choice to a more general setting. */
export const MESH_GATEWAY_MODES: ReadonlySet<string> = new Set(['', 'none', 'local', 'remote']);

export const MeshGatewayConfig = storedRecord('MeshGatewayConfig', {
  Mode: optional(shortText, { protobuf: 1 }),
});
export type MeshGatewayConfig = TypeOf<typeof MeshGatewayConfig>;

export const ExposePath = storedRecord('ExposePath', {
  ListenerPort: optional(i64, { protobuf: 1 }),
  Path: optional(longText, { protobuf: 2 }),
  LocalPathPort: optional(i64, { protobuf: 3 }),
  Protocol: optional(shortText, { protobuf: 4 }),
  ParsedFromCheck: field(bool, { protobuf: 5, omitEmpty: 'catalog' }),
});
export type ExposePath = TypeOf<typeof ExposePath>;

export const ExposeConfig = storedRecord('ExposeConfig', {
  Checks: optional(bool, { protobuf: 1 }),
  Paths: optional(listOf(ExposePath, SOME), { protobuf: 2 }),
});
export type ExposeConfig = TypeOf<typeof ExposeConfig>;

/** Where a node or an instance runs. */
export const Locality = storedRecord('Locality', {
  Region: field(shortText, { protobuf: 1, omitEmpty: 'catalog' }),
  Zone: field(shortText, { protobuf: 2, omitEmpty: 'catalog' }),
});
export type Locality = TypeOf<typeof Locality>;

/** One of the named ports of an instance that has several. */
export const ServicePort = storedRecord('ServicePort', {
  Name: field(shortText, { protobuf: 2 }),
  Port: field(i64, { protobuf: 1 }),
  Default: field(bool, { protobuf: 3 }),
});
export type ServicePort = TypeOf<typeof ServicePort>;

/** The port for clients that name none. An instance with `Ports` is stored with the port 0. */
export function defaultPort(port: number, ports: readonly ServicePort[] | null): number {
  return port || (ports?.find(({ Default }) => Default)?.Port ?? 0);
}

/** The default of `OutboundListenerPort`. */
export const OUTBOUND_PORT = 15_001;

export const TransparentProxyConfig = storedRecord('TransparentProxyConfig', {
  OutboundListenerPort: optional(i64, { protobuf: 1 }),
  DialedDirectly: optional(bool, { protobuf: 2 }),
});

/** A change to Envoy's configuration that an agent of Consul makes. */
export const EnvoyExtension = storedRecord('EnvoyExtension', {
  Name: field(shortText, { protobuf: 1 }),
  Required: field(bool, { protobuf: 2 }),
  Arguments: field(freeMap, { protobuf: 3, filter: false }),
  ConsulVersion: field(shortText, { protobuf: 4 }),
  EnvoyVersion: field(shortText, { protobuf: 5 }),
});
export type EnvoyExtension = TypeOf<typeof EnvoyExtension>;
