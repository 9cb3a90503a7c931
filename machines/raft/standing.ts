/**
 * What the chart shows of a raft node, in the words of its states: the role, the disk, the log and
 * the membership.
 */

import type { RaftNode } from './node.ts';
import type { Role } from './role-changes.ts';
import { latestConfiguration, latestPlaced } from './step-base.ts';

export function roleOf({ role, election }: RaftNode): Role {
  return role === 'candidate' && election?.stage === 'canvass' ? 'preCandidate' : role;
}

/** How far a leader is in its term; `undefined` in all other roles. */
export function leaderPhase({ leadership, commitIndex }: RaftNode) {
  if (leadership === undefined) return undefined;
  if (leadership.transfer !== undefined) return 'transferring';
  return commitIndex >= leadership.firstIndex ? 'leading' : 'establishing';
}

export function diskState({ storage, hang }: RaftNode) {
  if (storage === 'failed') return 'failing';
  return hang === undefined ? 'ready' : 'hung';
}

export function logState({ installing }: RaftNode) {
  return installing === undefined ? 'appending' : 'installing';
}

export function membershipState(node: RaftNode) {
  const { servers } = latestConfiguration(node);
  if (servers.length === 0) return 'unconfigured';
  return servers.some(({ id }) => id === node.self.id) ? 'member' : 'outsider';
}

/** Whether the chart shows both nodes alike. It runs for every input, so it searches no list. */
export function standsAlike(before: RaftNode, after: RaftNode): boolean {
  return (
    roleOf(before) === roleOf(after) &&
    leaderPhase(before) === leaderPhase(after) &&
    diskState(before) === diskState(after) &&
    logState(before) === logState(after) &&
    before.supersededBy === after.supersededBy &&
    latestPlaced(before) === latestPlaced(after)
  );
}
