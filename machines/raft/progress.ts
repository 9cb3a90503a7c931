/** The replication state that a leader keeps for each other server. */

import type { RaftServer } from '../../src/wire/raft/servers.ts';
import type { Leadership, Progress, RaftNode } from './node.ts';
import { othersOf, type Step } from './step-base.ts';

/** Updates the list of followers to match the newest configuration. */
export function followProgress(step: Step): void {
  const { node } = step;
  const { progress } = node.leadership as Leadership;
  const others = othersOf(node);
  const ids = new Set(others.map((server) => server.id));
  for (const id of [...progress.keys()]) if (!ids.has(id)) progress.delete(id);
  for (const server of others) {
    const known = progress.get(server.id);
    if (known === undefined) progress.set(server.id, newProgress(node, server));
    else known.server = server;
  }
}

function newProgress(node: RaftNode, server: RaftServer): Progress {
  return {
    server,
    match: 0,
    next: node.log.lastIndex + 1,
    mode: 'probe',
    inFlight: 0,
    epoch: 0,
    contactAtMs: node.nowMs,
    leaseFromMs: Number.NEGATIVE_INFINITY,
    failures: 0,
    retryAtMs: 0,
    appendAtMs: 0,
    commitSent: 0,
    heartbeatAtMs: node.nowMs,
    heartbeatInFlight: false,
    heartbeatFailures: 0,
    roundSent: 0,
    roundAnswered: 0,
  };
}

/**
 * Index from which entries must stay in the log for followers in contact. It is one below the first
 * entry that any of them still needs, because the term of the previous entry is sent along. Without
 * these entries, a follower that is just receiving a snapshot would need the next one too, and so
 * on while many entries are written.
 */
export function oldestAwaited(node: RaftNode): number {
  const behind = node.log.lastIndex + 1;
  let oldest = behind;
  for (const { mode, failures, next } of node.leadership?.progress.values() ?? []) {
    const inContact = mode === 'snapshot' || failures === 0;
    if (inContact && next < behind) oldest = Math.min(oldest, next - 1);
  }
  return oldest;
}
