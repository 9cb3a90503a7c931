/**
 * Layout of a record in a slab: its length and the key's (four bytes each, lowest first), the key,
 * and the row. Keys are compared in place. A key has one byte for each UTF-16 code unit or, if one
 * of them needs it, two: this preserves the sort order and any text.
 */

const HEADER_BYTES = 8;
const KEY_FIELD = 4;
/** Added to twice the key's length when the key has two bytes for each code unit. */
const WIDE = 1;

/** Most bytes that a key takes, including the header. */
export function keyBytesMax(key: string): number {
  return HEADER_BYTES + 2 * key.length;
}

/** Writes the key and returns the offset after it, where the row begins. */
export function putKey(into: Buffer, at: number, key: string): number {
  const keyAt = at + HEADER_BYTES;
  for (let unit = 0; unit < key.length; unit++) {
    const code = key.charCodeAt(unit);
    if (code > 0xff) return putWideKey(into, at, key);
    into[keyAt + unit] = code;
  }
  into.writeUInt32LE(2 * key.length, at + KEY_FIELD);
  return keyAt + key.length;
}

function putWideKey(into: Buffer, at: number, key: string): number {
  into.writeUInt32LE(2 * key.length + WIDE, at + KEY_FIELD);
  return at + HEADER_BYTES + into.write(key, at + HEADER_BYTES, 'utf16le');
}

/** Must be called after the row has been written. */
export function putLength(into: Buffer, at: number, bytes: number): void {
  into.writeUInt32LE(bytes, at);
}

export function lengthOf(slab: Buffer, at: number): number {
  return slab.readUInt32LE(at);
}

/** Offset at which the row begins. */
export function rowFrom(slab: Buffer, at: number): number {
  const field = slab.readUInt32LE(at + KEY_FIELD);
  return at + HEADER_BYTES + (field & WIDE ? field - WIDE : field >>> 1);
}

/** The key without its first `from` code units. */
export function keyOf(slab: Buffer, at: number, from = 0): string {
  const keyAt = at + HEADER_BYTES;
  return slab.readUInt32LE(at + KEY_FIELD) & WIDE
    ? slab.toString('utf16le', keyAt + 2 * from, rowFrom(slab, at))
    : slab.toString('latin1', keyAt + from, rowFrom(slab, at));
}

/** Negative when `key` sorts before the record's key, 0 when they are equal, else positive. */
export function compareKey(key: string, slab: Buffer, at: number): number {
  const field = slab.readUInt32LE(at + KEY_FIELD);
  const length = field >>> 1;
  const differs = firstDifference(key, slab, at, Math.min(key.length, length));
  return differs === 0 ? key.length - length : differs;
}

/** Difference of the first code units that differ; 0 when the first `units` are equal. */
function firstDifference(key: string, slab: Buffer, at: number, units: number): number {
  const keyAt = at + HEADER_BYTES;
  if ((slab.readUInt32LE(at + KEY_FIELD) & WIDE) === 0) {
    for (let unit = 0; unit < units; unit++) {
      const difference = key.charCodeAt(unit) - (slab[keyAt + unit] as number);
      if (difference !== 0) return difference;
    }
    return 0;
  }
  for (let unit = 0; unit < units; unit++) {
    const difference = key.charCodeAt(unit) - slab.readUInt16LE(keyAt + 2 * unit);
    if (difference !== 0) return difference;
  }
  return 0;
}
