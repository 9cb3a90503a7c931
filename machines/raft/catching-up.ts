/**
 * The end of `catchingUp`: a server that started empty votes once its disk has all entries that it
 * may have acknowledged before.
 */

import type { AppendEntriesRequest } from '../../src/wire/raft/messages.ts';
import type { RaftNode } from './node.ts';
import { note, type Step, saveHardState } from './step-base.ts';

/**
 * Takes the first commit index of each leader as the target. It must not move with later requests:
 * under steady writes, a slower disk would never reach it. Heartbeats have no commit index.
 */
export function noteCatchUpTarget(node: RaftNode, body: AppendEntriesRequest): void {
  if (!node.catchingUp || body.LeaderCommitIndex === 0) return;
  if (node.catchUpTarget?.term === body.Term) return;
  node.catchUpTarget = { index: body.LeaderCommitIndex, term: body.Term };
}

/**
 * Ends `catchingUp` when the target is durable, and so is a committed entry of the leader's term.
 * Until a leader has committed one, the commit index that it sends may be too low.
 */
export function endCatchingUp(step: Step): void {
  const { node } = step;
  const target = node.catchUpTarget;
  if (target === undefined || !node.catchingUp) return;
  const reached = Math.min(node.commitIndex, node.persistIndex);
  if (reached < target.index || node.log.termAt(reached) !== target.term) return;
  note(step, 'info', 'caught up with what is committed', { index: reached });
  node.catchingUp = false;
  saveHardState(step);
}
