/**
 * The state of a raft node, and the effects of a step.
 *
 * The algorithm is pure: a step takes the node and an input, and returns the next node and the
 * effects as data. The caller must carry out the effects in order, except that an effect with
 * `after` waits until everything persisted up to that number is durable.
 */

import type {
  ConsensusErrorKind,
  RaftLeader,
  RaftRole,
  StoredSnapshot,
} from '../../src/state/consensus.ts';
import type { LogEntry } from '../../src/wire/raft/log-entry.ts';
import type {
  AppendEntriesRequest,
  AppendEntriesResponse,
  InstallSnapshotRequest,
  RaftRequest,
  RaftResponse,
  RequestPreVoteResponse,
  RequestVoteResponse,
} from '../../src/wire/raft/messages.ts';
import type { RaftConfiguration, RaftServer } from '../../src/wire/raft/servers.ts';
import type { Handle } from '../handle.ts';
import type { Message, Reply } from '../messages.ts';
import type { MemberChange, Proposal } from '../routes/raft.ts';
import type { RaftSettings } from './limits.ts';
import type { LogPoint, LogView } from './log-view.ts';

/** A configuration and the index of its log entry. */
export interface PlacedConfiguration {
  readonly index: number;
  readonly configuration: RaftConfiguration;
}

/** What must survive a crash, besides the log. */
export interface HardState {
  readonly term: number;
  /** Address of the candidate that this node voted for in `term`; empty if it has not voted. */
  readonly votedFor: string;
  /** As in `RaftNode`. Absent when nothing was saved, or by a version without this field. */
  readonly catchingUp?: boolean | undefined;
  /** As in `RaftNode`. */
  readonly supersededBy?: number | undefined;
}

/** The replication state of one other server. */
export interface Progress {
  server: RaftServer;
  /** Highest index known to be durable there. */
  match: number;
  /** Next index to send. */
  next: number;
  /** `probe`: one request at a time, to find where the logs agree. */
  mode: 'probe' | 'pipeline' | 'snapshot';
  inFlight: number;
  /** Answers to requests of an older epoch do not change `next`. */
  epoch: number;
  contactAtMs: number;
  /** When the newest request was sent that the peer has accepted. Leases count from this time. */
  leaseFromMs: number;
  failures: number;
  retryAtMs: number;
  /** When the next append is due even if there is nothing to send. */
  appendAtMs: number;
  /** The commit index in the newest append. */
  commitSent: number;
  heartbeatAtMs: number;
  heartbeatInFlight: boolean;
  heartbeatFailures: number;
  /** Highest verification round that was sent, and highest that was answered. */
  roundSent: number;
  roundAnswered: number;
}

export interface Verification {
  readonly round: number;
  /** Must be applied before the answer is sent: everything committed at the time of the request. */
  readonly readIndex: number;
  readonly reply: Reply<null>;
}

export interface Transfer {
  readonly to: string;
  /** Absent when the leader has begun the transfer itself. */
  readonly reply: Reply<null> | undefined;
  readonly deadlineMs: number;
  sent: boolean;
}

export interface QueuedChange {
  readonly change: MemberChange;
  readonly prevIndex: number;
  readonly reply: Reply<null>;
}

export interface Leadership {
  /**
   * Index of the first entry of this term. Entries below it are not committed by counting replicas.
   */
  firstIndex: number;
  progress: Map<string, Progress>;
  verifications: Verification[];
  round: number;
  changes: QueuedChange[];
  transfer: Transfer | undefined;
  /**
   * A server was sent TimeoutNow. It may win the election while others still receive messages of
   * this leader, so there is no lease for the rest of this term.
   */
  leaseGivenUp: boolean;
}

export interface Election {
  /** `canvass`: the pre-vote, in which the term does not change. (Raft thesis 9.6) */
  stage: 'canvass' | 'vote';
  /** Servers that would vote for this node in the next term. */
  willing: Set<string>;
  /**
   * Servers that have voted for this node in this term, if it has stood in it. They are kept during
   * the pre-vote for the next term: on a busy machine votes may arrive after the election timeout,
   * and they still count.
   */
  votes: Set<string> | undefined;
  /**
   * Our own vote counts once the `persist` with this number, which holds our term and vote, is
   * durable.
   */
  selfAfter: number;
}

