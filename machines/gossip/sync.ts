/**
 * Push/pull: two members exchange their whole tables over a stream. This is how a node joins a
 * pool, and how changes arrive that gossip has missed. Also the stream side of pings.
 */

import { joinHostPort } from '../../src/base/text/host-port.ts';
import { joinTargetText } from '../../src/federation/join-addresses.ts';
import { SMALL_POOL_MAX } from '../../src/model/cluster/member.ts';
import { encodeStreamMessage, type StreamMessage } from '../../src/wire/gossip/stream.ts';
import type { Endpoint } from '../../src/world/world.ts';
import type { Reply } from '../messages.ts';
import type { GossipPeer, JoinOutcome } from '../routes/gossip.ts';
import { answering, refusing } from './effects.ts';
import { mergePart } from './merge.ts';
import { isSpared, noteChore } from './metered.ts';
import { peerOf } from './outbox.ts';
import { ownTable } from './own-table.ts';
import { isForUs, streamPingAnswered } from './probe.ts';
import { randomNodes } from './random-nodes.ts';
import { broadcastJoin } from './serf-members.ts';
import type { Join, Merge } from './state.ts';
import { noteUnreached } from './unreached-peers.ts';
import type { Work } from './work.ts';

/** Concurrent streams of a join; further addresses wait. */
const JOIN_STREAMS_MAX = 8;
/** Concurrent joins; further ones are refused. */
const JOINS_MAX = 64;
/** Large tables that wait. Further ones are dropped, unless a join of this node asked for them. */
const MERGES_MAX = 8;

/** Starts the periodic exchange with one random member. */
export function startSync(work: Work): void {
  const self = work.config.name;
  const [node] = randomNodes(
    work,
    1,
    (other) => other.state === 'alive' && other.name !== self && !isSpared(work, other, 'sync'),
  );
  if (node === undefined) return;
  noteChore(work, node, 'sync');
  const id = work.newId();
  const peer = peerOf(node);
  work.exchanges.set(id, { purpose: 'sync', peer });
  openExchange(work, id, peer, false);
}

function openExchange(work: Work, id: number, to: GossipPeer, join: boolean): void {
  const { streamTimeoutMs } = work.config.timing;
  const bytes = ownTable(work, join);
  work.effects.exchanges.push({ id, to, timeoutMs: streamTimeoutMs, bytes });
}

/** Starts a join whose addresses must be resolved first. */
export function startJoin(
  work: Work,
  addresses: readonly string[],
  oldEvents: Join['oldEvents'],
  reply: Reply<JoinOutcome>,
): void {
  if (work.joins.size >= JOINS_MAX) {
    work.effects.replies.push(refusing(reply, `more than ${JOINS_MAX} joins are in progress`));
    return;
  }
  const joinId = work.newId();
  const start = { waiting: [], running: 0, joined: 0, errors: [], silent: [], oldEvents, reply };
  work.joins.set(joinId, { ...start, resolving: 1, cause: 'command' });
  work.effects.resolves.push({ joinId, addresses });
}

/** Starts a join with peers whose addresses are resolved. */
export function joinPeers(work: Work, peers: readonly GossipPeer[], cause: Join['cause']): void {
  if (work.joins.size >= JOINS_MAX) return;
  const joinId = work.newId();
  const start = { resolving: 0, running: 0, joined: 0, errors: [], silent: [], reply: null };
  // The snapshot's clocks exclude old events after a restart. A reconnect needs those it missed.
  work.joins.set(joinId, { ...start, waiting: peers, oldEvents: 'replay', cause });
  advanceJoin(work, joinId);
}

/** Continues a join after its addresses were resolved, or could not be. */
export function addressesResolved(
  work: Work,
  joinId: number,
  peers: readonly GossipPeer[],
  errors: readonly string[],
): void {
  const join = work.joins.get(joinId);
  if (join === undefined) return;
  work.joins.set(joinId, {
    ...join,
    resolving: 0,
    waiting: [...join.waiting, ...peers],
    errors: [...join.errors, ...errors],
  });
  advanceJoin(work, joinId);
}

/** Opens the next streams of a join, or ends it when there is nothing left to do. */
function advanceJoin(work: Work, joinId: number): void {
  let join = work.joins.get(joinId);
  if (join === undefined) return;
  const streams = join.cause === 'rejoin' ? 1 : JOIN_STREAMS_MAX;
  while (join.running < streams) {
    const peer: GossipPeer | undefined = join.waiting[0];
    if (peer === undefined) break;
    join = { ...join, waiting: join.waiting.slice(1) };
    if (peer.name === '' && work.config.names === 'required') {
      const text = 'memberlist: node names are required by configuration but one was not provided';
      join = { ...join, errors: [...join.errors, text] };
      continue;
    }
    const id = work.newId();
    work.exchanges.set(id, { purpose: 'join', peer, joinId });
    openExchange(work, id, peer, true);
    join = { ...join, running: join.running + 1 };
  }
  work.joins.set(joinId, join);
  if (join.running === 0 && join.resolving === 0 && join.waiting.length === 0) {
    endJoin(work, joinId, join);
  }
}

function joinProgressed(work: Work, joinId: number, peer: GossipPeer, error: string | null): void {
  const join = work.joins.get(joinId);
  if (join === undefined) return;
  const running = join.running - 1;
  if (error === null) {
    const waiting = join.cause === 'rejoin' ? [] : join.waiting;
    work.joins.set(joinId, { ...join, running, waiting, joined: join.joined + 1 });
  } else {
    const errors = [...join.errors, `Failed to join ${joinTargetText(peer)}: ${error}`];
    work.joins.set(joinId, { ...join, running, errors });
  }
  advanceJoin(work, joinId);
}

