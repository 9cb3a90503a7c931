/**
 * Decodes the request of a subscription. Invalid requests are rejected with Consul's error texts.
 */

import { REQUEST_FIELDS_MAX } from '../../wire/grpc/services.ts';
import { GrpcError } from '../../wire/grpc/status.ts';
import { decodeMessage, type Message, messageOf, numberOf, textOf } from '../../wire/protobuf.ts';
import type { HealthSubject } from './health-feed.ts';

const SERVICE_HEALTH = 1;
const SERVICE_HEALTH_CONNECT = 2;
const TOPIC_NAMES = new Map([
  [0, 'Unknown'],
  [SERVICE_HEALTH, 'ServiceHealth'],
  [SERVICE_HEALTH_CONNECT, 'ServiceHealthConnect'],
]);

export interface SubscribeRequest {
  readonly subject: HealthSubject;
  readonly token: string;
  /** The index of the state that the subscriber has; 0 = none. */
  readonly index: number;
}

/** Throws a `GrpcError` for bytes that are not a protobuf message. */
export function decodedRequest(bytes: Uint8Array): Message {
  try {
    return decodeMessage(bytes, REQUEST_FIELDS_MAX);
  } catch (error) {
    const text =
      'grpc: failed to unmarshal the received message: proto: cannot parse invalid wire-format data';
    throw new GrpcError('Internal', text, { cause: error });
  }
}

/** The requested datacenter; empty for the local one. */
export function askedDatacenter(message: Message): string {
  return textOf(message, 5);
}

export function readToken(message: Message): string {
  return textOf(message, 3);
}

/** Throws a `GrpcError` for topics and subjects that client agents do not request. */
export function subscribeRequest(message: Message): SubscribeRequest {
  const topic = numberOf(message, 1);
  const name = TOPIC_NAMES.get(topic) ?? String(topic);
  const known = topic === SERVICE_HEALTH || topic === SERVICE_HEALTH_CONNECT;
  if (numberOf(message, 9) !== 0) {
    const text = known
      ? `topic ${name} does not support wildcard subscriptions`
      : `unknown topic ${name}`;
    throw new GrpcError('Unknown', text);
  }
  // Agents up to 1.12 name the subject in the message itself.
  const subject = messageOf(message, 10);
  const service = subject === null ? textOf(message, 2) : textOf(subject, 1);
  const peer = subject === null ? textOf(message, 8) : textOf(subject, 4);
  if (service === '') {
    const text = 'either WildcardSubject or NamedSubject.Key is required';
    throw new GrpcError('InvalidArgument', text);
  }
  if (!known) {
    throw new GrpcError('InvalidArgument', `cannot construct subject for topic ${name}`);
  }
  return {
    subject: { service, connect: topic === SERVICE_HEALTH_CONNECT, ...(peer !== '' && { peer }) },
    token: readToken(message),
    index: numberOf(message, 4),
  };
}
