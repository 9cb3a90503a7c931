/**
 * The interface of consensus for its users: submit a command, and receive the response of the state
 * machine once the command is durable on a majority and applied here.
 *
 * The texts of the errors are hashicorp/raft's, since clients match them.
 */

import type { RaftConfiguration } from '../wire/raft/servers.ts';

/** Role of this server. `shutdown` after the node has been stopped. */
export type RaftRole = 'follower' | 'candidate' | 'leader' | 'shutdown';

/** The current leader. */
export interface RaftLeader {
  /** Empty when the leader uses a protocol without IDs and is in no known configuration. */
  readonly id: string;
  readonly address: string;
}

/** Why a server could not help to replace a leader now. */
export type Obstacle =
  | 'catching-up'
  | 'installing-snapshot'
  | 'disk-failing'
  | 'disk-stalled'
  | 'superseded'
  | 'stopped';

/**
 * Whether a node that has come this far can no longer be bootstrapped. Term 1 without a log does not
 * count: a crash during the bootstrap leaves it, and elections begin at term 2.
 */
export function isPastBootstrap({
  lastIndex,
  term,
}: Pick<RaftView, 'lastIndex' | 'term'>): boolean {
  return lastIndex > 0 || term > 1;
}

/** The state of the raft node at one moment. */
export interface RaftView {
  readonly role: RaftRole;
  readonly term: number;
  readonly leader: RaftLeader | undefined;
  /** Milliseconds since the last contact with the leader; 0 on the leader, `undefined` = never. */
  readonly lastContactMs: number | undefined;
  /** Its changes alone are not sent as `raft.changed`. */
  readonly obstacle: Obstacle | undefined;
  /** The latest configuration in the log, committed or not; it is the one in use. */
  readonly configuration: RaftConfiguration;
  readonly configurationIndex: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly snapshotIndex: number;
  readonly snapshotTerm: number;
}

export type ConsensusErrorKind =
  | 'not-leader'
  | 'leadership-lost'
  | 'transfer-in-progress'
  | 'snapshot-restored'
  | 'enqueue-timeout'
  | 'shutdown'
  | 'cannot-bootstrap'
  | 'nothing-to-snapshot'
  | 'configuration'
  | 'transfer'
  | 'storage';

/** Error texts that clients match. */
export const CONSENSUS_TEXTS = {
  'not-leader': 'node is not the leader',
  'leadership-lost': 'leadership lost while committing log',
  'transfer-in-progress': 'leadership transfer in progress',
  'snapshot-restored': 'snapshot restored while committing log',
  'enqueue-timeout': 'timed out enqueuing operation',
  shutdown: 'raft is already shutdown',
  'cannot-bootstrap': 'bootstrap only works on new clusters',
  'nothing-to-snapshot': 'nothing new to snapshot',
} as const;

/** Why consensus refused or lost an operation. */
export class ConsensusError extends Error {
  override readonly name = 'ConsensusError';
  readonly kind: ConsensusErrorKind;
  constructor(kind: ConsensusErrorKind, text?: string, options?: { readonly cause?: unknown }) {
    super(text ?? CONSENSUS_TEXTS[kind as keyof typeof CONSENSUS_TEXTS] ?? kind, options);
    this.kind = kind;
  }
}

/** A snapshot that is durable on this server. */
export interface StoredSnapshot {
  /** `<term>-<index>-<unix ms>`. */
  readonly id: string;
  readonly index: number;
  readonly term: number;
  readonly configuration: RaftConfiguration;
  readonly configurationIndex: number;
  /** Bytes of the state. */
  readonly size: number;
  /** The state, verified against its checksum while it is read: throws at the end if it differs. */
  chunks(): AsyncIterable<Uint8Array>;
}

/** One log entry of a command that is split over several. */
export interface CommandPiece {
  readonly data: Uint8Array;
  /** The encoded `ChunkInfo` (src/state/fsm/chunking.ts): number of this piece, and of all pieces. */
  readonly extensions: Uint8Array;
}

/** Options of a member change. `prevIndex` 0 = do not compare with the latest configuration. */
export interface MemberChangeOptions {
  readonly prevIndex: number;
}

/**
 * All rejections are `ConsensusError`s. After `not-leader` and `transfer-in-progress` nothing was
 * done; after `leadership-lost` and `snapshot-restored` the outcome is unknown.
 */
export interface Consensus {
  /**
   * Replicates one command (type byte and body). Resolves with the response of the state machine;
   * if that is an `Error` value, it is a response too, not a rejection.
   */
  apply(command: Uint8Array): Promise<unknown>;
  /** Replicates commands as adjacent log entries. Resolves with the responses in the same order. */
  applyBatch(commands: readonly Uint8Array[]): Promise<readonly unknown[]>;
  /**
   * Replicates the pieces of a split command as adjacent log entries. Resolves with the responses
   * in the same order; the last one is that of the whole command.
   */
  applyPieces(pieces: readonly CommandPiece[]): Promise<readonly unknown[]>;
  /** Resolves when everything committed before has been applied here. */
  barrier(): Promise<void>;
  /** Resolves when a majority has confirmed, after the call, that this server leads. */
  verifyLeader(): Promise<void>;
  /** Whether this server leads and, by its clock, no other can have been elected yet. Cheap. */
  holdsLease(): boolean;
  /**
   * For followers: applies the log through an entry that the leader has named as committed. Resolves
   * with `false` if the log does not have that entry, or if it is not applied within `limitMs`.
   */
  catchUp(
    entry: { readonly index: number; readonly term: number },
    limitMs: number,
  ): Promise<boolean>;
  /** The state at this moment. Cheap. */
  view(): RaftView;
  /**
   * Index of the last log entry whose term is at most `term`. If the log begins after that entry, the
   * index before its beginning.
   */
  lastIndexUpTo(term: number): number;
  addVoter(id: string, address: string, options: MemberChangeOptions): Promise<void>;
  addNonvoter(id: string, address: string, options: MemberChangeOptions): Promise<void>;
  demoteVoter(id: string, options: MemberChangeOptions): Promise<void>;
  removeServer(id: string, options: MemberChangeOptions): Promise<void>;
  /** Writes the first configuration. Rejects with `cannot-bootstrap` if there is any raft state. */
  bootstrap(configuration: RaftConfiguration): Promise<void>;
  /** Whether log, vote or snapshot are not empty; bootstrapping is then no longer possible. */
  hasState(): boolean;
  /** Takes a snapshot of the applied state. Resolves when the snapshot is durable. */
  snapshot(): Promise<StoredSnapshot>;
  /**
   * Replaces the state of the whole cluster by a snapshot taken elsewhere (leader only). `index` is
   * the index at which the snapshot was taken; the log continues above it.
   */
  restore(snapshot: {
    readonly index: number;
    readonly size: number;
    readonly chunks: AsyncIterable<Uint8Array>;
  }): Promise<void>;
  /**
   * Transfers leadership to the best follower, or to the given one. Resolves when this server no
   * longer leads.
   */
  leadershipTransfer(to?: { readonly id: string; readonly address: string }): Promise<void>;
}
