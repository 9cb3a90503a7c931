/**
 * The few DER types that certificates consist of. Tags are those of X.690 and RFC 5280. node-forge
 * checks all that is read. Its trees are not kept: they took a tenth of the time of a certificate.
 */

// Loading all of node-forge would take longer than the rest of a short command.
import asn1 from 'node-forge/lib/asn1.js';
import { PkiError } from './pki-error.ts';

/**
 * One well-formed value: its tag, length and content, with a character for each byte. Texts are
 * joined and cut without a copy, and a value that was read is written again unchanged.
 */
export type Der = string & { readonly isDer: true };

const TAG = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  null: 0x05,
  objectIdentifier: 0x06,
  utf8String: 0x0c,
  printableString: 0x13,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
} as const;

/** Bits of a tag. */
const CONTEXT_SPECIFIC = 0x80;
const CONSTRUCTED = 0x20;
/** The number follows in further bytes, which node-forge takes for the length. Certificates have none. */
const LONG_TAG = 0x1f;
/** In a length: the other bits count the bytes that follow. */
const MORE = 0x80;
/** Certificates nest about six values deep. The types of node-forge lack these options. */
const READING = { strict: true, parseAllBytes: true, decodeBitStrings: false, maxDepth: 32 };

/** node-forge makes an object of each item, which may have two bytes. A certificate has about a hundred. */
const ITEMS_MAX = 65_536;

/** X.690 numbers the bits of a bit string from the left; the first byte counts the unused ones. */
const BITS_PER_BYTE = 8;

export function sequence(...items: readonly Der[]): Der {
  return encoded(TAG.sequence, items.join(''));
}

export function setOf(...items: readonly Der[]): Der {
  return encoded(TAG.set, items.join(''));
}

/** All identifiers that are written are constants of this program. */
const IDENTIFIERS = new Map<string, Der>();

export function objectIdentifier(dotted: string): Der {
  const known = IDENTIFIERS.get(dotted);
  if (known !== undefined) return known;
  const made = encoded(TAG.objectIdentifier, asn1.oidToDer(dotted).getBytes());
  IDENTIFIERS.set(dotted, made);
  return made;
}

export function truth(value: boolean): Der {
  return encoded(TAG.boolean, value ? '\xff' : '\x00');
}

export function nothing(): Der {
  return encoded(TAG.null, '');
}

/** A non-negative integer, given big-endian; leading zeros are dropped, a sign byte is added. */
export function unsignedInteger(bigEndian: Uint8Array): Der {
  let start = 0;
  while (start < bigEndian.length - 1 && bigEndian[start] === 0) start += 1;
  const digits = binary(bigEndian.subarray(start));
  const needsSign = ((bigEndian[start] ?? 0) & 0x80) !== 0;
  return encoded(TAG.integer, needsSign ? `\x00${digits}` : digits);
}

export function octetString(content: Uint8Array): Der {
  return encoded(TAG.octetString, binary(content));
}

/** Whole bytes, no unused bits: signatures and keys. */
export function bitString(content: Uint8Array): Der {
  return encoded(TAG.bitString, `\x00${binary(content)}`);
}

/** Named bits (RFC 5280 key usage). `bits` are positions from 0; trailing zeros are left out. */
export function namedBits(bits: readonly number[]): Der {
  const last = Math.max(...bits);
  const bytes = new Uint8Array(Math.floor(last / BITS_PER_BYTE) + 1);
  for (const bit of bits) {
    const place = Math.floor(bit / BITS_PER_BYTE);
    bytes[place] = (bytes[place] ?? 0) | (0x80 >> (bit % BITS_PER_BYTE));
  }
  const unused = BITS_PER_BYTE - 1 - (last % BITS_PER_BYTE);
  return encoded(TAG.bitString, String.fromCharCode(unused) + binary(bytes));
}

