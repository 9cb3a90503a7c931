/** The order in which Go writes the keys of a map: that of their bytes. */

import { sortedTexts } from '../../world/sorted-texts.ts';
import type { Steps } from '../../world/turns.ts';

/** Keys that are examined in one step. */
const KEYS_IN_STEP = 256;

/** V8's own order is the same up to U+D800, and much faster. */
export function* sortedByBytes(keys: readonly string[]): Steps<readonly string[]> {
  let isBeyond = false;
  for (const [at, key] of keys.entries()) {
    isBeyond ||= /[\ud800-\uffff]/.test(key);
    if (at % KEYS_IN_STEP === 0) yield;
  }
  return yield* sortedTexts(keys, isBeyond ? compareBytes : undefined);
}

/** The order of the UTF-8 bytes of two texts. */
export function compareBytes(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  for (let at = 0; at < length; at++) {
    const [ours, theirs] = [a.charCodeAt(at), b.charCodeAt(at)];
    if (ours !== theirs) return inByteOrder(ours) - inByteOrder(theirs);
  }
  return a.length - b.length;
}

/** Surrogates, the halves of characters beyond U+FFFF, must sort after all other units. */
function inByteOrder(unit: number): number {
  if (unit < 0xd800) return unit;
  return unit < 0xe000 ? unit + 0x2000 : unit - 0x800;
}
