/**
 * One flow of UDP at a sidecar: the datagrams between one caller's socket and a service. To the rest of
 * the sidecar it is a stream, so intentions, records and withdrawals treat it as any call. Unlike a stream,
 * it drops what cannot be delivered in time.
 */

import { SECOND_MS } from '../../../base/time.ts';
import { DATAGRAMS_PREFACE, DatagramReader, frameDatagram } from '../../../wire/calls/datagrams.ts';
import { cutError } from '../../../world/cuts.ts';
import { MadeStream } from '../../../world/made-stream.ts';
import type { ByteStream, Clock, TimerId } from '../../../world/world.ts';

export const FLOW_LIMITS = {
  /** Of one port of `reach`, and again of one exposed service. */
  flowsMax: 1_024,
  /** A datagram is dropped when it has waited so long. Its sender has given up or repeated it by then. */
  waitMs: 5 * SECOND_MS,
  /** A flow without a datagram ends. The service's end waits a little longer, so that the caller's decides. */
  idleMs: 60 * SECOND_MS,
  /** The waiting datagrams of one flow, and of all flows of a sidecar. */
  flowBytesMax: 256 * 1024,
  allBytesMax: 8 * 1024 * 1024,
} as const;

/** What a waiting datagram takes beside its bytes. */
const DATAGRAM_BYTES = 256;
/** The clocks of the two ends may run apart by this part of the time. */
const DRIFT = 0.001;
const LATE = `${FLOW_LIMITS.waitMs / SECOND_MS} s for a datagram to arrive`;
const FULL = `${FLOW_LIMITS.flowBytesMax / 1024} KiB of waiting datagrams in a flow, ${FLOW_LIMITS.allBytesMax / 2 ** 20} MiB in all`;

/** What the flows of one sidecar share. */
export interface FlowRoom {
  readonly clock: Clock;
  waitingBytes: number;
  /** Counts one datagram that `limit` has cost. */
  dropped(limit: string): void;
}

export interface FlowEnd extends Pick<ByteStream, 'local' | 'remote'> {
  readonly idleMs: number;
  send(datagram: Uint8Array): void;
  /** Called once, when the flow takes no more datagrams. */
  ended(error?: Error): void;
}

export class Flow {
  readonly stream: MadeStream;
  readonly #room: FlowRoom;
  readonly #end: FlowEnd;
  readonly #reader = new DatagramReader();
  readonly #beganMs: number;
  /** The frames that the call does not take yet, the oldest first. */
  readonly #waiting: { readonly atMs: number; readonly frame: Uint8Array }[] = [];
  #waitingBytes = 0;
  #hasSentPreface = false;
  /** The least difference so far between a datagram's arrival and its sender's time, and when it was last judged. */
  #quickest: { readonly offsetMs: number; readonly atMs: number } | undefined;
  #usedAtMs: number;
  #timer: TimerId;
  #isOver = false;

  constructor(room: FlowRoom, end: FlowEnd) {
    this.#room = room;
    this.#end = end;
    this.#beganMs = room.clock.monotonic();
    this.#usedAtMs = this.#beganMs;
    this.stream = new MadeStream(end, {
      written: (chunk) => this.#deliver(chunk),
      ended: () => this.finish(),
      resumed: () => this.#flush(),
      closed: (error) => {
        this.#stop(error);
        room.clock.clearTimeout(this.#timer);
      },
    });
    this.#timer = this.#watchUse(end.idleMs);
  }

  /** When it has last carried a datagram, by the monotonic clock. */
  get usedAtMs(): number {
    return this.#usedAtMs;
  }

  /** Takes a datagram from the socket. */
  receive(bytes: Uint8Array): void {
    if (this.#isOver) return;
    const room = this.#room;
    const atMs = room.clock.monotonic();
    this.#usedAtMs = atMs;
    this.#flush();
    const cost = bytes.length + DATAGRAM_BYTES;
    const isFull =
      this.#waitingBytes + cost > FLOW_LIMITS.flowBytesMax ||
      room.waitingBytes + cost > FLOW_LIMITS.allBytesMax;
    if (isFull && !this.stream.isFlowing) {
      room.dropped(FULL);
      return;
    }
    const frame = frameDatagram({ atMs: atMs - this.#beganMs, bytes });
    this.#waiting.push({ atMs, frame });
    this.#count(frame.length + DATAGRAM_BYTES);
    this.#flush();
  }

  /** Ends the call in good order, or resets it if the other end does not follow. */
  finish(): void {
    if (this.#isOver) return;
    const { clock } = this.#room;
    this.#stop();
    this.stream.pushEnd();
    clock.clearTimeout(this.#timer);
    this.#timer = clock.setTimeout(() => this.stream.reset(), FLOW_LIMITS.idleMs);
  }

  #stop(error?: Error): void {
    if (this.#isOver) return;
    this.#isOver = true;
    // A call that fails is counted with its own reason.
    for (const _ of this.#waiting.splice(0)) if (error === undefined) this.#room.dropped(LATE);
    this.#count(-this.#waitingBytes);
    this.#end.ended(error);
  }

  #count(bytes: number): void {
    this.#waitingBytes += bytes;
    this.#room.waitingBytes += bytes;
  }

  #watchUse(afterMs: number): TimerId {
    return this.#room.clock.setTimeout(() => {
      const leftMs = Math.ceil(this.#usedAtMs + this.#end.idleMs - this.#room.clock.monotonic());
      if (leftMs > 0) this.#timer = this.#watchUse(leftMs);
      else this.finish();
    }, afterMs);
  }

  #flush(): void {
    const { clock, dropped } = this.#room;
    for (let [next] = this.#waiting; next !== undefined; [next] = this.#waiting) {
      const isLate = clock.monotonic() - next.atMs > FLOW_LIMITS.waitMs;
      if (!isLate && !this.stream.isFlowing) return;
      this.#waiting.shift();
      this.#count(-next.frame.length - DATAGRAM_BYTES);
      if (isLate) dropped(LATE);
      else {
        const isFirst = !this.#hasSentPreface;
        this.#hasSentPreface = true;
        this.stream.push(isFirst ? Buffer.concat([DATAGRAMS_PREFACE, next.frame]) : next.frame);
      }
    }
  }

  #deliver(chunk: Uint8Array): boolean {
    const datagrams = this.#reader.read(chunk);
    if (datagrams === undefined) {
      this.stream.reset(
        cutError(
          'one end of the call is UDP, and the other TCP: give /udp to both "expose" and "reach"',
        ),
      );
    }
    for (const { atMs, bytes } of this.#isOver ? [] : (datagrams ?? [])) {
      this.#usedAtMs = this.#room.clock.monotonic();
      if (this.#measureDelay(atMs) > FLOW_LIMITS.waitMs) this.#room.dropped(LATE);
      else this.#end.send(bytes);
    }
    return true;
  }

  /** How much longer than the quickest one a datagram has been on its way, as during an outage of the line. */
  #measureDelay(sentMs: number): number {
    const atMs = this.#room.clock.monotonic();
    const offsetMs = Math.floor(atMs) - sentMs;
    const quickest = this.#quickest ?? { offsetMs, atMs };
    // The sender's time wraps around, so only the low 32 bits of the difference count.
    const behindMs = (offsetMs - quickest.offsetMs) | 0;
    const delayMs = Math.max(0, behindMs - Math.ceil(DRIFT * (atMs - quickest.atMs)));
    this.#quickest = { offsetMs: offsetMs - delayMs, atMs };
    return delayMs;
  }
}
