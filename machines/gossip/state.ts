/**
 * The state of a pool: memberlist's table of nodes with its failure detector, and serf's members,
 * clocks, events and queries. All of it is immutable: a transition works on a `Work`, which copies
 * what it changes. Times are monotonic milliseconds, taken from the events.
 */

import type {
  Coordinate,
  CoordinatesView,
  Duplicate,
  Member,
  PoolDigest,
} from '../../src/model/cluster/member.ts';
import type { KeyRing } from '../../src/wire/gossip/keyring.ts';
import type { PushPullState, Query } from '../../src/wire/gossip/serf.ts';
import type { PushPull } from '../../src/wire/gossip/stream.ts';
import type { Endpoint } from '../../src/world/world.ts';
import type { Reply } from '../messages.ts';
import type {
  Barred,
  GossipPeer,
  JoinOutcome,
  KeyOperation,
  KeyOutcome,
} from '../routes/gossip.ts';
import type { Candidate } from './admission.ts';
import type { BroadcastQueue } from './broadcasts.ts';
import type { PoolConfig } from './config.ts';
import type { QueryOutcome } from './serf-requests.ts';
import type { Vivaldi } from './vivaldi.ts';

export type NodeState = 'alive' | 'suspect' | 'dead' | 'left';

/** A node in memberlist's table. */
export interface Node {
  readonly name: string;
  readonly address: string;
  readonly port: number;
  readonly meta: Uint8Array;
  /** Six protocol versions, one byte each. */
  readonly versions: Uint8Array;
  readonly incarnation: number;
  readonly state: NodeState;
  readonly changedMs: number;
}

/** A running suspicion (Lifeguard): the more members confirm it, the sooner it ends. */
export interface Suspicion {
  readonly startMs: number;
  readonly deadlineMs: number;
  readonly minMs: number;
  readonly maxMs: number;
  /** Confirmations that shorten the suspicion to `minMs`; 0: it always lasts for `minMs`. */
  readonly confirmationsMax: number;
  /** Members that have suspected the node, the first one included. */
  readonly accusers: ReadonlySet<string>;
  readonly confirmations: number;
}

/** The probe in progress; there is one at a time. */
export interface Probe {
  readonly sequence: number;
  readonly target: string;
  readonly peer: GossipPeer;
  readonly sentMs: number;
  /** Until then, an ack is direct and gives a round trip time. */
  readonly directUntilMs: number;
  readonly deadlineMs: number;
  readonly phase: 'direct' | 'indirect';
  readonly nacksExpected: number;
  readonly nacks: number;
  /** Whether a stream ping was sent, and whether it was answered. */
  readonly streamPing: 'none' | 'pending' | 'answered';
}

/** A ping that this node sent for another member. */
export interface Relay {
  readonly requester: GossipPeer;
  /** Sequence number of the requester. */
  readonly sequence: number;
  readonly nack: boolean;
  readonly deadlineMs: number;
}

/** A stream that this node opened. */
export type Exchange =
  | { readonly purpose: 'sync'; readonly peer: GossipPeer }
  | { readonly purpose: 'join'; readonly peer: GossipPeer; readonly joinId: number }
  | { readonly purpose: 'ping'; readonly peer: GossipPeer; readonly sequence: number };

/** A join in progress. */
export interface Join {
  /** Addresses still being resolved. */
  readonly resolving: number;
  readonly waiting: readonly GossipPeer[];
  readonly running: number;
  readonly joined: number;
  readonly errors: readonly string[];
  /** Peers that have not answered. */
  readonly silent: readonly GossipPeer[];
  readonly oldEvents: 'ignore' | 'replay';
  /** `rejoin`: members of a snapshot, until one answers. `reconnect`: a failed member. */
  readonly cause: 'command' | 'rejoin' | 'reconnect';
  readonly reply: Reply<JoinOutcome> | null;
}

/** The table of a peer, while it is merged. */
export interface Merge {
  readonly remote: PushPull;
  readonly purpose: 'join' | 'sync';
  readonly oldEvents: Join['oldEvents'];
  /** The stream of this node, or the peer that has opened one. */
  readonly source: Exclude<Exchange, { readonly purpose: 'ping' }> | Endpoint;
  readonly stage: 'versions' | 'candidates' | 'admission' | 'nodes' | 'serf' | 'intents';
  /** Nodes or intents that this stage has handled. */
  readonly at: number;
  readonly candidates: readonly (readonly Candidate[])[];
  /** Decoded by the stage `serf`. `present` are the members that it does not list as left. */
  readonly serf?: { readonly body: PushPullState; readonly present: readonly string[] };
}

/** What serf stores about a member, besides the published `Member`. */
export interface MemberBookkeeping {
  /** Lamport time of the last intent about it. */
  readonly statusTime: bigint;
  /** When it began to leave, failed or left. */
  readonly statusMs: number;
}

/** An intent about a member that is not known yet. */
export interface EarlyIntent {
  readonly kind: 'join' | 'leave';
  readonly ltime: bigint;
  readonly heardMs: number;
}

/** User events of one Lamport time. */
export interface EventSlot {
  readonly ltime: bigint;
  readonly events: readonly { readonly name: string; readonly payload: Uint8Array }[];
}

/** Queries of one Lamport time, by id. */
export interface QuerySlot {
  readonly ltime: bigint;
  readonly ids: readonly number[];
}

