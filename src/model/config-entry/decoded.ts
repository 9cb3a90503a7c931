/**
 * Decodes the body of a config entry. A write passes a dozen checks that each read the entry, and
 * one with thousands of sources is slow to decode, so the last result is remembered. Remembering
 * all of them would keep every stored entry in memory twice.
 */

import type { Codec } from '../../wire/msgpack/codec.ts';
import { decode } from '../../wire/msgpack/schema.ts';

/** Has one item at most. It is weak, so that the result is freed together with its body. */
let last = new WeakMap<Uint8Array, { readonly codec: unknown; readonly entry: unknown }>();

/** Callers share the result, and must not change it. */
export function decodedEntryBody<Entry>(codec: Codec<Entry>, body: Uint8Array): Entry {
  const known = last.get(body);
  if (known?.codec === codec) return known.entry as Entry;
  const entry = decode(codec, body);
  last = new WeakMap([[body, { codec, entry }]]);
  return entry;
}
