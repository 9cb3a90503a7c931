/**
 * Reads an HTTP/1.1 response from a stream at the pace of its consumer, for bodies of any size.
 * A body that ends early is an error.
 */

import type { ByteStream } from '../../world/world.ts';

const HEAD_BYTES_MAX = 64 * 1024;
/** The stream is paused while this much waits for the consumer. */
const WAITING_BYTES_MAX = 1024 * 1024;

export interface AnswerHead {
  readonly status: number;
  /** `200 OK` */
  readonly statusText: string;
  /** By their names in lower case. */
  readonly headers: ReadonlyMap<string, string>;
}

export interface AnswerEvents {
  received?(bytes: number): void;
  drain?(): void;
  closed?(): void;
}

export class AnswerStream {
  readonly #stream: ByteStream;
  readonly #waiting: Buffer[] = [];
  #waitingBytes = 0;
  #end: 'orderly' | Error | undefined;
  #wake = (): void => {};

  constructor(stream: ByteStream, events: AnswerEvents = {}) {
    this.#stream = stream;
    const ended = (error?: Error): void => {
      this.#end ??= error ?? 'orderly';
      this.#wake();
    };
    stream.listen({
      data: (chunk) => {
        this.#waiting.push(Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length));
        this.#waitingBytes += chunk.length;
        if (this.#waitingBytes >= WAITING_BYTES_MAX) stream.pause();
        events.received?.(chunk.length);
        this.#wake();
      },
      end: () => ended(),
      drain: () => events.drain?.(),
      closed: (error) => {
        ended(error);
        events.closed?.();
      },
    });
  }

  /** The next head, which may be that of an interim response such as `100 Continue`. */
  async head(bytesMax = HEAD_BYTES_MAX): Promise<AnswerHead> {
    const first = await this.#line(bytesMax);
    const [, statusText] = /^HTTP\/1\.[01] (\d{3}(?: .*)?)$/.exec(first) ?? [];
    if (statusText === undefined) throw new Error('malformed HTTP response');
    const headers = new Map<string, string>();
    for (let left = bytesMax; ;) {
      const line = await this.#line(left);
      if (line === '') break;
      left -= line.length;
      const colon = line.indexOf(':');
      const name = line.slice(0, colon).toLowerCase();
      if (colon > 0 && !headers.has(name)) headers.set(name, line.slice(colon + 1).trim());
    }
    return { status: Number(statusText.slice(0, 3)), statusText: statusText.trimEnd(), headers };
  }

  async *body({ status, headers }: AnswerHead): AsyncGenerator<Buffer> {
    if (status === 204 || status === 304) return;
    if (/chunked/i.test(headers.get('transfer-encoding') ?? '')) return yield* this.#chunks();
    const length = headers.get('content-length');
    if (length === undefined) {
      for (let next = await this.#next(); next; next = await this.#next()) yield next;
      return;
    }
    if (!/^\d{1,15}$/.test(length)) throw new Error('malformed HTTP response: Content-Length');
    yield* this.#exactly(Number(length));
  }

  async *#chunks(): AsyncGenerator<Buffer> {
    for (;;) {
      const [, size] = /^([\da-f]{1,12})\s*(?:;|$)/i.exec(await this.#line(HEAD_BYTES_MAX)) ?? [];
      if (size === undefined) throw new Error('malformed HTTP response: size of a chunk');
      const bytes = Number.parseInt(size, 16);
      if (bytes === 0) return;
      yield* this.#exactly(bytes);
      if ((await this.#line(HEAD_BYTES_MAX)) !== '') {
        throw new Error('malformed HTTP response: a chunk is longer than its size');
      }
    }
  }

  async *#exactly(bytes: number): AsyncGenerator<Buffer> {
    for (let left = bytes; left > 0;) {
      const next = await this.#more();
      const part = next.subarray(0, left);
      this.#putBack(next.subarray(part.length));
      left -= part.length;
      yield part;
    }
  }

  /** Lines may end in LF alone (RFC 9112, 2.2). */
  async #line(bytesMax: number): Promise<string> {
    for (let line = ''; ;) {
      const next = await this.#more();
      const end = next.indexOf('\n');
      line += next.toString('latin1', 0, end < 0 ? next.length : end);
      if (line.length > bytesMax) throw new Error('malformed HTTP response: headers are too long');
      if (end < 0) continue;
      this.#putBack(next.subarray(end + 1));
      return line.replace(/\r$/, '');
    }
  }

  async #more(): Promise<Buffer> {
    const next = await this.#next();
    if (next === undefined) throw new Error('unexpected end of the answer');
    return next;
  }

  /** `undefined` after an orderly end. Bytes that arrived before an error are delivered first. */
  async #next(): Promise<Buffer | undefined> {
    while (this.#waiting.length === 0) {
      if (this.#end === 'orderly') return undefined;
      if (this.#end !== undefined) throw this.#end;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        this.#stream.resume();
      });
    }
    const next = this.#waiting.shift();
    this.#waitingBytes -= next?.length ?? 0;
    return next;
  }

  #putBack(rest: Buffer): void {
    if (rest.length === 0) return;
    this.#waiting.unshift(rest);
    this.#waitingBytes += rest.length;
  }
}
