/** Elections: pre-vote, candidacy and votes. (Raft paper 5.2, thesis 9.6) */

import type {
  RequestPreVoteRequest,
  RequestPreVoteResponse,
  RequestVoteRequest,
  RequestVoteResponse,
  TimeoutNowRequest,
} from '../../src/wire/raft/messages.ts';
import { isVoter } from '../../src/wire/raft/servers.ts';
import type { Election, PeerAnswer, PeerMessage, RaftNode } from './node.ts';
import type { RoleCause } from './role-changes.ts';
import { becomeFollower, becomeLeader } from './roles.ts';
import {
  headerOf,
  latestConfiguration,
  note,
  noteLeaderContact,
  othersOf,
  randomSpanMs,
  reportRole,
  type Step,
  saveHardState,
  voterIds,
} from './step-base.ts';

/**
 * Begins a pre-vote: asks the voters whether they would vote for this node in the next term. Its
 * term does not change meanwhile, so that a server that was cut off does not unseat a working
 * leader when it returns. (Raft thesis 9.6)
 */
function canvass(step: Step): void {
  const { node } = step;
  reportRole(
    step,
    'preCandidate',
    node.leaderGone ? "leader's process is gone" : 'election timeout',
  );
  beginCandidacy(step, 'canvass');
  node.electionAtMs = node.nowMs + randomSpanMs(step, node.settings.electionTimeoutMs);
  note(step, 'info', 'asking who would vote for us', { term: node.term + 1 });
  const { lastIndex, lastTerm } = node.log;
  const term = node.term + 1;
  const body = { ...headerOf(node), Term: term, LastLogIndex: lastIndex, LastLogTerm: lastTerm };
  const message = { kind: 'pre-vote', term, request: { rpc: 'request-pre-vote', body } } as const;
  // The request reveals the current term, so it waits until that term is durable.
  sendVoters(step, message, node.hardStateIssued);
}

/** Stands for election in the next term. */
function stand(step: Step, cause: RoleCause): void {
  const { node } = step;
  const reason = cause === 'leader hands over' ? 'transfer' : 'timeout';
  reportRole(step, 'candidate', cause);
  node.term += 1;
  node.votedFor = node.self.address;
  saveHardState(step);
  beginCandidacy(step, 'vote');
  node.electionAtMs = node.nowMs + randomSpanMs(step, node.settings.electionTimeoutMs);
  note(step, 'info', 'standing for election', { term: node.term, reason });
  const body: RequestVoteRequest = {
    ...headerOf(node),
    Term: node.term,
    Candidate: node.self.address,
    LastLogIndex: node.log.lastIndex,
    LastLogTerm: node.log.lastTerm,
    LeadershipTransfer: reason === 'transfer',
  };
  const request = { rpc: 'request-vote', body } as const;
  sendVoters(step, { kind: 'vote', term: node.term, request }, node.persistIssued);
}

function beginCandidacy(step: Step, stage: Election['stage']): void {
  const { node } = step;
  node.role = 'candidate';
  node.leader = undefined;
  node.leaderGone = false;
  const votes = stage === 'vote' ? new Set<string>() : node.election?.votes;
  node.election = { stage, willing: new Set(), votes, selfAfter: node.persistIssued };
}

function sendVoters(step: Step, message: PeerMessage, after: number): void {
  for (const server of othersOf(step.node)) {
    if (server.suffrage !== 'voter') continue;
    step.effects.push({ type: 'send', to: server, after, message });
  }
}

function ableToStand({ storage, hang, installing, catchingUp, supersededBy }: RaftNode): boolean {
  if (supersededBy !== undefined) return false;
  return storage === 'ready' && hang === undefined && installing === undefined && !catchingUp;
}

/**
 * Handles TimeoutNow: the leader transfers its leadership to this node. Returns false when the
 * sender is not the current leader. The request of a former leader may arrive seconds late, and the
 * current leader still relies on its lease. hashicorp/raft does not send its term, and before 1.3.7
 * no address either; a request with neither is accepted.
 */
export function timeoutNowReceived(step: Step, { Term, Addr }: TimeoutNowRequest): boolean {
  const { node } = step;
  const said = Term !== undefined || Addr !== undefined;
  const byLeader = Term === undefined ? Addr === node.leader?.address : Term === node.term;
  if (said && !byLeader) return false;
  if (node.role === 'follower' && ableToStand(node)) stand(step, 'leader hands over');
  return true;
}