function endJoin(work: Work, joinId: number, join: Join): void {
  work.joins.delete(joinId);
  if (join.joined > 0 && join.cause !== 'reconnect') broadcastJoin(work);
  // A caller whose join has failed completely gets an error and can retry it, so nothing is noted.
  if (join.joined > 0 || join.cause === 'rejoin') noteUnreached(work, join.silent);
  if (join.cause === 'rejoin') {
    if (join.joined > 0) work.log('info', 'Re-joined to previously known node');
    else work.log('warn', 'Failed to re-join any previously known node', { errors: join.errors });
  }
  if (join.reply === null) return;
  if (join.joined > 0) {
    const outcome = { joined: join.joined, errors: join.errors };
    work.effects.replies.push(answering(join.reply, outcome));
  } else work.effects.replies.push(refusing(join.reply, multiError(join.errors)));
}

/** Several errors in one text, as Go's multierror prints them. */
function multiError(errors: readonly string[]): string {
  if (errors.length === 0) return 'no addresses to join';
  const head = errors.length === 1 ? '1 error occurred:' : `${errors.length} errors occurred:`;
  return `${head}\n${errors.map((error) => `\t* ${error}`).join('\n')}\n\n`;
}

/** Handles the answer on a stream that this node opened. */
export function exchangeAnswered(work: Work, id: number, message: StreamMessage): void {
  const exchange = work.exchanges.get(id);
  if (exchange === undefined) return;
  if (message.kind === 'err') {
    exchangeFailed(work, id, `remote error: ${message.text}`, 'answered');
    return;
  }
  work.exchanges.delete(id);
  if (exchange.purpose === 'ping') {
    if (message.kind !== 'ackResp') return;
    if (message.body.SeqNo === exchange.sequence) streamPingAnswered(work, exchange.sequence);
    return;
  }
  const join = exchange.purpose === 'join' ? work.joins.get(exchange.joinId) : undefined;
  if (message.kind === 'pushPull') {
    const oldEvents = join?.oldEvents ?? 'replay';
    beginMerge(work, { remote: message, purpose: exchange.purpose, oldEvents, source: exchange });
  } else endMerge(work, exchange, `received unexpected message of kind ${message.kind}`);
}

/** Called when a stream of this node could not be opened, or brought no answer. */
export function exchangeFailed(
  work: Work,
  id: number,
  error: string,
  peer: 'answered' | 'silent' = 'silent',
): void {
  const exchange = work.exchanges.get(id);
  if (exchange === undefined) return;
  work.exchanges.delete(id);
  if (exchange.purpose === 'join') {
    const join = work.joins.get(exchange.joinId);
    if (join !== undefined && peer === 'silent') {
      work.joins.set(exchange.joinId, { ...join, silent: [...join.silent, exchange.peer] });
    }
    joinProgressed(work, exchange.joinId, exchange.peer, error);
  } else if (exchange.purpose === 'sync') logFailure(work, exchange.peer, error);
}

function logFailure(work: Work, peer: GossipPeer, error: string): void {
  work.log('warn', 'Push/Pull failed', { peer: peer.name, address: peer.address, error });
}

/** Handles a request on a stream that a peer opened. The answer has the table before the merge. */
export function exchangeRequested(
  work: Work,
  id: number,
  from: Endpoint,
  message: StreamMessage,
): void {
  const answer = (reply: StreamMessage | null): void => {
    const bytes = reply === null ? null : encodeStreamMessage(reply);
    work.effects.answers.push({ id, bytes });
  };
  if (message.kind === 'pushPull') {
    work.effects.answers.push({ id, bytes: ownTable(work, message.join) });
    const purpose = message.join ? 'join' : 'sync';
    const source = { address: from.address, port: from.port };
    beginMerge(work, { remote: message, purpose, oldEvents: 'replay', source });
  } else if (message.kind === 'ping') {
    const forUs = isForUs(work, message.body);
    const body = { SeqNo: message.body.SeqNo, Payload: null };
    answer(forUs ? { kind: 'ackResp', body } : null);
  } else answer(null);
}

/** A small table is merged at once, a large one by the next ticks. */
function beginMerge(work: Work, start: Omit<Merge, 'stage' | 'at' | 'candidates'>): void {
  const merge: Merge = { ...start, stage: 'versions', at: 0, candidates: [] };
  const { merges } = work.values;
  if (merge.remote.nodes.length <= SMALL_POOL_MAX) {
    let rest = mergePart(work, merge);
    while ('stage' in rest) rest = mergePart(work, rest);
    endMerge(work, merge.source, rest.refusal);
  } else if (merges.length < MERGES_MAX || 'joinId' in merge.source) {
    work.values.merges = [...merges, merge];
  } else endMerge(work, merge.source, `${MERGES_MAX} other tables are waiting to be merged`);
}

/** Merges the next part of the large table that has waited longest. */
export function advanceMerge(work: Work): void {
  if (work.values.merges.length === 0) return;
  const [merge, ...others] = work.values.merges;
  if (merge === undefined) return;
  const rest = mergePart(work, merge);
  work.values.merges = 'stage' in rest ? [rest, ...others] : others;
  if ('refusal' in rest) endMerge(work, merge.source, rest.refusal);
}

function endMerge(work: Work, source: Merge['source'], error: string | null): void {
  if ('joinId' in source) joinProgressed(work, source.joinId, source.peer, error);
  else if (error === null) return;
  else if ('peer' in source) logFailure(work, source.peer, error);
  else {
    const from = joinHostPort(source.address, source.port);
    work.log('error', `Failed push/pull merge: ${error} from=${from}`);
  }
}
