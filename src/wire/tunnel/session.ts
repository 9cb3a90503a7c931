/**
 * Carries many streams and a few messages over the one connection of a tunnel. It uses the frames
 * of yamux with other rules: a stream opens with the list of gateways that it has visited, and
 * needs no answer; stream 0 carries the messages of `messages.ts`; and pings pace the data, and
 * show within seconds that the network is cut. Invalid input ends this session, and affects nothing
 * else.
 */

import { textOf } from '../../base/errors/text.ts';
import type { ByteStream, Clock, Endpoint, TimerId } from '../../world/world.ts';
import { encodeHeader, FLAG, FRAME, FrameParser, type YamuxHeader } from '../yamux/frames.ts';
import { GREETING_BYTES_MAX, MESSAGE_BYTES_MAX } from './limits.ts';
import { LineMeter } from './line-meter.ts';
import { decodeMessage, decodeVisited, type TunnelMessage } from './messages.ts';
import type { Pace } from './pace.ts';
import { ArrivingPiece, PIECE_FLAG } from './pieces.ts';
import { FrameSender } from './sender.ts';
import { Spread, type SpreadListener } from './spread.ts';
import { SIGNAL_FLAGS, type Signal, type StreamCarrier, TunnelStream } from './stream.ts';
import { GATEWAY_WINDOW_BYTES, WindowBudget } from './window-budget.ts';

/**
 * The interval of the timer that counts how long the peer has been silent. Counting ticks, not
 * time, keeps a stall of this process from being taken for one of the peer.
 */
const TICK_MS = 500;
/**
 * After how many silent ticks each side sends a ping. The dialing side does so after a second,
 * which also keeps proxies and NATs from closing the tunnel.
 */
const PING_TICKS = { dialer: 2, acceptor: 3 } as const;
/** While frames keep arriving, a ping measures the line after so many ticks, so that a growing queue is known. */
const MEASURE_TICKS = 4;
const SILENT_TICKS = 5;
const SILENT_ROUND_TRIPS = 4;
const CLOSE_TICKS = 40;
/** The acceptor's heartbeat comes this much later, so that it is needed only if the dialer's fails. */
const HEARTBEAT_DELAY_MS = { dialer: 0, acceptor: 5_000 } as const;

const HEADER_BYTES = 12;
const VISITED_BYTES_MAX = 4096;
/** The most open streams of one tunnel. A further stream is reset. */
const TUNNEL_STREAMS_MAX = 20_000;
const ID_MAX = 0xffff_fff0;

/** `resumable`: the stream carries a connection of `resumable.ts`. Its first frame has the flag ACK. */
export type StreamUse = 'plain' | 'resumable';

export interface TunnelListener {
  message(message: TunnelMessage): void;
  opened(stream: ByteStream, visited: readonly string[], use: StreamUse): void;
  /** Called when the session has fallen silent, and when it is heard again. */
  silenceChanged(): void;
  closed(error: Error): void;
}

export interface TunnelOptions {
  /** The TLS connection. It may reuse the memory of a chunk once it has delivered the chunk. */
  readonly connection: ByteStream;
  readonly side: keyof typeof PING_TICKS;
  readonly clock: Clock;
  readonly listener: TunnelListener;
  /** Until `admit`, the other side may send only a short greeting, and open no stream. */
  readonly awaitsGreeting?: true;
  /** The part of `windows` that an untrusted other side has, in all its sessions together. */
  readonly part?: WindowBudget | undefined;
  /** A lower limit for one message, if the other side is not trusted. */
  readonly messageBytesMax?: number;
  /** The budget of the process, on which the windows of the streams draw. */
  readonly windows?: WindowBudget | undefined;
}

/**
 * Where the payload of the current frame goes: to a stream, into the buffer for a piece, a message or a
 * stream's first frame, or nowhere.
 */
type Target =
  | TunnelStream
  | ArrivingPiece
  | { readonly id: number; readonly use: StreamUse; readonly text: Buffer; filled: number }
  | undefined;

/** The frame of a message, for a connection that is refused before it has a session. */
export function encodeMessage(message: TunnelMessage): Buffer {
  const text = Buffer.from(JSON.stringify(message));
  return Buffer.concat([encodeHeader(FRAME.data, FLAG.none, 0, text.length), text]);
}