/** Called when the election timeout has passed without contact with a leader. */
export function electionDue(step: Step): void {
  const { node } = step;
  if (!ableToStand(node) || !mayStand(node, node.self.id)) {
    // This node may not stand for election now. It waits for the next timeout, without a leader.
    node.leader = undefined;
    node.electionAtMs = node.nowMs + randomSpanMs(step, node.settings.heartbeatTimeoutMs);
    return;
  }
  // A single voter has no leader to lose, so it logs no warning.
  if (node.role === 'follower' && voterIds(node).length > 1) {
    // Nor has a server that has just started.
    const level = node.leaderGone || node.leader !== undefined ? 'warn' : 'info';
    note(step, level, node.leaderGone ? 'leader is gone' : 'heartbeat timeout reached', {
      leader: node.leader?.address ?? '',
      term: node.term,
    });
  }
  if (node.settings.preVote === false) stand(step, 'election timeout, pre-vote off');
  else canvass(step);
}

/**
 * Called when the leader's process is gone: its connections broke, and its address refuses new
 * ones. This is known long before the heartbeat timeout. The next election still waits until the
 * leader's lease has ended.
 */
export function leaderGone(step: Step, address: string): void {
  const { node } = step;
  if (node.role !== 'follower' || node.leader?.address !== address || node.leaderGone) return;
  node.leaderGone = true;
  const leaseEndsMs = (node.contactAtMs ?? node.nowMs) + node.settings.leaderLeaseTimeoutMs;
  const turnAtMs = Math.max(node.nowMs, leaseEndsMs) + turnMs(node, node.leader.id);
  node.electionAtMs = Math.min(node.electionAtMs, turnAtMs);
  note(step, 'info', 'nobody listens any more at the address of the leader', { address });
}

/**
 * How long this node lets others stand first. All followers notice at the same time that the leader
 * is gone, and would split the votes. So each has its own time to stand, in the order of their IDs,
 * and the last one stands before the heartbeat timeout.
 */
function turnMs(node: RaftNode, leader: string): number {
  const { heartbeatTimeoutMs, leaderLeaseTimeoutMs } = node.settings;
  const voters = voterIds(node);
  const before = voters.filter((id) => id !== leader && id < node.self.id).length;
  // A server that has just joined may not have received a configuration with voters yet.
  return (before * (heartbeatTimeoutMs - leaderLeaseTimeoutMs)) / Math.max(1, voters.length);
}

/**
 * Whether a leader other than `candidate` must be assumed to be alive. A leader is, if a message of
 * it arrived within the heartbeat timeout, which is the shortest time after which a server may
 * stand. If its process is gone, only its lease counts. A restarted server does not remember its
 * last contact, so it assumes a leader until `votesFromMs`.
 */
function ledByOther(node: RaftNode, candidate: string): boolean {
  const { leader, role, contactAtMs, settings } = node;
  if (node.nowMs < node.votesFromMs) return true;
  if (leader === undefined || leader.address === candidate) return false;
  if (role === 'leader') return true;
  const protectedMs = node.leaderGone ? settings.leaderLeaseTimeoutMs : settings.heartbeatTimeoutMs;
  return contactAtMs === undefined || node.nowMs < contactAtMs + protectedMs;
}

/**
 * Voters of the newest configuration may stand. Until it is known to be committed, voters of the
 * previous configuration may stand too: a server that is being removed may be the only one that can
 * commit its own removal. (Raft thesis 4.2.2)
 */
function mayStand(node: RaftNode, id: string): boolean {
  return node.configurations.slice(-2).some((one) => isVoter(one.configuration, id));
}

/** Handles the answer to a vote request. */
export function voteAnswered(
  step: Step,
  from: string,
  answer: Extract<PeerAnswer, { kind: 'vote' }>,
): void {
  const { node } = step;
  if (answer.response.Term > node.term) {
    becomeFollower(step, answer.response.Term, 'saw a higher term');
    return;
  }
  if (answer.term !== node.term) return;
  if (answer.response.Granted) node.election?.votes?.add(from);
}

/**
 * Handles the answer to a pre-vote request. Without a response, the peer does not support
 * pre-votes: it counts as willing, and is asked for its vote later. A refusal may repeat the term
 * that was asked for, so only a higher term is new.
 */
export function preVoteAnswered(
  step: Step,
  from: string,
  answer: Extract<PeerAnswer, { kind: 'pre-vote' }>,
): void {
  const { node } = step;
  const { response } = answer;
  if (response !== undefined && response.Term > answer.term && response.Term > node.term) {
    becomeFollower(step, response.Term, 'saw a higher term');
    return;
  }
  if (node.election?.stage !== 'canvass' || answer.term !== node.term + 1) return;
  if (response === undefined || response.Granted) node.election.willing.add(from);
}

/**
 * Counts the votes. A majority of pre-votes starts the election, and a majority of votes makes this
 * node the leader. Its own vote counts once it is durable, and no vote counts while its disk hangs.
 */
