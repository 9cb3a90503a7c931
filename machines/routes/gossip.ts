/**
 * Messages to and from the two gossip pools and their transports.
 *
 * Down: a pool passes packets and streams to a transport that can reach a peer by name (through
 * sockets, or through mesh gateways for other datacenters). Up: it publishes its member view and
 * user events. Commands are questions; the error of a refused one has serf's text.
 */

import type {
  CoordinatesView,
  MembersView,
  PoolKind,
  UserEvent,
} from '../../src/model/cluster/member.ts';
import type { ByteStream, Endpoint } from '../../src/world/world.ts';
import type { Handle } from '../handle.ts';
import type { Reply } from '../reply.ts';
import type { RouteShape } from './shape.ts';

/** Destination of a packet or stream. The name may be empty only where names are not required. */
export interface GossipPeer extends Endpoint {
  readonly name: string;
}

export interface OutgoingPacket {
  readonly to: GossipPeer;
  /** Ready to send: labelled and encrypted. */
  readonly bytes: Uint8Array;
}

export interface IncomingPacket {
  /** Source address on the socket; for packets through a gateway, the gateway's address. */
  readonly from: Endpoint;
  readonly bytes: Uint8Array;
}

/** The join is refused only when no address could be joined. */
export interface JoinOutcome {
  readonly joined: number;
  readonly errors: readonly string[];
}

export type KeyOperation = 'install' | 'use' | 'remove' | 'list';

/** Result of a key operation over a whole pool, in the shape of Consul's keyring answers. */
export interface KeyOutcome {
  /** Error texts by member. */
  readonly messages: Readonly<Record<string, string>>;
  /** Base64 key → number of members that have it; filled by `list`. */
  readonly keys: Readonly<Record<string, number>>;
  /** Base64 key → number of members that use it as primary key; filled by `list`. */
  readonly primaryKeys: Readonly<Record<string, number>>;
  /** The members that were alive when the operation began, and others that have answered. */
  readonly nodes: number;
  /** `<n>/<m> nodes reported failure` and the like; empty when all succeeded. */
  readonly error: string;
}

/** The state of a pool in numbers. Times are Lamport times; queues hold messages to be gossiped. */
export interface PoolFigures {
  readonly members: number;
  readonly failed: number;
  readonly left: number;
  /** Lifeguard's health score of this node: 0 is healthy, and a slow node has a higher one. */
  readonly healthScore: number;
  readonly memberTime: bigint;
  readonly eventTime: bigint;
  readonly queryTime: bigint;
  readonly intentQueue: number;
  readonly eventQueue: number;
  readonly queryQueue: number;
  readonly encrypted: boolean;
  /** How often the node's coordinate became invalid and was reset. */
  readonly coordinateResets: number;
}

/** The nodes that are kept out of a pool from now on. */
export interface Barred {
  /** Node IDs. Members that have one are dropped. */
  readonly ids: readonly string[];
  /** Of that datacenter, only nodes with these names, in lower case, become members. */
  readonly admitted: { readonly datacenter: string; readonly names: readonly string[] } | null;
}

export interface GossipMessages {
  /** Send datagrams; failures come back as `packets.failed`. */
  'packets.send': { readonly packets: readonly OutgoingPacket[] };
  /** Open a stream; answered by `stream.opened` or `stream.failed` with the same id. */
  'stream.open': { readonly id: number; readonly to: GossipPeer; readonly timeoutMs: number };
  'packets.received': { readonly packets: readonly IncomingPacket[] };
  'packets.failed': {
    readonly failures: readonly { readonly to: GossipPeer; readonly error: Error }[];
  };
  'stream.opened': { readonly id: number; readonly stream: Handle<ByteStream> };
  'stream.failed': { readonly id: number; readonly error: Error };
  'stream.accepted': { readonly stream: Handle<ByteStream> };

  'lan-members.changed': { readonly view: MembersView };
  'wan-members.changed': { readonly view: MembersView };
  /** Network coordinates of the members, at most once a second. */
  'coordinates.changed': { readonly view: CoordinatesView };
  'user-events.received': { readonly pool: PoolKind; readonly events: readonly UserEvent[] };

