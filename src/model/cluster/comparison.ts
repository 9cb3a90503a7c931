/**
 * What `operator raft compare` exchanges with the servers of a datacenter. Not part of Consul.
 *
 *     command   → comparing server   Operator.CompareData {Records}
 *     comparing → each other server  Operator.DataHashes {MinIndex}, or a stale snapshot
 *     command   → the odd server     Operator.RepairData {Node, From, Plan}
 *     odd       → the server `From`  a stale snapshot
 */

import { bool, list, map, str, struct, type TypeOf, u64 } from '../../wire/msgpack/schema.ts';
import { WriteRequest } from '../blocks.ts';
import { record } from '../record.ts';

/** The longest that a comparison or a repair may take, with its wait for an earlier one. */
export const COMPARISON_LIMIT_MS = 600_000;

/** The one reason for not comparing a server that does not pass by waiting. */
export const NEEDS_SNAPSHOT = 'it runs Consul, whose snapshot needs a token with acl:write';

/** `IsForwarded`: another server has chosen the receiver, which must not pass the call on. */
const ADDRESSED = { Datacenter: str, IsForwarded: bool, ...WriteRequest.fields };

export const CompareRequest = struct({ Records: bool, ...ADDRESSED });
export type CompareRequest = TypeOf<typeof CompareRequest>;

export const RepairRequest = struct({ Node: str, From: str, Plan: bool, ...ADDRESSED });
export type RepairRequest = TypeOf<typeof RepairRequest>;

export const HashesRequest = struct({ MinIndex: u64 });
export type HashesRequest = TypeOf<typeof HashesRequest>;

export const HashesReply = struct({ Index: u64, Tables: map(str) });
export type HashesReply = TypeOf<typeof HashesReply>;

const RecordDifference = record('RecordDifference', {
  Table: str,
  Name: str,
  /** The only one of the two servers that has the record; empty if both have it. */
  OnlyOn: str,
  /** The fields that differ. Their values are left out, since many are secrets. */
  Fields: list(str),
});
export type RecordDifference = TypeOf<typeof RecordDifference>;

const RecordDifferences = record('RecordDifferences', {
  /** The names of the two servers. */
  Between: list(str),
  /** The number of differing records, of which `Records` may have only the first. */
  Count: u64,
  Records: list(RecordDifference),
});
export type RecordDifferences = TypeOf<typeof RecordDifferences>;

const ComparedServer = record('ComparedServer', {
  Node: str,
  Leader: bool,
  /** False for a server of Consul. */
  Repairable: bool,
  /** `reference`, or how it compares with that server: `equal`, `different` or `not compared`. */
  State: str,
  /** The tables in which it differs from the reference. */
  Tables: list(str),
  /** Why it was not compared. */
  Reason: str,
});
export type ComparedServer = TypeOf<typeof ComparedServer>;

export const DataComparison = record('DataComparison', {
  /** `equal`, `different`, `incomplete` if a server was not compared, or `alone`. */
  Result: str,
  /** Whether more than half of all servers have the data of the reference. */
  HasMajority: bool,
  Servers: list(ComparedServer),
  /** Empty unless the records were asked for. */
  Differences: list(RecordDifferences),
});
export type DataComparison = TypeOf<typeof DataComparison>;

export const DataRepair = record('DataRepair', {
  Changes: RecordDifferences,
  /** The snapshot file of the replaced state, on the repaired server. Empty if nothing was replaced. */
  Kept: str,
});
export type DataRepair = TypeOf<typeof DataRepair>;
