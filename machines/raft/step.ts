/**
 * One step of the algorithm: takes a node and an input, and returns the next node and the effects.
 *
 * Each input changes only the state. What follows from the state (votes counted, entries sent,
 * committed and applied, the timer armed) is done once, at the end of every step.
 */

import { configurationOf } from '../../src/wire/raft/configuration.ts';
import { ENTRY_TYPE, type LogEntry } from '../../src/wire/raft/log-entry.ts';
import {
  isHeartbeat,
  PROTOCOL_VERSION,
  PROTOCOL_VERSION_MIN,
  type RaftRequest,
  type RaftResponse,
  UNSUPPORTED_PROTOCOL,
} from '../../src/wire/raft/messages.ts';
import { isVoter } from '../../src/wire/raft/servers.ts';
import { endCatchingUp } from './catching-up.ts';
import {
  countVotes,
  electionDue,
  leaderGone,
  preVoteAnswered,
  preVoteRequested,
  timeoutNowReceived,
  voteAnswered,
  voteRequested,
} from './election.ts';
import { meetTerm, noteSuperseded, refuseAsSuperseded } from './eras.ts';
import * as follower from './follower.ts';
import { checkDisk, endHang, handOverIfHung, looksAtDiskAtMs, timeWrites } from './hung-disk.ts';
import {
  advanceCommit,
  checkLease,
  leaseEndsAtMs,
  propose,
  settleVerifications,
  verify,
} from './leader.ts';
import { APPLY_BYTES_MAX, APPLY_ENTRIES_MAX, isLogTooLarge, type RaftSettings } from './limits.ts';
import {
  bootstrap,
  driveTransfer,
  electAtOnceIfAlone,
  hasState,
  makeNextChange,
  requestChange,
  requestTransfer,
} from './membership.ts';
import type { Effect, Input, PlacedConfiguration, RaftNode, StoredState } from './node.ts';
import { nextSendAtMs, peerAnswered, pumpAll } from './replication.ts';
import {
  requestRestore,
  snapshotAdopted,
  snapshotLoaded,
  snapshotNotAdopted,
  snapshotWritten,
} from './restoring.ts';
import type { RoleChange } from './role-changes.ts';
import { becomeFollower, storageFailed } from './roles.ts';
import { snapshotTaken, takeSnapshot } from './snapshotting.ts';
import { missedTime } from './stall.ts';
import {
  beginStep,
  committedPlaced,
  headerOf,
  latestConfiguration,
  latestPlaced,
  note,
  noteLeaderContact,
  persisted,
  randomSpanMs,
  type Step,
} from './step-base.ts';

export interface Stepped {
  readonly node: RaftNode;
  readonly effects: readonly Effect[];
  readonly roleChanges: readonly RoleChange[];
}

export interface NodeOptions {
  readonly self: { readonly id: string; readonly address: string };
  readonly settings: RaftSettings;
  /** Seed of the random timers; any integer. */
  readonly seed: number;
  readonly stored: StoredState;
  readonly nowMs: number;
}

