/**
 * What the endpoints need from the rest of the server. Each group of endpoints names its needs in
 * its own file, and declares there what no other group uses.
 */

import type { AutoConfigAuthorization } from '../../acl/login/assertions.ts';
import type { DownPolicy } from '../../acl/token-cache.ts';
import type { Look } from '../../base/look.ts';
import type { ManagedNode } from '../../federation/joining/node-folder.ts';
import type { CheckedCalls } from '../../federation/replication/checked-calls.ts';
import type { StatusSources } from '../../federation/status/server-report.ts';
import type { ACLToken } from '../../model/acl/acl.ts';
import type { ACLReplicationStatus } from '../../model/acl/rpc.ts';
import type {
  AutoConfigRequest,
  AutoConfigResponse,
  SentSettings,
} from '../../model/cluster/auto-config.ts';
import type { Member } from '../../model/cluster/member.ts';
import type { IntentionPolicy } from '../../model/intention/default.ts';
import type { Guard } from '../../rpc/guard.ts';
import type { RpcCaller } from '../../rpc/method.ts';
import type { Obstacle } from '../../state/consensus.ts';
import type { CommandType } from '../../state/fsm/command-types.ts';
import type { Loss } from '../../state/fsm/primary-join.ts';
import type { RightsSource } from '../../state/store/amended-store.ts';
import type { QueryTimes } from '../../state/store/blocking-query.ts';
import type { DryRunStore, StoreSource } from '../../state/store/store.ts';
import type { Codec } from '../../wire/msgpack/codec.ts';
import type { Log } from '../../world/log/log.ts';
import type { Clock, Random } from '../../world/world.ts';
import type { ClockCheck } from '../autopilot/clock-check.ts';
import type { CaWorld } from '../ca/vault/host.ts';
import type { ShareChanges } from '../shares/owner.ts';

/**
 * Writes one command through Raft. Rejects with Raft's error, or with the error that the state
 * machine returned, so the response is never an error.
 */
export type RaftApply = <Request>(
  type: CommandType,
  codec: Codec<Request>,
  request: Request,
) => Promise<unknown>;

export interface RaftPeer {
  readonly id: string;
  /** `ip:port` of the server port. */
  readonly address: string;
  readonly voter: boolean;
}

/** The node's view of consensus, as of now. */
export interface ConsensusView {
  readonly leading: boolean;
  /** Address of the leader; `null` if none is known. */
  readonly leaderAddress: string | null;
  /** Milliseconds since the last contact with the leader; 0 on the leader, `null` = never. */
  readonly lastContactMs: number | null;
  /** On the leader: whether all entries of earlier terms are applied. */
  readonly readyForConsistentReads: boolean;
  readonly peers: readonly RaftPeer[];
  readonly obstacle?: Obstacle | undefined;
  readonly lastLogTerm: number;
  readonly lastLogIndex: number;
  readonly appliedIndex: number;
}

export interface ConsensusAccess {
  view(): ConsensusView;
  /** Whether the store has what this server's disk had at the start, as far as it is committed. */
  restored(): boolean;
  /** Whether this server is the leader, and no other server can have been elected yet. */
  holdsLease(): boolean;
  /**
   * Resolves when everything acknowledged before the call can be read here. Rejects if this server
   * is no longer the leader.
   */
  verifyLeader(): Promise<void>;
  /** Removes a server from the configuration; rejects with Raft's error. */
  removeServer(id: string): Promise<void>;
  /** Resolves when this server is no longer the leader; rejects with Raft's error. */
  transferLeadership(to: RaftPeer | undefined): Promise<void>;
}

/** A key operation for all members of a gossip pool. */
export interface KeyOrder {
  readonly operation: 'list' | 'install' | 'use' | 'remove';
  /** Raw key; empty for `list`. */
  readonly key: Uint8Array;
  readonly relayFactor: number;
  /** Names of alive members whose answers are neither awaited nor counted. */
  readonly without?: readonly string[];
}

/** The combined responses of the members. */
export interface KeyAnswers {
  /** Error texts by member. */
  readonly messages: Readonly<Record<string, string>>;
  /** Base64 key → number of members that have it. */
  readonly keys: Readonly<Record<string, number>>;
  /** Base64 key → number of members that use it as their primary key. */
  readonly primaryKeys: Readonly<Record<string, number>>;
  /** Alive members when the operation began. */
  readonly nodes: number;
  /** Empty when all members succeeded. */
  readonly error: string;
}

export type KeyChange = (order: KeyOrder) => Promise<KeyAnswers>;

/** What a server sends to new client agents, and how it authorizes them. */
export interface AutoConfigSetup {
  readonly autoConfig: { readonly authorization: AutoConfigAuthorization };
  /** The settings that are the same for all clients. */
  settings(): Partial<SentSettings>;
  /** PEM texts of the CAs that this server was configured with. */
  configuredCaPem(): readonly string[];
  /** Sends a request on to the leader, at `ip:port`. */
  callLeader(address: string, request: AutoConfigRequest): Promise<AutoConfigResponse>;
}

