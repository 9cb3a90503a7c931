/**
 * Decodes the body of a config entry. A write passes a dozen checks that each read the entry, and
 * one with thousands of sources is slow to decode, so the results for the last body are remembered. Remembering
 * all of them would keep every stored entry in memory twice.
 */

import type { Codec } from '../../wire/msgpack/codec.ts';
import { decode, decodeKeeping } from '../../wire/msgpack/schema.ts';

/** Has one item at most. It is weak, so that the result is freed together with its body. */
let last = new WeakMap<Uint8Array, Map<object, unknown>>();
let lastBody: WeakRef<Uint8Array> | undefined;

/** Callers share the result, and must not change it. */
export function decodedEntryBody<Entry>(codec: Codec<Entry>, body: Uint8Array): Entry {
  const known = last.get(body) ?? remember(body);
  return known.getOrInsertComputed(codec, () => decode(codec, body)) as Entry;
}

/** Whether the body has a field with a value that `codec` does not describe. */
export function hasUnknownField(codec: Codec<unknown>, body: Uint8Array): boolean {
  const names = new Set<string>();
  const entry = decodeKeeping(codec, body, names);
  // Nothing was kept, so the checks that follow need not decode it again.
  if (names.size === 0) (last.get(body) ?? remember(body)).getOrInsert(codec, entry);
  return names.size > 0;
}

/** A write is checked, tried and applied, each with its own copy of the same bytes. */
function remember(body: Uint8Array): Map<object, unknown> {
  const earlier = lastBody?.deref();
  const isCopy = earlier !== undefined && Buffer.compare(earlier, body) === 0;
  const known = (isCopy && last.get(earlier)) || new Map<object, unknown>();
  [last, lastBody] = [new WeakMap([[body, known]]), new WeakRef(body)];
  return known;
}
