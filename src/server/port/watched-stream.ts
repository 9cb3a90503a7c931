/** A stream that reports its end, even after it was passed on to another owner. */

import { resetAfterWrites } from '../../world/join.ts';
import type { ByteStream, Endpoint, StreamListener, TlsHandshake } from '../../world/world.ts';

export class WatchedStream implements ByteStream {
  readonly local: Endpoint;
  readonly remote: Endpoint;
  readonly tls?: TlsHandshake;
  readonly #stream: ByteStream;
  #gone: (() => void) | undefined;
  #lost: { readonly error: Error | undefined } | undefined;

  /** `gone` is called once, when the stream has closed or its owner destroys it. */
  constructor(stream: ByteStream, gone: () => void) {
    this.#stream = stream;
    this.#gone = gone;
    this.local = stream.local;
    this.remote = stream.remote;
    if (stream.tls !== undefined) this.tls = stream.tls;
  }

  get bufferedBytes(): number {
    return this.#stream.bufferedBytes;
  }

  /** Called if the stream closed before it had a listener. A later listener is then notified. */
  lost(error?: Error): void {
    this.#lost = { error };
    this.#tell();
  }

  listen(listener: StreamListener): void {
    const lost = this.#lost;
    if (lost !== undefined) {
      queueMicrotask(() => listener.closed?.(lost.error));
      return;
    }
    this.#stream.listen({
      data: (chunk) => listener.data(chunk),
      end: () => listener.end?.(),
      ...(listener.broken && { broken: () => listener.broken?.() }),
      drain: () => listener.drain?.(),
      closed: (error) => {
        this.#tell();
        listener.closed?.(error);
      },
    });
  }

  unshift(chunk: Uint8Array): void {
    this.#stream.unshift(chunk);
  }

  write(chunk: Uint8Array): boolean {
    return this.#stream.write(chunk);
  }

  end(): void {
    this.#stream.end();
  }

  destroy(error?: Error): void {
    this.#stream.destroy(error);
    this.#tell();
  }

  reset(error?: Error): void {
    this.#stream.reset(error);
    this.#tell();
  }

  resetAfterWrites(error?: Error): void {
    resetAfterWrites(this.#stream, error);
  }

  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }

  #tell(): void {
    const gone = this.#gone;
    this.#gone = undefined;
    gone?.();
  }
}