/** What a server that `start` has set up passes on to the hosts that it invites. */
export interface InvitingSetup {
  readonly node: ManagedNode;
  /** The key in use, base64. */
  readonly gossipKey: () => string;
  readonly replicationToken: () => string;
}

/** The index in the file that allows another bootstrap of ACLs. */
export interface BootstrapReset {
  /** 0 if the file does not exist or contains no number. */
  read(): Promise<number>;
  remove(): Promise<void>;
}

export interface ServerAcls extends Guard {
  /** Whether a token has turns of its own in the fair queue. Absent: none has. */
  readonly hasOwnTurns?: (secret: string) => boolean;
  /** The token of a request with this secret; `null` if it is unknown or has expired. */
  tokenOf(secret: string): ACLToken | null | Promise<ACLToken | null>;
  /** `resolve` for a method that must also work while the server lacks a withdrawal. */
  readonly resolveAnyway?: Guard['resolve'];
  /** False in a secondary that does not copy tokens: its servers each have a cache of them. */
  usesStoredTokens(): boolean;
  /** Whether the token is in this server's store. */
  isStored(secret: string): boolean;
  /** Applies to connections that no intention matches. */
  readonly defaultPolicy: 'allow' | 'deny';
  /** Applies while the primary datacenter cannot be reached. */
  readonly downPolicy: DownPolicy;
  /** Name of this node, which is part of expanded tokens. */
  readonly node: string;
  readonly bootstrapReset: BootstrapReset;
}

export interface ReplicatedAcls {
  status(): ACLReplicationStatus;
  /** Whether the datacenter may have local tokens: only if global ones are replicated. */
  localTokens(): boolean;
}

/** Replication from the primary datacenter to this secondary. */
export interface ReplicationAccess {
  readonly primary: string;
  /** What the join would delete here, as far as the leader knows. */
  readonly losses: () => Look<readonly Loss[]>;
  /** Calls whose answers are copied. */
  readonly checked: RpcCaller & Pick<CheckedCalls, 'agree'>;
  /** Absent without ACLs. */
  readonly acls?: ReplicatedAcls | undefined;
}

/** What every read needs. */
export interface ReadDeps {
  readonly datacenter: string;
  /** Without `dryRun`, config entries and transactions cannot be tried. */
  readonly store: StoreSource & Partial<DryRunStore>;
  /** The store for decisions on rights, which `rights-read.ts` reads. Absent: `store`. */
  readonly rights?: RightsSource | undefined;
  /** Absent: Consul's defaults. */
  readonly queryTimes?: QueryTimes;
  readonly clock: Clock;
  readonly random: Random;
  readonly consensus: ConsensusAccess;
}

/** What several groups need. */
interface SharedDeps extends ReadDeps {
  readonly raftApply: RaftApply;
  /** Asks the owner of the shares to end one. Absent on a server that shares no keys. */
  readonly endShare?: ShareChanges['end'];
  /** `null`: ACLs are disabled, and all requests are allowed. */
  readonly acls: ServerAcls | null;
  /** `undefined` in the primary datacenter. It changes when the primary moves, like `connect.primary`. */
  readonly replication: () => ReplicationAccess | undefined;
  /** Whether Connect is enabled, and whether this is the primary datacenter. */
  readonly connect: { readonly enabled: boolean; readonly primary: boolean };
  /** `default_intention_policy`, if it is set. */
  readonly intentionPolicy?: IntentionPolicy | undefined;
  /** Calls other servers: the leader, and servers of remote datacenters. */
  readonly rpc: RpcCaller;
  readonly log: Log;
  /** Access to the identity providers that verify logins, and to Vault. */
  readonly world: CaWorld;
  /** Absent: the methods of the federation's status are not served. */
  readonly status?: StatusSources;
  /** The rest of a key's lock delay in milliseconds; 0 = the key can be locked. */
  lockDelayMs(key: string): number;
  /** Names of all known datacenters, nearest first, including the local one. */
  datacenters(): readonly string[];
  /**
   * The members of the LAN pool; absent: this server is alone. With `servers`, the others may be
   * left out.
   */
  lanMembers?(needed?: 'servers'): Iterable<Member>;
  wanMembers?(): Iterable<Member>;
  /** Compares this server's time with that of the other voters. Absent: this server is alone. */
  readonly clockCheck?: Pick<ClockCheck, 'isWrong' | 'agreedNow'>;
}

export type Needs<Name extends keyof SharedDeps> = Pick<SharedDeps, Name>;

export type WriteDeps = ReadDeps & Needs<'raftApply'>;
