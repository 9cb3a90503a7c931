/** How a leader replicates its log: probing, pipelining, snapshots, heartbeats. */

import { doubledPauseMs } from '../../src/base/time.ts';
import { type AppendEntriesRequest, PROTOCOL_VERSION } from '../../src/wire/raft/messages.ts';
import {
  APPEND_BYTES_MAX,
  APPEND_ENTRIES_MAX,
  APPEND_RETRY_MAX_MS,
  BACKOFF_BASE_MS,
  BACKOFF_ROUNDS_MAX,
  COMMIT_TIMEOUT_MS,
  HEARTBEAT_RETRY_MAX_MS,
  IDLE_APPEND_MS,
  IN_FLIGHT_MAX,
  SENT_AT_ONCE_MAX,
} from './limits.ts';
import type { Leadership, PeerAnswer, Progress, RaftNode } from './node.ts';
import { becomeFollower } from './roles.ts';
import { note, othersOf, randomSpanMs, type Step } from './step-base.ts';

/**
 * Sends servers that have just been removed the entries that they lack, once. A server that has
 * received its removal does not stand for election.
 */
export function informRemovedServers(step: Step): void {
  const { node } = step;
  const kept = new Set(othersOf(node).map((server) => server.id));
  for (const [id, peer] of (node.leadership as Leadership).progress) {
    if (kept.has(id) || peer.mode === 'snapshot') continue;
    const prevTerm = node.log.termAt(peer.next - 1);
    if (prevTerm !== undefined && peer.next >= node.log.firstIndex)
      sendAppend(step, peer, prevTerm);
  }
}

/**
 * Sends every follower what is due. The next commit index and heartbeat are due at the same time
 * for all followers, so that the leader wakes up once for all of them.
 */
export function pumpAll(step: Step): void {
  const { node } = step;
  if (node.leadership === undefined) return;
  const commitAtMs = node.nowMs + randomSpanMs(step, COMMIT_TIMEOUT_MS);
  const heartbeatAtMs = nextHeartbeatAtMs(step);
  for (const peer of node.leadership.progress.values()) {
    pump(step, peer);
    if (peer.commitSent < node.commitIndex) peer.appendAtMs = Math.min(peer.appendAtMs, commitAtMs);
    if (node.nowMs >= peer.heartbeatAtMs) heartbeat(step, peer, heartbeatAtMs);
  }
}

function nextHeartbeatAtMs(step: Step): number {
  return step.node.nowMs + randomSpanMs(step, step.node.settings.heartbeatTimeoutMs / 10);
}

function pump(step: Step, peer: Progress): void {
  const { node } = step;
  if (peer.mode === 'snapshot' || node.nowMs < peer.retryAtMs) return;
  const windowMax = windowOf(peer);
  const inFlightMax = Math.min(windowMax, peer.inFlight + SENT_AT_ONCE_MAX);
  while (peer.inFlight < inFlightMax) {
    const due = node.nowMs >= peer.appendAtMs && peer.inFlight === 0;
    if (peer.next > node.log.lastIndex && !due) return;
    const prevTerm = node.log.termAt(peer.next - 1);
    if (prevTerm === undefined || peer.next < node.log.firstIndex) {
      sendSnapshot(step, peer);
      return;
    }
    sendAppend(step, peer, prevTerm);
    peer.appendAtMs = node.nowMs + IDLE_APPEND_MS;
  }
}

function windowOf(peer: Progress): number {
  return peer.mode === 'probe' ? 1 : IN_FLIGHT_MAX;
}

function sendAppend(step: Step, peer: Progress, prevTerm: number): void {
  const { node } = step;
  const body = sameAppend(step, peer.next) ?? appendBody(node, peer.next, prevTerm);
  const lastIndex = peer.next - 1 + (body.Entries?.length ?? 0);
  const { epoch } = peer;
  step.effects.push({
    type: 'send',
    to: peer.server,
    after: 0,
    message: { kind: 'append', term: node.term, epoch, sentAtMs: node.nowMs, lastIndex, body },
  });
  peer.inFlight += 1;
  peer.commitSent = node.commitIndex;
  if (peer.mode === 'pipeline') peer.next = lastIndex + 1;
}

function appendBody(node: RaftNode, next: number, prevTerm: number): AppendEntriesRequest {
  return {
    ProtocolVersion: PROTOCOL_VERSION,
    ID: node.self.id,
    Addr: node.self.address,
    Term: node.term,
    Leader: node.self.address,
    PrevLogEntry: next - 1,
    PrevLogTerm: prevTerm,
    Entries: node.log.slice(next, APPEND_ENTRIES_MAX, APPEND_BYTES_MAX),
    LeaderCommitIndex: node.commitIndex,
  };
}

/** Followers that need the same entries get the same request object, which is encoded only once. */
function sameAppend({ node, effects }: Step, next: number): AppendEntriesRequest | undefined {
  for (const effect of effects) {
    if (effect.type !== 'send' || effect.message.kind !== 'append') continue;
    const { body } = effect.message;
    const same = body.PrevLogEntry === next - 1 && body.LeaderCommitIndex === node.commitIndex;
    if (same) return body;
  }
  return undefined;
}