  /**
   * Join through any of the addresses, each `[name/]host[:port]`, host an IP address or a name to
   * resolve. The answer contains the number of addresses that were joined.
   */
  'members.join': {
    readonly addresses: readonly string[];
    /** Do not deliver user events from before the join. Consul always ignores them. */
    readonly oldEvents: 'ignore' | 'replay';
    readonly reply: Reply<JoinOutcome>;
  };
  /**
   * Leave gracefully; answered when the leave has been broadcast. The pool cannot be used
   * afterwards.
   */
  'members.leave': { readonly reply: Reply<null> };
  /** All datacenters whose members are dropped and kept out from now on. */
  'members.exclude': { readonly datacenters: readonly string[] };
  'members.bar': Barred;
  /** All datacenters whose members get no packets from this one. Others vouch for them. */
  'members.apart': { readonly datacenters: readonly string[] };
  /** All datacenters across the line of a spoke whose link is up. Their members get few probes. */
  'members.watched': { readonly datacenters: readonly string[] };
  /** Change a failed member to left; `prune` also removes it from the member list. */
  'members.force-leave': {
    readonly name: string;
    readonly prune: boolean;
    readonly reply: Reply<null>;
  };
  /** Answered with the event's Lamport time. */
  'user-event.fire': {
    readonly name: string;
    readonly payload: Uint8Array;
    readonly coalesce: boolean;
    readonly reply: Reply<bigint>;
  };
  'keys.change': {
    readonly operation: KeyOperation;
    /** Raw key; empty for `list`. */
    readonly key: Uint8Array;
    readonly relayFactor: number;
    /** Names of alive members whose answers are neither awaited nor counted. */
    readonly without?: readonly string[];
    readonly reply: Reply<KeyOutcome>;
  };
  /** Replaces the key ring of this member alone. The first key is the one to send with. */
  'keys.set': { readonly keys: readonly Uint8Array[]; readonly reply: Reply<null> };
  /** Replaces all tags of this member. */
  'tags.set': { readonly tags: Readonly<Record<string, string>>; readonly reply: Reply<null> };
  'figures.read': { readonly reply: Reply<PoolFigures> };
}

const WHY = {
  send: 'datagrams of probes, gossip and answers',
  open: 'push/pull of the whole table, and pings where datagrams do not pass',
  received: 'received datagrams',
  failed: 'a peer that cannot be sent to is probed through others, then suspected',
  opened: 'the requested stream',
  refused: 'the stream could not be opened',
  accepted: 'a peer wants to exchange tables',
  members: 'which servers each datacenter has',
  keys: 'the gossip keys that the leader has sent',
  events: 'user events of the pool',
  coordinates: 'how far away members and datacenters are',
  own: "the node's own coordinate, to be sent to the servers",
  barred: 'expelled nodes stay out of the pool',
  rate: 'the larger the pool, the less often a node sends its coordinate',
} as const;

