/** Changes of the configuration, one at a time (Raft thesis 4.1), and transfer of leadership. */

import { isPastBootstrap } from '../../src/state/consensus.ts';
import { encodeConfiguration } from '../../src/wire/raft/configuration.ts';
import { ENTRY_TYPE } from '../../src/wire/raft/log-entry.ts';
import {
  configurationFault,
  type RaftConfiguration,
  type RaftServer,
} from '../../src/wire/raft/servers.ts';
import type { Reply } from '../messages.ts';
import type { MemberChange } from '../routes/raft.ts';
import { CHANGES_MAX } from './limits.ts';
import type { Leadership, Progress, QueuedChange, RaftNode } from './node.ts';
import { followProgress } from './progress.ts';
import { informRemovedServers } from './replication.ts';
import { leadingFor, newEntry, refuse } from './roles.ts';
import {
  appendEntries,
  headerOf,
  latestConfiguration,
  latestPlaced,
  note,
  randomSpanMs,
  type Step,
  saveHardState,
  voterIds,
} from './step-base.ts';

/** Queues a change. It is made once the previous change and an entry of this term are committed. */
export function requestChange(step: Step, queued: QueuedChange): void {
  const leadership = leadingFor(step, [queued.reply]);
  if (leadership === undefined) return;
  if (leadership.changes.length >= CHANGES_MAX) {
    step.effects.push({ type: 'refuse', replies: [queued.reply], error: 'enqueue-timeout' });
    return;
  }
  leadership.changes = [...leadership.changes, queued];
}

/**
 * Makes the next queued change, if the previous one is committed. One that must wait does not hold up
 * the others: the removal of a dead server may be what it waits for.
 */
export function makeNextChange(step: Step): void {
  const { node } = step;
  for (;;) {
    const { leadership } = node;
    if (leadership === undefined || leadership.changes.length === 0) return;
    const settled =
      node.commitIndex >= leadership.firstIndex && latestPlaced(node).index <= node.commitIndex;
    if (!settled) return;
    const next = leadership.changes.find(({ change }) => isSustainable(step, leadership, change));
    if (next === undefined) return;
    leadership.changes = leadership.changes.filter((queued) => queued !== next);
    makeChange(step, next);
  }
}

/**
 * Whether the remaining voters can commit without the one that a change takes away. A voter that has
 * never had this leader's entries may have an empty disk, and would not vote either: if the leader
 * then failed, there would never be another one.
 */
function isSustainable({ node }: Step, { progress }: Leadership, change: MemberChange): boolean {
  if (change.kind !== 'remove-server' && change.kind !== 'demote-voter') return true;
  const left = voterIds(node).filter((id) => id !== change.id);
  const current = left.filter((id) => id === node.self.id || (progress.get(id)?.match ?? 0) > 0);
  return current.length > left.length / 2 || left.length === 0;
}

function makeChange(step: Step, { change, prevIndex, reply }: QueuedChange): void {
  const { node } = step;
  const latest = latestPlaced(node);
  if (prevIndex !== 0 && prevIndex !== latest.index) {
    const text = `Configuration changed since ${prevIndex} (latest is ${latest.index})`;
    refuse(step, [reply], 'configuration', text);
    return;
  }
  const next = changed(latest.configuration, change);
  const fault = configurationFault(next);
  if (fault !== undefined) {
    refuse(step, [reply], 'configuration', fault);
    return;
  }
  note(step, 'info', 'changing the configuration', { change: change.kind, id: change.id });
  const entry = newEntry(node, ENTRY_TYPE.configuration, encodeConfiguration(next));
  step.effects.push({ type: 'accept', firstIndex: entry.Index, replies: [reply] });
  appendEntries(step, [entry]);
  informRemovedServers(step);
  followProgress(step);
}

/** The configuration after a change, by hashicorp/raft's rules. */
function changed(from: RaftConfiguration, change: MemberChange): RaftConfiguration {
  const known = from.servers.find((server) => server.id === change.id);
  const put = (server: RaftServer): RaftConfiguration => ({
    servers: known
      ? from.servers.map((one) => (one.id === server.id ? server : one))
      : [...from.servers, server],
  });
  switch (change.kind) {
    case 'add-voter':
      return put({ suffrage: 'voter', id: change.id, address: change.address });
    case 'add-nonvoter': {
      const suffrage = known?.suffrage === 'voter' ? 'voter' : 'nonvoter';
      return put({ suffrage, id: change.id, address: change.address });
    }
    case 'demote-voter':
      return known === undefined ? from : put({ ...known, suffrage: 'nonvoter' });
    case 'remove-server':
      return { servers: from.servers.filter((server) => server.id !== change.id) };
    default:
      return change satisfies never;
  }
}

/** Whether the node has state, and so cannot be bootstrapped. */
export function hasState({ log, term, votedFor }: RaftNode): boolean {
  return isPastBootstrap({ lastIndex: log.lastIndex, term }) || votedFor !== '';
}

