/**
 * Writes msgpack as Go programs of the Consul family do: the "old raw" family of the format, which
 * has no str8 and no bin, so that text and bytes look alike. Integers take the shortest form,
 * non-negative ones always an unsigned form.
 */

const INITIAL_BYTES = 256;
/** Up to this length, copying in a loop is faster than a call to `Buffer`. */
const LOOP_BYTES_MAX = 24;
/** Short messages are slices of pools of this size, like Node's small Buffers. */
const POOL_BYTES = 8 * 1024;
/** Longer messages are copied, so that short ones in the same pool do not keep them in memory. */
const POOLED_BYTES_MAX = POOL_BYTES / 2;
/**
 * A writer that has grown beyond this size is not reused: a short message would keep its whole
 * buffer in memory.
 */
const KEPT_BYTES_MAX = 16 * 1024;
/** From this length on, a writer that borrows does not copy bytes. */
const BORROWED_BYTES_MIN = 16 * 1024;
const MIN_SAFE = BigInt(Number.MIN_SAFE_INTEGER);
const MAX_SAFE = BigInt(Number.MAX_SAFE_INTEGER);

/** A growing buffer of msgpack values. Reusable after `reset`. */
export class MsgpackWriter {
  #buffer: Buffer;
  /** Start of the current message. Earlier bytes were returned by `take`: never change them. */
  #start = 0;
  #end = 0;
  readonly #copiedBytesMax: number;
  /** What was written before `#start`, up to the last borrowed value. */
  #parts: Uint8Array[] = [];
  #partsBytes = 0;

  /** `borrowed`: large values are not copied, and must not change while the result is in use. */
  constructor(capacity = INITIAL_BYTES, large: 'copied' | 'borrowed' = 'copied') {
    this.#buffer = Buffer.allocUnsafe(capacity);
    this.#copiedBytesMax = large === 'copied' ? Number.POSITIVE_INFINITY : BORROWED_BYTES_MIN - 1;
  }

  /** Size of the buffer, used or not. */
  get capacity(): number {
    return this.#buffer.length;
  }

  /** Bytes written so far. */
  get length(): number {
    return this.#partsBytes + this.#end - this.#start;
  }

  /** A copy of the bytes written so far. */
  finish(): Buffer {
    const bytes = Buffer.allocUnsafe(this.length);
    let at = 0;
    for (const part of this.#parts) {
      bytes.set(part, at);
      at += part.length;
    }
    this.#buffer.copy(bytes, at, this.#start, this.#end);
    return bytes;
  }

