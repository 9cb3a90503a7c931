/** Answers the requests of a leader. (Raft paper 5.3, 7; responses as in hashicorp/raft) */

import { decodeConfiguration, decodePeers } from '../../src/wire/raft/configuration.ts';
import type { LogEntry } from '../../src/wire/raft/log-entry.ts';
import {
  type AppendEntriesRequest,
  type AppendEntriesResponse,
  type InstallSnapshotRequest,
  type InstallSnapshotResponse,
  PROTOCOL_VERSION,
  SNAPSHOT_VERSION_MAX,
} from '../../src/wire/raft/messages.ts';
import { noteCatchUpTarget } from './catching-up.ts';
import type { LogPoint } from './log-view.ts';
import type { PlacedConfiguration, RaftNode } from './node.ts';
import { becomeFollower } from './roles.ts';
import { deniesSnapshot, startOver } from './starting-over.ts';
import {
  appendEntries,
  commitThrough,
  committedPlaced,
  headerOf,
  latestConfiguration,
  note,
  noteLeaderContact,
  resetLog,
  type Step,
} from './step-base.ts';

/** Handles AppendEntries: new entries, a heartbeat, or a new commit index. */
export function appendRequested(step: Step, body: AppendEntriesRequest): AppendEntriesResponse {
  const { node } = step;
  const lastLog = node.log.lastIndex;
  const answer = (outcome: 'done' | 'elsewhere' | 'failed'): AppendEntriesResponse => ({
    ProtocolVersion: PROTOCOL_VERSION,
    ID: node.self.id,
    Addr: node.self.address,
    Term: node.term,
    LastLog: lastLog,
    Success: outcome === 'done',
    NoRetryBackoff: outcome === 'elsewhere',
  });
  if (body.Term < node.term) return answer('failed');
  // The disk cannot store a newer term, so the term is not adopted, and nothing is promised.
  if (node.storage === 'failed') return answer('failed');
  if (!followLeader(step, body)) return answer('failed');
  const entries = body.Entries ?? [];
  if (node.installing !== undefined && (body.PrevLogEntry > 0 || entries.length > 0)) {
    noteLeaderContact(step);
    return answer('failed');
  }
  if (deniesSnapshot(node, body)) {
    // Entries after the snapshot are committed, so a majority has the snapshot. A server that leads
    // without it is not a valid leader.
    if (node.commitIndex > node.log.snapshot.index) return answer('failed');
    startOver(step);
    return { ...answer('elsewhere'), LastLog: 0 };
  }
  if (!agreesAt(node, body.PrevLogEntry, body.PrevLogTerm)) return answer('elsewhere');
  const fresh = firstNew(node, entries);
  if (fresh !== undefined && !mayAppend(step, body, fresh)) return answer('failed');
  if (fresh !== undefined) appendEntries(step, entries.slice(entries.indexOf(fresh)));
  const lastKnownGood = body.PrevLogEntry + entries.length;
  commitThrough(node, Math.min(body.LeaderCommitIndex, lastKnownGood));
  noteLeaderContact(step);
  noteCatchUpTarget(node, body);
  return answer('done');
}

/** Whether this node follows, and has the log of the entry's leader up to it (Raft paper 5.3). */
export function followsThrough(node: RaftNode, { index, term }: LogPoint): boolean {
  const follows =
    node.role === 'follower' && node.installing === undefined && node.supersededBy === undefined;
  return follows && node.log.termAt(index) === term;
}

/** Commits an entry that a leader has applied, without waiting for the append that would say so. */
export function commitLearned(node: RaftNode, entry: LogPoint): void {
  if (followsThrough(node, entry)) commitThrough(node, entry.index);
}

/** Follows the sender as leader. Returns false when this node leads in the same term. */
function followLeader(
  step: Step,
  body: {
    readonly Term: number;
    readonly Addr?: string | undefined;
    readonly Leader: string;
    readonly ID?: string | undefined;
  },
): boolean {
  const { node } = step;
  if (body.Term === node.term && node.role === 'leader') {
    note(step, 'error', 'another server claims to lead in our term', {
      term: node.term,
      address: body.Addr || body.Leader,
    });
    return false;
  }
  if (body.Term > node.term) becomeFollower(step, body.Term, 'saw a higher term');
  else if (node.role !== 'follower') becomeFollower(step, body.Term, 'heard from the leader');
  const address = body.Addr || body.Leader;
  if (address !== '' && node.leader?.address !== address) {
    const server = latestConfiguration(node).servers.find((one) => one.address === address);
    node.leader = { id: body.ID || (server?.id ?? ''), address };
  }
  return true;
}