/** A query of this node that collects answers. */
export interface RunningQuery {
  readonly ltime: bigint;
  readonly id: number;
  readonly deadlineMs: number;
  readonly acks: readonly string[];
  readonly responses: readonly { readonly from: string; readonly payload: Uint8Array }[];
  /** Only key operations are repeated. */
  readonly repeats: QueryRepeats | null;
  /** Receiver of the outcome. */
  readonly owner:
    | { readonly kind: 'asker'; readonly reply: Reply<QueryOutcome> }
    | {
        readonly kind: 'keys';
        readonly operation: KeyOperation;
        /** The members that must answer, this one included. No other can answer in their place. */
        readonly members: ReadonlySet<string>;
        readonly without: readonly string[];
        readonly reply: Reply<KeyOutcome>;
      }
    | { readonly kind: 'conflict' };
}

export interface QueryRepeats {
  /** The query, with the highest ID that it has had. */
  readonly last: Query;
  /** The other members that must answer. */
  readonly asked: readonly string[];
  readonly dueMs: readonly number[];
}

/** A query of another member that may still be answered. */
export interface OpenQuery {
  readonly query: Query;
  readonly deadlineMs: number;
}

/** A wait until a broadcast has been sent out. */
export interface Wait {
  readonly deadlineMs: number;
  readonly purpose: 'leave-intent' | 'leave-dead' | 'force-leave' | 'tags';
  readonly reply: Reply<null> | null;
}

export interface PruneOrder {
  readonly name: string;
  readonly dueMs: number;
}

/** Limits the log lines of each second, so that packets from outside cannot fill the disk. */
export interface LogAllowance {
  readonly sinceMs: number;
  readonly lines: number;
  /** Lines dropped since the last one that was written. */
  readonly dropped: number;
}

/** Counters for diagnosis. */
export interface PoolCounts {
  readonly packetsUnreadable: number;
  readonly messagesDropped: number;
  readonly probesFailed: number;
  readonly refutations: number;
}

export type LeavePhase = 'no' | 'leaving' | 'departed';

/** A peer that a join did not reach. */
export interface MissingPeer {
  readonly peer: GossipPeer;
  readonly sinceMs: number;
}

export interface PoolState {
  readonly config: PoolConfig;
  readonly nowMs: number;
  readonly random: number;
  readonly keyRing: KeyRing;
  readonly tags: Readonly<Record<string, string>>;
  readonly leave: LeavePhase;

  readonly nodes: ReadonlyMap<string, Node>;
  /** Names in probe order, self included. */
  readonly order: readonly string[];
  readonly orderAt: number;
  readonly sequence: number;
  readonly incarnation: number;
  readonly health: number;
  readonly suspicions: ReadonlyMap<string, Suspicion>;
  readonly probe: Probe | null;
  readonly relays: ReadonlyMap<number, Relay>;
  readonly exchanges: ReadonlyMap<number, Exchange>;
  readonly joins: ReadonlyMap<number, Join>;
  /** Large tables. Each tick merges a part of the first. */
  readonly merges: readonly Merge[];
  readonly nextId: number;
  readonly queue: BroadcastQueue;
  readonly probeAtMs: number;
  readonly gossipAtMs: number;
  readonly syncAtMs: number;
  /** The latest pause between push/pulls, while `youngPushPullMs` is used. */
  readonly syncPaceMs: number;
  /** Number of nodes when the last push/pull began. */
  readonly syncedNodes: number;

  readonly members: ReadonlyMap<string, Member>;
  readonly facts: ReadonlyMap<string, MemberBookkeeping>;
  readonly intents: ReadonlyMap<string, EarlyIntent>;
  readonly prunes: ReadonlyMap<string, PruneOrder>;
  readonly clock: bigint;
  readonly eventClock: bigint;
  readonly queryClock: bigint;
  readonly eventMin: bigint;
  readonly queryMin: bigint;
  readonly eventSlots: ReadonlyMap<number, EventSlot>;
  readonly querySlots: ReadonlyMap<number, QuerySlot>;
  readonly queries: ReadonlyMap<string, RunningQuery>;
  readonly open: ReadonlyMap<string, OpenQuery>;
  readonly waits: ReadonlyMap<number, Wait>;
  readonly intentQueue: BroadcastQueue;
  readonly queryQueue: BroadcastQueue;
  readonly eventQueue: BroadcastQueue;
  readonly missing: readonly MissingPeer[];
  readonly reapAtMs: number;
  readonly reconnectAtMs: number;
  readonly savedClock: bigint;
  readonly vivaldi: Vivaldi;
  readonly coordinates: ReadonlyMap<string, Coordinate>;
  /** The coordinates that were published last, and when the next ones may be published. */
  readonly toldCoordinates: CoordinatesView | null;
  readonly coordinatesAtMs: number;
  readonly viewVersion: number;
  readonly digest: PoolDigest | null;
  readonly counts: PoolCounts;
  readonly logs: LogAllowance;
  /** Another member has claimed the name of this node. The pool must be asked about it. */
  readonly conflicted: boolean;
  readonly duplicates: readonly Duplicate[];
  /** Datacenters whose members are ignored. */
  readonly excluded: readonly string[];
  readonly barred: Barred;
  /** Short IDs of the servers that a restored one has replaced. */
  readonly replaced: readonly string[];
  /** Datacenters whose members get neither probes nor gossip. */
  readonly apart: readonly string[];
  /** By datacenter: since when a link watches it across a metered line. See `metered.ts`. */
  readonly watchedSinceMs: ReadonlyMap<string, number>;
  readonly sparedUntilMs: { readonly probe: number; readonly sync: number };
  /** Another member has the name of this node, and the pool did not decide for this node. */
  readonly ousted: boolean;
}

/** What a push/pull sends, before it is encoded. */
export interface OwnTable
  extends Pick<
    PoolState,
    'nodes' | 'members' | 'facts' | 'eventSlots' | 'clock' | 'eventClock' | 'queryClock'
  > {
  readonly join: boolean;
}
