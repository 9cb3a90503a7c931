/** Changes of role, and refusals of requests that this node cannot accept. */

import { goTimeFromUnixMs } from '../../src/wire/msgpack/time.ts';
import { ENTRY_TYPE, type LogEntry } from '../../src/wire/raft/log-entry.ts';
import { votersOf } from '../../src/wire/raft/servers.ts';
import type { AnyReply, Leadership, RaftNode } from './node.ts';
import { followProgress } from './progress.ts';
import type { RoleCause } from './role-changes.ts';
import {
  appendEntries,
  latestConfiguration,
  note,
  noteLeaderContact,
  reportRole,
  type Step,
  saveHardState,
} from './step-base.ts';

/**
 * Becomes a follower in `term`. A newer term must be durable before any message is sent in it.
 * After stepping down, the election timeout starts again, so that this node does not stand at once.
 */
export function becomeFollower(step: Step, term: number, cause: RoleCause): void {
  const { node } = step;
  if (node.role === 'leader') endLeadership(step);
  const wasFollower = node.role === 'follower';
  node.role = 'follower';
  node.election = undefined;
  if (!wasFollower) {
    reportRole(step, 'follower', cause);
    noteLeaderContact(step);
  }
  if (term > node.term) {
    node.term = term;
    node.votedFor = '';
    node.leader = undefined;
    saveHardState(step);
  }
}

/**
 * Becomes the leader, and appends an entry of the new term, which lets earlier entries be
 * committed.
 */
export function becomeLeader(step: Step): void {
  const { node } = step;
  node.role = 'leader';
  reportRole(step, 'leader', 'majority of votes');
  node.election = undefined;
  node.leader = { id: node.self.id, address: node.self.address };
  node.leadership = {
    firstIndex: node.log.lastIndex + 1,
    progress: new Map(),
    verifications: [],
    round: 0,
    changes: [],
    transfer: undefined,
    leaseGivenUp: false,
  };
  followProgress(step);
  step.effects.push({ type: 'leadership.gained', term: node.term });
  note(step, 'info', 'leading', { term: node.term });
  appendEntries(step, [newEntry(node, ENTRY_TYPE.noop, null)]);
}

/** Drops the leader's state and refuses pending requests. The caller must change the role. */
function endLeadership(step: Step): void {
  const { node } = step;
  const leadership = node.leadership as Leadership;
  node.leadership = undefined;
  node.leader = undefined;
  note(step, 'info', 'no longer leading', { term: node.term });
  step.effects.push({ type: 'leadership.lost', term: node.term });
  step.effects.push({ type: 'abandon', error: 'leadership-lost' });
  const verifying = leadership.verifications.map((verification) => verification.reply);
  const changing = leadership.changes.map((change) => change.reply);
  refuse(step, [...verifying, ...changing], 'not-leader');
  if (leadership.transfer?.reply !== undefined) {
    step.effects.push({ type: 'settle', reply: leadership.transfer.reply, after: 0 });
  }
}

/**
 * Called when the disk rejects writes. A server that cannot store its promises steps down, so that
 * another can lead.
 */
export function storageFailed(step: Step, error: Error): void {
  const { node } = step;
  if (node.storage === 'ready') note(step, 'error', 'the disk takes no writes', { error });
  node.storage = 'failed';
  node.hang = undefined;
  const isAlone = votersOf(latestConfiguration(node)).every(({ id }) => id === node.self.id);
  // A leader without other voters continues to answer reads. Pending writes fail.
  if (node.role === 'leader' && isAlone) step.effects.push({ type: 'abandon', error: 'storage' });
  else if (node.role !== 'follower') becomeFollower(step, node.term, 'disk failed');
}

export function refuse(
  step: Step,
  replies: readonly AnyReply[],
  error: 'not-leader' | 'transfer-in-progress' | 'configuration' | 'transfer' | 'storage',
  text?: string,
): void {
  if (replies.length === 0) return;
  step.effects.push({ type: 'refuse', replies, error, ...(text !== undefined && { text }) });
}

/**
 * The leadership, when new work can be accepted. Otherwise refuses the replies and returns
 * `undefined`.
 */
export function leadingFor(step: Step, replies: readonly AnyReply[]): Leadership | undefined {
  const { leadership } = step.node;
  if (leadership === undefined) refuse(step, replies, 'not-leader');
  else if (leadership.transfer !== undefined) refuse(step, replies, 'transfer-in-progress');
  else if (step.node.storage === 'failed') refuse(step, replies, 'storage');
  else if (step.node.restoring !== undefined) {
    step.effects.push({ type: 'refuse', replies, error: 'enqueue-timeout' });
  } else return leadership;
  return undefined;
}

export function newEntry(node: RaftNode, type: number, data: Uint8Array | null): LogEntry {
  return {
    Index: node.log.lastIndex + 1,
    Term: node.term,
    Type: type,
    Data: data,
    Extensions: null,
    AppendedAt: appendedAt(node),
  };
}

/**
 * The time at which a leader appends an entry, as exact as the last timer. It is informative only.
 * hashicorp/raft has it since 1.3.0.
 */
export function appendedAt({ nowMs, wallOffsetMs }: RaftNode): LogEntry['AppendedAt'] {
  return wallOffsetMs === undefined ? undefined : goTimeFromUnixMs(nowMs + wallOffsetMs);
}
