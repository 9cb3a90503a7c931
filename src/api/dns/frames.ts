/** Messages over TCP: each one follows its length in two bytes (RFC 1035, 4.2.2). */

const LENGTH_BYTES = 2;

export function framed(message: Uint8Array): Uint8Array {
  const frame = new Uint8Array(LENGTH_BYTES + message.length);
  frame[0] = message.length >>> 8;
  frame[1] = message.length & 0xff;
  frame.set(message, LENGTH_BYTES);
  return frame;
}

/** Reassembles messages from chunks of any size. */
export class FrameReader {
  #bytes: Uint8Array = new Uint8Array(0);

  /** Bytes of incomplete messages, and of messages that have not been taken yet. */
  get bufferedBytes(): number {
    return this.#bytes.length;
  }

  push(chunk: Uint8Array): void {
    this.#bytes = this.#bytes.length === 0 ? chunk : Buffer.concat([this.#bytes, chunk]);
  }

  /** Removes and returns up to `max` complete messages. */
  take(max: number): readonly Uint8Array[] {
    const messages: Uint8Array[] = [];
    while (messages.length < max && this.#bytes.length >= LENGTH_BYTES) {
      const [high = 0, low = 0] = this.#bytes;
      const end = LENGTH_BYTES + ((high << 8) | low);
      if (this.#bytes.length < end) break;
      messages.push(this.#bytes.subarray(LENGTH_BYTES, end));
      this.#bytes = this.#bytes.subarray(end);
    }
    return messages;
  }
}
