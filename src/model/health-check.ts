/** Health checks as they are stored in the catalog. */

import {
  bool,
  duration,
  durationText,
  map,
  slice,
  str,
  type TypeOf,
  u64,
} from '../wire/msgpack/schema.ts';
import { RaftIndex } from './blocks.ts';
import { field, optional, record } from './record.ts';

/** The definition of a check. In JSON, `TTL` is a number, unlike the other durations. */
export const HealthCheckDefinition = record(
  'HealthCheckDefinition',
  {
    HTTP: optional(str, { protobuf: 1 }),
    TLSSkipVerify: optional(bool, { protobuf: 2 }),
    Header: optional(map(slice(str)), { protobuf: 3 }),
    Method: optional(str, { protobuf: 4 }),
    Body: optional(str, { protobuf: 18 }),
    TCP: optional(str, { protobuf: 5 }),
    Interval: optional(durationText, { jsonBefore: 'HTTP', protobuf: 6 }),
    OutputMaxSize: optional(u64, { jsonBefore: 'HTTP', protobuf: 9 }),
    Timeout: optional(durationText, { jsonBefore: 'HTTP', protobuf: 7 }),
    DeregisterCriticalServiceAfter: optional(durationText, { jsonBefore: 'HTTP', protobuf: 8 }),
    ScriptArgs: optional(slice(str), { protobuf: 10 }),
    DockerContainerID: optional(str, { protobuf: 11 }),
    Shell: optional(str, { protobuf: 12 }),
    GRPC: optional(str, { protobuf: 13 }),
    GRPCUseTLS: optional(bool, { protobuf: 14 }),
    AliasNode: optional(str, { protobuf: 15 }),
    AliasService: optional(str, { protobuf: 16 }),
    TTL: optional(duration, { protobuf: 17 }),
  },
  { unknownKeys: 'refuse values' },
);
export type HealthCheckDefinition = TypeOf<typeof HealthCheckDefinition>;

/** The catalog accepts any `Status`; only `passing`, `warning` and `critical` have a meaning. */
export const HealthCheck = record(
  'HealthCheck',
  {
    Node: field(str, { protobuf: 1 }),
    CheckID: field(str, { protobuf: 2 }),
    Name: field(str, { protobuf: 3 }),
    Status: field(str, { protobuf: 4 }),
    Notes: field(str, { protobuf: 5 }),
    Output: field(str, { protobuf: 6 }),
    ServiceID: field(str, { protobuf: 7 }),
    ServiceName: field(str, { protobuf: 8 }),
    ServiceTags: field(slice(str), { protobuf: 9, neverNull: true }),
    Type: field(str, { protobuf: 12 }),
    Definition: field(HealthCheckDefinition, { protobuf: 10, filter: false }),
    ...RaftIndex.fields,
  },
  // The blank message is for namespaces.
  { protobuf: { indexes: 11, blank: [13] } },
);
export type HealthCheck = TypeOf<typeof HealthCheck>;

export const HEALTH_PASSING = 'passing';
export const HEALTH_WARNING = 'warning';
export const HEALTH_CRITICAL = 'critical';
/** Matches any status in queries by state. */
export const HEALTH_ANY = 'any';
/** The check that the leader maintains for each member of the LAN pool. */
export const SERF_HEALTH_CHECK_ID = 'serfHealth';
/**
 * The `Type` of the checks of links, copies, gateways and certificates. They say nothing about the
 * server that they are on, so lists of instances leave them out, and with these DNS.
 */
export const FEDERATION_CHECK = 'federation';
