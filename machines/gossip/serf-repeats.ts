/**
 * A key operation fails unless every member answers, and a member answers a query only once. So one
 * lost packet would fail it. Members that stay silent are asked again, which does no harm: a key
 * operation that is done twice has the same result.
 */

import { encodeSerf, QUERY_FLAG, type Query } from '../../src/wire/gossip/serf.ts';
import { peerOf, sendSerf } from './outbox.ts';
import type { QueryRepeats, RunningQuery } from './state.ts';
import type { Work } from './work.ts';

/** When a query is repeated, as shares of its time. Its broadcast has ended before the first. */
const REPEATS_AT = [0.4, 0.6, 0.8];
/** If more members are silent, the cause is a partition and not a lost packet, so repeats do not help. */
const SILENT_MAX = 256;

export function plannedRepeats(
  work: Work,
  query: Query,
  asked: readonly string[],
  timeoutMs: number,
): QueryRepeats {
  return { last: query, asked, dueMs: REPEATS_AT.map((share) => work.now + share * timeoutMs) };
}

export function repeatQueries(work: Work): void {
  for (const [key, running] of work.queries.entries()) {
    const { repeats } = running;
    if (repeats === null || (repeats.dueMs[0] ?? Infinity) > work.now) continue;
    // Members drop an ID that they have seen (`handleQuery` in serf).
    const last = { ...repeats.last, ID: repeats.last.ID + 1, Flags: QUERY_FLAG.noBroadcast };
    const dueMs = repeats.dueMs.filter((atMs) => atMs > work.now);
    work.queries.set(key, { ...running, repeats: { ...repeats, last, dueMs } });
    // A repeat could undo a later operation: install a key that has since been removed.
    const isLatest = work.values.queryClock === running.ltime + 1n;
    if (isLatest)
      sendDirectly(work, silentMembers(running, repeats.asked).slice(0, SILENT_MAX), last);
  }
}

/** The `asked` members that have not answered the query. */
export function silentMembers({ responses }: RunningQuery, asked: Iterable<string>): string[] {
  const answered = new Set(responses.map(({ from }) => from));
  return [...asked].filter((name) => !answered.has(name));
}

export function sendDirectly(work: Work, names: readonly string[], query: Query): void {
  const encoded = encodeSerf({ kind: 'query', body: query });
  for (const name of names) {
    const node = work.nodes.get(name);
    if (node !== undefined) sendSerf(work, peerOf(node), encoded);
  }
}

/** The ID of the query that an answer belongs to, also if it answers a repeat. */
export function firstId(work: Work, { LTime, ID }: Pick<Query, 'LTime' | 'ID'>): number {
  for (const { ltime, id, repeats } of work.queries.current.values()) {
    if (repeats !== null && ltime === LTime && ID > id && ID <= repeats.last.ID) return id;
  }
  return ID;
}
