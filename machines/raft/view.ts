/** What the rest of the server sees of its raft node. */

import type { Obstacle, RaftView } from '../../src/state/consensus.ts';
import type { RaftNode } from './node.ts';
import { latestPlaced } from './step-base.ts';

/** The public view of the node at `nowMs` (monotonic). */
export function viewOf(node: RaftNode, nowMs: number): RaftView {
  const latest = latestPlaced(node);
  return {
    role: node.role,
    term: node.term,
    leader: node.leader,
    lastContactMs: node.role === 'leader' ? 0 : measureLastContact(node, nowMs),
    obstacle: obstacleOf(node, nowMs),
    configuration: latest.configuration,
    configurationIndex: latest.index,
    lastIndex: node.log.lastIndex,
    lastTerm: node.log.lastTerm,
    commitIndex: node.commitIndex,
    appliedIndex: node.appliedIndex,
    snapshotIndex: node.log.snapshot.index,
    snapshotTerm: node.log.snapshot.term,
  };
}

/**
 * Readers take this time for the age of a follower's data. Heartbeats still reach a follower whose disk
 * hangs, but no entries do, so its time counts from the write that has not finished.
 */
function measureLastContact({ contactAtMs, hang, writingSinceMs }: RaftNode, nowMs: number) {
  if (contactAtMs === undefined) return undefined;
  const sinceMs = hang === undefined ? contactAtMs : Math.min(contactAtMs, writingSinceMs);
  return Math.max(0, nowMs - sinceMs);
}

/**
 * Every state in which a node does not stand for election, or gives no vote. A vote is sent when it
 * is durable, so a disk that hangs holds it back. The pause after a start (`votesFromMs`) is no
 * obstacle: it is shorter than an election timeout.
 */
function obstacleOf(node: RaftNode, nowMs: number): Obstacle | undefined {
  if (node.supersededBy !== undefined) return 'superseded';
  if (node.storage === 'failed') return 'disk-failing';
  const isLate = nowMs - node.writingSinceMs > node.settings.leaderLeaseTimeoutMs;
  if (isLate || node.hang !== undefined) return 'disk-stalled';
  if (node.installing !== undefined) return 'installing-snapshot';
  return node.catchingUp ? 'catching-up' : undefined;
}
