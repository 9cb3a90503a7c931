/** Puts messages into packets: adds broadcasts, compresses, and adds checksums. */

import { encodeUser } from '../../src/wire/gossip/messages.ts';
import {
  addCrc,
  COMPOUND_PART_BYTES,
  COMPOUND_PARTS_MAX,
  compressIfShorter,
  packMessages,
} from '../../src/wire/gossip/packet.ts';
import type { GossipPeer } from '../routes/gossip.ts';
import { retransmitLimit, take } from './broadcasts.ts';
import type { Node } from './state.ts';
import type { QueueName, Work } from './work.ts';

/** Shorter packets are not compressed: LZW starts with nine bits for each byte. */
const COMPRESS_FROM_BYTES = 256;
/** Lowest memberlist protocol version that supports CRCs. */
const CRC_SINCE = 5;

const QUEUES: readonly QueueName[] = ['queue', 'intentQueue', 'queryQueue', 'eventQueue'];

/** Takes the broadcasts that fit into `room` bytes: memberlist's first, then serf's. */
function takeBroadcasts(work: Work, room: number, countMax: number): Uint8Array[] {
  const limit = retransmitLimit(work.config.timing.retransmitMult, work.nodes.size);
  const messages: Uint8Array[] = [];
  let left = room;
  for (const name of QUEUES) {
    if (work.values[name].length === 0) continue;
    const count = countMax - messages.length;
    const taken = take(work.values[name], left, COMPOUND_PART_BYTES, limit, count);
    if (taken.messages.length === 0) continue;
    messages.push(...taken.messages);
    left -= taken.bytes;
    work.changeQueue(name, taken);
  }
  return messages;
}

/** Takes the broadcasts for one packet of a gossip round; empty when there are none. */
export function takeRound(work: Work): Uint8Array[] {
  return takeBroadcasts(work, work.packetRoom, COMPOUND_PARTS_MAX);
}

/** Sends one message to an address, with as many broadcasts as fit into the packet. */
export function sendMessage(work: Work, to: GossipPeer, message: Uint8Array): void {
  const room = work.packetRoom - message.length - COMPOUND_PART_BYTES;
  const extra = takeBroadcasts(work, room, COMPOUND_PARTS_MAX - 1);
  sendPacket(work, to, packBody(work, [message, ...extra]), 'no crc');
}

/** Sends messages to a node whose protocol version is known. */
export function sendToNode(work: Work, node: Node, messages: readonly Uint8Array[]): void {
  sendBody(work, node, packBody(work, messages));
}

/** Sends the result of `packBody` to a node whose protocol version is known. */
export function sendBody(work: Work, node: Node, body: Uint8Array): void {
  const crc = (node.versions[1] ?? 0) >= CRC_SINCE ? 'crc' : 'no crc';
  sendPacket(work, peerOf(node), body, crc);
}

/** Sends a serf message directly to a peer, without broadcasts. */
export function sendSerf(work: Work, to: GossipPeer, serf: Uint8Array): void {
  sendPacket(work, to, packBody(work, [encodeUser(serf)]), 'no crc');
}

export function peerOf(node: Node): GossipPeer {
  return { name: node.name, address: node.address, port: node.port };
}

/** Packs messages into one packet, compressed if that makes it shorter. */
export function packBody(work: Work, messages: readonly Uint8Array[]): Uint8Array {
  const packed = packMessages(messages);
  const worthwhile = work.config.compression === 'on' && packed.length >= COMPRESS_FROM_BYTES;
  return worthwhile ? compressIfShorter(packed) : packed;
}

function sendPacket(work: Work, to: GossipPeer, body: Uint8Array, crc: 'crc' | 'no crc'): void {
  if (to.name === '' && work.config.names === 'required') {
    work.count('messagesDropped');
    work.log('warn', 'node names are required by configuration but one was not provided', {
      address: to.address,
      port: to.port,
    });
    return;
  }
  work.effects.packets.push({ to, bytes: crc === 'crc' ? addCrc(body) : body });
}
