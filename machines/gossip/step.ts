/** Applies one event to the state of a pool. Returns the next state and the effects as data. */

import { joinHostPort } from '../../src/base/text/host-port.ts';
import { KEY_QUERY } from '../../src/wire/gossip/crashing-queries.ts';
import type { PacketMessage } from '../../src/wire/gossip/messages.ts';
import { openPacket } from '../../src/wire/gossip/packet.ts';
import {
  encodeSerf,
  encodeTags,
  type Query,
  readSerf,
  type SerfMessage,
} from '../../src/wire/gossip/serf.ts';
import type { StreamMessage } from '../../src/wire/gossip/stream.ts';
import type { Endpoint } from '../../src/world/world.ts';
import type { Message } from '../messages.ts';
import type { GossipPeer, IncomingPacket } from '../routes/gossip.ts';
import { answering, type Effects, refusing } from './effects.ts';
import { bar, exclude } from './exclusion.ts';
import { noteWatched } from './metered.ts';
import { aliveNode, broadcastAlive, deadNode, suspectNode } from './nodes.ts';
import {
  ackReceived,
  indirectPingReceived,
  nackReceived,
  pingReceived,
  sendFailed,
} from './probe.ts';
import { publishChangedCoordinates } from './publish-coordinates.ts';
import { fireUserEvent, userEvent } from './serf-events.ts';
import {
  broadcastLeave,
  broadcastSerf,
  hasAliveOthers,
  isKeptOut,
  joinIntent,
  leaveIntent,
  memberUpdated,
} from './serf-members.ts';
import {
  aliveMembers,
  answerQuery,
  confirmKeyChange,
  queryReceived,
  relayReceived,
  resolveConflict,
  responseReceived,
  startQuery,
} from './serf-queries.ts';
import type { SerfRequest } from './serf-requests.ts';
import type { PoolInput } from './start.ts';
import { startPool } from './start.ts';
import type { PoolState } from './state.ts';
import {
  addressesResolved,
  exchangeAnswered,
  exchangeFailed,
  exchangeRequested,
  startJoin,
} from './sync.ts';
import { advance, dueMs } from './upkeep.ts';
import { type QueueName, Work } from './work.ts';

type Command =
  'members.join' | 'members.force-leave' | 'user-event.fire' | 'keys.change' | 'keys.set';

export type PoolCommand = Message<Command> | SerfRequest;

/** The events of a pool. */
export type PoolEvent =
  | { readonly type: 'pool.start'; readonly input: PoolInput }
  | { readonly type: 'pool.leave' }
  | { readonly type: 'pool.depart' }
  | { readonly type: 'tick' }
  | Message<
      | 'packets.received'
      | 'packets.failed'
      | 'members.exclude'
      | 'members.bar'
      | 'members.apart'
      | 'members.watched'
    >
  | PoolCommand
  | {
      readonly type: 'addresses.resolved';
      readonly joinId: number;
      readonly peers: readonly GossipPeer[];
      readonly errors: readonly string[];
    }
  | {
      readonly type: 'keys.written';
      readonly queries: readonly Query[];
      readonly error: string | null;
    }
  | { readonly type: 'exchange.answered'; readonly id: number; readonly message: StreamMessage }
  | { readonly type: 'exchange.failed'; readonly id: number; readonly error: string }
  | { readonly type: 'exchange.refused'; readonly from: Endpoint; readonly error: string }
  | {
      readonly type: 'exchange.requested';
      readonly id: number;
      readonly from: Endpoint;
      readonly message: StreamMessage;
    };

export interface PoolStep {
  readonly state: PoolState;
  readonly effects: Effects;
  /** When the next tick is due. */
  readonly wakeMs: number;
}

/** Messages of a packet that are handled after all others. */
const QUEUED: ReadonlySet<PacketMessage['kind']> = new Set(['suspect', 'dead', 'user']);

/** Handles one event at `nowMs`. */
export function stepPool(state: PoolState, event: PoolEvent, nowMs: number): PoolStep {
  const work = new Work(state, Math.max(nowMs, state.nowMs));
  handle(work, event);
  if (work.values.conflicted) resolveConflict(work);
  saveClock(work);
  // After a leave, nothing is saved: the next start would contact members that came later.
  if (state.leave !== 'no') work.effects.snapshot.length = 0;
  publishChangedCoordinates(work);
  const wakeMs = dueMs(work);
  return { state: work.finish(), effects: work.effects, wakeMs };
}