/** A write that has been open for too long; see `hung-disk.ts`. */
export interface Hang {
  /** The end of the log when the disk was declared hung. */
  readonly lastIndex: number;
  /** This node has begun a transfer of its leadership since. */
  readonly hasOffered: boolean;
}

export interface RaftNode {
  readonly self: { readonly id: string; readonly address: string };
  readonly settings: RaftSettings;
  role: Exclude<RaftRole, 'shutdown'>;
  term: number;
  votedFor: string;
  /**
   * The node started empty, and has not received all committed entries since. It may have lost its
   * disk, with entries that it had promised to keep, so it neither votes nor stands for election.
   */
  catchingUp: boolean;
  /** While catching up: the term of the latest leader, and the first commit index that it sent. */
  catchUpTarget: LogPoint | undefined;
  /** The term of a later era that this node has met; it then takes part in nothing (`eras.ts`). */
  supersededBy: number | undefined;
  leader: RaftLeader | undefined;
  /** The leader's process is gone. Other candidates are refused only until its lease ends. */
  leaderGone: boolean;
  log: LogView;
  /** The committed configuration first, the newest last; never empty. */
  configurations: readonly PlacedConfiguration[];
  commitIndex: number;
  /** Last index handed to the state machine, and last index that it has applied. */
  applyingIndex: number;
  appliedIndex: number;
  /** Number of the latest `persist` effect, and of the latest one that is durable. */
  persistIssued: number;
  persistDone: number;
  /** Sequence number of the newest hard state. */
  hardStateIssued: number;
  /** Entries up to here are durable. */
  persistIndex: number;
  persistPending: readonly { readonly sequence: number; readonly lastIndex: number }[];
  /** Since when the disk has work and has finished none; infinite while it has none. */
  writingSinceMs: number;
  hang: Hang | undefined;
  storage: 'ready' | 'failed';
  /** Monotonic time of the last input that had one. */
  nowMs: number;
  /** Unix time minus monotonic time; `undefined` until the first timer fires. */
  wallOffsetMs: number | undefined;
  contactAtMs: number | undefined;
  electionAtMs: number;
  /**
   * No votes before this time: a leader may rely on a lease that this node confirmed before a
   * restart.
   */
  votesFromMs: number;
  snapshotAtMs: number;
  snapshotsTaking: number;
  /** Ticket of the snapshot that is being received. */
  installing: number | undefined;
  /** The caller of a restore whose snapshot is being written. Proposals are refused meanwhile. */
  restoring: Reply<null> | undefined;
  /** State of the random numbers. */
  random: number;
  election: Election | undefined;
  leadership: Leadership | undefined;
}

/** What a node reads from disk when it starts. */
export interface StoredState {
  readonly hardState: HardState;
  readonly log: LogView;
  /** Configuration of the newest snapshot; index 0 and no servers when there is none. */
  readonly configuration: PlacedConfiguration;
}

/** The same as plain data, for an event. */
export interface FoundOnDisk extends Omit<StoredState, 'log'> {
  /** Where the newest snapshot ends. */
  readonly snapshot: LogPoint;
  readonly entries: readonly LogEntry[];
}

/** A request to a peer, with the fields that are needed to interpret its answer. */
export type PeerMessage =
  | {
      readonly kind: 'append';
      readonly term: number;
      readonly epoch: number;
      readonly sentAtMs: number;
      readonly lastIndex: number;
      readonly body: AppendEntriesRequest;
    }
  | {
      readonly kind: 'heartbeat';
      readonly term: number;
      readonly round: number;
      readonly sentAtMs: number;
      readonly body: AppendEntriesRequest;
    }
  | { readonly kind: 'vote'; readonly term: number; readonly request: RaftRequest }
  | { readonly kind: 'pre-vote'; readonly term: number; readonly request: RaftRequest }
  | { readonly kind: 'timeout-now'; readonly term: number; readonly request: RaftRequest }
  /** Send the newest snapshot; answered by `snapshot`. */
  | { readonly kind: 'snapshot'; readonly term: number; readonly epoch: number };

