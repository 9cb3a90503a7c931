/**
 * serf's members. Their status follows from memberlist's failure detector, and from the join and
 * leave intents of the members, which are ordered by a Lamport clock.
 */

import { joinHostPort } from '../../src/base/text/host-port.ts';
import type { Member, MemberChangeKind, MemberStatus } from '../../src/model/cluster/member.ts';
import { encodeUser } from '../../src/wire/gossip/messages.ts';
import {
  decodeTags,
  encodeSerf,
  type JoinIntent,
  type LeaveIntent,
} from '../../src/wire/gossip/serf.ts';
import { isStranger } from './admission.ts';
import { prune } from './broadcasts.ts';
import { toU64, witnessed } from './lamport.ts';
import type { Node } from './state.ts';
import { forget } from './vivaldi.ts';
import type { QueueName, Work } from './work.ts';

/** Intents that are stored for unknown members. Further ones are dropped. */
const INTENTS_MAX = 8_192;

/** Adds a message to one of serf's queues. A queue that is too long drops those sent most often. */
export function broadcastSerf(work: Work, queue: QueueName, serf: Uint8Array, wait = 0): void {
  work.broadcast(queue, encodeUser(serf), null, wait);
  const countMax = Math.max(work.config.serf.queueMin, 2 * work.members.size);
  work.changeQueue(queue, prune(work.values[queue], countMax));
}

export function witnessClock(work: Work, ltime: bigint): void {
  work.values.clock = witnessed(work.values.clock, ltime);
}

/** Stores a member and records the change. */
function change(work: Work, kind: MemberChangeKind, member: Member): void {
  work.members.set(member.name, member);
  work.changes.push({ kind, member });
}

function withStatus(member: Member, status: MemberStatus): Member {
  return { ...member, status };
}

function memberOf(node: Node, status: MemberStatus): Member {
  const [pmin = 0, pmax = 0, pcur = 0, dmin = 0, dmax = 0, dcur = 0] = node.versions;
  return {
    name: node.name,
    address: node.address,
    port: node.port,
    tags: decodeTags(node.meta),
    status,
    versions: {
      protocolMin: pmin,
      protocolMax: pmax,
      protocolCur: pcur,
      delegateMin: dmin,
      delegateMax: dmax,
      delegateCur: dcur,
    },
  };
}

/**
 * Called when a node is new in memberlist's table, or alive again after it was dead or had left.
 */
export function memberJoined(work: Work, node: Node): void {
  const { name } = node;
  if (work.members.has(name)) {
    change(work, 'join', memberOf(node, 'alive'));
  } else {
    const early = work.intents.get(name);
    work.intents.delete(name);
    work.facts.set(name, { statusTime: early?.ltime ?? 0n, statusMs: work.now });
    change(work, 'join', memberOf(node, early?.kind === 'leave' ? 'leaving' : 'alive'));
  }
  work.effects.snapshot.push({
    kind: 'alive',
    name,
    address: joinHostPort(node.address, node.port),
  });
}

/** Called when the tags or the address of a node have changed. */
export function memberUpdated(work: Work, node: Node): void {
  const known = work.members.get(node.name);
  if (known === undefined) return;
  change(work, 'update', memberOf(node, known.status));
}

/**
 * Called when memberlist has marked a node as dead or left. A node that has announced its own end
 * has left even if its leave intent has not arrived: gossip can lose or delay any one message, and
 * serf would then report an orderly leave as a failure.
 */
export function memberGone(work: Work, name: string, state: 'dead' | 'left'): void {
  const known = work.members.get(name);
  if (known === undefined) return;
  if (known.status === 'leaving' || (known.status === 'alive' && state === 'left')) {
    markGone(work, name);
    change(work, 'leave', withStatus(known, 'left'));
  } else if (known.status === 'alive') {
    markGone(work, name);
    change(work, 'failed', { ...withStatus(known, 'failed'), failedMs: work.now });
  } else return;
  work.effects.snapshot.push({ kind: 'not-alive', name });
}

function markGone(work: Work, name: string): void {
  const facts = work.facts.get(name);
  work.facts.set(name, { statusTime: facts?.statusTime ?? 0n, statusMs: work.now });
}

/** Removes a member and everything that is stored about it. */
export function eraseMember(work: Work, name: string): void {
  const known = work.members.get(name);
  if (known === undefined) return;
  work.members.delete(name);
  work.facts.delete(name);
  work.prunes.delete(name);
  work.coordinates.delete(name);
  work.values.vivaldi = forget(work.values.vivaldi, name);
  work.changes.push({ kind: 'reap', member: known });
}

/** Handles a leave intent. Returns whether it is new and must be passed on. */
export function leaveIntent(work: Work, intent: LeaveIntent): boolean {
  witnessClock(work, intent.LTime);
  const member = work.members.get(intent.Node);
  const facts = work.facts.get(intent.Node);
  if (member === undefined || facts === undefined) {
    return rememberIntent(work, 'leave', intent.Node, intent.LTime);
  }
  if (intent.LTime <= facts.statusTime) return false;
  if (intent.Node === work.config.name && work.values.leave === 'no') {
    work.log('debug', 'refuting an older leave intent');
    refuteLeave(work);
    return false;
  }
  const statusMs = member.status === 'alive' ? work.now : facts.statusMs;
  work.facts.set(intent.Node, { statusTime: intent.LTime, statusMs });
  if (member.status === 'alive') change(work, 'update', withStatus(member, 'leaving'));
  if (member.status === 'failed') change(work, 'leave', withStatus(member, 'left'));
  if (intent.Prune) pruneMember(work, intent.Node);
  return true;
}

