/**
 * A server whose snapshot is not part of the group's log. This happens only with a snapshot
 * restored from outside: it takes effect at once on the leader that restores it, and that leader
 * may be replaced before a majority has the snapshot. The previous log of that server is gone, so
 * it starts again with nothing, as if it had lost its disk.
 */

import type { AppendEntriesRequest } from '../../src/wire/raft/messages.ts';
import type { RaftNode } from './node.ts';
import {
  committedPlaced,
  note,
  noteLeaderContact,
  resetLog,
  type Step,
  saveHardState,
} from './step-base.ts';

/** Value of `installing` for a state that no peer sends. No received snapshot has this ticket. */
export const OWN_TICKET = -1;

/**
 * Whether the leader's log contradicts our snapshot. Every leader has all committed entries, and
 * terms never decrease within a log. So a higher term before the end of the snapshot proves as much
 * as a different term at its end.
 */
export function deniesSnapshot({ log }: RaftNode, body: AppendEntriesRequest): boolean {
  const { index, term } = log.snapshot;
  if (body.PrevLogEntry > index) return false;
  const denies = (at: number, theirs: number): boolean =>
    at === index ? theirs !== term : at < index && theirs > term;
  if (denies(body.PrevLogEntry, body.PrevLogTerm)) return true;
  return (body.Entries ?? []).some((entry) => denies(entry.Index, entry.Term));
}

/**
 * Drops log and state. The vote of this node must not count until it has all committed entries
 * again.
 */
export function startOver(step: Step): void {
  const { node } = step;
  const { index, term } = node.log.snapshot;
  note(step, 'error', 'a snapshot that no majority has taken is given up: starting over', {
    index,
    term,
  });
  node.catchingUp = true;
  node.catchUpTarget = undefined;
  saveHardState(step);
  const { configuration } = committedPlaced(node);
  resetLog(step, { index: 0, term: 0 }, { index: 0, configuration });
  node.commitIndex = 0;
  node.applyingIndex = 0;
  node.appliedIndex = 0;
  node.installing = OWN_TICKET;
  noteLeaderContact(step);
  step.effects.push({ type: 'snapshot.forget', after: node.persistIssued });
}