/** The outcome of a message to a peer. */
export type PeerAnswer =
  | {
      readonly kind: 'append';
      readonly term: number;
      readonly epoch: number;
      readonly sentAtMs: number;
      readonly prevIndex: number;
      readonly lastIndex: number;
      readonly response: AppendEntriesResponse;
    }
  | {
      readonly kind: 'heartbeat';
      readonly term: number;
      readonly round: number;
      readonly sentAtMs: number;
      readonly response: AppendEntriesResponse;
    }
  | { readonly kind: 'vote'; readonly term: number; readonly response: RequestVoteResponse }
  /** `term` is the requested term. Without a response, the peer does not support pre-votes. */
  | {
      readonly kind: 'pre-vote';
      readonly term: number;
      readonly response: RequestPreVoteResponse | undefined;
    }
  | {
      readonly kind: 'snapshot';
      readonly term: number;
      readonly epoch: number;
      readonly index: number;
      readonly response: { readonly Term: number; readonly Success: boolean };
    }
  | {
      readonly kind: 'failed';
      readonly of: PeerMessage['kind'];
      readonly term: number;
      readonly epoch: number;
      readonly error: Error;
    };

/**
 * Number of a `persist` effect. An effect with `after` must wait until that `persist`, and all
 * before it, are durable: a vote or an acknowledgement must not be sent earlier. 0 waits for
 * nothing.
 */
export type PersistSequence = number;

/** Carried out in the order of the list. Those with `after` may be carried out later. */
export type Effect =
  | {
      readonly type: 'persist';
      readonly sequence: PersistSequence;
      readonly hardState?: HardState;
      /** Replace everything in the log from the index of the first entry on. */
      readonly entries?: readonly LogEntry[];
      /** Drop all entries; the log continues after this snapshot. */
      readonly reset?: LogPoint;
    }
  /** Entries up to here are no longer needed and may be deleted later. */
  | { readonly type: 'compact'; readonly through: number }
  | {
      readonly type: 'send';
      readonly to: RaftServer;
      readonly after: PersistSequence;
      readonly message: PeerMessage;
    }
  | {
      readonly type: 'answer';
      readonly ticket: number;
      readonly after: PersistSequence;
      readonly error: string;
      readonly response: RaftResponse | null;
    }
  | {
      readonly type: 'apply';
      readonly entries: readonly LogEntry[];
      readonly throughIndex: number;
    }
  /** Everything up to here is applied; `responses` answer the commands of the last `apply`. */
  | {
      readonly type: 'applied';
      readonly throughIndex: number;
      readonly responses: readonly unknown[];
    }
  /** These proposals are in the log from `firstIndex` on; their callers wait for `applied`. */
  | { readonly type: 'accept'; readonly firstIndex: number; readonly replies: readonly AnyReply[] }
  /** All callers that wait for `applied` get this error. */
  | { readonly type: 'abandon'; readonly error: ConsensusErrorKind }
  | { readonly type: 'settle'; readonly reply: Reply<null>; readonly after: PersistSequence }
  | {
      readonly type: 'refuse';
      readonly replies: readonly AnyReply[];
      readonly error: ConsensusErrorKind;
      readonly text?: string;
    }
  | {
      readonly type: 'snapshot.take';
      readonly at: LogPoint;
      readonly configuration: PlacedConfiguration;
      readonly reply: Reply<StoredSnapshot> | undefined;
    }
  | {
      readonly type: 'snapshot.receive';
      readonly ticket: number;
      readonly request: InstallSnapshotRequest;
    }
  /**
   * Write a snapshot from outside. Fails when its size differs. `snapshot.written` comes first,
   * then `snapshot.adopted`.
   */
  | {
      readonly type: 'snapshot.adopt';
      readonly at: LogPoint;
      readonly configuration: PlacedConfiguration;
      readonly size: number;
      readonly chunks: Handle<AsyncIterable<Uint8Array>>;
    }
  /** Load this snapshot into the state machine. */
  | {
      readonly type: 'snapshot.load';
      readonly snapshot: Handle<StoredSnapshot>;
      readonly reply: Reply<null> | undefined;
    }
  /** Remove a snapshot that is not needed. `snapshot.loaded` is sent when this is done. */
  | { readonly type: 'snapshot.drop'; readonly snapshot: Handle<StoredSnapshot> }
  /**
   * Remove all snapshots and clear the state machine. `snapshot.loaded` is sent when this is done.
   */
  | { readonly type: 'snapshot.forget'; readonly after: PersistSequence }
  | { readonly type: 'leadership.gained'; readonly term: number }
  | { readonly type: 'leadership.lost'; readonly term: number }
  | { readonly type: 'view.changed' }
  | { readonly type: 'clock.arm'; readonly atMs: number }
  | {
      readonly type: 'note';
      readonly level: 'debug' | 'info' | 'warn' | 'error';
      readonly text: string;
      readonly fields: Readonly<Record<string, unknown>>;
    };

