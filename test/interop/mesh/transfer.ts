/** A transfer whose reader pauses and goes on. It holds both ends of a call, and so can compare their bytes. */

import { once } from 'node:events';
import type { Socket } from 'node:net';
import { crc32 } from 'node:zlib';
import { pause } from '../program.ts';

/** Without a budget, a window has grown to this size when so much has been read. */
const WARM_BYTES = 2 * 2 ** 20;
const BLOCK_BYTES = 64 * 1024;
/** All buffers count as full when no sender has got rid of a byte for this long. */
const STANDSTILL_MS = 10_000;

export class Transfer {
  readonly sent = { bytes: 0, checksum: 0 };
  readonly received = { bytes: 0, checksum: 0 };
  readonly errors: string[] = [];
  readonly #sender: Socket;
  readonly #reader: Socket;

  constructor(sender: Socket, reader: Socket) {
    this.#sender = sender.resume();
    this.#reader = reader;
    for (const socket of [sender, reader])
      socket.on('error', (error) => this.errors.push(error.message));
    reader.on('data', (chunk: Buffer) => count(this.received, chunk));
  }

  async warmUp(): Promise<void> {
    while (this.sent.bytes < WARM_BYTES) this.#sendBlock();
    while (this.received.bytes < WARM_BYTES) await once(this.#reader, 'data');
  }

  /** Pauses the reader, and sends all that the connection takes. */
  stall(): void {
    const fill = (): void => {
      while (this.#sender.writable && this.#sendBlock());
    };
    this.#reader.pause();
    this.#sender.on('drain', fill);
    fill();
  }

  async finish(): Promise<void> {
    this.#sender.end();
    if (!this.#reader.closed) await once(this.#reader.resume(), 'close');
  }

  #sendBlock(): boolean {
    const block = Buffer.alloc(BLOCK_BYTES, `${this.sent.checksum} `);
    count(this.sent, block);
    return this.#sender.write(block);
  }
}

function count(total: Transfer['sent'], chunk: Buffer): void {
  total.bytes += chunk.length;
  total.checksum = crc32(chunk, total.checksum);
}

/** Resolves when the stalled transfers have filled all buffers on their way. */
export async function untilStandstill(all: readonly Transfer[]): Promise<void> {
  const sentBytes = () => all.reduce((sum, { sent }) => sum + sent.bytes, 0);
  for (let last = 0; last < sentBytes(); await pause(STANDSTILL_MS)) last = sentBytes();
}
