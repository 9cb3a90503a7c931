/**
 * A stream that lives in a forwarding worker, as its parent sees it. It is meant to be joined there.
 * Until then the parent can read and write it, one chunk at a time, which is slow.
 */

import type { ByteStream, Endpoint, StreamListener, TlsHandshake } from '../../world.ts';
import { type Ends, errorFrom, type StreamOrder, type StreamReport } from './worker-messages.ts';

/** The part of a worker that its streams use. */
export interface StreamHome {
  send(order: StreamOrder): void;
  forget(stream: number): void;
}

export class WorkerStream implements ByteStream {
  readonly id: number;
  readonly home: StreamHome;
  readonly local: Endpoint;
  readonly remote: Endpoint;
  tls?: TlsHandshake;
  #listener: StreamListener | undefined;
  #secured: (() => void) | undefined;
  #held: Uint8Array[] = [];
  #isPaused = true;
  #isAsking = false;
  #incoming: 'open' | 'due' | 'ended' = 'open';
  #isEnding = false;
  /** The sizes of the writes that the worker has not passed on yet. */
  readonly #unsent: number[] = [];
  #life: 'open' | 'closed' | 'reported' = 'open';
  #error: Error | undefined;

  constructor(home: StreamHome, id: number, { local, remote }: Ends) {
    this.home = home;
    this.id = id;
    this.local = local;
    this.remote = remote;
  }

  get bufferedBytes(): number {
    return this.#unsent.reduce((sum, bytes) => sum + bytes, 0);
  }

  /** Whether both directions are open, and nothing is on its way between the two processes. */
  get isMovable(): boolean {
    const isOpen = this.#life === 'open' && this.#incoming === 'open' && !this.#isEnding;
    return isOpen && !this.#isAsking && this.#unsent.length === 0;
  }

  /** Resolves when the handshake that the worker was told to run has succeeded. */
  async untilSecured(): Promise<this> {
    await new Promise<void>((resolve) => {
      this.#secured = resolve;
    });
    if (this.#life === 'open') return this;
    throw this.#error ?? new Error('the connection was closed during its handshake');
  }

  /** Leaves the stream to the worker, with the bytes that were put back, and returns its number. */
  surrender(): number {
    for (const bytes of this.#held.splice(0).reverse()) {
      this.home.send({ kind: 'unshift', stream: this.id, bytes });
    }
    this.#listener = undefined;
    this.#life = 'reported';
    this.home.forget(this.id);
    return this.id;
  }

  listen(listener: StreamListener): void {
    this.#listener = listener;
    this.#isPaused = true;
    this.resume();
  }

  unshift(chunk: Uint8Array): void {
    if (chunk.length === 0) return;
    this.#held.unshift(chunk);
    this.#deliverSoon();
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#deliverSoon();
  }

  write(chunk: Uint8Array): boolean {
    if (this.#life !== 'open' || this.#isEnding) return false;
    this.#unsent.push(chunk.length);
    // Node may queue the message, and the caller may use its memory again.
    this.home.send({ kind: 'write', stream: this.id, bytes: new Uint8Array(chunk) });
    return false;
  }

  end(): void {
    if (this.#life !== 'open' || this.#isEnding) return;
    this.#isEnding = true;
    this.home.send({ kind: 'end', stream: this.id });
  }

  destroy(error?: Error): void {
    this.#drop('destroy', error);
  }

  reset(error?: Error): void {
    this.#drop('reset', error);
  }

  resetAfterWrites(error?: Error): void {
    if (this.#life !== 'open') this.reset(error);
    else this.home.send({ kind: 'reset-after-writes', stream: this.id });
  }

  take(report: StreamReport): void {
    if (report.kind === 'closed') this.close(report.failure && errorFrom(report.failure));
    else if (report.kind === 'broken') {
      this.#isEnding = true;
      this.#listener?.broken?.();
    } else if (report.kind === 'secured') {
      if (report.tls !== undefined) this.tls = report.tls;
      this.#secured?.();
    } else if (report.kind === 'drained') {
      this.#unsent.shift();
      if (this.#unsent.length === 0) this.#listener?.drain?.();
    } else {
      this.#isAsking = false;
      if (report.kind === 'data') this.#held.push(report.bytes);
      else this.#incoming = 'due';
      this.#deliver();
    }
  }

  /** Ends the stream here, and tells the worker nothing. */
  close(error: Error | undefined): void {
    if (this.#life !== 'open') return;
    this.#life = 'closed';
    this.#error = error;
    if (error !== undefined && !this.#listener?.broken) this.#discard();
    else if (error !== undefined) this.#listener?.broken?.();
    this.home.forget(this.id);
    this.#secured?.();
    this.#deliverSoon();
  }

  #drop(kind: 'destroy' | 'reset', error: Error | undefined): void {
    if (this.#life === 'open') this.home.send({ kind, stream: this.id });
    this.#discard();
    this.close(error);
    this.#deliverSoon();
  }

  #discard(): void {
    this.#held = [];
    this.#incoming = 'ended';
  }

  /** A caller of `listen` may not be ready for data yet. */
  #deliverSoon(): void {
    queueMicrotask(() => this.#deliver());
  }

  #deliver(): void {
    while (this.#listener && !this.#isPaused) {
      const chunk = this.#held.shift();
      if (chunk === undefined) break;
      this.#listener.data(chunk);
    }
    if (!this.#listener || this.#held.length > 0) return;
    if (this.#incoming === 'due') {
      if (this.#isPaused) return;
      this.#incoming = 'ended';
      this.#listener.end?.();
    }
    if (this.#life === 'closed') {
      this.#life = 'reported';
      this.#listener.closed?.(this.#error);
    }
    if (this.#life !== 'open' || this.#incoming !== 'open') return;
    if (this.#isPaused || this.#isAsking) return;
    this.#isAsking = true;
    this.home.send({ kind: 'read', stream: this.id });
  }
}