/** Creates a node from what is on disk: a follower that has had no contact with a leader yet. */
export function startNode(options: NodeOptions): Stepped {
  const { log, hardState, configuration } = options.stored;
  const { snapshot } = log;
  const step = beginStep({
    self: options.self,
    settings: options.settings,
    role: 'follower',
    term: hardState.term,
    votedFor: hardState.votedFor,
    catchingUp: hardState.catchingUp ?? log.lastIndex === 0,
    catchUpTarget: undefined,
    supersededBy: hardState.supersededBy,
    leader: undefined,
    leaderGone: false,
    log,
    configurations: [configuration, ...placedIn(log.entries(), snapshot.index)],
    commitIndex: snapshot.index,
    applyingIndex: snapshot.index,
    appliedIndex: snapshot.index,
    persistIssued: 0,
    persistDone: 0,
    hardStateIssued: 0,
    persistIndex: log.lastIndex,
    persistPending: [],
    writingSinceMs: Number.POSITIVE_INFINITY,
    hang: undefined,
    storage: 'ready',
    nowMs: options.nowMs,
    wallOffsetMs: undefined,
    contactAtMs: undefined,
    electionAtMs: 0,
    votesFromMs: options.nowMs,
    snapshotAtMs: 0,
    snapshotsTaking: 0,
    installing: undefined,
    restoring: undefined,
    random: options.seed | 0,
    election: undefined,
    leadership: undefined,
  });
  const { node } = step;
  node.electionAtMs = node.nowMs + randomSpanMs(step, node.settings.heartbeatTimeoutMs);
  node.snapshotAtMs = node.nowMs + randomSpanMs(step, node.settings.snapshotIntervalMs);
  if (hasState(node)) node.votesFromMs += node.settings.leaderLeaseTimeoutMs;
  if (node.supersededBy !== undefined) noteSuperseded(step);
  electAtOnceIfAlone(step);
  step.effects.push({ type: 'view.changed' });
  armClock(step);
  return step;
}

function placedIn(entries: readonly LogEntry[], after: number): PlacedConfiguration[] {
  return entries.flatMap((entry) => {
    const configuration = entry.Index > after ? configurationOf(entry) : undefined;
    return configuration === undefined ? [] : [{ index: entry.Index, configuration }];
  });
}

/** Returns the next node and the effects. The given node is not changed. */
export function stepNode(before: RaftNode, input: Input): Stepped {
  const step = beginStep(before);
  const { node } = step;
  if ('nowMs' in input) node.nowMs = Math.max(node.nowMs, input.nowMs);
  take(step, input);
  finish(step);
  timeWrites(before, node, input);
  if (viewDiffers(before, node)) step.effects.push({ type: 'view.changed' });
  armClock(step);
  return step;
}

function take(step: Step, input: Input): void {
  const { node } = step;
  switch (input.type) {
    case 'clock.reached':
      node.wallOffsetMs = input.wallMs - input.nowMs;
      clockReached(step);
      return;
    case 'time.missed':
      missedTime(step, input.missedMs);
      return;
    case 'requests.received':
      for (const { ticket, request } of input.requests) requestReceived(step, ticket, request);
      return;
    case 'answers.received':
      for (const { from, answer } of input.answers) {
        if (answer.kind !== 'failed' && meetTerm(step, answer.response?.Term ?? 0)) return;
        if (answer.kind === 'vote') voteAnswered(step, from, answer);
        else if (answer.kind === 'pre-vote') preVoteAnswered(step, from, answer);
        else peerAnswered(step, from, answer);
      }
      return;
    case 'leader.gone':
      leaderGone(step, input.address);
      return;
    case 'storage.persisted':
      if (input.sequence > node.persistDone) endHang(step);
      persisted(node, input.sequence);
      return;
    case 'storage.failed':
      storageFailed(step, input.error);
      return;
    case 'storage.recovered':
      node.storage = 'ready';
      note(step, 'info', 'the disk takes writes again');
      return;
    case 'entries.applied':
      applied(step, input.throughIndex, input.responses);
      return;
    case 'proposals.submitted':
      propose(step, input.proposals, input.wallMs);
      return;
    case 'term.learned':
      meetTerm(step, input.term);
      return;
    case 'commit.learned':
      follower.commitLearned(node, input.entry);
      return;
    case 'leadership.verify':
      verify(step, input.reply);
      return;
    case 'leadership.transfer':
      requestTransfer(step, input.to, input.reply);
      return;
    case 'configuration.change':
      requestChange(step, input);
      return;
    case 'cluster.bootstrap':
      bootstrap(step, input.configuration, input.reply);
      return;
    default:
      takeSnapshotInput(step, input);
  }
}

type SnapshotInput = Extract<Input, { type: `snapshot.${string}` }>;

