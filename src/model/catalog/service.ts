/**
 * Instances of services, as the catalog stores them. A new field of a service is one line here: all
 * its forms follow, also that of the agent which registers it.
 */

import { bool, i64, map, pointer, slice, str, type TypeOf } from '../../wire/msgpack/schema.ts';
import { RaftIndex } from '../blocks.ts';
import { AccessLogs } from '../config-entry/access-logs.ts';
import {
  FEW,
  freeMap,
  listOf,
  longText,
  mapOf,
  metadata,
  orNull,
  SOME,
  shortText,
  storedRecord,
} from '../limits/limits.ts';
import { peerName } from '../peering/peer-name.ts';
import { field, optional, record, unlessEmpty, without } from '../record.ts';
import type { Node } from './node.ts';
import { ServiceDefinition } from './service-definition.ts';
import {
  DEFAULT_WEIGHTS,
  defaultPort,
  EnvoyExtension,
  ExposeConfig,
  Locality,
  MeshGatewayConfig,
  ServiceAddress,
  ServicePort,
  TransparentProxyConfig,
  Weights,
} from './service-parts.ts';

export const Upstream = storedRecord('Upstream', {
  DestinationType: field(shortText, { protobuf: 1 }),
  DestinationNamespace: optional(shortText, { protobuf: 2 }),
  DestinationPartition: field(shortText, { protobuf: 12, since: '1.11' }),
  DestinationPeer: field(shortText, { protobuf: 13, since: '1.13' }),
  DestinationName: field(shortText, { protobuf: 3 }),
  /** The name of one of the destination's `Ports`. */
  DestinationPort: field(shortText, { protobuf: 14, since: '2.0' }),
  Datacenter: field(shortText, { protobuf: 4, omitEmpty: 'agent' }),
  LocalBindAddress: optional(shortText, { protobuf: 5 }),
  LocalBindPort: field(i64, { protobuf: 6 }),
  LocalBindSocketPath: field(shortText, { protobuf: 10, since: '1.10' }),
  /** Octal, as in chmod. */
  LocalBindSocketMode: field(shortText, { protobuf: 11, since: '1.10' }),
  Config: optional(freeMap, { protobuf: 7 }),
  MeshGateway: field(MeshGatewayConfig, { protobuf: 8 }),
  IngressHosts: field(listOf(shortText, SOME), { internal: true }),
  /** Added by the agent of a transparent proxy, from config entries. It has no listener. */
  CentrallyConfigured: field(bool, { protobuf: 9, since: '1.10', filter: false }),
});
export type Upstream = TypeOf<typeof Upstream>;

export const ConnectProxyConfig = storedRecord(
  'ConnectProxyConfig',
  {
    EnvoyExtensions: field(listOf(EnvoyExtension, FEW), { protobuf: 12, since: '1.15' }),
    DestinationServiceName: optional(shortText, { protobuf: 1 }),
    DestinationServiceID: optional(shortText, { protobuf: 2 }),
    LocalServiceAddress: optional(shortText, { protobuf: 3 }),
    LocalServicePort: optional(i64, { protobuf: 4 }),
    LocalServiceSocketPath: field(shortText, { protobuf: 11, since: '1.10' }),
    /** `''` and `direct`, or `transparent`. */
    Mode: field(shortText, { protobuf: 9, since: '1.10' }),
    Config: optional(freeMap, { protobuf: 5 }),
    Upstreams: optional(listOf(Upstream, SOME), { protobuf: 6 }),
    MeshGateway: field(MeshGatewayConfig, { protobuf: 7 }),
    Expose: field(ExposeConfig, { protobuf: 8 }),
    TransparentProxy: field(unlessEmpty(TransparentProxyConfig), { protobuf: 10, since: '1.10' }),
    AccessLogs: field(unlessEmpty(AccessLogs), { protobuf: 13, since: '1.15' }),
  },
  { protobuf: { blank: [10, 13] } },
);
export type ConnectProxyConfig = TypeOf<typeof ConnectProxyConfig>;

/** How the mesh reaches a service of a peer. Only imported proxies have it. */
export const PeerMeta = storedRecord('PeeringServiceMeta', {
  SNI: optional(listOf(shortText, SOME), { protobuf: 1 }),
  /** The identities that may answer. */
  SpiffeID: optional(listOf(shortText, SOME), { protobuf: 2 }),
  Protocol: optional(shortText, { protobuf: 3 }),
});
export type PeerMeta = TypeOf<typeof PeerMeta>;

/** `SidecarService` is only used by agents: it is nil in catalog data. */
const ServiceConnect = storedRecord(
  'ServiceConnect',
  {
    Native: optional(bool, { protobuf: 1 }),
    SidecarService: field(orNull(ServiceDefinition), { internal: true }),
    PeerMeta: field(orNull(PeerMeta), { protobuf: 4, since: '1.13', filter: false }),
  },
  { unknownKeys: 'refuse values' },
);
export type ServiceConnect = TypeOf<typeof ServiceConnect>;

/** `''` is a typical service. */
export type ServiceKind =
  '' | 'connect-proxy' | 'mesh-gateway' | 'terminating-gateway' | 'ingress-gateway' | 'api-gateway';

