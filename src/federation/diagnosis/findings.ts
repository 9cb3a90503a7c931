/**
 * Defines a finding, the result of one step of `federation explain`: a line for the operator, and a
 * fault if the step is broken. It also ranks faults, so that the cause is named before its
 * consequences.
 */

import type { Hop } from '../problems/declaration.ts';
import type { Fault } from '../problems/found.ts';

/**
 * Which of several faults is the cause: the first in this order. What is plainly wrong in settings
 * comes before what fails on the path, and that before what merely follows from other faults.
 */
export const RANKS = [
  'settings',
  'certificate',
  'same-name',
  'refusal',
  'trust',
  'gossip-key',
  'agreement',
  'leader',
  'token',
  /** This server does not reach the local gateways, which work for another one. */
  'cut-off',
  'path',
  'large-packet',
  /** A gateway may lack its token, and so its routes, because the primary cannot be reached. */
  'gateway',
  /** Gateways, members and copies stay unknown as long as anything above is broken. */
  'unknown-route',
  'membership',
  'copy',
  /** One of several gateways or servers. */
  'partial',
] as const;

export type Rank = (typeof RANKS)[number];

export type Finding =
  | { readonly hop: Hop; readonly status: 'ok' | 'note' | 'skipped'; readonly text: string }
  | Failure;

export interface Failure {
  readonly hop: Fault['hop'];
  readonly status: 'failed';
  readonly text: string;
  readonly rank: Rank;
  readonly fault: Fault;
}

export function ok(hop: Hop, text: string): Finding {
  return { hop, status: 'ok', text };
}

export function note(hop: Hop, text: string): Finding {
  return { hop, status: 'note', text };
}

export function skipped(hop: Hop, text: string): Finding {
  return { hop, status: 'skipped', text };
}

export function failed(rank: Rank, fault: Fault): Failure {
  return { hop: fault.hop, status: 'failed', text: fault.cause, rank, fault };
}
