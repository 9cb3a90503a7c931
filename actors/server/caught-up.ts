/**
 * After its start, a server's store has only the last snapshot, which may be days old, or nothing.
 * The rest of its log is applied once a leader has reported how much of it is committed. Answers from
 * before that would take instances away from proxies, and bring deleted tokens back.
 */

import type { Consensus, RaftView } from '../../src/state/consensus.ts';
import type { Clock } from '../../src/world/world.ts';
import type { AgentViews } from '../assembly/views.ts';

/** Without a leader, a server uses what its store has from this time after its start on. */
const LEADERLESS_MS = 7_000;

/** Returns the function that says whether the store may be read. */
export function caughtUpSinceStart(
  consensus: Pick<Consensus, 'view'>,
  views: Pick<AgentViews, 'readyForConsistentReads'>,
  clock: Pick<Clock, 'monotonic'>,
): () => boolean {
  const waitsUntilMs = clock.monotonic() + LEADERLESS_MS;
  let caughtUp = false;
  return () => {
    const raft = consensus.view();
    if (raft.role === 'shutdown') {
      caughtUp = false;
      return false;
    }
    caughtUp ||= raft.role === 'leader' ? views.readyForConsistentReads : followsClosely(raft);
    return caughtUp || (raft.leader === undefined && clock.monotonic() >= waitsUntilMs);
  };
}

function followsClosely(raft: RaftView): boolean {
  const { leader, appliedIndex, commitIndex, snapshotIndex, lastIndex } = raft;
  // Heartbeats name the leader, but only appends move the commit index past the snapshot.
  const reported = commitIndex > snapshotIndex || (commitIndex > 0 && commitIndex === lastIndex);
  return leader !== undefined && reported && appliedIndex >= commitIndex;
}
