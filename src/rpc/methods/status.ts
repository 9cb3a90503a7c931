/** `Status.*`: the leader, the peers, and the state of single servers. Any server may answer. */

import { DCSpecificRequest, EmptyReply } from '../../model/blocks.ts';
import { RaftStats, ReadPosition } from '../../model/cluster/operator.ts';
import { bool, i64, list, str, struct } from '../../wire/msgpack/schema.ts';
import { ROUTINE_READ } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { NOTHING } from '../needs.ts';

export const STATUS_LEADER: RpcMethod<DCSpecificRequest, string> = {
  name: 'Status.Leader',
  request: DCSpecificRequest,
  reply: str,
  effect: ROUTINE_READ,
  needs: NOTHING,
  routing: { to: 'datacenter' },
};

export const STATUS_PEERS: RpcMethod<DCSpecificRequest, readonly string[]> = {
  name: 'Status.Peers',
  request: DCSpecificRequest,
  reply: list(str),
  effect: ROUTINE_READ,
  needs: NOTHING,
  routing: { to: 'datacenter' },
};

export const STATUS_PING: RpcMethod<EmptyReply, EmptyReply> = {
  name: 'Status.Ping',
  request: EmptyReply,
  reply: EmptyReply,
  effect: ROUTINE_READ,
  needs: NOTHING,
  routing: { to: 'here', access: 'read' },
};

export const STATUS_RAFT_STATS: RpcMethod<EmptyReply, RaftStats> = {
  name: 'Status.RaftStats',
  request: EmptyReply,
  reply: RaftStats,
  effect: ROUTINE_READ,
  needs: NOTHING,
  routing: { to: 'here', access: 'read' },
};

/** Only mobius has it: see `follower-reads.ts`. */
export const STATUS_READ_POSITION: RpcMethod<EmptyReply, ReadPosition> = {
  name: 'Status.ReadPosition',
  request: EmptyReply,
  reply: ReadPosition,
  effect: ROUTINE_READ,
  needs: NOTHING,
  routing: { to: 'here', access: 'read' },
  sinceProtocol: 1,
};

/**
 * The Unix time in ms on the server with this node ID; any other server refuses. Only mobius has it. It is
 * also served to callers without a certificate, since a wrong clock makes certificates invalid.
 */
export const STATUS_CLOCK: RpcMethod<{ readonly ID: string }, number> = {
  name: 'Status.Clock',
  request: struct({ ID: str }),
  reply: i64,
  effect: ROUTINE_READ,
  needs: NOTHING,
  routing: { to: 'here', access: 'read' },
};

/** A voter that has answered another server. */
export interface VoterContact {
  readonly ID: string;
  /** False for Consul, which does not tell its time. */
  readonly HasClock: boolean;
  /** By how much the voter's clock is ahead of that of the server that has asked. */
  readonly ClockOffsetMs: number;
}

/** The voters that answer this server now. A leader asks that to learn whether it should hand over. */
export const STATUS_SURVEY: RpcMethod<EmptyReply, readonly VoterContact[]> = {
  name: 'Status.Survey',
  request: EmptyReply,
  reply: list(struct({ ID: str, HasClock: bool, ClockOffsetMs: i64 })),
  effect: ROUTINE_READ,
  needs: NOTHING,
  routing: { to: 'here', access: 'read' },
  sinceProtocol: 1,
};
