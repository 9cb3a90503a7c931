/**
 * Requests to a member of a serf pool that a Consul agent does not need: queries to other members.
 * No route of the agent carries them. They make the pool a complete serf member for programs that
 * use it without an agent.
 */

import type { Reply } from '../messages.ts';
import type { GossipMessages } from '../routes/gossip.ts';

/** A query of another member. `query.respond` with its `key` may answer it. */
export interface ReceivedQuery {
  /** Identifies the query within this process. */
  readonly key: string;
  readonly name: string;
  readonly payload: Uint8Array;
  readonly source: string;
}

export type QueryFilter =
  | { readonly kind: 'nodes'; readonly names: readonly string[] }
  | { readonly kind: 'tag'; readonly tag: string; readonly expression: string };

/** The answers to a query when it has ended. */
export interface QueryOutcome {
  /** Names of members that confirmed receipt; empty unless acks were asked for. */
  readonly acks: readonly string[];
  readonly responses: readonly { readonly from: string; readonly payload: Uint8Array }[];
}

/** The fields of each request by its type, like the messages in the route table. */
export interface SerfRequests {
  'query.start': {
    readonly name: string;
    readonly payload: Uint8Array;
    readonly filters: readonly QueryFilter[];
    readonly acks: 'request' | 'none';
    readonly relayFactor: number;
    /** 0 = 16 gossip intervals × the pool's depth. */
    readonly timeoutMs: number;
    readonly reply: Reply<QueryOutcome>;
  };
  'query.respond': {
    readonly key: string;
    readonly payload: Uint8Array;
    readonly reply: Reply<null>;
  };
  'tags.set': GossipMessages['tags.set'];
}

/** A request as an event: its payload with its type. */
export type SerfRequest<T extends keyof SerfRequests = keyof SerfRequests> =
  T extends keyof SerfRequests ? { readonly type: T } & SerfRequests[T] : never;
