/** The body of a request on its way from the socket to the handler that reads it. */

import { KeptPieces } from '../request-memory.ts';

/** Bytes that may wait for a handler before reading from the client is paused. */
const WAITING_BYTES_MAX = 64 * 1024;

export class IncomingBody {
  readonly #pieces = new KeptPieces();
  #size = 0;
  #state: 'open' | 'complete' | 'dropped' = 'open';
  #failure: Error | null = null;
  #waitingMax = WAITING_BYTES_MAX;
  #changed: () => void = () => {};
  readonly #more: () => void;

  /** `more` is called when there is room again. */
  constructor(more: () => void) {
    this.#more = more;
  }

  /** The memory of the pieces that no handler has taken. */
  get bytes(): number {
    return this.#pieces.bytes;
  }

  /** Returns whether there is room for more. */
  push(piece: Buffer): boolean {
    if (this.#state === 'dropped') return true;
    this.#pieces.push(piece);
    this.#size += piece.length;
    this.#changed();
    return this.#size < this.#waitingMax;
  }

  complete(): void {
    if (this.#state === 'open') this.#state = 'complete';
    this.#changed();
  }

  /** Called when the rest of the body will not arrive. */
  fail(error: Error): void {
    if (this.#state === 'open') this.#failure = error;
    this.#changed();
  }

  /** Discards the rest of the body, which nothing reads. */
  drop(): void {
    if (this.#state === 'open') this.#state = 'dropped';
    this.#take();
    this.#more();
  }

  /** The whole body. Rejects with the error of `tooLarge` as soon as it exceeds `bytesMax`. */
  async whole(bytesMax: number, tooLarge: () => Error): Promise<Buffer> {
    this.#waitingMax = Number.POSITIVE_INFINITY;
    if (this.#state === 'open') this.#more();
    while (this.#state === 'open' && this.#size <= bytesMax) {
      if (this.#failure !== null) throw this.#failure;
      await this.#change();
    }
    if (this.#size > bytesMax) {
      this.drop();
      throw tooLarge();
    }
    const pieces = this.#take();
    return pieces.length === 1 ? (pieces[0] as Buffer) : Buffer.concat(pieces);
  }

  /** The body in pieces, at the pace of the handler. */
  async *chunks(): AsyncGenerator<Buffer> {
    for (;;) {
      if (this.#size > 0) {
        yield* this.#take();
        this.#more();
      } else if (this.#state !== 'open') return;
      else if (this.#failure !== null) throw this.#failure;
      else await this.#change();
    }
  }

  #take(): readonly Buffer[] {
    this.#size = 0;
    return this.#pieces.take();
  }

  #change(): Promise<void> {
    return new Promise((resolve) => {
      this.#changed = resolve;
    });
  }
}
