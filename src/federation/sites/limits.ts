/**
 * What a site can make its hub hold or do, and the reverse: in its link at the leader, and in its
 * tunnels at each gateway. `src/wire/README.md` has the same numbers.
 */

import type { ResumeLimits } from '../../wire/tunnel/resumable.ts';
import type { BucketRules } from '../../world/token-bucket.ts';

const MIB = 1024 * 1024;

export const LINK_LIMITS = {
  streams: 2_048,
  /** Bytes that have arrived in all streams, and that their readers have not taken yet. */
  unreadBytes: 64 * MIB,
  /** Calls of RPC at a time, in each direction. */
  calls: 32,
  requestBytes: 2 * MIB,
  replyBytes: 32 * MIB,
} as const;

/** A round of dials may also ask another datacenter, so a site may take longer to return than a spoke. */
export const LINK_RESUMPTION: ResumeLimits = {
  waitMs: 45_000,
  connections: LINK_LIMITS.streams,
  keptBytes: 8 * MIB,
  heldBytes: LINK_LIMITS.unreadBytes,
};

export const NEW_STREAMS: BucketRules = { rate: 500, burst: 2_000 };

/**
 * The new streams of a site to other sites. `burst` is also the most that it may have open to one of
 * them: a part of what that site takes, which the hub needs too.
 */
export const RELAYED: BucketRules = { rate: 100, burst: LINK_LIMITS.streams / 4 };

/**
 * A connection is stranded when its tunnel has been down, and another one to that place has worked, for
 * this long. After an outage of the line, the tunnels come back within that time of each other.
 */
export const STRANDED_MS = 10_000;

/** The most connections to one process that have not proved a name yet. Beyond it, the oldest is closed. */
export const STRANGERS_MAX = 1_024;
