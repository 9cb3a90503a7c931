/**
 * The messages after which a call to the primary may succeed that has failed before. One that
 * arrives during an attempt is kept as `retryDue`: if the attempt then fails, no pause follows.
 */

import type { Message } from '../messages.ts';

const RETRY_TYPES = [
  'primary.recovered',
  'tokens.changed',
  'certificates.reloaded',
  'replication.released',
] as const;

type RetryType = (typeof RETRY_TYPES)[number];

export type RetryEvent = Message<RetryType>;

/** The same transition for each of these messages. */
export function onRetry<const Transition>(transition: Transition) {
  const entries = RETRY_TYPES.map((type) => [type, transition]);
  return Object.fromEntries(entries) as Record<RetryType, Transition>;
}