/** PrintableString where the text allows it, else UTF8String, as Go's encoder chooses. */
export function text(value: string): Der {
  if (/^[A-Za-z0-9 '()+,\-./:=?]*$/.test(value)) return encoded(TAG.printableString, value);
  return encoded(TAG.utf8String, binary(Buffer.from(value, 'utf8')));
}

/** UTCTime up to 2049, GeneralizedTime from 2050 on (RFC 5280, 4.1.2.5). Whole seconds. */
export function time(ms: number): Der {
  const digits = new Date(ms).toISOString().replace(/[-:T]|\.\d+/g, '');
  if (digits < '2050') return encoded(TAG.utcTime, digits.slice(2));
  return encoded(TAG.generalizedTime, digits);
}

/** `[tag]` around other items. */
export function tagged(tag: number, ...items: readonly Der[]): Der {
  return encoded(CONTEXT_SPECIFIC | CONSTRUCTED | tag, items.join(''));
}

/** `[tag] IMPLICIT` of a primitive type. */
export function taggedBytes(tag: number, content: Uint8Array): Der {
  return encoded(CONTEXT_SPECIFIC | tag, binary(content));
}

/** Whether an item has the context-specific tag number `tag`. */
export function isTagged(item: Der, tag: number): boolean {
  return (item.charCodeAt(0) & ~CONSTRUCTED) === (CONTEXT_SPECIFIC | tag);
}

export function encodeDer(value: Der): Buffer {
  return Buffer.from(value, 'latin1');
}

/** Throws a `PkiError` for anything but exactly one DER value. */
export function decodeDer(bytes: Uint8Array): Der {
  const all = binary(bytes);
  if (hasTooManyItems(all)) throw new PkiError(`a DER value of more than ${ITEMS_MAX} items`);
  try {
    const tree = asn1.fromDer(all, READING as never);
    // A value has only one encoding in DER, so any other is written back differently.
    if (hasShortTags(tree) && asn1.toDer(tree).getBytes() === all) return all as Der;
  } catch (cause) {
    throw new PkiError('not a DER value', { cause });
  }
  throw new PkiError('not a DER value');
}

/** Counts nested items too. The bytes need not be valid. */
function hasTooManyItems(all: string): boolean {
  if (all.length <= 2 * ITEMS_MAX) return false;
  let count = 0;
  for (let at = 0; at < all.length && count <= ITEMS_MAX; count += 1) {
    const skipped = all.charCodeAt(at) & CONSTRUCTED ? 0 : contentLength(all, at);
    at = contentStart(all, at) + skipped;
  }
  return count > ITEMS_MAX;
}

function hasShortTags({ type, value }: ReturnType<typeof asn1.fromDer>): boolean {
  return (type as number) !== LONG_TAG && (!Array.isArray(value) || value.every(hasShortTags));
}

/** Items of a constructed value; throws for a primitive one. */
export function childrenOf(value: Der): readonly Der[] {
  if (!(value.charCodeAt(0) & CONSTRUCTED)) throw new PkiError('unexpected DER: a primitive value');
  const items: Der[] = [];
  for (let at = contentStart(value, 0); at < value.length;) {
    const end = contentStart(value, at) + contentLength(value, at);
    items.push(value.slice(at, end) as Der);
    at = end;
  }
  return items;
}

/** Content of a primitive value; throws for a constructed one. */
export function contentOf(value: Der): Buffer {
  return Buffer.from(primitiveContent(value), 'latin1');
}

/** Reads what `time` writes. Years of two digits are those from 1950 to 2049. */
export function millisecondsOf(value: Der): number {
  const digits = primitiveContent(value);
  const century = value.charCodeAt(0) === TAG.utcTime ? (digits < '5' ? '20' : '19') : '';
  const parts = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)Z$/.exec(century + digits);
  const ms = parts
    ? Date.parse(`${parts[1]}-${parts[2]}-${parts[3]}T${parts[4]}:${parts[5]}:${parts[6]}Z`)
    : NaN;
  if (Number.isNaN(ms)) throw new PkiError('unexpected DER: not a time');
  return ms;
}

function primitiveContent(value: Der): string {
  if (value.charCodeAt(0) & CONSTRUCTED) throw new PkiError('unexpected DER: a constructed value');
  return value.slice(contentStart(value, 0));
}

function contentStart(all: string, at: number): number {
  const first = all.charCodeAt(at + 1);
  return at + 2 + (first < MORE ? 0 : first - MORE);
}

function contentLength(all: string, at: number): number {
  const start = contentStart(all, at);
  if (all.charCodeAt(at + 1) < MORE) return all.charCodeAt(at + 1);
  let length = 0;
  for (let digit = at + 2; digit < start; digit++) length = length * 256 + all.charCodeAt(digit);
  return length;
}

function encoded(tag: number, content: string): Der {
  return (String.fromCharCode(tag) + lengthOf(content.length) + content) as Der;
}

function lengthOf(length: number): string {
  if (length < MORE) return String.fromCharCode(length);
  let digits = '';
  for (let rest = length; rest > 0; rest >>>= 8) digits = String.fromCharCode(rest & 0xff) + digits;
  return String.fromCharCode(MORE + digits.length) + digits;
}

function binary(bytes: Uint8Array): string {
  return asBuffer(bytes).toString('latin1');
}

/** Bytes as lower-case hex pairs with colons. */
export function hexPairs(bytes: Uint8Array): string {
  return asBuffer(bytes)
    .toString('hex')
    .replace(/..(?=.)/g, '$&:');
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
