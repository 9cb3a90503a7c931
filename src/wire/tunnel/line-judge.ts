/**
 * Judges from TCP's own measurements what holds a transfer back. If that is loss on a line with an empty
 * queue, further connections carry more. If it is a queue, they would only take the share of others.
 */

import type { ByteStream, Congestion } from '../../world/world.ts';
import { Overrun, type Progress } from './overrun.ts';

/** A quarter of the round trip counts as a queue. Delayed acknowledgements alone add up to `min`. */
const QUEUE_MS = { share: 1 / 4, min: 20, max: 30 } as const;
/** A transfer's own bursts wait for a moment too, so a queue counts if so many looks in a row show it. */
const QUEUE_LOOKS = 3;
/** On a shorter line, or with a larger window, one connection is fast in spite of its losses. */
const ROUND_TRIP_MIN_MS = 10;
const WINDOW_BYTES_MAX = 128 * 1024;

/** `overrun`: the line is full although it shows no queue, as `overrun.ts` explains. */
export type LineVerdict = 'lossy' | 'queued' | 'overrun' | 'clear';

export class LineJudge {
  readonly #former = new WeakMap<ByteStream, Congestion>();
  readonly #overrun = new Overrun();
  /** Whether a packet was lost since the last verdict that was not `clear`. */
  #hasLost = false;
  #queuedLooks = 0;
  #quickestMs = Infinity;

  /** Takes the round trip of one piece. Unlike TCP's mean, the quickest shows whether the queue ever empties. */
  noteRoundTrip(ms = Infinity): void {
    this.#quickestMs = Math.min(this.#quickestMs, ms);
  }

  /** Losses before a pause say nothing about the next transfer. */
  forget(tunnel: ByteStream): void {
    this.#former.delete(tunnel);
    this.#queuedLooks = 0;
    this.#hasLost = false;
  }

  /**
   * `carrying` are the connections that carry the transfer, and `hasWaited` is whether bytes have waited for
   * them. The tunnel has seen the line for longest, and so knows its round trip without a queue.
   */
  judge(tunnel: ByteStream, carrying: readonly ByteStream[], hasWaited: boolean): LineVerdict {
    const progress: Progress = { packets: 0, retransmissions: 0, bytes: 0 };
    const all = carrying.flatMap((one) => this.#read(one, progress) ?? []);
    const own = tunnel.readCongestion?.();
    if (own === undefined || all.length === 0) return 'clear';
    this.#hasLost ||= progress.retransmissions > 0;
    if (carrying.includes(tunnel)) this.#overrun.noteAlone(progress);
    else if (this.#overrun.noteSpread(progress)) return 'overrun';
    const emptyMs = Math.min(...[own, ...all].map((one) => one.lowestRoundTripMs));
    const queueMs = Math.min(this.#quickestMs, ...all.map((one) => one.roundTripMs)) - emptyMs;
    this.#quickestMs = Infinity;
    const { share, min, max } = QUEUE_MS;
    const isQueued = queueMs > Math.min(Math.max(share * emptyMs, min), max);
    this.#queuedLooks = isQueued ? this.#queuedLooks + 1 : 0;
    if (this.#queuedLooks >= QUEUE_LOOKS) {
      // The smoothed round trip needs time to show what fewer connections have changed.
      this.#queuedLooks = 1;
      this.#hasLost = false;
      return 'queued';
    }
    if (isQueued) return 'clear';
    const isSlowed = all.every((one) => one.yieldsToLoss && one.windowBytes <= WINDOW_BYTES_MAX);
    const isFull = hasWaited || all.every((one) => one.roomBytes < one.packetBytes);
    if (!this.#hasLost || !isSlowed || !isFull || emptyMs < ROUND_TRIP_MIN_MS) return 'clear';
    this.#hasLost = false;
    return 'lossy';
  }

  /** Adds what the connection has done since the last look to `progress`. */
  #read(connection: ByteStream, progress: Progress): Congestion | undefined {
    const now = connection.readCongestion?.();
    if (now === undefined) return undefined;
    const former = this.#former.get(connection) ?? now;
    this.#former.set(connection, now);
    // The counts of packets have 32 bits, and begin again at 0.
    progress.packets += (now.sentPackets - former.sentPackets) >>> 0;
    progress.retransmissions += (now.retransmissions - former.retransmissions) >>> 0;
    progress.bytes += now.deliveredBytes - former.deliveredBytes;
    return now;
  }
}
