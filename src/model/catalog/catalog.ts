/** The requests and responses about nodes and service instances. */

import {
  bool,
  i64,
  map,
  pointer,
  slice,
  str,
  struct,
  type TypeOf,
} from '../../wire/msgpack/schema.ts';
import { longMap, sequence, textMap } from '../../wire/msgpack/sequence.ts';
import {
  NodeSpecificRequest,
  QueryMeta,
  QueryOptions,
  QuerySource,
  RaftIndex,
  WriteRequest,
} from '../blocks.ts';
import { mapOf, metadata, SOME, shortText } from '../limits/limits.ts';
import { peerName } from '../peering/peer-name.ts';
import { field, optional, record } from '../record.ts';
import { HealthCheck } from './health-check.ts';
import { Node } from './node.ts';
import { NodeService, ServiceNode } from './service.ts';

export * from './node.ts';
export * from './service.ts';
export * from './service-parts.ts';

/** An instance with its node and the checks of both. */
export const CheckServiceNode = record('CheckServiceNode', {
  Node: field(pointer(Node), { protobuf: 1 }),
  Service: field(pointer(NodeService), { protobuf: 2 }),
  Checks: field(slice(HealthCheck), { protobuf: 3, neverNull: true }),
});
export type CheckServiceNode = TypeOf<typeof CheckServiceNode>;

export const RegisterRequest = record('RegisterRequest', {
  Datacenter: shortText,
  ID: shortText,
  Node: shortText,
  Address: shortText,
  TaggedAddresses: mapOf(shortText, SOME),
  NodeMeta: metadata,
  Service: pointer(NodeService),
  Check: pointer(HealthCheck),
  Checks: slice(HealthCheck),
  Locality: Node.fields.Locality,
  SkipNodeUpdate: bool,
  ...WriteRequest.fields,
  ...RaftIndex.fields,
  PeerName: peerName(),
});
export type RegisterRequest = TypeOf<typeof RegisterRequest>;

/** `ServiceID` takes precedence over `CheckID`; without either, the node is removed. */
export const DeregisterRequest = record('DeregisterRequest', {
  Datacenter: str,
  Node: str,
  ServiceID: str,
  CheckID: str,
  ...WriteRequest.fields,
  PeerName: peerName(),
});
export type DeregisterRequest = TypeOf<typeof DeregisterRequest>;

/** Values of `HealthFilterType`. Checks of the node count as those of its instances. */
export const HEALTH_FILTER = { all: 0, notCritical: 1, onlyPassing: 2 } as const;

export const ServiceSpecificRequest = struct(
  {
    Datacenter: str,
    NodeMetaFilters: map(str),
    ServiceName: str,
    ServiceKind: str,
    ServiceTag: str,
    ServiceTags: slice(str),
    ServiceAddress: str,
    TagFilter: bool,
    Source: QuerySource,
    Connect: bool,
    Ingress: bool,
    /**
     * Agents since Consul 1.19 leave this filter to the server. Ours filter for themselves, because
     * older servers ignore the field.
     */
    HealthFilterType: i64,
    MergeCentralConfig: bool,
    ...QueryOptions.fields,
  },
  { omitEmpty: ['HealthFilterType', 'MergeCentralConfig'] },
);
export type ServiceSpecificRequest = TypeOf<typeof ServiceSpecificRequest>;

export const NodeServiceListRequest = struct(
  { ...NodeSpecificRequest.fields, MergeCentralConfig: bool },
  { omitEmpty: ['MergeCentralConfig'] },
);
export type NodeServiceListRequest = TypeOf<typeof NodeServiceListRequest>;

export const ServiceDumpRequest = struct(
  {
    Datacenter: str,
    ServiceKind: str,
    UseServiceKind: bool,
    /** The caller needs no links of gateways, and is not woken by their changes. */
    NodesOnly: bool,
    Source: QuerySource,
    ...QueryOptions.fields,
  },
  { omitEmpty: ['NodesOnly'] },
);
export type ServiceDumpRequest = TypeOf<typeof ServiceDumpRequest>;

export const ChecksInStateRequest = struct({
  Datacenter: str,
  NodeMetaFilters: map(str),
  State: str,
  Source: QuerySource,
  ...QueryOptions.fields,
});
export type ChecksInStateRequest = TypeOf<typeof ChecksInStateRequest>;

export const ServiceName = record('ServiceName', { Name: str });
export type ServiceName = TypeOf<typeof ServiceName>;

const ServiceID = struct({ ID: str });
export type ServiceID = TypeOf<typeof ServiceID>;