export const NodeService = storedRecord(
  'NodeService',
  {
    Kind: optional(shortText, { protobuf: 1 }),
    ID: field(shortText, { protobuf: 2 }),
    Service: field(shortText, { protobuf: 3 }),
    Tags: field(listOf(longText, SOME), { protobuf: 4, neverNull: true }),
    Address: field(shortText, { protobuf: 5 }),
    TaggedAddresses: optional(mapOf(ServiceAddress, SOME), { protobuf: 15 }),
    Meta: field(metadata, { protobuf: 6 }),
    Port: field(i64, { protobuf: 7 }),
    Ports: field(listOf(ServicePort, FEW), { protobuf: 20, since: '1.22' }),
    SocketPath: field(shortText, { protobuf: 17, since: '1.10' }),
    Weights: field(orNull(Weights), { protobuf: 8, usual: DEFAULT_WEIGHTS }),
    EnableTagOverride: field(bool, { protobuf: 9 }),
    Locality: field(orNull(Locality), { protobuf: 19, since: '1.16', filter: false }),
    Proxy: field(ConnectProxyConfig, { protobuf: 11 }),
    Connect: field(ServiceConnect, { protobuf: 12 }),
    LocallyRegisteredAsSidecar: field(bool, { protobuf: 13, internal: true }),
    PeerName: peerName(18),
    ...RaftIndex.fields,
  },
  // The blank message is for namespaces.
  { protobuf: { indexes: 14, blank: [16] } },
);
export type NodeService = TypeOf<typeof NodeService>;

/** The fields that describe an instance. The store sets the others, or only the agent uses them. */
export const instanceFields = without(
  NodeService.fields,
  'LocallyRegisteredAsSidecar',
  'PeerName',
  'CreateIndex',
  'ModifyIndex',
);
type InstanceFields = typeof instanceFields;

/** An instance as its agent shows it, in the form of Consul's client library. */
export const AgentService = record('AgentService', {
  ...instanceFields,
  Meta: field(map(str), { neverNull: true, jsonBefore: 'Address' }),
  Port: field(i64, { jsonBefore: 'Address' }),
  Ports: field(slice(ServicePort), { since: '1.22', jsonBefore: 'Address' }),
  /** Set only when a single service is requested. */
  ContentHash: optional(str, { jsonBefore: 'Proxy' }),
  /** `null` for services that are no proxies. */
  Proxy: optional(pointer(ConnectProxyConfig)),
  Connect: optional(pointer(ServiceConnect)),
  Datacenter: str,
});
export type AgentService = TypeOf<typeof AgentService>;

/** The kinds of services that have a `Proxy`. */
export const PROXY_KINDS: ReadonlySet<string> = new Set<ServiceKind>([
  'connect-proxy',
  'mesh-gateway',
  'terminating-gateway',
  'ingress-gateway',
  'api-gateway',
]);

/** The instance as clients see it, many of which know only `Port`. */
export function withDefaultPort(service: NodeService): NodeService {
  const { Port, Ports } = service;
  return Ports === null ? service : { ...service, Port: defaultPort(Port, Ports) };
}

export function agentService(
  service: NodeService,
  datacenter: string,
  contentHash = '',
): AgentService {
  return {
    ...withDefaultPort(service),
    ContentHash: contentHash,
    Proxy: PROXY_KINDS.has(service.Kind) ? service.Proxy : null,
    Connect: service.Connect.Native ? service.Connect : null,
    Datacenter: datacenter,
  };
}

/** An instance merged with its node, as `Catalog.ServiceNodes` returns it. */
export const ServiceNode = record('ServiceNode', {
  ID: str,
  Node: str,
  Address: str,
  Datacenter: str,
  TaggedAddresses: map(str),
  NodeMeta: map(str),
  ...besideNode(instanceFields),
  ServiceKind: str,
  ServiceWeights: field(Weights, { jsonBefore: 'ServiceMeta' }),
  ServiceMeta: field(map(str), { neverNull: true }),
  PeerName: peerName(),
  ...RaftIndex.fields,
});
export type ServiceNode = TypeOf<typeof ServiceNode>;

/** The name that a field of an instance has in `ServiceNode`. */
type NameBesideNode<Name> = Name extends 'Service' ? 'ServiceName' : `Service${Name & string}`;

function nameBesideNode(name: string): string {
  return name === 'Service' ? 'ServiceName' : `Service${name}`;
}

function besideNode(fields: InstanceFields) {
  const renamed = Object.entries(fields).map(([name, codec]) => [nameBesideNode(name), codec]);
  return Object.fromEntries(renamed) as {
    readonly [Name in keyof InstanceFields as NameBesideNode<Name>]: InstanceFields[Name];
  };
}

const mergedFields = Object.keys(instanceFields).map(
  (name) => `${nameBesideNode(name)}: service.${name}`,
);

/**
 * Merges an instance with its node. For long lists, a loop over the names of the fields would take
 * ten times as long as an object literal, so the code of this literal is generated from the names.
 */
export const serviceNode = new Function(
  'defaultWeights',
  `return (node, service) => ({
    ID: node.ID,
    Node: node.Node,
    Address: node.Address,
    Datacenter: node.Datacenter,
    TaggedAddresses: node.TaggedAddresses,
    NodeMeta: node.Meta,
    ${mergedFields.join()},
    ServiceWeights: service.Weights ?? defaultWeights,
    PeerName: service.PeerName,
    CreateIndex: service.CreateIndex,
    ModifyIndex: service.ModifyIndex,
  })`,
)(DEFAULT_WEIGHTS) as (node: Node, service: NodeService) => ServiceNode;