function pruneMember(work: Work, name: string): void {
  const { broadcastTimeoutMs, leavePropagateDelayMs } = work.config.serf;
  if (work.members.get(name)?.status !== 'leaving') eraseMember(work, name);
  else {
    const dueMs = work.now + broadcastTimeoutMs + leavePropagateDelayMs;
    work.prunes.set(name, { name, dueMs });
  }
}

/** Handles a join intent. Returns whether it is new and must be passed on. */
export function joinIntent(work: Work, intent: JoinIntent): boolean {
  witnessClock(work, intent.LTime);
  const member = work.members.get(intent.Node);
  const facts = work.facts.get(intent.Node);
  if (member === undefined || facts === undefined) {
    return rememberIntent(work, 'join', intent.Node, intent.LTime);
  }
  if (intent.LTime <= facts.statusTime) return false;
  work.facts.set(intent.Node, { ...facts, statusTime: intent.LTime });
  if (member.status === 'leaving') change(work, 'update', withStatus(member, 'alive'));
  return true;
}

/**
 * Handles the Lamport time of the last intent that a peer has about a member, if the peer does not
 * list that member as left. The kind of the intent is not sent. If it is about this node, and later
 * than the last intent of this node, it can only be a leave, which only this node can refute.
 */
export function intentTimeSeen(work: Work, intent: JoinIntent): void {
  const ours = intent.Node === work.config.name && work.values.leave === 'no';
  const lastWord = work.facts.get(intent.Node)?.statusTime ?? 0n;
  if (!ours) joinIntent(work, intent);
  else if (intent.LTime > lastWord) {
    witnessClock(work, intent.LTime);
    refuteLeave(work);
  }
}

/**
 * Refutes a leave of this node. The Lamport time is one higher than in serf: a push/pull passes on
 * a leave with a time one higher than the original, and of two intents with the same time the first
 * one counts.
 */
function refuteLeave(work: Work): void {
  witnessClock(work, work.values.clock);
  broadcastJoin(work);
}

/**
 * Called when a member has answered a probe. If it still answers after the longest time that a
 * leave takes, it is alive, not leaving: its refutation may have been lost, or had the same Lamport
 * time as the leave.
 */
export function memberAnswered(work: Work, name: string): void {
  const member = work.members.get(name);
  if (member === undefined) takeBack(work, name);
  if (member?.status !== 'leaving') return;
  const { broadcastTimeoutMs, leavePropagateDelayMs } = work.config.serf;
  // Time to broadcast the leave intent and the dead message, and for the latter to spread.
  const leaveMsMax = 2 * broadcastTimeoutMs + leavePropagateDelayMs;
  if (work.now - (work.facts.get(name)?.statusMs ?? 0) <= leaveMsMax) return;
  change(work, 'update', withStatus(member, 'alive'));
}

/**
 * A prune erases a member that has not refuted it in time, but its node stays alive. No join would
 * ever follow, so serf does not list that member again until it restarts.
 */
function takeBack(work: Work, name: string): void {
  const node = work.nodes.get(name);
  if (node?.state !== 'alive' || isKeptOut(work, name)) return;
  work.log('info', `${name} was pruned but still answers, so it is a member again`);
  memberJoined(work, node);
}

/** Whether `name` is no member, and would be refused as one because it was not invited. */
export function isKeptOut({ config, members, values }: Work, name: string): boolean {
  const datacenter = name.slice(name.lastIndexOf('.') + 1);
  return (
    !members.has(name) && isStranger(config.admission, values.barred.admitted, name, datacenter)
  );
}

function rememberIntent(work: Work, kind: 'join' | 'leave', name: string, ltime: bigint): boolean {
  const known = work.intents.get(name);
  if (known !== undefined && ltime <= known.ltime) return false;
  if (known === undefined && work.intents.size >= INTENTS_MAX) return false;
  work.intents.set(name, { kind, ltime, heardMs: work.now });
  return true;
}

/** Broadcasts a join intent of this node. */
export function broadcastJoin(work: Work): void {
  const intent = { LTime: work.values.clock, Node: work.config.name };
  witnessClock(work, intent.LTime);
  joinIntent(work, intent);
  broadcastSerf(work, 'intentQueue', encodeSerf({ kind: 'join', body: intent }));
}

/** Broadcasts a leave intent for `name`, which takes effect here at once. */
export function broadcastLeave(work: Work, name: string, forgetIt: boolean, wait: number): void {
  const intent = { LTime: work.values.clock, Node: name, Prune: forgetIt };
  work.values.clock = toU64(work.values.clock + 1n);
  leaveIntent(work, intent);
  broadcastSerf(work, 'intentQueue', encodeSerf({ kind: 'leave', body: intent }), wait);
}

/** Whether another member is alive that can get a broadcast. */
export function hasAliveOthers(work: Work): boolean {
  const { name } = work.config;
  for (const member of work.members.current.values()) {
    if (member.status === 'alive' && member.name !== name) return true;
  }
  return false;
}
