/**
 * The bytes of the latest response, for the next one if it is equal. Clients that one change wakes
 * are answered one after the other, and then share the head as well as the body.
 */

import type { Packing } from '../exchange.ts';
import type { HttpAnswer } from '../message.ts';

/** A longer body would take more time to copy than its head takes to compose. */
const REPEATED_BYTES_MAX = 32 * 1024;

/** All that the bytes of a response on a persistent connection depend on. */
export interface ResponseParts {
  readonly answer: HttpAnswer;
  readonly body: string | Uint8Array;
  readonly packing: Packing;
  readonly date: string;
}

export class LatestResponse {
  #parts: ResponseParts | undefined;
  #head = '';
  /** These two are made when they are first needed: most responses are not repeated. */
  #headers: readonly (readonly [string, string])[] | undefined;
  #bytes: Buffer | undefined;

  remember(parts: ResponseParts, head: string): void {
    if (parts.body.length > REPEATED_BYTES_MAX) return;
    this.#parts = parts;
    this.#head = head;
    this.#headers = undefined;
    this.#bytes = undefined;
  }

  /** Head and body, if the response equals the remembered one. */
  repeated({ answer, body, packing, date }: ResponseParts): Buffer | undefined {
    const known = this.#parts;
    if (known?.body !== body || known.date !== date || known.packing !== packing) return undefined;
    if (known.answer.status !== answer.status) return undefined;
    this.#headers ??= Object.entries(known.answer.headers);
    let count = 0;
    for (const name in answer.headers) {
      const header = this.#headers[count++];
      if (header?.[0] !== name || header[1] !== answer.headers[name]) return undefined;
    }
    if (count !== this.#headers.length) return undefined;
    this.#bytes ??= joined(this.#head, body);
    return this.#bytes;
  }
}

/** A head and its body in one buffer. */
export function joined(head: string, body: string | Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(head.length + Buffer.byteLength(body));
  bytes.write(head, 'latin1');
  if (typeof body === 'string') bytes.write(body, head.length);
  else bytes.set(body, head.length);
  return bytes;
}
