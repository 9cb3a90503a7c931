/**
 * Defines a finding, the result of one step of `federation explain`: a line for the operator, and a
 * fault if the step is broken.
 */

import type { Rank } from '../problems/consequences.ts';
import type { Hop } from '../problems/declaration.ts';
import type { Fault } from '../problems/found.ts';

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
