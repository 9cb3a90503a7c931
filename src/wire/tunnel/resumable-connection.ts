/**
 * One forwarded connection that outlives its tunnel. Its user gets an ordinary `TunnelStream`, with
 * that stream's flow control. What the stream sends is kept until the other end has acknowledged it,
 * and travels in a stream of the present tunnel, the carrier. When that tunnel is lost, the user is
 * paused, and the next carrier begins with all that the other end has not received.
 */

import { giveBack } from '../../base/spare-buffers.ts';
import { cutError } from '../../world/cuts.ts';
import { type BucketRules, fullBucket, takeToken } from '../../world/token-bucket.ts';
import type { ByteStream, Clock, Endpoint, TimerId } from '../../world/world.ts';
import {
  encodeFrame,
  encodePreface,
  FrameReader,
  HEAD_BYTES,
  type Preface,
  RESUMABLE,
} from './resumable-frames.ts';
import type { TunnelSession } from './session.ts';
import { type Signal, type StreamCarrier, TunnelStream } from './stream.ts';
import type { WindowBudget } from './window-budget.ts';

/** The memory of a kept frame besides its data. Both ends count with it. */
const FRAME_WEIGHT = 128;
/** A connection may always keep this much, so that others which fill the buffers cannot stop it. */
const KEPT_MIN = 4 * 1024;
const KEPT_MAX = 8 * 1024 * 1024;
/** The other end can make frames tiny with its grants, and each acknowledgement moves their list. */
const KEPT_FRAMES_MAX = 4_096;
/** A preface of a few bytes makes this end send all its kept frames again. */
const RESUMPTIONS: BucketRules = { rate: 1, burst: 16 };
/** Below `KEPT_MIN`, so that a sender which has to wait always gets an acknowledgement. */
const ACK_AFTER = KEPT_MIN / 2;

/** The memory that all connections with one other end share. */
export interface ResumeAccount {
  readonly clock: Clock;
  readonly waitMs: number;
  /** How many more bytes they may keep for sending them again. */
  readonly room: number;
  readonly windows: WindowBudget;
  kept(delta: number): void;
  forget(connection: ResumableConnection): void;
}

/** The user's end. It ends only when its carrier has sent all, as a stream of a tunnel does. */
class UserStream extends TunnelStream {
  wantsEnd = false;
  /** Set by `resetAfterWrites`, while that waits for the end before it. */
  #lastWrites: { readonly error: Error | undefined } | undefined;
  readonly #connection: ResumableConnection;

  constructor(connection: ResumableConnection, windows: WindowBudget) {
    super(connection, 0, windows);
    this.#connection = connection;
  }

  get session(): TunnelSession {
    return this.#connection.session;
  }

  override write(chunk: Uint8Array): boolean {
    return !this.wantsEnd && super.write(chunk);
  }

  override end(): void {
    this.wantsEnd = true;
    this.#connection.pump();
  }

