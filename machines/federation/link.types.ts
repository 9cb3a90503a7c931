/** Events and context of the link to one datacenter. */

import type { Answer } from '../../src/federation/links/view.ts';
import type { Fault } from '../../src/federation/problems/found.ts';

/** What gossip reports of the remote datacenter. */
export interface RemoteGossip {
  /** The number of the datacenter's servers in the WAN pool, alive or not. */
  readonly servers: number;
  /** Node names of those that have failed. */
  readonly lost: readonly string[];
}

export interface LinkInput {
  /** The local datacenter. */
  readonly from: string;
  readonly to: string;
  readonly gossip: RemoteGossip;
}

export interface LinkContext extends LinkInput {
  readonly answer: Answer | null;
  /** The latest round trips, the newest last. */
  readonly roundTrips: readonly number[];
  /** Why the datacenter does not answer. */
  readonly fault: Fault | null;
  /** The cause that is reported while the link is down, also before any probe has failed; else empty. */
  readonly lastFailure: string;
  /** Probes in a row that failed for another reason than `fault`. */
  readonly dissent: number;
  /** Why new connections fail while the one in use works. */
  readonly dialFault: Fault | null;
  /** Probes since the last answer: started, and failed. */
  readonly started: number;
  readonly failed: number;
}

/** Why a probe would begin before the earlier ones have ended. */
export type Overlap = 'to try other paths' | 'to notice a return' | 'to try another server';

export type LinkEvent =
  /** The local gateways have changed between the direct way and a relay. */
  | { readonly type: 'path.replaced' }
  | { readonly type: 'gossip.changed'; readonly gossip: RemoteGossip }
  | { readonly type: 'gateways.changed' }
  /** A call or a dial of gossip has failed. */
  | { readonly type: 'link.doubted' }
  /** A ping or a probe was answered. All other probes have ended with it. */
  | { readonly type: 'answered'; readonly answer: Answer }
  /** Other bytes arrive on the connection; the answer to the ping is behind them. */
  | { readonly type: 'connection.busy' }
  | { readonly type: 'connection.lost' }
  | { readonly type: 'probe.failed'; readonly fault: Fault }
  | { readonly type: 'audit.finished'; readonly fault: Fault | null };
