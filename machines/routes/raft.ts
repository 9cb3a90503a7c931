/**
 * Messages to and from the raft node.
 *
 * From raft to the state machine: batches of committed entries, answered in order; snapshots and
 * restores as streams of chunks. From raft to other actors: the current leader. Callers use the
 * facade `Consensus` (src/consensus), whose messages are sent under the name `consensus`.
 */

import type { RaftView, StoredSnapshot } from '../../src/state/consensus.ts';
import type { RaftConfiguration } from '../../src/wire/raft/servers.ts';
import type { Handle } from '../handle.ts';
import type { Reply } from '../reply.ts';
import type { RouteShape } from './shape.ts';

/** A committed entry as sent to the state machine: commands only. */
export interface CommittedEntry {
  readonly index: number;
  readonly term: number;
  /** Type byte and body. */
  readonly data: Uint8Array;
  /** Chunk information of a split command; `null` for a whole one. */
  readonly extensions: Uint8Array | null;
  /** Leader's clock at append, milliseconds since the Unix epoch; `undefined` = not sent. */
  readonly appendedAtMs: number | undefined;
}

/** The frozen state of the state machine at one index. */
export interface StateSnapshot {
  /** Last index that the state includes. */
  readonly index: number;
  /** The encoded state (state.bin). Read once, at the reader's pace; must not block for long. */
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Must be called once, when the chunks have been read or will not be read. */
  release(): void;
}

/** A change of one server in the configuration. */
export type MemberChange =
  | { readonly kind: 'add-voter'; readonly id: string; readonly address: string }
  | { readonly kind: 'add-nonvoter'; readonly id: string; readonly address: string }
  | { readonly kind: 'demote-voter'; readonly id: string }
  | { readonly kind: 'remove-server'; readonly id: string };

/** An entry to append to the log. It is answered when it has been applied on this server. */
export interface Proposal {
  readonly kind: 'command' | 'barrier';
  /** Empty for a barrier. */
  readonly data: Uint8Array;
  /** Chunk information of one piece of a split command; `null` for a whole one. */
  readonly extensions: Uint8Array | null;
  readonly reply: Reply<unknown>;
}

export interface RaftMessages {
  /**
   * Apply these in order, then send `entries.applied`. There is one batch under way at a time.
   * Indexes ascend with gaps (entries that are not commands). `throughIndex` is the last index that
   * the batch covers; the batch may have no entries at all.
   */
  'entries.committed': {
    readonly entries: readonly CommittedEntry[];
    readonly throughIndex: number;
  };
  /** One response for each entry; `Error` values are responses. A costly batch is reported in parts. */
  'entries.applied': { readonly throughIndex: number; readonly responses: readonly unknown[] };
  /** Freeze the state; sent after all `entries.committed` that it must include. */
  'state.freeze': { readonly reply: Reply<StateSnapshot> };
  /** Replace the state by the one that the chunks encode; its index is then `index`. */
  'state.restore': {
    readonly index: number;
    readonly chunks: Handle<AsyncIterable<Uint8Array>>;
    readonly reply: Reply<null>;
  };

  'raft.changed': { readonly view: RaftView };
  'leadership.gained': { readonly term: number };
  'leadership.lost': { readonly term: number };

  'proposals.submitted': {
    readonly proposals: readonly Proposal[];
    /** The Unix time for their entries. Absent: the time of raft's latest input, which may be old. */
    readonly wallMs?: number;
    /**
     * That of the first proposal. The bus refuses it when the batch cannot be delivered, and the
     * sender then refuses the others.
     */
    readonly reply: Reply<null>;
  };
  /** The leader has applied this entry, and has said so outside of an append. */
  'commit.learned': { readonly entry: { readonly index: number; readonly term: number } };
  /** Another server has this term, and has said so outside of raft's messages. */
  'term.learned': { readonly term: number };
  'leadership.verify': { readonly reply: Reply<null> };
  'leadership.transfer': {
    /** `null` = the best follower. */
    readonly to: { readonly id: string; readonly address: string } | null;
    readonly reply: Reply<null>;
  };
  'configuration.change': {
    readonly change: MemberChange;
    readonly prevIndex: number;
    readonly reply: Reply<null>;
  };
  'cluster.bootstrap': {
    readonly configuration: RaftConfiguration;
    readonly reply: Reply<null>;
  };
  'snapshot.create': { readonly reply: Reply<StoredSnapshot> };
  'snapshot.restore': {
    readonly index: number;
    readonly size: number;
    readonly chunks: Handle<AsyncIterable<Uint8Array>>;
    readonly reply: Reply<null>;
  };
}

const WHY = {
  changed: 'the leader or the configuration has changed',
} as const;

export const RAFT_ROUTES = [
  { from: 'raft', type: 'entries.committed', to: 'fsm', why: 'a majority has them on disk' },
  { from: 'fsm', type: 'entries.applied', to: 'raft', why: 'results for the callers' },
  { from: 'raft', type: 'state.freeze', to: 'fsm', why: 'a snapshot, so that the log can shrink' },
  { from: 'raft', type: 'state.restore', to: 'fsm', why: 'a snapshot of the leader, or at start' },
  { from: 'raft', type: 'raft.changed', to: 'rpc-router', why: WHY.changed },
  {
    from: 'raft',
    type: 'leadership.gained',
    to: 'leader-duties',
    why: 'after a barrier: consistent reads, session timers and duties',
  },
  { from: 'raft', type: 'leadership.lost', to: 'leader-duties', why: 'all of them end' },
  { from: 'consensus', type: 'proposals.submitted', to: 'raft', why: 'writes and barriers' },
  { from: 'consensus', type: 'commit.learned', to: 'raft', why: 'reads on a follower' },
  {
    from: 'recovery-watch',
    type: 'term.learned',
    to: 'raft',
    why: 'a missing server may have been recovered without this one',
  },
  { from: 'consensus', type: 'leadership.verify', to: 'raft', why: 'consistent reads' },
  { from: 'consensus', type: 'leadership.transfer', to: 'raft', why: 'leave, failed duties' },
  { from: 'consensus', type: 'configuration.change', to: 'raft', why: 'members come and go' },
  { from: 'consensus', type: 'cluster.bootstrap', to: 'raft', why: 'the first configuration' },
  { from: 'consensus', type: 'snapshot.create', to: 'raft', why: '`snapshot save`' },
  { from: 'consensus', type: 'snapshot.restore', to: 'raft', why: '`snapshot restore`' },
] as const satisfies readonly RouteShape[];