export const GOSSIP_ROUTES = [
  { from: 'membership', type: 'members.bar', to: 'gossip.lan', why: WHY.barred },
  { from: 'membership', type: 'members.bar', to: 'gossip.wan', why: WHY.barred },

  { from: 'gossip.lan', type: 'packets.send', to: 'socket-transport.lan', why: WHY.send },
  { from: 'gossip.lan', type: 'stream.open', to: 'socket-transport.lan', why: WHY.open },
  { from: 'socket-transport.lan', type: 'packets.received', to: 'gossip.lan', why: WHY.received },
  { from: 'socket-transport.lan', type: 'packets.failed', to: 'gossip.lan', why: WHY.failed },
  { from: 'socket-transport.lan', type: 'stream.opened', to: 'gossip.lan', why: WHY.opened },
  { from: 'socket-transport.lan', type: 'stream.failed', to: 'gossip.lan', why: WHY.refused },
  { from: 'socket-transport.lan', type: 'stream.accepted', to: 'gossip.lan', why: WHY.accepted },

  { from: 'gossip.wan', type: 'packets.send', to: 'socket-transport.wan', why: WHY.send },
  { from: 'gossip.wan', type: 'stream.open', to: 'socket-transport.wan', why: WHY.open },
  { from: 'socket-transport.wan', type: 'packets.received', to: 'gossip.wan', why: WHY.received },
  { from: 'socket-transport.wan', type: 'packets.failed', to: 'gossip.wan', why: WHY.failed },
  { from: 'socket-transport.wan', type: 'stream.opened', to: 'gossip.wan', why: WHY.opened },
  { from: 'socket-transport.wan', type: 'stream.failed', to: 'gossip.wan', why: WHY.refused },
  { from: 'socket-transport.wan', type: 'stream.accepted', to: 'gossip.wan', why: WHY.accepted },

  { from: 'gossip.wan', type: 'packets.send', to: 'wanfed-transport', why: WHY.send },
  { from: 'gossip.wan', type: 'stream.open', to: 'wanfed-transport', why: WHY.open },
  { from: 'wanfed-transport', type: 'packets.received', to: 'gossip.wan', why: WHY.received },
  { from: 'wanfed-transport', type: 'packets.failed', to: 'gossip.wan', why: WHY.failed },
  { from: 'wanfed-transport', type: 'stream.opened', to: 'gossip.wan', why: WHY.opened },
  { from: 'wanfed-transport', type: 'stream.failed', to: 'gossip.wan', why: WHY.refused },
  { from: 'wanfed-transport', type: 'stream.accepted', to: 'gossip.wan', why: WHY.accepted },

  {
    from: 'gossip.lan',
    type: 'lan-members.changed',
    to: 'agent',
    why: 'members, `consul members`',
  },
  { from: 'gossip.lan', type: 'lan-members.changed', to: 'rpc-router', why: WHY.members },
  {
    from: 'gossip.lan',
    type: 'lan-members.changed',
    to: 'flood-joiner',
    why: 'which servers to join to the WAN pool',
  },
  { from: 'gossip.wan', type: 'wan-members.changed', to: 'agent', why: 'members -wan' },
  { from: 'gossip.wan', type: 'wan-members.changed', to: 'rpc-router', why: WHY.members },
  {
    from: 'gossip.wan',
    type: 'wan-members.changed',
    to: 'flood-joiner',
    why: 'which servers are in the WAN pool already',
  },
  { from: 'gossip.lan', type: 'coordinates.changed', to: 'agent', why: WHY.coordinates },
  { from: 'gossip.lan', type: 'coordinates.changed', to: 'coordinate-sender', why: WHY.own },
  { from: 'gossip.wan', type: 'coordinates.changed', to: 'agent', why: WHY.coordinates },
  { from: 'gossip.lan', type: 'lan-members.changed', to: 'coordinate-sender', why: WHY.rate },
  { from: 'gossip.lan', type: 'user-events.received', to: 'agent', why: WHY.events },
  { from: 'gossip.wan', type: 'user-events.received', to: 'agent', why: WHY.events },

  { from: 'retry-join.lan', type: 'members.join', to: 'gossip.lan', why: 'first contact' },
  { from: 'retry-join.wan', type: 'members.join', to: 'gossip.wan', why: 'first contact' },
  {
    from: 'retry-join.secondaries',
    type: 'members.join',
    to: 'gossip.wan',
    why: 'secondaries find each other without the primary',
  },
  {
    from: 'flood-joiner',
    type: 'members.join',
    to: 'gossip.wan',
    why: 'servers of the LAN pool are added to the WAN pool',
  },
  { from: 'leader-duties', type: 'user-event.fire', to: 'gossip.lan', why: 'consul:new-leader' },
  { from: 'agent', type: 'members.join', to: 'gossip.lan', why: 'start_join, `join`' },
  { from: 'agent', type: 'members.join', to: 'gossip.wan', why: 'start_join_wan, `join -wan`' },
  { from: 'agent', type: 'members.leave', to: 'gossip.lan', why: 'graceful shutdown' },
  { from: 'agent', type: 'members.leave', to: 'gossip.wan', why: 'graceful shutdown' },
  { from: 'agent', type: 'members.force-leave', to: 'gossip.lan', why: '`force-leave`' },
  { from: 'agent', type: 'members.force-leave', to: 'gossip.wan', why: '`force-leave`' },
  {
    from: 'autopilot',
    type: 'members.force-leave',
    to: 'gossip.lan',
    why: 'removes a dead server from the pool',
  },
  {
    from: 'autopilot',
    type: 'members.force-leave',
    to: 'gossip.wan',
    why: 'removes a dead server from the WAN pool',
  },
  {
    from: 'expulsion',
    type: 'members.force-leave',
    to: 'gossip.wan',
    why: 'removes an expelled server whose ID is not known',
  },
  {
    from: 'expelled-pruner',
    type: 'members.force-leave',
    to: 'gossip.lan',
    why: 'removes an expelled node that is still listed',
  },
  {
    from: 'expelled-pruner',
    type: 'members.force-leave',
    to: 'gossip.wan',
    why: 'removes an expelled node that is still listed',
  },
  { from: 'agent', type: 'user-event.fire', to: 'gossip.lan', why: '`event`' },
  { from: 'agent', type: 'keys.change', to: 'gossip.lan', why: 'keyring operations' },
  { from: 'agent', type: 'keys.change', to: 'gossip.wan', why: 'keyring operations' },
  { from: 'secrets-keeper', type: 'keys.set', to: 'gossip.lan', why: WHY.keys },
  { from: 'secrets-keeper', type: 'keys.set', to: 'gossip.wan', why: WHY.keys },
  { from: 'secrets-keeper', type: 'members.join', to: 'gossip.lan', why: 'after a missed key' },
  { from: 'agent', type: 'figures.read', to: 'gossip.lan', why: '`info`' },
  { from: 'agent', type: 'figures.read', to: 'gossip.wan', why: '`info`' },
] as const satisfies readonly RouteShape[];