function handle(work: Work, event: PoolEvent): void {
  switch (event.type) {
    case 'tick':
      advance(work);
      return;
    case 'packets.received':
      for (const packet of event.packets) packetReceived(work, packet);
      return;
    case 'packets.failed':
      for (const failure of event.failures) sendFailed(work, failure.to);
      return;
    case 'exchange.answered':
      exchangeAnswered(work, event.id, event.message);
      return;
    case 'exchange.failed':
      exchangeFailed(work, event.id, event.error);
      return;
    case 'exchange.refused':
      work.log('error', event.error, { from: endpointText(event.from) });
      return;
    case 'exchange.requested':
      if (event.message.kind === 'user') userReceived(work, event.message.data);
      exchangeRequested(work, event.id, event.from, event.message);
      return;
    case 'addresses.resolved':
      addressesResolved(work, event.joinId, event.peers, event.errors);
      return;
    case 'keys.written':
      for (const query of event.queries) confirmKeyChange(work, query, event.error);
      return;
    case 'members.exclude':
      exclude(work, event.datacenters);
      return;
    case 'members.bar':
      bar(work, event);
      return;
    case 'members.watched':
      noteWatched(work, event.datacenters);
      return;
    case 'members.apart':
      work.values.apart = event.datacenters;
      return;
    case 'pool.start':
      startPool(work, event.input.snapshot);
      return;
    case 'pool.leave':
      leave(work);
      return;
    case 'pool.depart':
      depart(work);
      return;
    default:
      command(work, event);
  }
}

function command(work: Work, event: PoolCommand): void {
  const { replies } = work.effects;
  switch (event.type) {
    case 'members.join':
      startJoin(work, event.addresses, event.oldEvents, event.reply);
      return;
    case 'members.force-leave':
      forceLeave(work, event);
      return;
    case 'user-event.fire': {
      const fired = fireUserEvent(work, event.name, event.payload, event.coalesce);
      if ('ltime' in fired) replies.push(answering(event.reply, fired.ltime));
      else replies.push(refusing(event.reply, fired.refusal));
      return;
    }
    case 'query.start': {
      const refusal = startQuery(work, event, { kind: 'asker', reply: event.reply });
      if (refusal !== null) replies.push(refusing(event.reply, refusal));
      return;
    }
    case 'query.respond': {
      const refusal = answerQuery(work, event.key, event.payload);
      if (refusal === null) replies.push(answering(event.reply, null));
      else replies.push(refusing(event.reply, refusal));
      return;
    }
    case 'tags.set':
      setTags(work, event);
      return;
    case 'keys.change':
      changeKeys(work, event);
      return;
    case 'keys.set':
      work.values.keyRing = { keys: event.keys };
      work.effects.keyRing = work.values.keyRing;
      replies.push(answering(event.reply, null));
      return;
    default:
      event satisfies never;
  }
}

function packetReceived(work: Work, packet: IncomingPacket): void {
  const opened = openPacket(packet.bytes, {
    label: work.config.label,
    keys: work.values.keyRing.keys,
    plaintext: work.config.incomingPlaintext,
  });
  for (const problem of opened.problems) {
    work.count('packetsUnreadable');
    work.log('warn', problem, { from: endpointText(packet.from) });
  }
  for (const message of inOrderOfHandling(opened.messages)) {
    messageReceived(work, message, packet.from);
  }
}

/**
 * The order in which memberlist handles the messages of a packet: pings and acks at once, then
 * alive messages, then the rest, each of these from the last to the first. The leave intent follows
 * the dead message in the packet, so it is handled first, and the member is not marked as failed.
 */
function inOrderOfHandling(messages: readonly PacketMessage[]): readonly PacketMessage[] {
  if (messages.length < 2) return messages;
  const alive: PacketMessage[] = [];
  const rest: PacketMessage[] = [];
  const first: PacketMessage[] = [];
  for (const message of messages) {
    if (message.kind === 'alive') alive.push(message);
    else if (QUEUED.has(message.kind)) rest.push(message);
    else first.push(message);
  }
  return [...first, ...alive.reverse(), ...rest.reverse()];
}

function endpointText({ address, port }: Endpoint): string {
  return joinHostPort(address, port);
}

function messageReceived(work: Work, message: PacketMessage, from: Endpoint): void {
  switch (message.kind) {
    case 'ping':
      pingReceived(work, message.body, from);
      return;
    case 'indirectPing':
      indirectPingReceived(work, message.body, from);
      return;
    case 'ackResp':
      ackReceived(work, message.body);
      return;
    case 'nackResp':
      nackReceived(work, message.body);
      return;
    case 'suspect':
      suspectNode(work, message.body);
      return;
    case 'alive':
      aliveNode(work, message.body, 'pool');
      return;
    case 'dead':
      deadNode(work, message.body, 0);
      return;
    case 'user':
      userReceived(work, message.data);
  }
}

/** Handles a serf message. A new one is passed on as it was received. */
function userReceived(work: Work, data: Uint8Array): void {
  const read = readSerf(data);
  if (!read.ok) {
    work.count('messagesDropped');
    work.log('warn', 'Error decoding serf message', { error: read.error });
    return;
  }
  const queue = serfReceived(work, read.value);
  if (queue !== null) broadcastSerf(work, queue, Buffer.from(data));
}

