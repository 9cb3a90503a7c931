/** Raft configuration, autopilot and snapshots over RPC. */

import {
  any,
  bool,
  duration,
  durationText,
  i64,
  list,
  map,
  slice,
  str,
  struct,
  type TypeOf,
  u64,
} from '../../wire/msgpack/schema.ts';
import { time } from '../../wire/msgpack/time.ts';
import { QueryMeta, RaftIndex, raftIndex, WriteRequest } from '../blocks.ts';
import { shortText, storedRecord } from '../limits/limits.ts';
import { record } from '../record.ts';

/** `Obstacle` says why a server cannot vote. Only mobius has it; other readers skip it. */
const WITH_OBSTACLE = { omitEmpty: ['Obstacle'] } as const;

/** The limits of the server's store, in bytes, are skipped in the same way. */
export const RaftStats = struct(
  {
    LastContact: str,
    LastTerm: u64,
    LastIndex: u64,
    Obstacle: str,
    StoreHeapMax: u64,
    StoreTotalMax: u64,
  },
  { omitEmpty: ['Obstacle', 'StoreHeapMax', 'StoreTotalMax'] },
);
export type RaftStats = TypeOf<typeof RaftStats>;

/**
 * The last entry that the leader has applied; `Index` is 0 if followers must forward their reads.
 * `ACLs` names its settings that decide rights, and is empty without ACLs.
 */
export const ReadPosition = struct({ Index: u64, Term: u64, ACLs: str });
export type ReadPosition = TypeOf<typeof ReadPosition>;

const RaftServer = record('RaftServer', {
  ID: str,
  Node: str,
  Address: str,
  Leader: bool,
  ProtocolVersion: str,
  Voter: bool,
});
export type RaftServer = TypeOf<typeof RaftServer>;

export const RaftConfigurationResponse = record('RaftConfigurationResponse', {
  Servers: slice(RaftServer),
  Index: raftIndex,
});
export type RaftConfigurationResponse = TypeOf<typeof RaftConfigurationResponse>;

export const RaftRemovePeerRequest = struct({
  Datacenter: str,
  Address: str,
  ID: str,
  ...WriteRequest.fields,
});
export type RaftRemovePeerRequest = TypeOf<typeof RaftRemovePeerRequest>;

export const AutopilotConfig = storedRecord('AutopilotConfiguration', {
  CleanupDeadServers: bool,
  LastContactThreshold: durationText,
  MaxTrailingLogs: u64,
  MinQuorum: u64,
  ServerStabilizationTime: durationText,
  RedundancyZoneTag: shortText,
  DisableUpgradeMigration: bool,
  UpgradeVersionTag: shortText,
  ...RaftIndex.fields,
});
export type AutopilotConfig = TypeOf<typeof AutopilotConfig>;

export const AutopilotSetConfigRequest = struct({
  Datacenter: str,
  Config: AutopilotConfig,
  CAS: bool,
  ...WriteRequest.fields,
});
export type AutopilotSetConfigRequest = TypeOf<typeof AutopilotSetConfigRequest>;

export const AutopilotServerHealth = struct(
  {
    ID: str,
    Name: str,
    Address: str,
    SerfStatus: i64,
    Version: str,
    Leader: bool,
    LastContact: duration,
    LastTerm: u64,
    LastIndex: u64,
    Healthy: bool,
    Voter: bool,
    StableSince: time,
    Obstacle: str,
  },
  WITH_OBSTACLE,
);
export type AutopilotServerHealth = TypeOf<typeof AutopilotServerHealth>;

export const AutopilotHealthReply = struct({
  Healthy: bool,
  FailureTolerance: i64,
  Servers: slice(AutopilotServerHealth),
});
export type AutopilotHealthReply = TypeOf<typeof AutopilotHealthReply>;

/** `State`: `leader`, `voter`, `non-voter`; `NodeStatus`: `alive`, `left`, `failed`, `unknown`. */
export const AutopilotServerState = struct({
  Server: struct({
    ID: str,
    Name: str,
    Address: str,
    NodeStatus: str,
    Version: str,
    Meta: map(str),
    RaftVersion: i64,
    NodeType: str,
    Ext: any,
  }),
  State: str,
  Stats: struct({ LastContact: duration, LastTerm: u64, LastIndex: u64 }),
  Health: struct({ Healthy: bool, StableSince: time, Obstacle: str }, WITH_OBSTACLE),
});
export type AutopilotServerState = TypeOf<typeof AutopilotServerState>;

/** `Servers` has server IDs as keys. */
export const AutopilotState = struct({
  Healthy: bool,
  FailureTolerance: i64,
  Servers: map(AutopilotServerState),
  Leader: str,
  Voters: slice(str),
  Ext: any,
});
export type AutopilotState = TypeOf<typeof AutopilotState>;

/** `Op`: 0 save, 1 restore. */
export const SnapshotRequest = struct(
  {
    Datacenter: str,
    Token: str,
    AllowStale: bool,
    Op: i64,
    /** Not Consul's: the later withdrawals that a restore takes back. */
    Revive: list(str),
  },
  { omitEmpty: ['Revive'] },
);
export type SnapshotRequest = TypeOf<typeof SnapshotRequest>;
export const SNAPSHOT_SAVE = 0;
export const SNAPSHOT_RESTORE = 1;
/** Not Consul's: the answer is the JSON of what a restore would change. */
export const SNAPSHOT_PLAN = 100;

/** A non-empty `Error` means that the request failed and no data follows. */
export const SnapshotResponse = struct({ Error: str, ...QueryMeta.fields });
export type SnapshotResponse = TypeOf<typeof SnapshotResponse>;
