/** Health checks as they are stored in the catalog. */

import { bool, duration, durationText, i64, type TypeOf, u64 } from '../../wire/msgpack/schema.ts';
import { RaftIndex } from '../blocks.ts';
import {
  FEW,
  fileText,
  listOf,
  longText,
  mapOf,
  SOME,
  shortText,
  storedRecord,
} from '../limits/limits.ts';
import { peerName } from '../peering/peer-name.ts';
import { field, optional } from '../record.ts';

/** The definition of a check. In JSON, `TTL` is a number, unlike the other durations. */
export const HealthCheckDefinition = storedRecord(
  'HealthCheckDefinition',
  {
    HTTP: optional(longText, { protobuf: 1 }),
    TLSServerName: field(shortText, { protobuf: 19, since: '1.10' }),
    TLSSkipVerify: optional(bool, { protobuf: 2 }),
    Header: optional(mapOf(listOf(longText, FEW), FEW), { protobuf: 3 }),
    Method: optional(shortText, { protobuf: 4 }),
    Body: optional(fileText, { protobuf: 18 }),
    DisableRedirects: field(bool, { protobuf: 22, since: '1.12' }),
    TCP: optional(shortText, { protobuf: 5 }),
    TCPUseTLS: field(bool, { protobuf: 25, since: '1.17' }),
    UDP: field(shortText, { protobuf: 23, since: '1.13' }),
    H2PING: field(shortText, { protobuf: 20, since: '1.10' }),
    OSService: field(shortText, { protobuf: 24, since: '1.14' }),
    H2PingUseTLS: field(bool, { protobuf: 21, since: '1.11' }),
    Interval: optional(durationText, { jsonBefore: 'HTTP', protobuf: 6 }),
    OutputMaxSize: optional(u64, { jsonBefore: 'HTTP', protobuf: 9 }),
    Timeout: optional(durationText, { jsonBefore: 'HTTP', protobuf: 7 }),
    DeregisterCriticalServiceAfter: optional(durationText, { jsonBefore: 'HTTP', protobuf: 8 }),
    ScriptArgs: optional(listOf(fileText, SOME), { protobuf: 10 }),
    DockerContainerID: optional(shortText, { protobuf: 11 }),
    Shell: optional(shortText, { protobuf: 12 }),
    GRPC: optional(shortText, { protobuf: 13 }),
    GRPCUseTLS: optional(bool, { protobuf: 14 }),
    AliasNode: optional(shortText, { protobuf: 15 }),
    AliasService: optional(shortText, { protobuf: 16 }),
    /** For the type `session`: the check passes while its node has a session of this name. */
    SessionName: field(shortText, { protobuf: 26, since: '1.21' }),
    TTL: optional(duration, { protobuf: 17 }),
  },
  { unknownKeys: 'refuse values' },
);
export type HealthCheckDefinition = TypeOf<typeof HealthCheckDefinition>;

/** The catalog accepts any `Status`; only `passing`, `warning` and `critical` have a meaning. */
export const HealthCheck = storedRecord(
  'HealthCheck',
  {
    Node: field(shortText, { protobuf: 1 }),
    CheckID: field(shortText, { protobuf: 2 }),
    Name: field(shortText, { protobuf: 3 }),
    Status: field(shortText, { protobuf: 4 }),
    Notes: field(longText, { protobuf: 5 }),
    Output: field(fileText, { protobuf: 6 }),
    ServiceID: field(shortText, { protobuf: 7 }),
    ServiceName: field(shortText, { protobuf: 8 }),
    ServiceTags: field(listOf(longText, SOME), { protobuf: 9, neverNull: true }),
    Type: field(shortText, { protobuf: 12 }),
    /** Go durations, from the definition at the agent. */
    Interval: field(shortText, { protobuf: 15, since: '1.10' }),
    Timeout: field(shortText, { protobuf: 16, since: '1.10' }),
    /** The port of the proxy through which the check runs. */
    ExposedPort: field(i64, { protobuf: 14, since: '1.10' }),
    Definition: field(HealthCheckDefinition, { protobuf: 10, filter: false }),
    PeerName: peerName(17),
    ...RaftIndex.fields,
  },
  // The blank message is for namespaces.
  { protobuf: { indexes: 11, blank: [13] } },
);
export type HealthCheck = TypeOf<typeof HealthCheck>;

export const HEALTH_PASSING = 'passing';
export const HEALTH_WARNING = 'warning';
export const HEALTH_CRITICAL = 'critical';
/** A leader of Consul stores maintenance at a peer as a status of its own. */
export function isOutOfService(status: string): boolean {
  return status === HEALTH_CRITICAL || status === 'maintenance';
}
/** Matches any status in queries by state. */
export const HEALTH_ANY = 'any';
/** The `Type` of checks whose status follows a session. */
export const SESSION_CHECK = 'session';
/** The check that the leader maintains for each member of the LAN pool. */
export const SERF_HEALTH_CHECK_ID = 'serfHealth';
/**
 * The `Type` of the checks of links, copies, gateways and certificates. They say nothing about the
 * server that they are on, so lists of instances leave them out, and with these DNS.
 */
export const FEDERATION_CHECK = 'federation';