export function countVotes(step: Step): void {
  const { node } = step;
  if (node.hang !== undefined) return;
  if (node.election?.stage === 'canvass' && !isElected(node) && hasMajority(node, 'willing')) {
    stand(step, 'majority of pre-votes');
  }
  if (isElected(node)) becomeLeader(step);
}

function isElected(node: RaftNode): boolean {
  return node.election?.votes !== undefined && hasMajority(node, 'votes');
}

function hasMajority(node: RaftNode, which: 'willing' | 'votes'): boolean {
  const election = node.election as Election;
  const granted = election[which] as Set<string>;
  if (node.persistDone >= election.selfAfter) granted.add(node.self.id);
  const voters = voterIds(node);
  return voters.filter((id) => granted.has(id)).length * 2 > voters.length;
}

/**
 * Answers a vote request. The checks are in the order of hashicorp/raft, with one exception: a
 * candidate that is not a voter here may be one in a configuration that this node has not received
 * yet. So it is refused for that reason only if its log is not newer. (Raft thesis 4.1)
 */
export function voteRequested(step: Step, body: RequestVoteRequest): RequestVoteResponse {
  const { node } = step;
  const refuse = (): RequestVoteResponse => ({
    ...headerOf(node),
    Term: node.term,
    Peers: null,
    Granted: false,
  });
  const candidate = body.Addr || body.Candidate;
  const { servers } = latestConfiguration(node);
  const { lastIndex, lastTerm } = node.log;
  const newer =
    body.LastLogTerm > lastTerm || (body.LastLogTerm === lastTerm && body.LastLogIndex > lastIndex);
  const stranger = servers.length > 0 && body.ID && !mayStand(node, body.ID);
  if (stranger && !newer) return refuse();
  if (!body.LeadershipTransfer && ledByOther(node, candidate)) return refuse();
  if (body.Term < node.term) return refuse();
  if (body.Term > node.term) becomeFollower(step, body.Term, 'saw a higher term');
  if (node.votedFor !== '') {
    return node.votedFor === candidate ? { ...refuse(), Granted: true } : refuse();
  }
  const equal = body.LastLogTerm === lastTerm && body.LastLogIndex === lastIndex;
  if (!newer && !equal) return refuse();
  if (mayHaveForgotten(step, body)) return refuse();
  // A node that started empty gets here only when it votes for the first leader of the group. It
  // has promised nothing before, and its promises are durable from now on.
  node.catchingUp = false;
  node.votedFor = candidate;
  saveHardState(step);
  noteLeaderContact(step);
  return { ...refuse(), Granted: true };
}

/**
 * Answers whether this node would grant its vote, without granting it. hashicorp/raft 1.7 and newer
 * send this request before an election.
 */
export function preVoteRequested(step: Step, body: RequestPreVoteRequest): RequestPreVoteResponse {
  const { node } = step;
  const { servers } = latestConfiguration(node);
  const { lastIndex, lastTerm } = node.log;
  const newer =
    body.LastLogTerm > lastTerm || (body.LastLogTerm === lastTerm && body.LastLogIndex > lastIndex);
  const equal = body.LastLogTerm === lastTerm && body.LastLogIndex === lastIndex;
  const stranger = servers.length > 0 && !mayStand(node, body.ID ?? '') && !newer;
  const led = ledByOther(node, body.Addr ?? '');
  const eligible = !stranger && !led && (newer || equal) && body.Term >= node.term;
  const granted = eligible && !mayHaveForgotten(step, body);
  if (granted) giveWay(step);
  const Term = granted ? body.Term : node.term;
  return { ...headerOf(node), Term, Granted: granted };
}

/**
 * Whether this node may have promised to keep entries that the candidate lacks, and has lost them
 * with its disk. Only the first leader of a group, whose log holds nothing but the first
 * configuration, needs the votes of servers that started empty.
 */
function mayHaveForgotten(
  step: Step,
  { LastLogIndex, LastLogTerm, Term }: { LastLogIndex: number; LastLogTerm: number; Term: number },
): boolean {
  const founding = LastLogIndex <= 1 && LastLogTerm <= 1;
  if (!step.node.catchingUp || founding) return false;
  note(step, 'warn', 'no vote: this server started without a log, and has not caught up since', {
    term: Term,
  });
  return true;
}

/** Postpones our own candidacy after a granted pre-vote: two candidates would split the votes. */
function giveWay(step: Step): void {
  const { node } = step;
  if (node.role !== 'follower') return;
  const waitMs = randomSpanMs(step, node.settings.heartbeatTimeoutMs / 10);
  node.electionAtMs = Math.max(node.electionAtMs, node.nowMs + waitMs);
}
