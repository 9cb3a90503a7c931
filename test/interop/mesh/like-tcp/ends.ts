/**
 * Plays one end of a script. It reads and writes the descriptor itself, as a program in C would: Node's
 * sockets drop unread bytes after a failed write, and report some resets as ends.
 */

import { createHash } from 'node:crypto';
import { readSync, writeSync } from 'node:fs';
import type { Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { codeOf } from '../../../../src/world/errors.ts';
import { descriptorOf } from '../../../../src/world/node/descriptors.ts';
import { SendQueue } from '../../../../src/world/node/send-queues.ts';
import { type Reading, type Script, SMALL_BYTES, type Step } from './scripts.ts';

/** Its length is a prime, so that bytes that are lost or doubled shift all later ones. */
const NOISE = createHash('shake128', { outputLength: 1_000_003 }).digest();
const PIECE = Buffer.alloc(64 * 1024);
const POLL_MS = { min: 2, max: 40 } as const;
const PING_PACE_MS = 30;

export interface Outcome {
  readonly bytes: number;
  readonly ending: 'end' | 'error' | 'wrong bytes' | 'unclear';
}

export class End {
  readonly #socket: Socket;
  readonly #fd: number;
  #sent = 0;
  #received = 0;
  /** The system reports a reset once. If a write gets it, a later read finds a plain end. */
  #wasReset = false;
  /** After a part has been taken, `writeSync` tries the rest, and hides a reset that it gets then. */
  #mayHaveMissedReset = false;

  /** The socket must not be reading. */
  constructor(socket: Socket) {
    this.#socket = socket.on('error', () => {}).setNoDelay();
    this.#fd = descriptorOf(socket);
  }

  /** The caller begins with the number of its script. */
  sendNumber(number: number): void {
    writeSync(this.#fd, new Uint8Array(Uint32Array.of(number).buffer));
  }

  async readNumber(): Promise<number | undefined> {
    const into = new Uint32Array(1);
    const got = await this.#retry(() => readSync(this.#fd, into, 0, into.byteLength, null));
    return got === into.byteLength ? into[0] : undefined;
  }

  /** Only a closer that ends in order reads to the end, and so has an outcome. */
  async playCloser({ closer, ending }: Script): Promise<Outcome | undefined> {
    const read = closer.reading && this.#readAll(closer.reading);
    await this.#follow(closer.steps);
    const outcome = ending === 'in order' ? await read : undefined;
    // On loopback, a few bytes have arrived when their write returns. With a slow line's queue and busy
    // cores, plain TCP itself loses them in about one of 5,000 such calls, so repeat a script that differs so.
    if (this.#sent > SMALL_BYTES / 4 && ending !== 'in order') {
      await new Promise<void>((resolve) => new SendQueue(this.#fd, resolve));
    }
    if (ending === 'reset') this.#socket.resetAndDestroy();
    else this.close();
    return outcome;
  }

  async playOther({ other }: Script): Promise<Outcome> {
    const written = this.#follow(other.steps);
    if (other.writesFirst) await written;
    const outcome = await this.#readAll(other.reading);
    await written;
    this.close();
    return outcome;
  }

  close(): void {
    this.#socket.destroy();
  }

  async #follow(steps: readonly Step[]): Promise<void> {
    for (const step of steps) {
      if (step === 'half-close') await new Promise((resolve) => this.#socket.end(() => resolve(0)));
      else if (step === 'await greeting')
        await this.#retry(() => readSync(this.#fd, PIECE, 0, 1, null));
      else if (step === 'ping') while (await this.#write(17)) await pause(PING_PACE_MS);
      // A pause is a step of the script.
      else if ('pauseMs' in step) await pause(step.pauseMs);
      else if (!(await this.#write(step.write))) return;
    }
  }

  async #write(bytes: number): Promise<boolean> {
    let wasPartial = false;
    for (const goal = this.#sent + bytes; this.#sent < goal;) {
      const at = this.#sent % NOISE.length;
      const size = Math.min(goal - this.#sent, NOISE.length - at);
      let tries = 0;
      const taken = await this.#retry(() => {
        tries += 1;
        return writeSync(this.#fd, NOISE, at, size);
      });
      this.#mayHaveMissedReset = taken === undefined && wasPartial && tries === 1;
      if (taken === undefined) return false;
      wasPartial = taken < size;
      this.#sent += taken;
    }
    return true;
  }

  async #readAll({ afterMs, restMs }: Reading): Promise<Outcome> {
    // The script says when the reader begins, and how slow it is.
    await pause(afterMs);
    for (let isIntact = true; ;) {
      const at = this.#received % NOISE.length;
      const got = await this.#retry(() => {
        const size = readSync(this.#fd, PIECE, 0, Math.min(PIECE.length, NOISE.length - at), null);
        isIntact &&= PIECE.subarray(0, size).equals(NOISE.subarray(at, at + size));
        return size;
      });
      const bytes = this.#received;
      if (!isIntact) return { bytes, ending: 'wrong bytes' };
      if (got === 0 && !this.#wasReset && this.#mayHaveMissedReset)
        return { bytes, ending: 'unclear' };
      if (!got) return { bytes, ending: got === 0 && !this.#wasReset ? 'end' : 'error' };
      this.#received += got;
      // As above.
      if (restMs > 0 && bytes >> 16 !== this.#received >> 16) await pause(restMs);
    }
  }

  /** Repeats a call that would block. `undefined` if it has failed. */
  async #retry(call: () => number): Promise<number | undefined> {
    for (
      let ms: number = POLL_MS.min;
      !this.#socket.destroyed;
      ms = Math.min(2 * ms, POLL_MS.max)
    ) {
      try {
        return call();
      } catch (error) {
        this.#wasReset ||= codeOf(error) === 'ECONNRESET';
        if (codeOf(error) !== 'EAGAIN') break;
      }
      await pause(ms);
    }
    return undefined;
  }
}
