/** The body of an answer whose length is not known when it begins. */

import { Writable } from 'node:stream';
import type { ApiSocket } from '../../../world/api-sockets.ts';

export class StreamedBody extends Writable {
  readonly #socket: ApiSocket;
  readonly #framing: 'chunked' | 'plain' | 'none';

  /** `none`: the client has requested only the head. */
  constructor(socket: ApiSocket, framing: 'chunked' | 'plain' | 'none') {
    super();
    this.#socket = socket;
    this.#framing = framing;
    // A write fails when the client has disconnected, which `close` reports.
    this.on('error', () => {});
    if (socket.destroyed) this.destroy();
  }

  override _write(chunk: Buffer, _encoding: string, written: (error?: Error | null) => void): void {
    if (this.#framing === 'none' || chunk.length === 0) {
      written();
      return;
    }
    if (this.#framing === 'plain') {
      this.#socket.write(chunk, written);
      return;
    }
    this.#socket.cork();
    this.#socket.write(`${chunk.length.toString(16)}\r\n`, 'latin1');
    this.#socket.write(chunk);
    this.#socket.write('\r\n', 'latin1', written);
    this.#socket.uncork();
  }

  override _final(written: (error?: Error | null) => void): void {
    if (this.#framing === 'chunked') this.#socket.write('0\r\n\r\n', 'latin1');
    written();
  }

  /**
   * A truncated body closes the connection, because it must not look complete. Earlier responses,
   * which a slow client may not have read yet, are still sent.
   */
  override _destroy(error: Error | null, destroyed: (error?: Error | null) => void): void {
    if (!this.writableFinished) this.#socket.destroySoon();
    destroyed(error);
  }
}