export class TunnelSession implements StreamCarrier {
  readonly local: Endpoint;
  readonly remote: Endpoint;
  readonly meter = new LineMeter();
  /** For how long its connection had been idle, if that was closed from outside during a rest. */
  idleAtEndMs: number | undefined;
  readonly #options: TunnelOptions;
  readonly #parser: FrameParser;
  readonly #sender: FrameSender;
  readonly #pace: Pace;
  readonly #streams = new Map<number, TunnelStream>();
  #spread: Spread | undefined;
  #target: Target;
  #nextId: number;
  readonly #windows: WindowBudget;
  /** Bytes that the other side may still send; `undefined` once it is admitted. */
  #allowance: number | undefined;
  #heardAtMs = 0;
  #quietTicks = 0;
  /** The ticks since the first frame of a stream or a message that no ping has followed. */
  #unmeasuredTicks: number | undefined;
  #hasFrameInTick = false;
  /** The pause between two pings while nothing waits for an answer; absent until both ends agree on one. */
  #heartbeatMs: number | undefined;
  /** Whether a stream or a message has had a frame since the last ping after a quiet second. */
  #hasWorked = true;
  #restMaxMs = Infinity;
  #isResting = false;
  #wokeAtMs = 0;
  #timer: TimerId;
  #isSilent = false;
  #isOver = false;

