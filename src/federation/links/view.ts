/**
 * The links of a server to the other datacenters, as one immutable view. The link actors publish
 * it; status, checks, metrics and calls read it synchronously.
 */

import type { Fault } from '../problems/found.ts';

/**
 * - `unknown`: no answer yet since the datacenter became known; calls are tried
 * - `up`: it answers
 * - `degraded`: it answers, but gossip has lost some of its servers, or new connections fail
 * - `down`: it does not answer; calls fail at once
 * - `apart`: the shape of the federation forbids calls
 */
export type LinkState = 'unknown' | 'up' | 'degraded' | 'down' | 'apart';

/** One direction: from this server to `datacenter`. Times are Unix milliseconds. */
export interface Link {
  readonly datacenter: string;
  readonly state: LinkState;
  /** When the state began. */
  readonly sinceMs: number;
  /** Node name of the server that answered last; `''` before the first answer. */
  readonly server: string;
  /** `ip:port` that the connection to it was made to: a gateway, or the server itself. */
  readonly via: string;
  readonly roundTripMs: number | null;
  readonly lastSuccessMs: number | null;
  /** `null` while the link is up. */
  readonly fault: Fault | null;
}

/** The answer to a ping. */
export interface Answer extends Pick<Link, 'server' | 'via'> {
  readonly connection: 'in use' | 'new';
  readonly roundTripMs: number;
  /** Unix milliseconds. */
  readonly atMs: number;
}

/** By datacenter. */
export type LinksView = ReadonlyMap<string, Link>;
