/**
 * Sets an end time for calls of unknown outcome, where later reads reveal it. Such a call may take
 * effect at any later time, and every one of them doubles the orders that a search has to try; real
 * processes that are killed leave hundreds. All written values are different, so that the outcome
 * of most of them is known by the end.
 *
 * If the whole history can be explained, so can the one that is left. It lacks only calls that may
 * be left out of every explanation, and failed swaps that such a write may have caused.
 */

import type { RegisterCall, RegisterOperation } from './register.ts';

const WRITTEN = { kind: 'written' } as const;
const SWAPPED = { kind: 'swapped', done: true } as const;

/** The history of one place, of which all values are different. */
export function settled(history: readonly RegisterOperation[]): readonly RegisterOperation[] {
  const firstSeenAt = sightings(history);
  const kept: RegisterOperation[] = [];
  let unseenSince = Number.POSITIVE_INFINITY;
  for (const operation of history) {
    const value = writtenBy(operation.call);
    // A deletion leaves nothing that distinguishes it from other deletions.
    const open = operation.answer === undefined && value !== null;
    if (!open) {
      kept.push(operation);
      continue;
    }
    const answeredAt = firstSeenAt.get(value);
    if (answeredAt === undefined) {
      unseenSince = Math.min(unseenSince, operation.calledAt);
      continue;
    }
    const answer = operation.call.kind === 'swap' ? SWAPPED : WRITTEN;
    kept.push({ ...operation, answer, answeredAt });
  }
  return kept.filter(({ call, answer, answeredAt }) => {
    const refused = call.kind === 'swap' && answer?.kind === 'swapped' && !answer.done;
    return !refused || answeredAt < unseenSince;
  });
}

/**
 * The time of the first answer that shows each value: its write came before that. A swap whose
 * value was seen has itself seen the value that it replaced, even if its answer was lost.
 */
function sightings(history: readonly RegisterOperation[]): ReadonlyMap<string, number> {
  const untold = new Map<string | null, string | null>();
  for (const { call, answer } of history) {
    if (call.kind === 'swap' && answer === undefined) untold.set(call.value, call.expected);
  }
  const seen = new Map<string, number>();
  for (const { call, answer, answeredAt } of history) {
    let value =
      answer?.kind === 'value'
        ? answer.value
        : call.kind === 'swap' && answer?.kind === 'swapped' && answer.done
          ? call.expected
          : null;
    while (value !== null && answeredAt < (seen.get(value) ?? Number.POSITIVE_INFINITY)) {
      seen.set(value, answeredAt);
      value = untold.get(value) ?? null;
    }
  }
  return seen;
}

/** The value that a call writes; `null` for a deletion and for a read. */
function writtenBy(call: RegisterCall): string | null {
  return call.kind === 'read' ? null : call.value;
}