/** The link of a service to a gateway. */
export const GatewayService = record('GatewayService', {
  Gateway: ServiceName,
  Service: ServiceName,
  GatewayKind: str,
  Port: optional(i64),
  Protocol: optional(str),
  Hosts: optional(slice(str)),
  CAFile: optional(str),
  CertFile: optional(str),
  KeyFile: optional(str),
  SNI: optional(str),
  FromWildcard: optional(bool),
  /** `destination` has Consul's agents route a terminating gateway to addresses, not to instances. */
  ServiceKind: field(str, { since: '1.13', internal: true }),
  /** Consul's agents take this setting of a terminating gateway from here. */
  AutoHostRewrite: field(bool, { since: '1.19', internal: true }),
  ...RaftIndex.fields,
});
export type GatewayService = TypeOf<typeof GatewayService>;

export const NodeServices = struct({ Node: pointer(Node), Services: longMap(NodeService) });
export type NodeServices = TypeOf<typeof NodeServices>;

export const NodeServiceList = struct({ Node: pointer(Node), Services: sequence(NodeService) });
export type NodeServiceList = TypeOf<typeof NodeServiceList>;

/** A node with its services and checks, as the UI lists them. */
export const NodeInfo = record('NodeInfo', {
  ID: str,
  Node: str,
  Address: str,
  PeerName: peerName(),
  TaggedAddresses: map(str),
  Meta: map(str),
  Services: field(sequence(NodeService), { neverNull: 'always' }),
  Checks: field(sequence(HealthCheck), { neverNull: 'always' }),
});
export type NodeInfo = TypeOf<typeof NodeInfo>;

export const ServiceInfo = struct({
  Node: pointer(Node),
  Service: pointer(NodeService),
  Checks: slice(HealthCheck),
  GatewayService: pointer(GatewayService),
});
export type ServiceInfo = TypeOf<typeof ServiceInfo>;

export const IndexedNodes = struct({ Nodes: sequence(Node), ...QueryMeta.fields });
export type IndexedNodes = TypeOf<typeof IndexedNodes>;

/** Service name → tags. */
export const IndexedServices = struct({ Services: textMap(slice(str)), ...QueryMeta.fields });
export type IndexedServices = TypeOf<typeof IndexedServices>;

export const IndexedServiceList = struct({ Services: sequence(ServiceName), ...QueryMeta.fields });
export type IndexedServiceList = TypeOf<typeof IndexedServiceList>;

export const IndexedServiceNodes = struct({
  ServiceNodes: sequence(ServiceNode),
  ...QueryMeta.fields,
});
export type IndexedServiceNodes = TypeOf<typeof IndexedServiceNodes>;

export const IndexedNodeServices = struct({
  NodeServices: pointer(NodeServices),
  ...QueryMeta.fields,
});
export type IndexedNodeServices = TypeOf<typeof IndexedNodeServices>;

export const IndexedNodeServiceList = struct({
  NodeServices: NodeServiceList,
  ...QueryMeta.fields,
});
export type IndexedNodeServiceList = TypeOf<typeof IndexedNodeServiceList>;

export const IndexedGatewayServices = struct({
  Services: sequence(GatewayService),
  ...QueryMeta.fields,
});
export type IndexedGatewayServices = TypeOf<typeof IndexedGatewayServices>;

export const IndexedHealthChecks = struct({
  HealthChecks: sequence(HealthCheck),
  ...QueryMeta.fields,
});
export type IndexedHealthChecks = TypeOf<typeof IndexedHealthChecks>;

export const IndexedCheckServiceNodes = struct({
  Nodes: sequence(CheckServiceNode),
  ...QueryMeta.fields,
});
export type IndexedCheckServiceNodes = TypeOf<typeof IndexedCheckServiceNodes>;

/** Servers of Consul 1.8 do not send `Gateways`. */
export const IndexedNodesWithGateways = struct({
  Nodes: sequence(CheckServiceNode),
  Gateways: sequence(GatewayService),
  ...QueryMeta.fields,
});
export type IndexedNodesWithGateways = TypeOf<typeof IndexedNodesWithGateways>;

export const IndexedNodeDump = struct({ Dump: sequence(NodeInfo), ...QueryMeta.fields });
export type IndexedNodeDump = TypeOf<typeof IndexedNodeDump>;

/** The service under which servers are in the catalog. */
export const CONSUL_SERVICE = 'consul';

/** A write that the leader makes to the catalog on its own. */
export type CatalogChange =
  | { readonly kind: 'register'; readonly request: RegisterRequest }
  | { readonly kind: 'deregister'; readonly request: DeregisterRequest };
