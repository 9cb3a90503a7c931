/**
 * Keeps the log of a site's server between two calls of `mobius monitor` at the hub. The line may be
 * metered, so lines travel in batches of a limited size, and a quiet log costs one call in 40 seconds.
 */

import { SECOND_MS } from '../../base/time.ts';
import { LOG_BATCH } from '../../federation/sites/agent-body.ts';
import { randomUuid } from '../../model/uuid.ts';
import { RpcError } from '../../rpc/method.ts';
import { pauseUnless } from '../../world/pause.ts';
import type { Clock, Random, TimerId } from '../../world/world.ts';

const TAILS_MAX = 8;
/** Below the time that a hub waits for a call. */
const QUIET_MS = 40 * SECOND_MS;
/** A tail without a call for so long has lost its reader. */
const UNREAD_MS = 20 * SECOND_MS;

/** Sends lines until the returned function is called, or until it calls `finish`. */
export type LogStream = (send: (line: string) => void, finish: () => void) => () => void;

interface Tail {
  text: string;
  bytes: number;
  dropped: number;
  isFinished: boolean;
  stop: () => void;
  expiry: TimerId | undefined;
}

export class LogTails {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #tails = new Map<string, Tail>();

  constructor({ clock, random }: { readonly clock: Clock; readonly random: Random }) {
    this.#clock = clock;
    this.#random = random;
  }

  /** Returns the ID for `read`. */
  open(stream: LogStream): string {
    if (this.#tails.size >= TAILS_MAX)
      throw new RpcError(`${TAILS_MAX} commands follow this log already: end one of them`);
    const id = randomUuid(this.#random);
    const tail: Tail = {
      ...{ text: '', bytes: 0, dropped: 0, isFinished: false },
      stop: () => {},
      expiry: this.#clock.setTimeout(() => this.#close(id), UNREAD_MS),
    };
    this.#tails.set(id, tail);
    tail.stop = stream(
      (line) => add(tail, line),
      () => {
        tail.isFinished = true;
      },
    );
    return id;
  }

  /** Waits for the next batch, which is empty if the log stays quiet. */
  async read(id: string, signal: AbortSignal) {
    const tail = this.#tails.get(id);
    if (tail?.expiry === undefined)
      throw new RpcError(
        'this log is no longer followed, as after a restart: run the command again',
      );
    this.#clock.clearTimeout(tail.expiry);
    tail.expiry = undefined;
    const isQuiet = () => tail.bytes + tail.dropped === 0 && !tail.isFinished && !signal.aborted;
    let waitedMs = 0;
    do {
      await pauseUnless(signal, this.#clock, LOG_BATCH.intervalMs);
      waitedMs += LOG_BATCH.intervalMs;
    } while (isQuiet() && waitedMs < QUIET_MS);
    const { text, dropped } = tail;
    const isOver = tail.isFinished || signal.aborted;
    Object.assign(tail, { text: '', bytes: 0, dropped: 0 });
    if (isOver) this.#close(id);
    else tail.expiry = this.#clock.setTimeout(() => this.#close(id), UNREAD_MS);
    return { text, dropped, isOver };
  }

  #close(id: string): void {
    this.#tails.get(id)?.stop();
    this.#tails.delete(id);
  }
}

/** Lines beyond a full batch are counted and dropped until the next call. */
function add(tail: Tail, line: string): void {
  const bytes = Buffer.byteLength(line);
  if (tail.dropped > 0 || tail.bytes + bytes > LOG_BATCH.bytesMax) {
    tail.dropped += 1;
    return;
  }
  tail.text += line;
  tail.bytes += bytes;
}