  override resetAfterWrites(error?: Error): void {
    if (this.wantsEnd && !this.#connection.hasSentEnd && !this.isBroken)
      this.#lastWrites = { error };
    else super.resetAfterWrites(error);
  }

  endNow(): void {
    super.end();
    if (this.#lastWrites) super.resetAfterWrites(this.#lastWrites.error);
  }
}

/** The tunnel that carries a resumable connection, or has done so last; `undefined` for other streams. */
export function sessionOf(stream: ByteStream): TunnelSession | undefined {
  return stream instanceof UserStream ? stream.session : undefined;
}

export class ResumableConnection implements StreamCarrier {
  readonly id: string;
  /** The proven name of the process at the other end. */
  readonly peer: string;
  readonly stream: UserStream;
  /** The first frame of its carriers; `undefined` if the other end has opened the connection. */
  readonly visited: readonly string[] | undefined;
  session: TunnelSession;
  readonly #account: ResumeAccount;
  #carrier: { readonly stream: ByteStream; readonly reader: FrameReader } | undefined;
  /** Carriers that were given up. A reset of one must not overtake the preface of its successor. */
  readonly #former: ByteStream[] = [];
  #attempt = 0;
  #resumptions = fullBucket(RESUMPTIONS);
  #phase: 'waiting' | 'resuming' | 'running' | 'over' = 'waiting';
  #timer: TimerId | undefined;
  /** The frames that are not acknowledged yet. The first begins at `#acknowledged`. */
  #kept: Uint8Array[] = [];
  #keptWeight = 0;
  #acknowledged = 0;
  #received = 0;
  #unacknowledgedWeight = 0;
  #isCarrierFull = false;
  #hasBytesWaiting = false;
  #hasSentEnd = false;
  #hasReceivedEnd = false;
  /** This end has broken off. It ends each carrier after its last frame, and the other end resets that. */
  #hasBroken = false;

  constructor(
    account: ResumeAccount,
    session: TunnelSession,
    { id, peer, visited }: Pick<ResumableConnection, 'id' | 'peer' | 'visited'>,
  ) {
    this.#account = account;
    this.session = session;
    this.id = id;
    this.peer = peer;
    this.visited = visited;
    this.stream = new UserStream(this, account.windows);
  }

  get hasSentEnd(): boolean {
    return this.#hasSentEnd;
  }

  /** At the end that has opened the connection: goes on in a carrier that it has just opened. */
  sendOver(session: TunnelSession, carrier: ByteStream, attempt: 'first' | 'next'): void {
    if (this.#carrier !== undefined) this.#former.push(this.#carrier.stream);
    if (attempt === 'next') this.#attempt += 1;
    this.#attach(session, carrier, attempt === 'first' ? 'running' : 'resuming');
    this.#write(encodePreface({ attempt: this.#attempt, position: this.#received, id: this.id }));
  }

  /** At the other end: goes on in a carrier whose preface it has read. `rest` has followed that. */
  receiveOver(session: TunnelSession, carrier: ByteStream, preface: Preface, rest: Uint8Array) {
    if (preface.attempt < this.#attempt) return carrier.destroy();
    if (this.#carrier !== undefined) this.#former.push(this.#carrier.stream);
    this.#attempt = preface.attempt + 1;
    this.#attach(session, carrier, 'running');
    this.#resumptions = takeToken(
      this.#resumptions,
      RESUMPTIONS,
      this.#account.clock.monotonic(),
    ).bucket;
    if (this.#resumptions.tokens < 0) this.#fail('too many prefaces');
    else if (preface.attempt > 0) {
      this.#sendAck();
      if (this.#takeAck(preface.position)) this.#resume();
    }
    this.#carrier?.reader.feed(rest);
  }

  /** Ends the connection with an error, also at the other end if that can be reached. */
  abort(error: Error): void {
    this.#finish('reset');
    // With both ends sent, nothing but an acknowledgement is missing, and the reader gets all data.
    if (!this.#hasSentEnd || !this.#hasReceivedEnd) this.stream.close(error);
  }

  /** Lets the user's stream send what it has waiting, as far as there is room. */
  pump(): void {
    while (this.#hasBytesWaiting && this.#room > 0) {
      this.#hasBytesWaiting = false;
      this.stream.takeTurn(this.#room, (part) => this.#send(RESUMABLE.data, part.length, part));
    }
    const isFlushed = this.stream.bufferedBytes === 0 && this.#isReady;
    if (this.stream.wantsEnd && isFlushed) this.stream.endNow();
  }

  // The members below are those of `StreamCarrier`, which the user's stream calls.

  get local(): Endpoint {
    return this.session.local;
  }

  get remote(): Endpoint {
    return this.session.remote;
  }

  get heardAtMs(): number {
    return this.session.heardAtMs;
  }

  offer(_: TunnelStream, bytes: Uint8Array): number {
    const size = Math.min(bytes.length, this.#room);
    if (size > 0) this.#send(RESUMABLE.data, size, bytes.subarray(0, size));
    return size;
  }

  wait(): void {
    this.#hasBytesWaiting = true;
  }

  signal(_: TunnelStream, what: Signal, granted: number): void {
    if (what === 'rst') this.#finish('reset');
    else if (what === 'break') {
      this.#hasBroken = true;
      if (this.#phase === 'running') this.#carrier?.stream.end();
    } else this.#send(what === 'fin' ? RESUMABLE.end : RESUMABLE.grant, granted);
    if (what === 'fin') this.#hasSentEnd = true;
  }

  /** Its last frames may still have to be sent again, so the connection ends only with their `ack`. */
  finished(): void {
    this.#hasBytesWaiting = false;
  }

  // The methods below send.

  get #isReady(): boolean {
    return this.#phase === 'running' && !this.#isCarrierFull;
  }

  get #room(): number {
    if (!this.#isReady || this.#kept.length >= KEPT_FRAMES_MAX) return 0;
    const shared = Math.min(KEPT_MAX - this.#keptWeight, this.#account.room);
    return Math.max(0, KEPT_MIN - this.#keptWeight, shared);
  }

  #send(type: number, number: number, data?: Uint8Array): void {
    if (this.#phase === 'over') return;
    const frame = encodeFrame(type, number, data);
    this.#kept.push(frame);
    this.#weigh(FRAME_WEIGHT + (data?.length ?? 0));
    if (this.#phase === 'running') this.#write(frame);
    // Grants do not wait for room.
    if (this.#keptWeight > KEPT_MAX + KEPT_MAX / 8) this.#fail('no acknowledgements');
  }

  #write(bytes: Uint8Array): void {
    if (this.#carrier?.stream.write(bytes) === false) this.#isCarrierFull = true;
  }

  #weigh(delta: number): void {
    this.#keptWeight += delta;
    this.#account.kept(delta);
  }

  #sendAck(): void {
    this.#unacknowledgedWeight = 0;
    this.#write(encodeFrame(RESUMABLE.ack, this.#received));
  }

  /** Acknowledgements must not pile up in a carrier that cannot send. */
  #ackIfDue(): void {
    if (this.#isReady && this.#unacknowledgedWeight >= ACK_AFTER) this.#sendAck();
  }

  #resume(): void {
    this.#phase = 'running';
    this.#stopWaiting();
    for (const frame of this.#kept) this.#write(frame);
    if (this.#hasBroken) this.#carrier?.stream.end();
    this.#proceed();
  }

  #proceed(): void {
    this.#ackIfDue();
    const isComplete = this.#hasSentEnd && this.#hasReceivedEnd && this.#kept.length === 0;
    if (isComplete && this.#phase === 'running') this.#finish('complete');
    else this.pump();
  }

  // The methods below receive.

  #attach(session: TunnelSession, stream: ByteStream, phase: 'resuming' | 'running'): void {
    const reader = new FrameReader({
      frame: (type, number) => this.#takeFrame(type, number),
      data: (part) => {
        this.#received += part.length;
        this.#unacknowledgedWeight += part.length;
        this.stream.receive(part);
      },
    });
    const carrier = { stream, reader };
    this.#carrier?.reader.stop();
    if (phase === 'resuming') this.#beginWaiting();
    [this.session, this.#carrier, this.#phase] = [session, carrier, phase];
    this.#isCarrierFull = false;
    stream.lendChunks?.();
    if (stream instanceof TunnelStream) stream.shareWrites();
    stream.listen({
      data: (chunk) => {
        reader.feed(chunk);
        if (this.#carrier === carrier) this.#proceed();
      },
      drain: () => {
        if (this.#carrier !== carrier) return;
        this.#isCarrierFull = false;
        this.#proceed();
      },
      end: () => this.#carrier === carrier && this.#takeBreak(),
      closed: (error) => this.#carrier === carrier && this.#lose(error),
    });
  }

  #takeFrame(type: number, number: number): boolean {
    if (type === RESUMABLE.ack) {
      if (this.#takeAck(number) && this.#phase === 'resuming') this.#resume();
    } else if (this.#phase !== 'running') this.#fail('a frame before its position');
    else if (type === RESUMABLE.data) {
      this.#unacknowledgedWeight += FRAME_WEIGHT;
      if (!this.stream.accepts(number)) this.#fail('more than it was allowed');
    } else if (type === RESUMABLE.grant) {
      this.#received += 1;
      this.#unacknowledgedWeight += FRAME_WEIGHT;
      this.stream.granted(number);
    } else if (type === RESUMABLE.end && !this.#hasReceivedEnd) {
      this.#received += 1;
      this.#unacknowledgedWeight += ACK_AFTER;
      this.#hasReceivedEnd = true;
      this.stream.remoteEnded();
    } else this.#fail(`a frame of type ${type}`);
    return this.#phase !== 'over';
  }

  /** Drops what the other end has received. Returns false if it cannot have received so much. */
  #takeAck(position: number): boolean {
    let left = position - this.#acknowledged;
    let dropped = 0;
    for (const frame of this.#kept) {
      const bytes = frame.length - HEAD_BYTES;
      if (left < Math.max(bytes, 1)) break;
      left -= Math.max(bytes, 1);
      dropped += 1;
      this.#weigh(-FRAME_WEIGHT - bytes);
    }
    for (const frame of this.#kept.splice(0, dropped)) giveBack(frame);
    const [first] = this.#kept;
    // Frames that still wait in the carrier count only while they are kept. One weight covers its preface and acks.
    const isUnsent =
      (this.#carrier?.stream.bufferedBytes ?? 0) > this.#keptWeight - left + FRAME_WEIGHT;
    if (left < 0 || (left > 0 && first === undefined) || isUnsent) {
      this.#fail('a position that it cannot have');
      return false;
    }
    this.#acknowledged = position;
    if (left === 0 || first === undefined) return true;
    // The rest gets a new head in place, over bytes that have arrived.
    const rest = first.subarray(left);
    rest.set(encodeFrame(RESUMABLE.data, rest.length - HEAD_BYTES));
    this.#kept[0] = rest;
    this.#weigh(-left);
    return true;
  }

  // The methods below end a carrier, or the connection.

  #takeBreak(): void {
    this.#finish('reset');
    if (!this.#hasSentEnd || !this.#hasReceivedEnd)
      this.stream.remoteBroke(new Error('connection reset'));
  }

  #lose(error: Error | undefined): void {
    if (!this.session.isOver) {
      this.abort(error ?? new Error('connection reset'));
      return;
    }
    this.#carrier = undefined;
    this.#phase = 'waiting';
    this.#beginWaiting();
  }

  #beginWaiting(): void {
    const { clock, waitMs } = this.#account;
    const leftMs = this.session.workedAtMs + waitMs - clock.monotonic();
    this.#timer ??= clock.setTimeout(
      () => this.abort(cutError('the tunnel has not come back in time')),
      Math.max(leftMs, 0),
    );
  }

  #stopWaiting(): void {
    if (this.#timer !== undefined) this.#account.clock.clearTimeout(this.#timer);
    this.#timer = undefined;
    for (const former of this.#former.splice(0)) former.destroy();
  }

  #fail(what: string): void {
    this.abort(cutError(`the other side of the tunnel has sent ${what}`));
  }

  #finish(how: 'complete' | 'reset'): void {
    if (this.#phase === 'over') return;
    if (how === 'complete' && this.#unacknowledgedWeight > 0) this.#sendAck();
    const carrier = this.#carrier;
    [this.#phase, this.#carrier, this.#kept] = ['over', undefined, []];
    carrier?.reader.stop();
    if (how === 'complete') carrier?.stream.end();
    else carrier?.stream.destroy();
    this.#weigh(-this.#keptWeight);
    this.#stopWaiting();
    this.#account.forget(this);
  }
}