function takeSnapshotInput(step: Step, input: SnapshotInput): void {
  const { node } = step;
  switch (input.type) {
    case 'snapshot.create':
      takeSnapshot(step, input.reply);
      return;
    case 'snapshot.restore':
      requestRestore(step, input);
      return;
    case 'snapshot.written':
      snapshotWritten(step, input.at, input.reply);
      return;
    case 'snapshot.adopted':
      snapshotAdopted(step, input.at, input.configuration, input.snapshot);
      return;
    case 'snapshot.unadopted':
      snapshotNotAdopted(step, input.error);
      return;
    case 'snapshot.loaded':
      snapshotLoaded(step, input.reply);
      return;
    case 'snapshot.unloaded':
      // The snapshot has already replaced the log. Without its state the node cannot continue.
      throw input.error;
    case 'snapshot.taken':
      snapshotTaken(step, input.at);
      return;
    case 'snapshot.progressed':
      if (node.installing === input.ticket) noteLeaderContact(step);
      return;
    case 'snapshot.installed':
      follower.snapshotInstalled(step, input.at, input.configuration);
      answerInstall(step, input.ticket, 'done', '');
      return;
    case 'snapshot.refused':
      node.installing = undefined;
      note(step, 'error', 'a snapshot could not be installed', { error: input.error });
      answerInstall(step, input.ticket, 'refused', input.error);
      return;
    default:
      input satisfies never;
  }
}

function answerInstall(
  step: Step,
  ticket: number,
  outcome: 'done' | 'refused',
  error: string,
): void {
  const response = {
    rpc: 'install-snapshot',
    body: follower.installAnswer(step.node, outcome),
  } as const;
  step.effects.push({ type: 'answer', ticket, after: step.node.persistIssued, error, response });
}

function clockReached(step: Step): void {
  const { node } = step;
  checkDisk(step);
  checkLease(step);
  if (node.role !== 'leader' && node.nowMs >= node.electionAtMs) electionDue(step);
  if (node.nowMs < node.snapshotAtMs) return;
  node.snapshotAtMs = node.nowMs + randomSpanMs(step, node.settings.snapshotIntervalMs);
  if (node.log.lastIndex - node.log.snapshot.index < node.settings.snapshotThreshold) return;
  if (node.snapshotsTaking === 0) takeSnapshot(step, undefined);
}

function requestReceived(step: Step, ticket: number, request: RaftRequest): void {
  const { node } = step;
  const answer = (error: string, response: RaftResponse | null, after: number): void => {
    step.effects.push({ type: 'answer', ticket, after, error, response });
  };
  const heartbeat = request.rpc === 'append-entries' && isHeartbeat(request.body);
  const version = request.body.ProtocolVersion;
  if (!heartbeat && (version < PROTOCOL_VERSION_MIN || version > PROTOCOL_VERSION)) {
    answer(UNSUPPORTED_PROTOCOL, null, 0);
    return;
  }
  if (meetTerm(step, request.body.Term ?? 0)) {
    const response = refuseAsSuperseded(node, request);
    answer(response === null ? 'this server is superseded' : '', response, 0);
    return;
  }
  switch (request.rpc) {
    case 'append-entries': {
      const body = follower.appendRequested(step, request.body);
      // A heartbeat acknowledges no entries, so its answer does not wait for them to be written.
      const after = heartbeat ? node.hardStateIssued : node.persistIssued;
      answer('', { rpc: request.rpc, body }, after);
      return;
    }
    case 'request-vote': {
      const body = voteRequested(step, request.body);
      answer('', { rpc: request.rpc, body }, node.hardStateIssued);
      return;
    }
    case 'request-pre-vote': {
      const body = preVoteRequested(step, request.body);
      answer('', { rpc: request.rpc, body }, node.hardStateIssued);
      return;
    }
    case 'timeout-now': {
      const heeded = timeoutNowReceived(step, request.body);
      if (heeded) answer('', { rpc: request.rpc, body: headerOf(node) }, 0);
      else answer('leadership is not handed over by who leads', null, 0);
      return;
    }
    case 'install-snapshot': {
      const outcome = follower.installRequested(step, ticket, request.body);
      if (outcome.kind === 'receive') {
        step.effects.push({ type: 'snapshot.receive', ticket, request: request.body });
      } else {
        answer(outcome.error, { rpc: request.rpc, body: outcome.body }, node.hardStateIssued);
      }
      return;
    }
    default:
      request satisfies never;
  }
}