  constructor(options: TunnelOptions) {
    const { connection, clock, side } = options;
    this.#options = options;
    this.#windows = options.part ?? new WindowBudget(GATEWAY_WINDOW_BYTES, options.windows);
    this.local = connection.local;
    this.remote = connection.remote;
    this.#allowance = options.awaitsGreeting && GREETING_BYTES_MAX;
    this.#nextId = side === 'dialer' ? 1 : 2;
    this.#parser = new FrameParser({
      frame: (header) => this.#frame(header),
      payload: (part, last) => this.#payload(part, last),
    });
    this.#timer = clock.setTimeout(() => this.#tick(), TICK_MS);
    this.#sender = new FrameSender(connection, clock, {
      layer: 'tunnel',
      sending: () => {
        this.#noteWork();
        this.#wake();
      },
      sent: (id, bytes) => this.#countFrame('sent', id, bytes),
      written: () => this.meter.countWrite(),
      stalled: () => this.close(new Error('the other side of the tunnel does not read')),
    });
    this.#pace = this.#sender.pace;
    connection.listen({
      data: (chunk) => this.#read(chunk),
      end: () => this.#lose(new Error('the other side has closed the tunnel')),
      closed: (error) => this.#lose(error ?? new Error('the tunnel was closed')),
    });
    this.#sender.ping();
  }

  /**
   * Whether nothing has arrived from the other end for some seconds. If that lasts, the session
   * ends.
   */
  get isSilent(): boolean {
    return this.#isSilent;
  }

  /** Whether only its slack keeps it from being silent. */
  get isOverdue(): boolean {
    return !this.#isSilent && !this.#isResting && this.#quietTicks >= this.#silentTicks;
  }

  get #silentTicks(): number {
    return (
      SILENT_TICKS + Math.floor((SILENT_ROUND_TRIPS * (this.#pace.roundTripMs ?? 0)) / TICK_MS)
    );
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** When bytes last arrived, by the monotonic clock. */
  get heardAtMs(): number {
    return this.#heardAtMs;
  }

  /** Until when the line is presumed to have worked. While the session rests, nothing is expected. */
  get workedAtMs(): number {
    return Math.max(this.#heardAtMs, this.#wokeAtMs);
  }

  get mayRest(): boolean {
    return this.#heartbeatMs !== undefined;
  }

  /** From now on the session rests whenever all that it has sent is known to have arrived. */
  allowRest(heartbeatMs: number): void {
    this.#heartbeatMs = heartbeatMs;
  }

  /** Shortens the rests from the next one on. */
  limitRest(ms: number): void {
    this.#restMaxMs = ms;
  }

  /** Finds out within seconds whether the line of a resting session still works. */
  probe(): void {
    if (this.#isOver) return;
    if (this.#isResting) {
      this.#wake();
      this.#sender.ping();
    } else if (!this.#pace.isWaiting) this.#hasWorked = true;
  }

  /** `undefined` before the first ping is answered. */
  get roundTripMs(): number | undefined {
    return this.#pace.roundTripMs;
  }

  get latestRoundTripMs(): number | undefined {
    return this.#pace.latestRoundTripMs;
  }

  /** As `Pace.slackMs`. */
  get slackMs(): number {
    return this.#pace.slackMs;
  }

  admit(): void {
    this.#allowance = undefined;
  }

  /** Lets transfers take subflows. Returns `undefined` if the system does not tell what its TCP measures. */
  allowSpread(judged: SpreadListener): Spread | undefined {
    const { connection, clock } = this.#options;
    if (connection.readCongestion?.() === undefined) return undefined;
    const own = { sender: this.#sender, windows: this.#windows, streams: this.#streams };
    const fail = (what: string): void => this.#fail(what);
    this.#spread ??= new Spread({ ...own, connection, clock, meter: this.meter, fail }, judged);
    return this.#spread;
  }

  get streamCount(): number {
    return this.#streams.size;
  }

  /**
   * Opens a stream, to which bytes may be written at once. If the other end refuses the stream, it
   * is reset.
   */
  open(visited: readonly string[], use: StreamUse = 'plain'): ByteStream | Error {
    if (this.#nextId > ID_MAX) this.close(new Error('the tunnel has used all its stream IDs'));
    if (this.#isOver) return new Error('the tunnel was closed');
    if (this.#streams.size >= TUNNEL_STREAMS_MAX) {
      return new Error(`the tunnel carries ${TUNNEL_STREAMS_MAX} connections`);
    }
    const stream = this.#addStream(this.#nextId, use);
    this.#nextId += 2;
    const flags = use === 'resumable' ? FLAG.syn | FLAG.ack : FLAG.syn;
    this.#sender.send(FRAME.data, flags, stream.id, Buffer.from(visited.join(' '), 'latin1'));
    return stream;
  }

  send(message: TunnelMessage): void {
    this.#sender.send(FRAME.data, FLAG.none, 0, Buffer.from(JSON.stringify(message)));
  }

  close(error: Error): void {
    if (this.#isOver) return;
    const { connection, clock, listener } = this.#options;
    this.#wake();
    this.#isOver = true;
    this.#parser.stop();
    clock.clearTimeout(this.#timer);
    this.#spread?.close();
    this.#sender.stop();
    for (const stream of [...this.#streams.values()]) stream.close(error);
    connection.destroy();
    listener.closed(error);
  }

  // The methods below are called by the streams of this session.

  offer(stream: TunnelStream, bytes: Uint8Array): number {
    return (this.#spread ?? this.#sender).offer(stream, bytes);
  }

  wait(stream: TunnelStream): void {
    (this.#spread ?? this.#sender).wait(stream);
  }

  signal(stream: TunnelStream, what: Signal, granted: number): void {
    if (this.#spread?.signal(stream, SIGNAL_FLAGS[what])) return;
    this.#sender.send(FRAME.windowUpdate, SIGNAL_FLAGS[what], stream.id, granted);
  }

  finished(stream: TunnelStream): void {
    this.#streams.delete(stream.id);
    this.#sender.forget(stream);
    this.#spread?.forget(stream);
  }

  // The methods below read the frames that arrive.

  #read(chunk: Uint8Array): void {
    this.#wake();
    this.#quietTicks = 0;
    this.#heardAtMs = this.#options.clock.monotonic();
    if (this.#isSilent) this.#setSilent(false);
    this.#parser.feed(chunk);
    this.meter.countRead(chunk.length);
  }

  #frame(header: YamuxHeader): boolean {
    const { version, type, flags, streamId: id, length } = header;
    this.#target = undefined;
    if (this.#allowance !== undefined) {
      this.#allowance -= HEADER_BYTES + (type === FRAME.data ? length : 0);
      if (this.#allowance < 0 || id !== 0)
        this.#fail('more than a greeting before it was admitted');
      if (this.#isOver) return false;
    }
    if (type !== FRAME.ping) this.#noteWork();
    this.#countFrame('received', id, type === FRAME.data ? length : 0);
    if (version !== 0 || type > FRAME.ping)
      this.#fail(`a frame of version ${version}, type ${type}`);
    else if (type === FRAME.ping) {
      if (!this.#sender.pinged(flags, length)) this.#fail('a stray answer');
    } else if (flags === PIECE_FLAG && this.#spread) this.#target = this.#spread.takeHeader(header);
    else if (type === FRAME.windowUpdate) this.#streams.get(id)?.signalled(flags, length);
    else if (id === 0 || flags & FLAG.syn) this.#expectText(id, flags, length);
    else {
      // Data may still arrive for a stream that this side has reset. It is discarded.
      const stream = this.#streams.get(id);
      if (stream?.accepts(length) === false) this.#fail(`more than stream ${id} has allowed`);
      this.#target = stream;
    }
    return !this.#isOver;
  }

  #expectText(id: number, flags: number, length: number): void {
    const use = flags & FLAG.ack ? 'resumable' : 'plain';
    const isOwn = id % 2 === this.#nextId % 2;
    const { messageBytesMax = MESSAGE_BYTES_MAX } = this.#options;
    if (length === 0 || length > (id === 0 ? messageBytesMax : VISITED_BYTES_MAX)) {
      this.#fail(`a text of ${length} bytes`);
    } else if (id !== 0 && (isOwn || this.#streams.has(id))) this.#fail(`a second stream ${id}`);
    else this.#target = { id, use, text: Buffer.allocUnsafe(length), filled: 0 };
  }

  #payload(part: Buffer, last: boolean): void {
    const target = this.#target;
    if (target === undefined || target instanceof TunnelStream) {
      target?.receive(part);
      return;
    }
    if (target instanceof ArrivingPiece) {
      target.add(part);
      if (last) this.#spread?.takePiece(target, 'tunnel');
      return;
    }
    // The parts are copied into one buffer, so that a message that arrives byte by byte does not
    // become a million objects.
    target.filled += part.copy(target.text, target.filled);
    if (!last) return;
    this.#target = undefined;
    if (target.id === 0) this.#takeMessage(target.text);
    else this.#takeStream(target.id, target.use, target.text);
  }

  #takeMessage(text: Buffer): void {
    const message = this.#decoded(decodeMessage, text);
    if (message !== undefined) this.#options.listener.message(message);
  }

  #takeStream(id: number, use: StreamUse, text: Buffer): void {
    const visited = this.#decoded(decodeVisited, text);
    if (visited === undefined) return;
    if (this.#streams.size >= TUNNEL_STREAMS_MAX) {
      this.#sender.send(FRAME.windowUpdate, FLAG.rst, id, 0);
      return;
    }
    this.#options.listener.opened(this.#addStream(id, use), visited, use);
  }

  /** A resumable connection reads its carrier at once, and has a window of its own. */
  #addStream(id: number, use: StreamUse): TunnelStream {
    const stream = new TunnelStream(this, id, use === 'plain' ? this.#windows : undefined);
    this.#streams.set(id, stream);
    return stream;
  }

  #decoded<T>(decode: (text: Buffer) => T, text: Buffer): T | undefined {
    try {
      return decode(text);
    } catch (error) {
      this.#fail(`a malformed text (${textOf(error).replace(/\s+/g, ' ').slice(0, 200)})`);
      return undefined;
    }
  }

  #fail(what: string): void {
    this.close(new Error(`the other side of the tunnel has sent ${what}`));
  }

  #countFrame(direction: 'sent' | 'received', id: number, payloadBytes: number): void {
    this.meter.countFrame(direction, HEADER_BYTES + payloadBytes, this.#streams.get(id)?.lineUse);
  }

  // The methods below notice when the other end has stopped sending.

  #tick(): void {
    const { clock, side } = this.#options;
    const isIdle = !this.#hasWorked && !this.#pace.isWaiting && this.#pace.isSettled;
    if (isIdle && this.#heartbeatMs !== undefined) {
      this.#isResting = true;
      const restMs = Math.min(this.#heartbeatMs + HEARTBEAT_DELAY_MS[side], this.#restMaxMs);
      this.#timer = clock.setTimeout(() => this.probe(), restMs);
      return;
    }
    const isBusy = this.#hasFrameInTick;
    this.#hasFrameInTick = false;
    this.#quietTicks += 1;
    if (this.#pace.isWaiting) this.#unmeasuredTicks = undefined;
    else if (this.#unmeasuredTicks !== undefined) this.#unmeasuredTicks += 1;
    this.#timer = clock.setTimeout(() => this.#tick(), TICK_MS);
    this.#sender.tick();
    const overdueTicks = this.#quietTicks - Math.floor(this.slackMs / TICK_MS);
    if (overdueTicks >= CLOSE_TICKS) {
      this.close(new Error(`no answer for ${Math.floor((this.#quietTicks * TICK_MS) / 1000)} s`));
    } else if (overdueTicks >= this.#silentTicks) {
      if (!this.#isSilent) this.#setSilent(true);
    } else if (this.#quietTicks >= PING_TICKS[side] && !this.#pace.isWaiting) {
      this.#hasWorked = false;
      this.#measure();
    } else if (isBusy && (this.#unmeasuredTicks ?? 0) >= MEASURE_TICKS) this.#measure();
  }

  #measure(): void {
    this.#unmeasuredTicks = undefined;
    this.#sender.ping();
  }

  #noteWork(): void {
    this.#hasWorked = true;
    this.#hasFrameInTick = true;
    this.#unmeasuredTicks ??= 0;
  }

  #lose(error: Error): void {
    if (this.#isResting) this.idleAtEndMs = this.#options.clock.monotonic() - this.#heardAtMs;
    this.close(error);
  }

  #wake(): void {
    if (!this.#isResting) return;
    const { clock } = this.#options;
    this.#isResting = false;
    this.#quietTicks = 0;
    this.#wokeAtMs = clock.monotonic();
    clock.clearTimeout(this.#timer);
    this.#timer = clock.setTimeout(() => this.#tick(), TICK_MS);
  }

  #setSilent(isSilent: boolean): void {
    this.#isSilent = isSilent;
    this.#options.listener.silenceChanged();
  }
}
