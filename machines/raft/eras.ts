/**
 * Keeps a recovered group and its lost majority from going on side by side.
 *
 * A recovery with `peers.json` makes a group out of a minority. The other servers still have a majority
 * of the former group, so they elect a leader of their own if they are started again. Raft alone would
 * then merge the two logs by their terms, and lose acknowledged writes of either side.
 *
 * Such a recovery therefore begins a new era: it raises the term to a higher multiple of `ERA_TERMS`.
 * Every message of raft has a term, so each server of the recovered group shows the era, also one that
 * joins later, or that runs Consul. Its leader refuses the lost servers by raft's own
 * rule, since their terms are lower. A server that has a log and meets a later era is superseded: it
 * keeps its log, and takes part in nothing until an operator empties it or recovers it too.
 */

import type { RaftRequest, RaftResponse } from '../../src/wire/raft/messages.ts';
import { isVoter, type RaftConfiguration, votersOf } from '../../src/wire/raft/servers.ts';
import type { HardState, RaftNode } from './node.ts';
import { becomeFollower } from './roles.ts';
import { takeSnapshot } from './snapshotting.ts';
import { headerOf, note, type Step, saveHardState } from './step-base.ts';

/** More terms than elections and restores ever use up. */
export const ERA_TERMS = 10_000_000_000;
/**
 * The number of an era is the count of recoveries times this, plus a mark of the recovered group. So two
 * recoveries with different files get different eras, unless their marks are equal, and 900 fit into a term.
 */
const GROUP_MARKS = 1000;

function findEra(term: number): number {
  return Math.floor(term / ERA_TERMS);
}

/** A hash of the IDs of the voters. */
function markGroup(configuration: RaftConfiguration): number {
  const ids = votersOf(configuration).map(({ id }) => id);
  const bytes = Buffer.from(ids.sort().join());
  return bytes.reduce((hash, byte) => (Math.imul(hash, 31) + byte) >>> 0, 0) % GROUP_MARKS;
}

/** The era of the group with this mark that supersedes the era of `term`. */
function findNextEra(term: number, mark: number): number {
  return (Math.floor(findEra(term) / GROUP_MARKS) + 1) * GROUP_MARKS + mark;
}

/** A superseded server joins the recovered group if it gets the same file. With any other, it supersedes that group. */
function findEraOfSuperseded(supersededBy: number, mark: number): number {
  const met = findEra(supersededBy);
  return met % GROUP_MARKS === mark ? met : findNextEra(supersededBy, mark);
}

export interface Recovery {
  readonly hardState: HardState;
  readonly lastTerm: number;
  readonly former: RaftConfiguration;
  readonly recovered: RaftConfiguration;
}

/**
 * The term and vote with which a recovered server starts. If the remaining voters are a majority of the
 * former ones, the others cannot elect a leader, and the era goes on. The result follows from the log and
 * the file, so it is the same on all remaining servers, and when a recovery is repeated after a crash.
 */
export function recoverHardState({ hardState, lastTerm, former, recovered }: Recovery): HardState {
  const voters = votersOf(former);
  const keepsMajority =
    voters.filter(({ id }) => isVoter(recovered, id)).length * 2 > voters.length;
  const mark = markGroup(recovered);
  const { supersededBy } = hardState;
  const ofLog = keepsMajority ? 0 : findNextEra(lastTerm, mark);
  const era = supersededBy === undefined ? ofLog : findEraOfSuperseded(supersededBy, mark);
  const term = Math.max(hardState.term, era * ERA_TERMS);
  // The operator has decided that this state is valid, so the node need not catch up.
  return { term, votedFor: term === hardState.term ? hardState.votedFor : '', catchingUp: false };
}

/** Looks at a term that a peer has sent. Returns whether this node is superseded, by it or by an earlier one. */
export function meetTerm(step: Step, term: number): boolean {
  const { node } = step;
  if (node.supersededBy !== undefined) return true;
  if (term <= node.term || findEra(term) === findEra(node.term)) return false;
  // A server without a log has nothing that could differ, and joins the recovered group.
  if (node.log.lastIndex === 0) return false;
  becomeFollower(step, node.term, 'superseded');
  node.leader = undefined;
  // A server that has had no contact with a leader answers no stale reads either.
  node.contactAtMs = undefined;
  node.supersededBy = term;
  saveHardState(step);
  noteSuperseded(step);
  // No leader will say again what is committed, so only a snapshot keeps it readable after a restart.
  takeSnapshot(step, undefined);
  return true;
}

export function noteSuperseded(step: Step): void {
  const text = 'other servers were recovered with peers.json, so this one takes no more writes';
  note(step, 'error', text, { remedy: 'Stop this server; "mobius status" says what to do next.' });
}

/**
 * The answer of a superseded node to any request. It has the term of the later era, so that the other
 * lost servers learn of the recovery even if they do not reach the recovered group.
 */
export function refuseAsSuperseded(node: RaftNode, { rpc }: RaftRequest): RaftResponse | null {
  const header = { ...headerOf(node), Term: node.supersededBy ?? node.term };
  switch (rpc) {
    case 'append-entries':
      return { rpc, body: { ...header, LastLog: 0, Success: false, NoRetryBackoff: false } };
    case 'request-vote':
      return { rpc, body: { ...header, Peers: null, Granted: false } };
    case 'request-pre-vote':
      return { rpc, body: { ...header, Granted: false } };
    case 'install-snapshot':
      return { rpc, body: { ...header, Success: false } };
    case 'timeout-now':
      return null;
  }
}