function sendSnapshot(step: Step, peer: Progress): void {
  const { node } = step;
  peer.mode = 'snapshot';
  peer.epoch += 1;
  peer.inFlight = 1;
  note(step, 'info', 'sending a snapshot', { to: peer.server.id, next: peer.next });
  // Keeps the entries after this snapshot until the follower has it, so that it needs no second
  // one.
  peer.next = node.log.snapshot.index + 1;
  step.effects.push({
    type: 'send',
    to: peer.server,
    after: 0,
    message: { kind: 'snapshot', term: node.term, epoch: peer.epoch },
  });
}

/** Sends heartbeats of the newest verification round to all followers now. */
export function heartbeatAll(step: Step): void {
  const { leadership } = step.node;
  const heartbeatAtMs = nextHeartbeatAtMs(step);
  for (const peer of leadership?.progress.values() ?? []) heartbeat(step, peer, heartbeatAtMs);
}

/**
 * Sends one heartbeat at a time to a follower. A verification round that starts meanwhile is sent
 * after the answer.
 */
function heartbeat(step: Step, peer: Progress, heartbeatAtMs: number): void {
  const { node } = step;
  const leadership = node.leadership as Leadership;
  peer.heartbeatAtMs = heartbeatAtMs;
  if (peer.heartbeatInFlight) return;
  peer.heartbeatInFlight = true;
  peer.roundSent = leadership.round;
  const body: AppendEntriesRequest = {
    ProtocolVersion: PROTOCOL_VERSION,
    ID: node.self.id,
    Addr: node.self.address,
    Term: node.term,
    Leader: node.self.address,
    PrevLogEntry: 0,
    PrevLogTerm: 0,
    Entries: null,
    LeaderCommitIndex: 0,
  };
  step.effects.push({
    type: 'send',
    to: peer.server,
    after: 0,
    message: {
      kind: 'heartbeat',
      term: node.term,
      round: leadership.round,
      sentAtMs: node.nowMs,
      body,
    },
  });
}

/** Answers to the requests of a leader. */
type FollowerAnswer = Exclude<PeerAnswer, { readonly kind: 'vote' | 'pre-vote' }>;

/** Handles the answer to a request of a leader, or its failure. */
export function peerAnswered(step: Step, from: string, answer: FollowerAnswer): void {
  const { node } = step;
  const peer = node.leadership?.progress.get(from);
  if (answer.kind !== 'failed' && answer.response.Term > node.term) {
    note(step, 'info', 'a follower has a newer term', { from, term: answer.response.Term });
    becomeFollower(step, answer.response.Term, 'saw a higher term');
    return;
  }
  if (peer === undefined || answer.term !== node.term) return;
  switch (answer.kind) {
    case 'append':
      peer.contactAtMs = node.nowMs;
      appendAnswered(step, peer, answer);
      return;
    case 'heartbeat':
      peer.contactAtMs = node.nowMs;
      heartbeatAnswered(step, peer, answer);
      return;
    case 'snapshot':
      peer.contactAtMs = node.nowMs;
      snapshotAnswered(step, peer, answer);
      return;
    case 'failed':
      peerFailed(step, peer, answer);
      return;
    default:
      answer satisfies never;
  }
}

function appendAnswered(
  step: Step,
  peer: Progress,
  answer: Extract<PeerAnswer, { kind: 'append' }>,
): void {
  const { node } = step;
  const current = answer.epoch === peer.epoch;
  if (answer.response.Success) {
    peer.leaseFromMs = Math.max(peer.leaseFromMs, answer.sentAtMs);
    putOffHeartbeat(node, peer, answer.sentAtMs);
  }
  if (current) peer.inFlight = Math.max(0, peer.inFlight - 1);
  if (answer.response.Success) {
    // The follower answers once the entries are durable, so this holds even in a newer epoch.
    peer.match = Math.max(peer.match, answer.lastIndex);
    if (!current) return;
    peer.failures = 0;
    peer.next = Math.max(peer.next, peer.match + 1);
    peer.mode = 'pipeline';
    return;
  }
  if (!current) return;
  restartProbe(peer);
  const { LastLog } = answer.response;
  if (LastLog < peer.match) {
    // The follower has lost entries that it had acknowledged. Without sending them again, it would
    // be probed for ever.
    const to = peer.server.id;
    note(step, 'error', 'a follower has lost entries', { to, had: peer.match, has: LastLog });
    peer.match = LastLog;
  }
  const hint = Math.min(answer.prevIndex, LastLog + 1);
  peer.next = Math.max(hint, peer.match + 1, 1);
  if (answer.response.NoRetryBackoff) peer.failures = 0;
  else backOff(node, peer);
}

/**
 * An answered append replaces a heartbeat, so none is sent while appends are answered. Only a
 * pending verification still needs its own heartbeat, and would never be answered without it.
 */
function putOffHeartbeat(
  { leadership, settings }: RaftNode,
  peer: Progress,
  sentAtMs: number,
): void {
  if (leadership === undefined || peer.roundAnswered < leadership.round) return;
  // The longest pause between two heartbeats, which at multiplier 1 is twice that between appends.
  peer.heartbeatAtMs = Math.max(peer.heartbeatAtMs, sentAtMs + settings.heartbeatTimeoutMs / 5);
}

