/** Changes to the headers of requests and responses, in routes, splits and ingress gateways. */

import type { TypeOf } from '../../wire/msgpack/schema.ts';
import {
  listOf,
  longText,
  mapOf,
  orNull,
  SOME,
  shortText,
  storedRecord,
} from '../limits/limits.ts';
import { field, optional } from '../record.ts';

const HeaderChanges = storedRecord('HTTPHeaderModifiers', {
  Add: optional(mapOf(longText, SOME)),
  Set: optional(mapOf(longText, SOME)),
  Remove: optional(listOf(shortText, SOME)),
});
export type HeaderChanges = TypeOf<typeof HeaderChanges>;

export const HEADER_FIELDS = {
  RequestHeaders: field(orNull(HeaderChanges), { since: '1.11' }),
  ResponseHeaders: field(orNull(HeaderChanges), { since: '1.11' }),
};

export interface WithHeaderChanges {
  readonly RequestHeaders: HeaderChanges | null;
  readonly ResponseHeaders: HeaderChanges | null;
}

export function changedNames(changes: HeaderChanges | null): readonly string[] {
  return [...Object.keys({ ...changes?.Add, ...changes?.Set }), ...(changes?.Remove ?? [])];
}

export function changesHeaders(place: WithHeaderChanges | null | undefined): boolean {
  if (place == null) return false;
  return changedNames(place.RequestHeaders).length + changedNames(place.ResponseHeaders).length > 0;
}

/** The changes of two steps as one. Where both name a header, the later step decides. */
export function bothChanges(
  earlier: HeaderChanges | null,
  later: HeaderChanges | null,
): HeaderChanges | null {
  if (earlier === null || changedNames(earlier).length === 0) return later;
  if (later === null) return earlier;
  return {
    Add: { ...earlier.Add, ...later.Add },
    Set: { ...earlier.Set, ...later.Set },
    Remove: [...new Set([...(earlier.Remove ?? []), ...(later.Remove ?? [])])],
  };
}

/** A header name (RFC 9110, 5.1). */
const TOKEN = /^[\w!#$%&'*+.^`|~-]+$/;

export function isHeaderName(name: string): boolean {
  return TOKEN.test(name);
}

/** Envoy would refuse all routes of a listener for one header that it cannot change. */
export function headerChangesViolation(place: WithHeaderChanges): string | null {
  return violation('request', place.RequestHeaders) ?? violation('response', place.ResponseHeaders);
}

function violation(of: 'request' | 'response', changes: HeaderChanges | null): string | null {
  const fixed = changedNames(changes).find(
    (name) => !TOKEN.test(name) || name.toLowerCase() === 'host',
  );
  if (fixed !== undefined) return `${of} header ${JSON.stringify(fixed)} cannot be changed`;
  const given = [...Object.entries(changes?.Add ?? {}), ...Object.entries(changes?.Set ?? {})];
  const [broken] = given.find(([, value]) => /[\0\r\n]/.test(value)) ?? [];
  return broken === undefined ? null : `${of} header ${JSON.stringify(broken)} must be one line`;
}
