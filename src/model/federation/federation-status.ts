/**
 * The records of `/v1/federation/status`, which reports the health of every datacenter's servers,
 * links, gateways and certificates. Consul has no such report. Times are RFC 3339 texts; `Health`
 * is `passing`, `warning` or `critical`, as in checks.
 */

import {
  bool,
  bytes,
  f64,
  i64,
  list,
  pointer,
  str,
  struct,
  type TypeOf,
  u64,
} from '../../wire/msgpack/schema.ts';
import { QueryMeta, QueryOptions, WriteRequest } from '../blocks.ts';
import { optional, record } from '../record.ts';
import { PROBLEM_FIELDS, REMEDY_FIELDS } from '../remedy.ts';

export const FaultStatus = record('FaultStatus', {
  ID: str,
  Hop: str,
  /** Where the remedy is applied. */
  Datacenter: str,
  Cause: str,
  ...REMEDY_FIELDS,
  ...PROBLEM_FIELDS,
});
export type FaultStatus = TypeOf<typeof FaultStatus>;

/** The fields with which each part of a datacenter reports its health. */
const JUDGED = { Health: str, Since: optional(str), Fault: optional(pointer(FaultStatus)) };

export const Finding = record('Finding', JUDGED);
export type Finding = TypeOf<typeof Finding>;

export const LinkStatus = record('LinkStatus', {
  To: str,
  State: str,
  /** The server whose link this is. */
  Node: str,
  /** The server that has answered, and the address that was dialed for it. */
  Server: optional(str),
  Via: optional(str),
  /** `direct`, `tunnel`, `relayed`, `none` or `apart`; empty in a federation without tunnels. */
  Way: optional(str),
  Relays: optional(list(str)),
  RoundTripMs: pointer(f64),
  LastSuccess: optional(str),
  ...JUDGED,
});
export type LinkStatus = TypeOf<typeof LinkStatus>;

export const CopyStatus = record('CopyStatus', {
  Kind: str,
  State: str,
  Index: u64,
  LagMs: u64,
  LastSuccess: optional(str),
  ...JUDGED,
});
export type CopyStatus = TypeOf<typeof CopyStatus>;

export const GatewayStatus = record('GatewayStatus', {
  ID: str,
  Node: str,
  Address: str,
  /** The gateway's address for other datacenters, or that of its relay if it only dials out. */
  WANAddress: str,
  DialsOut: optional(bool),
  ...JUDGED,
});
export type GatewayStatus = TypeOf<typeof GatewayStatus>;

/** `Kind`: `server`, `ca`, `mesh-root` or `mesh-intermediate`. */
export const CertificateStatus = record('CertificateStatus', {
  Kind: str,
  Node: str,
  Subject: str,
  NotBefore: str,
  NotAfter: str,
  /** Whether the node renews it by itself. */
  Renews: optional(bool),
  ...JUDGED,
});
export type CertificateStatus = TypeOf<typeof CertificateStatus>;

/** The facts about one server, as the reporting server has found them. An empty one is not known. */
export const ServerStatus = record('ServerStatus', {
  Node: str,
  /** Its status in gossip; `unseen` for a voter that gossip does not list. */
  Status: str,
  /** `works`, or `tls-fails` if it answers only when certificates are not checked. */
  Connection: optional(str),
  /** `voter` or `none`. */
  Vote: optional(str),
  /** By how much its clock is ahead of that of the reporting server. */
  ClockOffsetSeconds: optional(pointer(i64)),
});
export type ServerStatus = TypeOf<typeof ServerStatus>;

const PARTS = {
  Gateways: list(GatewayStatus),
  Links: list(LinkStatus),
  Copies: list(CopyStatus),
  Certificates: list(CertificateStatus),
  /** What is wrong besides these parts. */
  Findings: list(Finding),
  /**
   * Weaknesses that do no harm yet, but would with the next failure.
   */
  Warnings: list(Finding),
};

/** One server's view of its datacenter. Only a leader reports on replication. */
export const ServerReport = record('ServerReport', {
  Node: str,
  Leading: bool,
  /** The Unix time in ms on that server. */
  ClockMs: pointer(i64),
  ...PARTS,
});
export type ServerReport = TypeOf<typeof ServerReport>;

/**
 * `Report`: `current`; `old` if the datacenter does not answer and this is its last report;
 * `missing` if there is none; `unsupported` if its servers make none; `apart` if the shape
 * forbids asking. In the last three cases, servers
 * and gateways are those that gossip and federation states name.
 */
export const DatacenterStatus = record('DatacenterStatus', {
  Name: str,
  Report: str,
  ReportedAt: optional(str),
  Leader: str,
  Servers: list(ServerStatus),
  ...PARTS,
});
export type DatacenterStatus = TypeOf<typeof DatacenterStatus>;

export const FederationStatus = record('FederationStatus', {
  Healthy: bool,
  Summary: str,
  /** The datacenter that was asked, and the time there. */
  Datacenter: str,
  Time: str,
  Primary: str,
  /** All that is wrong in all datacenters, the worst first. */
  Findings: list(Finding),
  /** The warnings of all datacenters that report. They do not change `Healthy`. */
  Warnings: list(Finding),
  Datacenters: list(DatacenterStatus),
});
export type FederationStatus = TypeOf<typeof FederationStatus>;

export const ServerReportReply = struct({ Status: ServerReport, ...QueryMeta.fields });
export const DatacenterStatusReply = struct({ Status: DatacenterStatus, ...QueryMeta.fields });
export const FederationStatusReply = struct({ Status: FederationStatus, ...QueryMeta.fields });
export type StatusReply<Status> = QueryMeta & { readonly Status: Status };

/** `Names` is a digest of the datacenters that the caller knows; see `status/brief.ts`. */
export const BriefRequest = struct({ Datacenter: str, Names: str, ...QueryOptions.fields });
export type BriefRequest = TypeOf<typeof BriefRequest>;
export const BriefReply = struct({ Status: bytes, ...QueryMeta.fields });
export type BriefReply = TypeOf<typeof BriefReply>;

/** The datacenter `Name` has a gateway at `Address`. */
export const AddressRequest = struct({
  Datacenter: str,
  Name: str,
  Address: str,
  ...WriteRequest.fields,
});
export type AddressRequest = TypeOf<typeof AddressRequest>;

/**
 * Announces that the servers with these node IDs and names use the datacenter name `Datacenter`, so
 * that others can object to a duplicate.
 */
export const NameClaim = struct({ Datacenter: str, IDs: list(str), Nodes: list(str) });
export type NameClaim = TypeOf<typeof NameClaim>;
