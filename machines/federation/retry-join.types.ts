/** Messages and context of the retry-joiner. */

import type { Message } from '../messages.ts';

export type RetryJoinVariant = 'lan' | 'wan' | 'secondaries' | 'primary-gateways';

/**
 * Which servers are watched once joined. `primary`: one server of the primary is alive in the WAN
 * pool; `others`: one of every other datacenter is; `nothing`: the task ends with the first
 * success.
 */
export type Watched = 'primary' | 'others' | 'nothing';

export interface RetryJoinInput {
  readonly variant: RetryJoinVariant;
  /** As configured, discovery entries included. */
  readonly addresses: readonly string[];
  /** 0 = no limit. With n, n + 1 attempts are made, as in Consul. */
  readonly attemptsMax: number;
  readonly intervalMs: number;
  /** `gateways`: waits until there is a gateway toward the primary. */
  readonly startsWith: 'at once' | 'gateways';
  readonly watched: Watched;
  readonly datacenter: string;
  readonly primaryDatacenter: string;
}

export interface RetryJoinContext extends RetryJoinInput {
  /** Failed attempts since the start; no longer counted after the first success. */
  readonly attempt: number;
  /** Lookups without any address to join, counted up to a limit. */
  readonly lookups: number;
  readonly joinedOnce: boolean;
  /** Gossip reports the watched servers as alive. */
  readonly heard: boolean;
  /** Replication through the local gateways fails. */
  readonly pathBroken: boolean;
  /** A call has succeeded since the present attempt began: the next one starts without a pause. */
  readonly wayOpened: boolean;
  readonly found: readonly string[];
  /** Error of the last attempt. */
  readonly error: string;
}

export type RetryJoinEvent = Message<
  | 'datacenter.recovered'
  | 'gateways.ready'
  | 'primary-gateways.learned'
  | 'primary-path.changed'
  | 'wan-members.changed'
>;
