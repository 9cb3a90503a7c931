/**
 * The records for automatic backups: an operator's orders, the status of each store, and the calls
 * with which one datacenter keeps the backups of another. Consul has none of them.
 */

import {
  bool,
  bytes,
  list,
  map,
  str,
  struct,
  type TypeOf,
  u64,
} from '../../wire/msgpack/schema.ts';
import { WriteRequest } from '../blocks.ts';
import { field, optional, record } from '../record.ts';

const NEVER_NULL = { neverNull: 'always' } as const;

/** The error text begins with this if an order is invalid, so that the caller must change it. */
export const REFUSED_ORDER = 'cannot order a backup';

/** Asks for a backup, after changing the keys or keepers if it names any. */
export const BackupOrder = struct({
  Datacenter: str,
  /** Replace the public recovery keys. */
  Recipients: list(str),
  AddKeeper: str,
  RemoveKeeper: str,
  ...WriteRequest.fields,
});
export type BackupOrder = TypeOf<typeof BackupOrder>;

/** By public recovery key, the key with which the servers prove their backups to its holder. */
export const ProofKeysRequest = struct({ Datacenter: str, Keys: map(str), ...WriteRequest.fields });
export type ProofKeysRequest = TypeOf<typeof ProofKeysRequest>;

export const StoreStatus = record('StoreStatus', {
  /** `local`, `directory`, `s3`, or `datacenter:NAME`. */
  Store: str,
  /** The newest backup that was saved in it; empty if there is none. */
  Name: str,
  /** Why the last try has failed. */
  Error: str,
  /** What the store did not allow, although the backup was saved. */
  Warning: str,
  /** Why the newest backup is less safe in this store than it should be. */
  Lack: str,
  /** A limit of the store that is no fault, such as a keeper with one server. */
  Remark: str,
  /**
   * When the data were last found to be those of the backup `Name`, in Unix milliseconds; 0 if that
   * was not checked since it was made.
   */
  CurrentMs: u64,
});
export type StoreStatus = TypeOf<typeof StoreStatus>;

/** The `Warning` of a store that has taken the backup, but neither shows nor confirms it. */
export const UNVERIFIED =
  'the copies are not verified and old ones stay: the store confirms no checksum, and the key may not read';

export const BackupStatus = record('BackupStatus', {
  Datacenter: str,
  Enabled: bool,
  RecoveryKeys: u64,
  /** The number of the last order, and of the last one for which a backup was tried. */
  Ordered: u64,
  Served: u64,
  Stores: field(list(StoreStatus), NEVER_NULL),
  /** For each keeper, the value of `start -restore`. */
  RestoreFrom: field(list(str), NEVER_NULL),
  /** Of a hub: the addresses at which a site that is being restored gets its backup. */
  HubAddresses: optional(list(str)),
  /** Whether the datacenter's gateways only dial out, so that a restore needs `-dial-out`. */
  DialsOut: bool,
  /** Set if the answering server has a `-config-file`, which no backup contains. */
  HasConfigFile: optional(bool),
  /** The fingerprint of the key that signs its backups; empty before the first. */
  Signer: str,
  /** The number of recovery keys for which the servers have a proof key. */
  ProofKeys: u64,
});
export type BackupStatus = TypeOf<typeof BackupStatus>;

export const StoredBackup = record('StoredBackup', {
  Name: str,
  Bytes: u64,
  /** The server that has the backup; empty for a backup in S3. */
  Node: str,
});
export type StoredBackup = TypeOf<typeof StoredBackup>;

/** A backup on a server of a keeper. Its times are Unix milliseconds, by the keeper's clock. */
export const KeptCopy = record('KeptCopy', {
  ...StoredBackup.fields,
  ReceivedMs: u64,
  /** When its owner asked to remove it; 0 if it has not. */
  RemovedMs: u64,
  Hash: str,
});
export type KeptCopy = TypeOf<typeof KeptCopy>;

/** Why another datacenter than its owner must not get this backup. */
export function plainBackupRefusal({ Name }: StoredBackup, owner: string): string | undefined {
  if (Name.endsWith('.age')) return undefined;
  return `Permission denied: ${Name} is not encrypted, so only agents of ${owner} get it`;
}

export const StoreContent = record('StoreContent', {
  Store: str,
  /** Why `Backups` may be incomplete. */
  Error: str,
  Backups: field(list(StoredBackup), NEVER_NULL),
  /**
   * For the store `kept`, which holds the backups of other datacenters: details of the same
   * backups.
   */
  Kept: field(list(KeptCopy), NEVER_NULL),
});
export type StoreContent = TypeOf<typeof StoreContent>;

export const BackupQuery = struct({
  Datacenter: str,
  Token: str,
  AllowStale: bool,
  /** The datacenter of the agent that was asked. */
  From: str,
  /** Set in calls between servers: the called server looks only at its own disks. */
  Here: bool,
  /** The following fields select a piece of one backup to read. */
  Store: str,
  Backup: StoredBackup,
  Offset: u64,
});
export type BackupQuery = TypeOf<typeof BackupQuery>;

/** What a datacenter asks of a server that keeps its backups. */
export const KeeperRequest = struct({
  /** `list`, `read`, `write`, `remove` or `prove`. */
  Op: str,
  Owner: str,
  Name: str,
  Offset: u64,
  /** For `write`: the size of the whole backup, and one piece. */
  Bytes: u64,
  Data: bytes,
  /** For `write`: hashes of the tickets with which a host without a certificate may read it. */
  Tickets: list(str),
});
export type KeeperRequest = TypeOf<typeof KeeperRequest>;

export const KeeperReply = struct({
  /** For `prove`: some of the copies whose names are later than the given one. */
  Backups: list(StoredBackup),
  Data: bytes,
  /** For `prove`: the SHA-256 of the copy, as each server that has it has just read it. */
  Hashes: list(struct({ Node: str, Hash: str })),
  /** After the last piece of a `write`: other servers of the keeper that have the copy too. */
  Mirrors: list(str),
  /** For a list by ticket: the servers that have answered. */
  Asked: list(str),
  /** For a list by ticket: the other servers. For an owner: those that are off, or cannot prove the copy. */
  Unasked: list(str),
});
export type KeeperReply = TypeOf<typeof KeeperReply>;

/** Between the servers of a keeper. `src/server/backups/mirror.ts` describes the values of `Op`. */
export const MirrorRequest = struct({ Op: str, Owner: str, Name: str, Offset: u64, From: str });
export type MirrorRequest = TypeOf<typeof MirrorRequest>;

export const MirrorReply = struct({
  Owners: list(struct({ Owner: str, Digest: str })),
  Copies: list(KeptCopy),
  Tickets: list(str),
  Data: bytes,
});
export type MirrorReply = TypeOf<typeof MirrorReply>;

/**
 * The request with which a host without a certificate reads backups, using a ticket. Without
 * `Backup.Name`, it lists the backups that the ticket opens.
 */
export const TicketRequest = struct({ Ticket: str, Backup: StoredBackup, Offset: u64, Here: bool });
export type TicketRequest = TypeOf<typeof TicketRequest>;