/** Whether our log has this term at this index. Entries that the snapshot covers always match. */
function agreesAt(node: RaftNode, index: number, term: number): boolean {
  if (index === 0) return true;
  const ours = node.log.termAt(index);
  if (ours === undefined) return index <= node.log.snapshot.index;
  return ours === term;
}

/**
 * The first entry that the log does not have yet. A request that ends before the end of the log
 * does not truncate it.
 */
function firstNew(node: RaftNode, entries: readonly LogEntry[]): LogEntry | undefined {
  return entries.find((entry) => {
    if (entry.Index <= node.log.snapshot.index) return false;
    return node.log.termAt(entry.Index) !== entry.Term;
  });
}

/**
 * Rejects entries that would leave a gap or replace committed ones. No correct leader sends them.
 */
function mayAppend(step: Step, body: AppendEntriesRequest, first: LogEntry): boolean {
  const { node } = step;
  const entries = body.Entries ?? [];
  const inOrder = entries.every((entry, at) => entry.Index === body.PrevLogEntry + 1 + at);
  if (inOrder && first.Index > node.commitIndex && first.Index <= node.log.lastIndex + 1) {
    return true;
  }
  note(step, 'error', 'a leader sent entries that cannot follow what is committed', {
    leader: body.Addr || body.Leader,
    first: first.Index,
    commitIndex: node.commitIndex,
    lastIndex: node.log.lastIndex,
  });
  return false;
}

export type InstallOutcome =
  | { readonly kind: 'answer'; readonly error: string; readonly body: InstallSnapshotResponse }
  | { readonly kind: 'receive' };

/** Handles InstallSnapshot: the leader's log no longer has the entries that this node lacks. */
export function installRequested(
  step: Step,
  ticket: number,
  body: InstallSnapshotRequest,
): InstallOutcome {
  const { node } = step;
  const refuse = (error: string): InstallOutcome => ({
    kind: 'answer',
    error,
    body: installAnswer(node, 'refused'),
  });
  if (body.SnapshotVersion > SNAPSHOT_VERSION_MAX) {
    return refuse(`unsupported snapshot version ${body.SnapshotVersion}`);
  }
  if (body.Term < node.term) return refuse('');
  if (node.storage === 'failed') return refuse('log store is not available');
  if (!followLeader(step, body)) return refuse('');
  if (placedIn(body) === undefined) return refuse('snapshot holds no configuration');
  noteLeaderContact(step);
  if (node.installing !== undefined) return refuse('another snapshot is being installed');
  if (body.LastLogIndex <= node.commitIndex) {
    // The request is late or repeated: everything that it covers is committed here already.
    return { kind: 'answer', error: '', body: installAnswer(node, 'done') };
  }
  node.installing = ticket;
  return { kind: 'receive' };
}

export function installAnswer(
  node: RaftNode,
  outcome: 'done' | 'refused',
): InstallSnapshotResponse {
  return { ...headerOf(node), Term: node.term, Success: outcome === 'done' };
}

/** The configuration in a snapshot request; `undefined` when it cannot be decoded. */
export function placedIn(body: InstallSnapshotRequest): PlacedConfiguration | undefined {
  const decoded =
    body.SnapshotVersion > 0
      ? decodeConfiguration(body.Configuration ?? Buffer.alloc(0))
      : decodePeers(body.Peers ?? Buffer.alloc(0));
  if (!decoded.ok) return undefined;
  const index = body.SnapshotVersion > 0 ? body.ConfigurationIndex : body.LastLogIndex;
  return { index, configuration: decoded.value };
}

/**
 * Called when a received snapshot is durable and loaded into the state machine. Entries after it
 * are kept when the log has the last entry that the snapshot covers. Otherwise the whole log is
 * dropped, because it may conflict with the snapshot.
 */
export function snapshotInstalled(
  step: Step,
  at: LogPoint,
  configuration: PlacedConfiguration,
): void {
  const { node } = step;
  node.installing = undefined;
  noteLeaderContact(step);
  if (at.index > node.log.snapshot.index) adoptSnapshot(step, at, configuration);
  node.commitIndex = Math.max(node.commitIndex, at.index);
  node.applyingIndex = at.index;
  node.appliedIndex = at.index;
  node.persistIndex = Math.max(node.persistIndex, at.index);
}

function adoptSnapshot(step: Step, at: LogPoint, configuration: PlacedConfiguration): void {
  const { node } = step;
  if (node.log.termAt(at.index) !== at.term) {
    resetLog(step, at, configuration);
    return;
  }
  node.log = node.log.compact(at, node.settings.trailingLogs);
  const newer = node.configurations.filter((placed) => placed.index > at.index);
  node.configurations = [
    configuration.index >= committedPlaced(node).index ? configuration : committedPlaced(node),
    ...newer,
  ];
  step.effects.push({ type: 'compact', through: node.log.firstIndex - 1 });
}
