/**
 * Encodes and decodes the messages between proxies and their control plane. Reading the description
 * of Envoy's messages takes 50 ms, so this is done only when the first proxy needs it.
 */

import protobuf from 'protobufjs';
import messages from './messages.json' with { type: 'json' };

let known: protobuf.Root | undefined;
/** By URL: to look a type up takes longer than to decode a request. */
const TYPES = new Map<string, protobuf.Type>();

function readMessages(): protobuf.Root {
  const root = protobuf.Root.fromJSON(messages as protobuf.INamespace);
  root.resolveAll();
  return root;
}

/** The type that a URL such as `type.googleapis.com/envoy.config.cluster.v3.Cluster` names. */
export function typeOf(url: string): protobuf.Type {
  known ??= readMessages();
  const type = TYPES.get(url) ?? known.lookupType(url.slice(url.lastIndexOf('/') + 1));
  TYPES.set(url, type);
  return type;
}

/** The bytes of a resource. */
export function encodeResource(url: string, resource: object): Uint8Array {
  const type = typeOf(url);
  return type.encode(type.fromObject(resource)).finish();
}

/** For bytes that are kept: a small buffer is a part of Node's pool, and keeps 8 KB of it alive. */
export function unpooled(bytes: Uint8Array): Uint8Array {
  if (bytes.length === bytes.buffer.byteLength) return bytes;
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  copy.set(bytes);
  return copy;
}