/** Writes the first configuration. Refused when the node already has state. */
export function bootstrap(step: Step, configuration: RaftConfiguration, reply: Reply<null>): void {
  const { node } = step;
  if (hasState(node)) {
    step.effects.push({ type: 'refuse', replies: [reply], error: 'cannot-bootstrap' });
    return;
  }
  const fault = configurationFault(configuration);
  if (fault !== undefined) {
    refuse(step, [reply], 'configuration', fault);
    return;
  }
  node.term = 1;
  node.catchingUp = false;
  saveHardState(step);
  const entry = newEntry(node, ENTRY_TYPE.configuration, encodeConfiguration(configuration));
  appendEntries(step, [entry]);
  step.effects.push({ type: 'settle', reply, after: node.persistIssued });
  node.electionAtMs = node.nowMs + foundingTurnMs(step);
}

/**
 * How long this server waits before it stands for election in a new cluster. That has no leader yet,
 * so the heartbeat timeout would be lost time. But other servers may write the configuration at the
 * same time: they can finish first, and then stand one after the other, in the order of their IDs.
 */
function foundingTurnMs(step: Step): number {
  const { node } = step;
  const voters = voterIds(node);
  if (voters.length === 1) return 0;
  const turnMs = node.settings.heartbeatTimeoutMs / 10;
  const before = voters.filter((id) => id < node.self.id).length;
  // Servers that were given different configurations may have the same place in the order.
  return (before + 1) * turnMs + randomSpanMs(step, turnMs / 4);
}

/** Starts an election at once if this server is the only voter: there is no leader to wait for. */
export function electAtOnceIfAlone(step: Step): void {
  const { node } = step;
  const voters = latestConfiguration(node).servers.filter((one) => one.suffrage === 'voter');
  if (voters.length === 1 && voters[0]?.id === node.self.id) node.electionAtMs = node.nowMs;
}

/** Transfers leadership to the named server, or to the voter whose log is most complete. */
export function requestTransfer(
  step: Step,
  to: { readonly id: string; readonly address: string } | null,
  reply: Reply<null>,
): void {
  const { node } = step;
  const leadership = leadingFor(step, [reply]);
  if (leadership === undefined) return;
  const target = to === null ? bestFollower(node, leadership)?.server.id : to.id;
  if (target === undefined) {
    refuse(step, [reply], 'transfer', 'cannot find peer');
  } else if (target === node.self.id) {
    refuse(step, [reply], 'transfer', 'cannot transfer leadership to itself');
  } else if (leadership.progress.get(target)?.server.suffrage !== 'voter') {
    refuse(step, [reply], 'transfer', `cannot find replication state for ${target}`);
  } else {
    beginTransfer(step, leadership, target, reply);
  }
}

export function beginTransfer(
  step: Step,
  leadership: Leadership,
  to: string,
  reply: Reply<null> | undefined,
): void {
  const deadlineMs = step.node.nowMs + step.node.settings.electionTimeoutMs;
  leadership.transfer = { to, reply, deadlineMs, sent: false };
  note(step, 'info', 'handing leadership over', { to });
}

/**
 * The voter whose log is most complete; of several, the one with the latest contact. In an idle
 * group all logs are equal, even that of a server that has just died. Voters without contact within
 * the lease timeout are left out.
 */
export function bestFollower(node: RaftNode, leadership: Leadership): Progress | undefined {
  const aliveSinceMs = node.nowMs - node.settings.leaderLeaseTimeoutMs;
  let best: Progress | undefined;
  for (const peer of leadership.progress.values()) {
    if (peer.server.suffrage !== 'voter' || peer.contactAtMs < aliveSinceMs) continue;
    if (best === undefined || isBetterHeir(peer, best)) best = peer;
  }
  return best;
}

function isBetterHeir(one: Progress, other: Progress): boolean {
  if (one.match !== other.match) return one.match > other.match;
  return one.contactAtMs > other.contactAtMs;
}

/**
 * Sends TimeoutNow to the target once it has the whole log, and this server has applied it: a write
 * that is still open when the leadership ends fails for its caller. A server whose disk hangs
 * applies nothing, and does not wait for that. Gives up after the deadline.
 */
export function driveTransfer(step: Step): void {
  const { node } = step;
  const { leadership } = node;
  const transfer = leadership?.transfer;
  if (leadership === undefined || transfer === undefined) return;
  const peer = leadership.progress.get(transfer.to);
  if (peer === undefined || node.nowMs >= transfer.deadlineMs) {
    leadership.transfer = undefined;
    refuse(step, transfer.reply ? [transfer.reply] : [], 'transfer', 'leadership transfer timeout');
    return;
  }
  const isApplied = node.appliedIndex >= node.log.lastIndex || node.hang !== undefined;
  if (transfer.sent || peer.match < node.log.lastIndex || !isApplied) return;
  transfer.sent = true;
  leadership.leaseGivenUp = true;
  step.effects.push({
    type: 'send',
    to: peer.server,
    after: 0,
    message: {
      kind: 'timeout-now',
      term: node.term,
      request: { rpc: 'timeout-now', body: { ...headerOf(node), Term: node.term } },
    },
  });
}
