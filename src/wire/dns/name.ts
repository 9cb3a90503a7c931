/** Domain names, in wire format and as text. */

/** A whole name with all length bytes (RFC 1035, 2.3.4). */
export const NAME_BYTES_MAX = 255;
const LABEL_BYTES_MAX = 63;

const POINTER = 0xc0;
const DOT = 0x2e;
const BACKSLASH = 0x5c;
/** Characters that are escaped with a backslash in the text of a name, as in BIND and Go. */
const SPECIAL = new Set(Buffer.from('. \'@;()"\\'));

const scratch = Buffer.alloc(NAME_BYTES_MAX);

export class DnsName {
  /** Labels, each preceded by its length, and a final zero. */
  readonly wire: Uint8Array;
  #text: string | null = null;
  #suffixes: readonly string[] | null = null;

  constructor(wire: Uint8Array) {
    this.wire = wire;
  }

  /** In lower case, with the final dot: `web.service.consul.`; the root is `.`. */
  get text(): string {
    this.#text ??= textOf(this.wire);
    return this.#text;
  }

  /** The name, the name without its first label, and so on: the keys for compression. */
  get suffixes(): readonly string[] {
    this.#suffixes ??= suffixesOf(this.wire);
    return this.#suffixes;
  }
}

export const ROOT = new DnsName(Uint8Array.of(0));

/**
 * Placeholder for the name in the question. It allows one response to serve all clients, in
 * whichever case they write the name.
 */
export const ASKED_NAME = new DnsName(Uint8Array.of(0));

/** `null`: a label is empty, or a label or the name is too long. The final dot is optional. */
export function nameOf(text: string): DnsName | null {
  if (text === '' || text === '.') return ROOT;
  const source = Buffer.from(text.endsWith('.') ? text : `${text}.`);
  const wire = Buffer.alloc(source.length + 1);
  let labelAt = 0;
  let at = 1;
  for (let from = 0; from < source.length; from += 1) {
    const byte = source[from] as number;
    if (byte === BACKSLASH && from + 1 < source.length - 1) {
      const code = /^\d{3}/.exec(source.toString('latin1', from + 1, from + 4))?.[0];
      wire[at++] = code === undefined ? (source[from + 1] as number) : Number(code) & 0xff;
      from += code?.length ?? 1;
    } else if (byte === DOT) {
      const length = at - labelAt - 1;
      if (length === 0 || length > LABEL_BYTES_MAX) return null;
      wire[labelAt] = length;
      labelAt = at++;
    } else wire[at++] = byte;
  }
  return at > NAME_BYTES_MAX ? null : new DnsName(wire.subarray(0, at));
}

export interface ReadName {
  readonly name: DnsName;
  /** Offset in the message of the first byte after the name. */
  readonly next: number;
}

/**
 * Reads the name at an offset; `null` when it is truncated or too long. A pointer must lead to an
 * offset before all labels read so far, which rules out loops.
 */
export function readName(bytes: Uint8Array, at: number): ReadName | null {
  let next: number | null = null;
  let from = at;
  let lowest = at;
  let length = 0;
  for (;;) {
    const size = bytes[from];
    if (size === undefined) return null;
    if (size === 0) break;
    if (size >= POINTER) {
      const low = bytes[from + 1];
      if (low === undefined) return null;
      next ??= from + 2;
      from = ((size & 0x3f) << 8) | low;
      if (from >= lowest) return null;
      lowest = from;
      continue;
    }
    const end = from + 1 + size;
    if (size > LABEL_BYTES_MAX || end > bytes.length) return null;
    if (length + size + 2 > NAME_BYTES_MAX) return null;
    scratch.set(bytes.subarray(from, end), length);
    length += size + 1;
    from = end;
  }
  scratch[length] = 0;
  const name =
    length === 0 ? ROOT : new DnsName(Uint8Array.prototype.slice.call(scratch, 0, length + 1));
  return { name, next: next ?? from + 1 };
}

function textOf(wire: Uint8Array): string {
  if (wire.length === 1) return '.';
  scratch.set(wire);
  let at = 0;
  let plain = true;
  while (wire[at] !== 0) {
    const end = at + 1 + (wire[at] as number);
    for (let index = at + 1; index < end; index += 1) {
      const byte = wire[index] as number;
      if (byte >= 0x41 && byte <= 0x5a) scratch[index] = byte | 0x20;
      else if (byte <= 0x20 || byte > 0x7e || SPECIAL.has(byte)) plain = false;
    }
    scratch[end] = DOT;
    at = end;
  }
  return plain ? scratch.toString('latin1', 1, wire.length) : escapedText(wire);
}

function escapedText(wire: Uint8Array): string {
  let text = '';
  for (let at = 0; wire[at] !== 0; at += 1 + (wire[at] as number)) {
    for (const byte of wire.subarray(at + 1, at + 1 + (wire[at] as number))) {
      const character = String.fromCharCode(byte);
      if (SPECIAL.has(byte)) text += `\\${character}`;
      else if (byte < 0x20 || byte > 0x7e) text += `\\${String(byte).padStart(3, '0')}`;
      else text += character.toLowerCase();
    }
    text += '.';
  }
  return text;
}

function suffixesOf(wire: Uint8Array): readonly string[] {
  const whole = Buffer.from(wire.buffer, wire.byteOffset, wire.length).toString('latin1');
  const suffixes: string[] = [];
  for (let at = 0; wire[at] !== 0; at += 1 + (wire[at] as number)) suffixes.push(whole.slice(at));
  return suffixes;
}
