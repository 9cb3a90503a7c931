/** Sessions: they hold locks, and end by timeout, with their checks or with their node. */

import { parseGoDurationMs } from '../../base/go/duration.ts';
import { duration, str, struct, type TypeOf } from '../../wire/msgpack/schema.ts';
import { sequence } from '../../wire/msgpack/sequence.ts';
import { QueryMeta, QueryOptions, RaftIndex, WriteRequest } from '../blocks.ts';
import { listOf, longText, SOME, shortText, storedRecord } from '../limits/limits.ts';
import { optional } from '../record.ts';

const ServiceCheck = storedRecord(
  'ServiceCheck',
  { ID: shortText, Namespace: shortText },
  { unknownKeys: 'refuse values' },
);
export type ServiceCheck = TypeOf<typeof ServiceCheck>;

/** `Behavior`: `release` or `delete`. `TTL` is a Go duration or `''`. `Checks` is the old form. */
export const Session = storedRecord('Session', {
  ID: shortText,
  Name: longText,
  Node: shortText,
  LockDelay: duration,
  Behavior: shortText,
  TTL: shortText,
  NodeChecks: listOf(shortText, SOME),
  ServiceChecks: listOf(ServiceCheck, SOME),
  Checks: optional(listOf(shortText, SOME)),
  ...RaftIndex.fields,
});
export type Session = TypeOf<typeof Session>;

/** Whether a session has a TTL, and no check that would end it earlier. */
export function endsOnlyByTtl({ TTL, NodeChecks, ServiceChecks, Checks }: Session): boolean {
  const hasTtl = (parseGoDurationMs(TTL) ?? 0) > 0;
  return hasTtl && [NodeChecks, ServiceChecks, Checks].every((checks) => !checks?.length);
}

/** `Op`: `create` or `destroy`. */
export const SessionRequest = struct({
  Datacenter: str,
  Op: str,
  Session,
  ...WriteRequest.fields,
});
export type SessionRequest = TypeOf<typeof SessionRequest>;

/** `Session` is the old name of `SessionID`, used when that is empty. */
export const SessionSpecificRequest = struct({
  Datacenter: str,
  SessionID: str,
  Session: str,
  ...QueryOptions.fields,
});
export type SessionSpecificRequest = TypeOf<typeof SessionSpecificRequest>;

export const IndexedSessions = struct({ Sessions: sequence(Session), ...QueryMeta.fields });
export type IndexedSessions = TypeOf<typeof IndexedSessions>;