/** Handles a serf message. Returns the queue in which it is passed on, or null. */
function serfReceived(work: Work, message: SerfMessage): QueueName | null {
  switch (message.kind) {
    case 'leave':
      return leaveIntent(work, message.body) ? 'intentQueue' : null;
    case 'join':
      // In other datacenters, it would cancel the prune of an expelled server whose ID is unknown.
      if (isKeptOut(work, message.body.Node)) return null;
      return joinIntent(work, message.body) ? 'intentQueue' : null;
    case 'userEvent':
      return userEvent(work, message.body) ? 'eventQueue' : null;
    case 'query':
      return queryReceived(work, message.body) ? 'queryQueue' : null;
    case 'queryResponse':
      responseReceived(work, message.body);
      return null;
    case 'relay':
      relayReceived(work, message.header, message.inner);
      return null;
    default:
      // The other kinds are sent only inside queries and push/pulls.
      work.count('messagesDropped');
      return null;
  }
}

function forceLeave(work: Work, order: Message<'members.force-leave'>): void {
  const wait = work.newId();
  const deadlineMs = work.now + work.config.serf.broadcastTimeoutMs;
  work.waits.set(wait, { deadlineMs, purpose: 'force-leave', reply: order.reply });
  const others = hasAliveOthers(work);
  broadcastLeave(work, order.name, order.prune, wait);
  if (others) return;
  work.waits.delete(wait);
  work.effects.replies.push(answering(order.reply, null));
}

function setTags(work: Work, order: SerfRequest<'tags.set'>): void {
  const meta = encodeTags(order.tags);
  const { self } = work;
  if (!meta.ok || self === undefined) {
    work.effects.replies.push(refusing(order.reply, meta.ok ? 'not started' : meta.error));
    return;
  }
  work.values.tags = order.tags;
  work.values.incarnation += 1;
  const node = { ...self, meta: meta.value, incarnation: work.values.incarnation };
  work.nodes.set(node.name, node);
  if (!hasAliveOthers(work)) {
    broadcastAlive(work, node, 0);
    work.effects.replies.push(answering(order.reply, null));
  } else {
    const wait = work.newId();
    const deadlineMs = work.now + work.config.serf.broadcastTimeoutMs;
    work.waits.set(wait, { deadlineMs, purpose: 'tags', reply: order.reply });
    broadcastAlive(work, node, wait);
  }
  memberUpdated(work, node);
}

function changeKeys(work: Work, order: Message<'keys.change'>): void {
  const Key = order.key;
  const payload = encodeSerf({ kind: 'keyRequest', body: { Key } });
  const { without = [] } = order;
  const members = aliveMembers(work, without);
  const query = { name: KEY_QUERY[order.operation], payload, filters: [], timeoutMs: 0 };
  const refusal = startQuery(
    work,
    { ...query, acks: 'none', relayFactor: order.relayFactor },
    { kind: 'keys', operation: order.operation, members, without, reply: order.reply },
  );
  if (refusal !== null) work.effects.replies.push(refusing(order.reply, refusal));
}

/** First part of a graceful leave: serf's leave intent. */
function leave(work: Work): void {
  work.values.leave = 'leaving';
  work.effects.snapshot.push({ kind: 'leave' });
  const others = hasAliveOthers(work);
  const wait = others ? waitFor(work, 'leave-intent') : 0;
  broadcastLeave(work, work.config.name, false, wait);
}

/** Second part: memberlist's dead message, sent by the node itself. */
function depart(work: Work): void {
  work.values.leave = 'departed';
  const { self } = work;
  if (self === undefined) return;
  const others = hasAliveOthers(work);
  const wait = others ? waitFor(work, 'leave-dead') : 0;
  deadNode(work, { Incarnation: self.incarnation, Node: self.name, From: self.name }, wait);
}

function waitFor(work: Work, purpose: 'leave-intent' | 'leave-dead'): number {
  const wait = work.newId();
  const deadlineMs = work.now + work.config.serf.broadcastTimeoutMs;
  work.waits.set(wait, { deadlineMs, purpose, reply: null });
  return wait;
}

/** Whether a part of the leave is still being broadcast. */
export function isBroadcasting(state: PoolState, purpose: 'leave-intent' | 'leave-dead'): boolean {
  for (const wait of state.waits.values()) if (wait.purpose === purpose) return true;
  return false;
}

/** Whether another member is alive in the pool. */
export function hasCompany(state: PoolState): boolean {
  for (const member of state.members.values()) {
    if (member.status === 'alive' && member.name !== state.config.name) return true;
  }
  return false;
}

/** Saves the clock for the next start, if it has advanced. */
function saveClock(work: Work): void {
  const seen = work.values.clock - 1n;
  if (seen <= work.values.savedClock) return;
  work.values.savedClock = seen;
  work.effects.snapshot.push({ kind: 'clock', value: seen });
}
