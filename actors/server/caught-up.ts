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

/** A follower stands for election after at most two timeouts, and may need a second round. */
const TIMEOUTS_OF_AN_ELECTION = 4;

/**
 * Returns the function that says whether the store may be read. With `electionTimeoutMs` it outwaits
 * the election that follows when this server was the leader.
 */
export function caughtUpSinceStart(
  consensus: Pick<Consensus, 'view'>,
  views: Pick<AgentViews, 'readyForConsistentReads'>,
  clock: Pick<Clock, 'monotonic'>,
  electionTimeoutMs = 0,
): () => boolean {
  const waitsUntilMs =
    clock.monotonic() + Math.max(LEADERLESS_MS, TIMEOUTS_OF_AN_ELECTION * electionTimeoutMs);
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