// biome-ignore lint/suspicious/noExplicitAny: a reply is passed on, whatever its answer is
export type AnyReply = Reply<any>;

/** Inputs. Those that come from the outside of the process carry the time. */
export type Input =
  /** `wallMs`: the same moment as Unix time. */
  | { readonly type: 'clock.reached'; readonly nowMs: number; readonly wallMs: number }
  /**
   * The process did not run for `missedMs`. Due messages are sent before the silence of peers
   * counts.
   */
  | { readonly type: 'time.missed'; readonly nowMs: number; readonly missedMs: number }
  | {
      readonly type: 'requests.received';
      readonly nowMs: number;
      readonly requests: readonly { readonly ticket: number; readonly request: RaftRequest }[];
    }
  | {
      readonly type: 'answers.received';
      readonly nowMs: number;
      readonly answers: readonly { readonly from: string; readonly answer: PeerAnswer }[];
    }
  /** The connections to this leader are broken, and its address refuses new ones. */
  | { readonly type: 'leader.gone'; readonly nowMs: number; readonly address: string }
  | { readonly type: 'storage.persisted'; readonly nowMs: number; readonly sequence: number }
  | { readonly type: 'storage.failed'; readonly nowMs: number; readonly error: Error }
  | { readonly type: 'storage.recovered'; readonly nowMs: number }
  | {
      readonly type: 'snapshot.taken';
      readonly nowMs: number;
      /** Absent when it failed. */
      readonly at: LogPoint | undefined;
    }
  | {
      readonly type: 'snapshot.installed';
      readonly nowMs: number;
      readonly ticket: number;
      readonly at: LogPoint;
      readonly configuration: PlacedConfiguration;
    }
  | {
      readonly type: 'snapshot.refused';
      readonly nowMs: number;
      readonly ticket: number;
      readonly error: string;
    }
  | { readonly type: 'snapshot.progressed'; readonly nowMs: number; readonly ticket: number }
  | {
      readonly type: 'entries.applied';
      readonly throughIndex: number;
      readonly responses: readonly unknown[];
    }
  | {
      readonly type: 'proposals.submitted';
      readonly proposals: readonly Proposal[];
      readonly wallMs?: number;
    }
  | Message<'term.learned'>
  | { readonly type: 'commit.learned'; readonly entry: LogPoint }
  | { readonly type: 'leadership.verify'; readonly reply: Reply<null> }
  | {
      readonly type: 'leadership.transfer';
      readonly to: { readonly id: string; readonly address: string } | null;
      readonly reply: Reply<null>;
    }
  | {
      readonly type: 'configuration.change';
      readonly change: MemberChange;
      readonly prevIndex: number;
      readonly reply: Reply<null>;
    }
  | {
      readonly type: 'cluster.bootstrap';
      readonly configuration: RaftConfiguration;
      readonly reply: Reply<null>;
    }
  | { readonly type: 'snapshot.create'; readonly reply: Reply<StoredSnapshot> }
  | Message<'snapshot.restore'>
  /** A snapshot from outside is completely written. It is valid only if `reply` succeeds. */
  | {
      readonly type: 'snapshot.written';
      readonly nowMs: number;
      readonly at: LogPoint;
      readonly reply: Reply<null>;
    }
  | {
      readonly type: 'snapshot.adopted';
      readonly nowMs: number;
      readonly at: LogPoint;
      readonly configuration: PlacedConfiguration;
      readonly snapshot: Handle<StoredSnapshot>;
    }
  | { readonly type: 'snapshot.unadopted'; readonly nowMs: number; readonly error: string }
  | {
      readonly type: 'snapshot.loaded';
      readonly nowMs: number;
      readonly reply: Reply<null> | undefined;
    }
  | { readonly type: 'snapshot.unloaded'; readonly nowMs: number; readonly error: Error };
