/**
 * Spares the lines of spokes. While a link watches the datacenter at the other end of such a line, gossip
 * need not: a lost server there is found by its own neighbours, and the loss of all ends the watch. Its
 * members then get a probe and a push/pull only now and then, for their coordinates and for broadcasts that
 * were lost. They still get all broadcasts, and an answer to each of their own packets.
 */

import { MINUTE_MS } from '../../src/base/time.ts';
import { datacenterOfName } from './config.ts';
import type { Node } from './state.ts';
import type { Work } from './work.ts';

/** After a join or an outage, the usual pace repairs the table, and finds the coordinates. */
const SETTLING_MS = 2 * MINUTE_MS;
/** The least time between two of each, for all such members together. Each costs a TLS handshake. */
const PAUSE_MS = { probe: 20 * MINUTE_MS, sync: 15 * MINUTE_MS };

export type MeteredTask = keyof typeof PAUSE_MS;

export function noteWatched({ values, now }: Work, datacenters: readonly string[]): void {
  const before = values.watchedSinceMs;
  values.watchedSinceMs = new Map(datacenters.map((name) => [name, before.get(name) ?? now]));
}

function isWatched({ values: { watchedSinceMs }, now }: Work, { name, state }: Node): boolean {
  if (watchedSinceMs.size === 0 || state !== 'alive') return false;
  return now - (watchedSinceMs.get(datacenterOfName(name) ?? '') ?? now) >= SETTLING_MS;
}

export function isSpared(work: Work, node: Node, chore: MeteredTask): boolean {
  return work.now < work.values.sparedUntilMs[chore] && isWatched(work, node);
}

/** Must be called for the member that was chosen. */
export function noteChore(work: Work, node: Node, chore: MeteredTask): void {
  if (!isWatched(work, node)) return;
  work.values.sparedUntilMs = { ...work.values.sparedUntilMs, [chore]: work.now + PAUSE_MS[chore] };
}