function applied(step: Step, throughIndex: number, responses: readonly unknown[]): void {
  const { node } = step;
  if (throughIndex <= node.appliedIndex || throughIndex > node.applyingIndex) return;
  node.appliedIndex = throughIndex;
  step.effects.push({ type: 'applied', throughIndex, responses });
}

/** Does what follows from the state, whatever input changed it. */
function finish(step: Step): void {
  endCatchingUp(step);
  countVotes(step);
  advanceCommit(step);
  makeNextChange(step);
  handOverIfHung(step);
  driveTransfer(step);
  applyCommitted(step);
  stepDownIfRemoved(step);
  pumpAll(step);
  settleVerifications(step);
  if (step.node.snapshotsTaking === 0 && isLogTooLarge(step.node)) takeSnapshot(step, undefined);
}

/**
 * Hands entries that are committed, and durable here, to the state machine, one batch at a time.
 * Entries without a command only raise the applied index.
 */
function applyCommitted(step: Step): void {
  const { node } = step;
  const through = Math.min(node.commitIndex, node.persistIndex);
  while (node.applyingIndex === node.appliedIndex && node.applyingIndex < through) {
    if (node.installing !== undefined) return;
    const from = node.applyingIndex + 1;
    const countMax = Math.min(APPLY_ENTRIES_MAX, through - node.applyingIndex);
    const entries = node.log.slice(from, countMax, APPLY_BYTES_MAX);
    const last = entries.at(-1);
    if (last === undefined) throw new Error(`entry ${from} is committed and not in the log`);
    node.applyingIndex = last.Index;
    const commands = entries.filter((entry) => entry.Type === ENTRY_TYPE.command);
    if (commands.length > 0) {
      step.effects.push({ type: 'apply', entries: commands, throughIndex: last.Index });
      return;
    }
    node.appliedIndex = last.Index;
    step.effects.push({ type: 'applied', throughIndex: last.Index, responses: [] });
  }
}

/** Steps down when a committed configuration gives it no vote, once its callers are answered. */
function stepDownIfRemoved(step: Step): void {
  const { node } = step;
  const { index } = committedPlaced(node);
  if (node.role !== 'leader' || node.configurations.length > 1 || node.appliedIndex < index) return;
  if (isVoter(latestConfiguration(node), node.self.id)) return;
  note(step, 'info', 'removed ourself, transitioning to follower', { term: node.term });
  becomeFollower(step, node.term, 'no longer a voter');
}

/** Arms the only timer for the next time at which something is due. */
function armClock(step: Step): void {
  const { node } = step;
  let atMs = Math.min(node.snapshotAtMs, looksAtDiskAtMs(node));
  if (node.leadership === undefined) {
    atMs = Math.min(atMs, node.electionAtMs);
  } else {
    const { transfer } = node.leadership;
    atMs = Math.min(atMs, leaseEndsAtMs(node), nextSendAtMs(node, node.leadership));
    if (transfer !== undefined) atMs = Math.min(atMs, transfer.deadlineMs);
  }
  step.effects.push({ type: 'clock.arm', atMs });
}

function viewDiffers(before: RaftNode, after: RaftNode): boolean {
  return (
    before.role !== after.role ||
    before.term !== after.term ||
    before.leader?.address !== after.leader?.address ||
    before.leader?.id !== after.leader?.id ||
    (before.contactAtMs === undefined) !== (after.contactAtMs === undefined) ||
    latestPlaced(before) !== latestPlaced(after)
  );
}