  /** Returns the bytes written so far without copying them. Later writes go after them. */
  takeParts(): Uint8Array[] {
    if (this.#parts.length === 0) return [this.take()];
    const parts = this.#parts;
    if (this.#end > this.#start) parts.push(this.take());
    this.reset();
    return parts;
  }

  /** The same for bytes among which none are borrowed. */
  take(): Buffer {
    const bytes = this.#buffer.subarray(this.#start, this.#end);
    this.#start = this.#end;
    return bytes;
  }

  reset(): void {
    this.#end = this.#start;
    if (this.#partsBytes === 0) return;
    this.#parts = [];
    this.#partsBytes = 0;
  }

  nil(): void {
    this.byte(0xc0);
  }

  bool(value: boolean): void {
    this.byte(value ? 0xc3 : 0xc2);
  }

  /** Any safe integer. Throws a RangeError for fractions and unsafe numbers. */
  int(value: number): void {
    if (!Number.isSafeInteger(value)) {
      throw new RangeError(`not a safe integer: ${value}`);
    }
    if (value >= 0) this.#unsigned(value);
    else this.#negative(value);
  }

  /** Any 64-bit integer, signed or unsigned. */
  bigint(value: bigint): void {
    if (value >= MIN_SAFE && value <= MAX_SAFE) {
      this.int(Number(value));
      return;
    }
    if (value > 0xffff_ffff_ffff_ffffn || value < -0x8000_0000_0000_0000n) {
      throw new RangeError(`not a 64-bit integer: ${value}`);
    }
    this.#reserve(9);
    if (value >= 0n) {
      this.#buffer[this.#end] = 0xcf;
      this.#buffer.writeBigUInt64BE(value, this.#end + 1);
    } else {
      this.#buffer[this.#end] = 0xd3;
      this.#buffer.writeBigInt64BE(value, this.#end + 1);
    }
    this.#end += 9;
  }

  float64(value: number): void {
    this.#reserve(9);
    this.#buffer[this.#end] = 0xcb;
    this.#buffer.writeDoubleBE(value, this.#end + 1);
    this.#end += 9;
  }

  float32(value: number): void {
    this.#reserve(5);
    this.#buffer[this.#end] = 0xca;
    this.#buffer.writeFloatBE(value, this.#end + 1);
    this.#end += 5;
  }

  /** Text as a raw value in UTF-8. */
  string(value: string): void {
    if (value.length <= LOOP_BYTES_MAX && this.#shortAscii(value)) return;
    const size = Buffer.byteLength(value);
    this.#rawHeader(size);
    this.#reserve(size);
    this.#buffer.write(value, this.#end, size, 'utf8');
    this.#end += size;
  }

  /** Bytes as a raw value. */
  raw(value: Uint8Array): void {
    this.#rawHeader(value.length);
    this.bytes(value);
  }

  arrayHeader(count: number): void {
    this.#containerHeader(count, 0x90, 0xdc);
  }

  mapHeader(count: number): void {
    this.#containerHeader(count, 0x80, 0xde);
  }

  /** One byte as it is, without a header. */
  byte(value: number): void {
    this.#reserve(1);
    this.#buffer[this.#end++] = value;
  }

  /** Two bytes, the high one first, without a header. */
  u16(value: number): void {
    this.#reserve(2);
    const at = this.#end;
    this.#buffer[at] = value >>> 8;
    this.#buffer[at + 1] = value;
    this.#end = at + 2;
  }

  /** Four bytes, the highest first, without a header. */
  u32(value: number): void {
    this.#reserve(4);
    const at = this.#end;
    this.#buffer[at] = value >>> 24;
    this.#buffer[at + 1] = value >>> 16;
    this.#buffer[at + 2] = value >>> 8;
    this.#buffer[at + 3] = value;
    this.#end = at + 4;
  }

  /** Bytes as they are, without a header: encoded values, or a constant prefix. */
  bytes(value: Uint8Array): void {
    const { length } = value;
    if (length > this.#copiedBytesMax) {
      this.#borrow(value);
      return;
    }
    this.#reserve(length);
    const buffer = this.#buffer;
    const start = this.#end;
    if (length > LOOP_BYTES_MAX) buffer.set(value, start);
    else for (let at = 0; at < length; at++) buffer[start + at] = value[at] as number;
    this.#end = start + length;
  }

  #borrow(value: Uint8Array): void {
    this.#partsBytes = this.length + value.length;
    if (this.#end > this.#start) this.#parts.push(this.take());
    this.#parts.push(value);
  }

  /**
   * Writes an ASCII text, the common case. It must have fewer than 32 characters, so that its
   * header is one byte. Returns false and writes nothing when there are other characters.
   */
  #shortAscii(value: string): boolean {
    const { length } = value;
    this.#reserve(1 + length);
    const buffer = this.#buffer;
    const start = this.#end + 1;
    for (let at = 0; at < length; at++) {
      const unit = value.charCodeAt(at);
      if (unit >= 0x80) return false;
      buffer[start + at] = unit;
    }
    buffer[start - 1] = 0xa0 | length;
    this.#end = start + length;
    return true;
  }

  #containerHeader(count: number, fix: number, wide: number): void {
    if (count < 16) {
      this.byte(fix | count);
    } else if (count < 0x1_0000) {
      this.byte(wide);
      this.u16(count);
    } else {
      this.byte(wide + 1);
      this.u32(count);
    }
  }

  #rawHeader(size: number): void {
    if (size < 32) {
      this.byte(0xa0 | size);
    } else if (size < 0x1_0000) {
      this.byte(0xda);
      this.u16(size);
    } else {
      this.byte(0xdb);
      this.u32(size);
    }
  }

  #unsigned(value: number): void {
    if (value < 0x80) {
      this.byte(value);
    } else if (value < 0x100) {
      this.byte(0xcc);
      this.byte(value);
    } else if (value < 0x1_0000) {
      this.byte(0xcd);
      this.u16(value);
    } else if (value < 0x1_0000_0000) {
      this.byte(0xce);
      this.u32(value);
    } else {
      this.byte(0xcf);
      this.u32(Math.floor(value / 0x1_0000_0000));
      this.u32(value % 0x1_0000_0000);
    }
  }

  #negative(value: number): void {
    if (value >= -32) {
      this.byte(value & 0xff);
      return;
    }
    this.#reserve(9);
    const at = this.#end;
    if (value >= -0x80) {
      this.#buffer[at] = 0xd0;
      this.#buffer.writeInt8(value, at + 1);
      this.#end += 2;
    } else if (value >= -0x8000) {
      this.#buffer[at] = 0xd1;
      this.#buffer.writeInt16BE(value, at + 1);
      this.#end += 3;
    } else if (value >= -0x8000_0000) {
      this.#buffer[at] = 0xd2;
      this.#buffer.writeInt32BE(value, at + 1);
      this.#end += 5;
    } else {
      this.#buffer[at] = 0xd3;
      this.#buffer.writeBigInt64BE(BigInt(value), at + 1);
      this.#end += 9;
    }
  }

  #reserve(extra: number): void {
    if (this.#end + extra <= this.#buffer.length) return;
    const length = this.#end - this.#start;
    const size = Math.max(this.#buffer.length, length + extra, length * 2);
    const next = Buffer.allocUnsafe(size);
    this.#buffer.copy(next, 0, this.#start, this.#end);
    this.#buffer = next;
    this.#start = 0;
    this.#end = length;
  }
}

let spare: MsgpackWriter | undefined;

/** Returns the bytes that `write` writes. All calls share one writer, except nested ones. */
export function written(write: (writer: MsgpackWriter) => void): Buffer {
  const writer = filledBy(write);
  const bytes = writer.length <= POOLED_BYTES_MAX ? writer.take() : writer.finish();
  putBack(writer);
  return bytes;
}

/** The same bytes for a socket or a file. Large values are parts of their own, and not copied. */
export function writtenParts(write: (writer: MsgpackWriter) => void): Uint8Array[] {
  const writer = filledBy(write);
  const parts = writer.takeParts();
  putBack(writer);
  return parts;
}

function filledBy(write: (writer: MsgpackWriter) => void): MsgpackWriter {
  const writer = spare ?? new MsgpackWriter(POOL_BYTES, 'borrowed');
  spare = undefined;
  write(writer);
  return writer;
}

function putBack(writer: MsgpackWriter): void {
  writer.reset();
  if (writer.capacity <= KEPT_BYTES_MAX) spare = writer;
}