/**
 * Starts to probe again. Requests in flight belong to an older epoch: their answers do not change
 * `next`.
 */
function restartProbe(peer: Progress): void {
  peer.mode = 'probe';
  peer.epoch += 1;
  peer.inFlight = 0;
  peer.appendAtMs = 0;
}

function backOff(node: RaftNode, peer: Progress, waitMsMax = Number.POSITIVE_INFINITY): void {
  peer.failures += 1;
  peer.retryAtMs = node.nowMs + Math.min(backoffMs(peer.failures), waitMsMax);
}

/** 10 ms for the first two failures, then doubled with each one, up to 10.24 s. */
function backoffMs(failures: number): number {
  return doubledPauseMs(Math.min(failures, BACKOFF_ROUNDS_MAX) - 1, BACKOFF_BASE_MS);
}

function heartbeatAnswered(
  step: Step,
  peer: Progress,
  answer: Extract<PeerAnswer, { kind: 'heartbeat' }>,
): void {
  const leadership = step.node.leadership as Leadership;
  peer.heartbeatInFlight = false;
  // The follower is back. Waiting for the rest of its back-off would only delay commits.
  if (peer.heartbeatFailures > 0) peer.retryAtMs = step.node.nowMs;
  peer.heartbeatFailures = 0;
  if (answer.response.Success) {
    peer.roundAnswered = Math.max(peer.roundAnswered, answer.round);
    peer.leaseFromMs = Math.max(peer.leaseFromMs, answer.sentAtMs);
  }
  if (peer.roundSent < leadership.round) heartbeat(step, peer, nextHeartbeatAtMs(step));
}

function snapshotAnswered(
  step: Step,
  peer: Progress,
  answer: Extract<PeerAnswer, { kind: 'snapshot' }>,
): void {
  if (answer.epoch !== peer.epoch) return;
  restartProbe(peer);
  if (!answer.response.Success) {
    note(step, 'warn', 'a follower refused the snapshot', { to: peer.server.id });
    backOff(step.node, peer);
    return;
  }
  peer.failures = 0;
  peer.match = Math.max(peer.match, answer.index);
  peer.next = peer.match + 1;
  note(step, 'info', 'a follower has the snapshot', { to: peer.server.id, index: answer.index });
}

function peerFailed(
  step: Step,
  peer: Progress,
  answer: Extract<PeerAnswer, { kind: 'failed' }>,
): void {
  const { node } = step;
  const { id } = peer.server;
  if (answer.of === 'heartbeat') {
    peer.heartbeatInFlight = false;
    peer.heartbeatFailures += 1;
    const waitMs = Math.min(backoffMs(peer.heartbeatFailures), HEARTBEAT_RETRY_MAX_MS);
    peer.heartbeatAtMs = node.nowMs + Math.max(waitMs, HEARTBEAT_RETRY_MAX_MS / 10);
    return;
  }
  if (answer.of === 'timeout-now') {
    const transfer = node.leadership?.transfer;
    if (transfer?.to === id) transferFailed(step, `failed to make TimeoutNow RPC to ${id}`, answer);
    return;
  }
  const replicating = answer.of === 'append' || answer.of === 'snapshot';
  if (!replicating || answer.epoch !== peer.epoch) return;
  restartProbe(peer);
  if (peer.match > 0) peer.next = peer.match + 1;
  // A longer back-off would delay entries for seconds after a connection that often broke works
  // again.
  backOff(node, peer, APPEND_RETRY_MAX_MS);
  // Logs only at powers of two, so that a dead peer does not cause a line for each retry.
  if ((peer.failures & (peer.failures - 1)) === 0) {
    const { failures } = peer;
    note(step, 'warn', 'cannot replicate to a peer', { to: id, failures, error: answer.error });
  }
}

function transferFailed(
  step: Step,
  text: string,
  answer: Extract<PeerAnswer, { kind: 'failed' }>,
): void {
  const leadership = step.node.leadership as Leadership;
  const reply = leadership.transfer?.reply;
  leadership.transfer = undefined;
  if (reply === undefined) return;
  const why = `${text}: ${answer.error.message}`;
  step.effects.push({ type: 'refuse', replies: [reply], error: 'transfer', text: why });
}

/** When the leader must send something next, if no other input comes before. */
export function nextSendAtMs({ log, nowMs }: RaftNode, leadership: Leadership): number {
  let next = Number.POSITIVE_INFINITY;
  for (const peer of leadership.progress.values()) {
    if (!peer.heartbeatInFlight) next = Math.min(next, peer.heartbeatAtMs);
    if (peer.mode === 'snapshot') continue;
    if (peer.inFlight === 0) next = Math.min(next, Math.max(peer.appendAtMs, peer.retryAtMs));
    const moreToSend = peer.next <= log.lastIndex && peer.inFlight < windowOf(peer);
    if (moreToSend) next = Math.min(next, Math.max(nowMs, peer.retryAtMs));
  }
  return next;
}
