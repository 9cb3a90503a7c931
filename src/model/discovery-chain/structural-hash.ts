/**
 * The 64-bit hash that Consul adds to the names of customized chains: FNV-1 over the names and
 * values of a record's fields, independent of their order.
 * https://github.com/mitchellh/hashstructure, version 1.
 */

const OFFSET = 0xcbf29ce484222325n;
const PRIME = 0x100000001b3n;
const BITS = 64;
const WORD_BYTES = 8;

/** Values: texts, integers of 64 bits, and records of these with the name of their Go type. */
export type Hashed = string | bigint | HashedRecord;

export interface HashedRecord {
  /** Empty for a type without a name. */
  readonly type: string;
  readonly fields: Readonly<Record<string, Hashed>>;
}

export function structuralHash(value: Hashed): bigint {
  if (typeof value === 'string') return fnv1(Buffer.from(value));
  if (typeof value === 'bigint') return fnv1(words(value));
  return Object.entries(value.fields).reduce(
    (hash, [name, field]) => hash ^ fnv1(words(structuralHash(name), structuralHash(field))),
    structuralHash(value.type),
  );
}

function fnv1(bytes: Uint8Array): bigint {
  let hash = OFFSET;
  for (const byte of bytes) hash = BigInt.asUintN(BITS, hash * PRIME) ^ BigInt(byte);
  return hash;
}

function words(...values: readonly bigint[]): Uint8Array {
  const bytes = Buffer.alloc(values.length * WORD_BYTES);
  for (const [place, value] of values.entries()) {
    bytes.writeBigUInt64LE(BigInt.asUintN(BITS, value), place * WORD_BYTES);
  }
  return bytes;
}
