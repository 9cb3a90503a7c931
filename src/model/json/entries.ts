/**
 * Limits the work of reading a request body, which comes before its rights are checked. A body has
 * room for 260,000 items, and each `{}` or `null` in a list may become a record with dozens of
 * fields. Building those, or a map with so many keys, would hold the agent for over a second. The
 * limit is for the whole body, so that it covers every list and map, also nested ones.
 */

import type { JsonValue } from '../../base/json/parse.ts';
import type { InputShape } from './input-shape.ts';

export const BODY_ENTRIES_MAX = 32_768;

/** Why a body that will be read as `shape` is refused; `null` if it is not. */
export function entriesViolation(body: JsonValue, shape: InputShape): string | null {
  if (entriesIn(body, shape) <= BODY_ENTRIES_MAX) return null;
  return `a body may have at most ${BODY_ENTRIES_MAX} objects in lists and keys in maps together: send several requests`;
}

/** The fields of an object do not count, and neither do the texts and numbers in a list. */
function entriesIn(value: JsonValue, shape: InputShape): number {
  const item = shape.kind === 'list' || shape.kind === 'map' ? shape.item : shape;
  let count = 0;
  if (Array.isArray(value)) {
    if (item.kind === 'object') count += value.length;
    if (count <= BODY_ENTRIES_MAX) for (const one of value) count += entriesIn(one, item);
  } else if (value instanceof Map && shape.kind === 'object') {
    for (const [key, one] of value) {
      const field = Array.isArray(one) || one instanceof Map ? shape.fieldOf(key) : undefined;
      if (typeof field === 'object') count += entriesIn(one, field);
    }
  } else if (value instanceof Map) {
    count += value.size;
    if (count <= BODY_ENTRIES_MAX) for (const one of value.values()) count += entriesIn(one, item);
  }
  return count;
}
