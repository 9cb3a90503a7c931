/**
 * The protobuf messages of the stream between the leaders of two peered clusters, and the resources
 * in them. Each side subscribes with a request, gets a response for each resource and each change,
 * and acknowledges it with another request. Only the fields that the importer uses are decoded, so
 * a peer cannot set any other.
 */

import { CheckServiceNode, Node, NodeService } from '../../model/catalog/catalog.ts';
import { HealthCheck } from '../../model/catalog/health-check.ts';
import { RemoteInfo } from '../../model/peering/peering.ts';
import { framed } from '../../wire/grpc/frames.ts';
import { MalformedError } from '../../wire/msgpack/reader.ts';
import * as proto from '../../wire/protobuf-message.ts';
import {
  bytes,
  type FieldType,
  int32,
  type Message,
  type MessageValue,
  message,
  text,
  texts,
} from '../../wire/protobuf-message.ts';
import { encodeProtobuf } from '../../wire/protobuf-writer.ts';
import { messageOf } from '../grpc/record-message.ts';
import { LIMITS } from './limits.ts';

const TYPES = 'type.googleapis.com/hashicorp.consul.internal.';

/**
 * The types of resources. No type can be added, because Consul ends the stream when it meets an
 * unknown one.
 */
export const RESOURCE = {
  service: `${TYPES}peerstream.ExportedService`,
  list: `${TYPES}peerstream.ExportedServiceList`,
  roots: `${TYPES}peering.PeeringTrustBundle`,
  addresses: `${TYPES}peering.PeeringServerAddresses`,
} as const;

export const UPSERT = 1;

/**
 * The most fields that one message may have. Each becomes an object in memory, however few bytes it
 * has.
 */
const FIELDS_MAX = 4_096;
/**
 * The most fields of the protobuf messages that wrap a resource, which normally have at most five.
 */
const ENVELOPE_FIELDS_MAX = 64;

function nested<T>(inner: Message<T>): FieldType<T | null> {
  return proto.nested({ ...inner, decode: (encoded) => inner.decode(encoded, FIELDS_MAX) });
}

const Open = message({
  PeerID: [1, text],
  StreamSecretID: [2, text],
  Remote: [3, nested(RemoteInfo)],
});
export type Open = MessageValue<typeof Open>;

/**
 * A request without a nonce subscribes to a type of resource. With a nonce it acknowledges or
 * refuses that response.
 */
export const Request = message({
  PeerID: [1, text],
  ResponseNonce: [2, text],
  ResourceURL: [3, text],
  Error: [5, nested(message({ Code: [1, int32], Message: [2, text] }))],
});
export type Request = MessageValue<typeof Request>;

const Response = message({
  Nonce: [1, text],
  ResourceURL: [2, text],
  ResourceID: [3, text],
  Resource: [4, nested(message({ TypeURL: [1, text], Value: [2, bytes] }))],
  Operation: [5, int32],
});
export type Response = MessageValue<typeof Response>;

const Empty = message({});
/** `IsWatched`: the stream ends by itself if the peer is lost, so its sender needs no heartbeats. Consul has no such field. */
const Heartbeat = message({ IsWatched: [100, proto.flag] });

/** One message of the stream. Exactly one of its fields is set. */
const StreamMessage = message({
  open: [1, nested(Open)],
  request: [2, nested(Request)],
  response: [3, nested(Response)],
  terminated: [4, nested(Empty)],
  heartbeat: [5, nested(Heartbeat)],
});
export type StreamMessage = MessageValue<typeof StreamMessage>;

export function frameOf(one: Partial<StreamMessage>): Buffer {
  return framed(StreamMessage.encode(StreamMessage.of(one)));
}

/** Decodes one message of the stream. Throws a `MalformedError` for invalid bytes. */
export function readStreamMessage(encoded: Uint8Array): StreamMessage {
  return StreamMessage.decode(encoded, ENVELOPE_FIELDS_MAX);
}

/**
 * A list of texts, which is the form of two resources: the exported services, and the addresses of
 * servers.
 */
export const Names = message({ Names: [1, texts] });

const checkServiceNode = messageOf(CheckServiceNode);

export function encodeInstances(instances: Iterable<CheckServiceNode>): Buffer {
  return encodeProtobuf((writer) => {
    for (const one of instances) writer.message(1, () => checkServiceNode(writer, one));
  }, null);
}

const Locality = nested(message({ Region: [1, text], Zone: [2, text] }));
const Address = message({ Address: [1, text], Port: [2, int32] });

const SentNode = message({
  ID: [1, text],
  Node: [2, text],
  Address: [3, text],
  Datacenter: [4, text],
  TaggedAddresses: [5, proto.mapOf(text)],
  Meta: [6, proto.mapOf(text)],
  Locality: [10, Locality],
});

const SentService = message({
  Kind: [1, text],
  ID: [2, text],
  Service: [3, text],
  Tags: [4, texts],
  Address: [5, text],
  Meta: [6, proto.mapOf(text)],
  Port: [7, int32],
  Weights: [8, nested(message({ Passing: [1, int32], Warning: [2, int32] }))],
  EnableTagOverride: [9, proto.flag],
  Proxy: [
    11,
    nested(message({ DestinationServiceName: [1, text], DestinationServiceID: [2, text] })),
  ],
  Connect: [
    12,
    nested(
      message({
        PeerMeta: [
          4,
          nested(message({ SNI: [1, texts], SpiffeID: [2, texts], Protocol: [3, text] })),
        ],
      }),
    ),
  ],
  TaggedAddresses: [15, proto.mapOf(nested(Address))],
  SocketPath: [17, text],
  Locality: [19, Locality],
  Ports: [
    20,
    proto.repeated(message({ Port: [1, int32], Name: [2, text], Default: [3, proto.flag] })),
  ],
});

const SentInstance = message({
  Node: [1, nested(SentNode)],
  Service: [2, nested(SentService)],
  Checks: [3, proto.repeated(message({ CheckID: [2, text], Name: [3, text], Status: [4, text] }))],
});

export interface Instance {
  readonly Node: Node;
  readonly Service: NodeService;
  readonly Checks: readonly HealthCheck[];
}

/**
 * Decodes the node, service and checks of one instance, and marks them as imported from `PeerName`.
 * Throws a `MalformedError`.
 */
export function readInstance(encoded: Uint8Array, PeerName: string): Instance {
  if (encoded.length > LIMITS.instanceBytes) {
    throw new MalformedError(`an instance of more than ${LIMITS.instanceBytes} bytes`);
  }
  const { Node: node, Service: sent, Checks } = SentInstance.decode(encoded, FIELDS_MAX);
  if (node === null || sent === null)
    throw new MalformedError('an instance without node or service');
  const zero = NodeService.zero();
  const tagged = Object.entries(sent.TaggedAddresses ?? {}).flatMap(([tag, address]) =>
    address === null ? [] : [[tag, address] as const],
  );
  const Service: NodeService = {
    ...zero,
    ...sent,
    PeerName,
    Tags: sent.Tags.length === 0 ? null : sent.Tags,
    Ports: sent.Ports.length === 0 ? null : sent.Ports,
    TaggedAddresses: tagged.length === 0 ? null : Object.fromEntries(tagged),
    Proxy: { ...zero.Proxy, ...sent.Proxy },
    Connect: { ...zero.Connect, ...sent.Connect },
  };
  const owner = { Node: node.Node, ServiceID: Service.ID, ServiceName: Service.Service, PeerName };
  return {
    Node: Node.of({ ...node, PeerName }),
    Service,
    Checks: Checks.map((check) => HealthCheck.of({ ...check, ...owner })),
  };
}
