/** Writes the fields of a protobuf message into one buffer. `protobuf.ts` reads them. */

/** Wire types. */
export const VARINT = 0;
export const FIXED64 = 1;
export const LENGTH = 2;
export const FIXED32 = 5;

const START_BYTES = 512;
const VARINT_BYTES_MAX = 10;
const DOUBLE_BYTES = 8;
/** Smaller numbers take one byte. */
const SHORT = 0x80;

export class ProtobufWriter {
  #bytes = Buffer.allocUnsafe(START_BYTES);
  #length = 0;

  /** Returns the written bytes. The writer must not be used afterwards. */
  finish(): Buffer {
    return this.#bytes.subarray(0, this.#length);
  }

  text(number: number, value: string): void {
    const size = Buffer.byteLength(value);
    this.#tag(number, LENGTH);
    this.#varint(size);
    this.#reserve(size);
    this.#length += this.#bytes.write(value, this.#length);
  }

  /** An integer; negative ones take ten bytes. */
  integer(number: number, value: number | bigint): void {
    this.#tag(number, VARINT);
    this.#varint(value);
  }

  double(number: number, value: number): void {
    this.#tag(number, FIXED64);
    this.#reserve(DOUBLE_BYTES);
    this.#length = this.#bytes.writeDoubleLE(value, this.#length);
  }

  /** Bytes, such as a message that is encoded already. */
  encoded(number: number, message: Uint8Array, wire = LENGTH): void {
    this.#tag(number, wire);
    if (wire === LENGTH) this.#varint(message.length);
    this.#reserve(message.length);
    this.#bytes.set(message, this.#length);
    this.#length += message.length;
  }

  /** A message whose fields `write` adds. */
  message(number: number, write: () => void): void {
    this.#tag(number, LENGTH);
    this.#reserve(1);
    const start = this.#length + 1;
    this.#length = start;
    write();
    const size = this.#length - start;
    if (size < SHORT) {
      this.#bytes[start - 1] = size;
      return;
    }
    // This length needs more than the one byte that was reserved for it.
    this.#reserve(VARINT_BYTES_MAX);
    this.#length = start - 1;
    const body = Buffer.from(this.#bytes.subarray(start, start + size));
    this.#varint(size);
    this.#bytes.set(body, this.#length);
    this.#length += size;
  }

  #tag(number: number, wire: number): void {
    this.#varint(number * 8 + wire);
  }

  #varint(value: number | bigint): void {
    this.#reserve(VARINT_BYTES_MAX);
    if (value >= 0 && value < SHORT) {
      this.#bytes[this.#length++] = Number(value);
      return;
    }
    let rest = BigInt.asUintN(64, BigInt(value));
    while (rest >= BigInt(SHORT)) {
      this.#bytes[this.#length++] = Number(rest & 0x7fn) | SHORT;
      rest >>= 7n;
    }
    this.#bytes[this.#length++] = Number(rest);
  }

  #reserve(bytes: number): void {
    const needed = this.#length + bytes;
    if (needed <= this.#bytes.length) return;
    const larger = Buffer.allocUnsafe(Math.max(needed, this.#bytes.length * 2));
    this.#bytes.copy(larger, 0, 0, this.#length);
    this.#bytes = larger;
  }
}

/** Writes the fields of a message. */
export type Fields<T> = (writer: ProtobufWriter, value: T) => void;

export function encodeProtobuf<T>(fields: Fields<T>, value: T): Buffer {
  const writer = new ProtobufWriter();
  fields(writer, value);
  return writer.finish();
}
