/**
 * Carries the calls of one shared connection as streams. It has the frames, windows and pace of a
 * tunnel, but only the dialer opens streams, the acceptor answers each opening, and nothing is sent
 * while no call sends. Invalid input ends this session, and affects nothing else.
 */

import { cutError } from '../../world/cuts.ts';
import type { ByteStream, Clock, Endpoint, TimerId } from '../../world/world.ts';
import { FrameSender } from '../tunnel/sender.ts';
import { SIGNAL_FLAGS, type Signal, type StreamCarrier, TunnelStream } from '../tunnel/stream.ts';
import { GATEWAY_WINDOW_BYTES, WindowBudget } from '../tunnel/window-budget.ts';
import { FLAG, FRAME, FrameParser, type YamuxHeader } from '../yamux/frames.ts';
import { CALL_MESSAGE_BYTES_MAX, type CallMessage, decodeCallMessage } from './messages.ts';

const TICK_MS = 500;
/**
 * TCP's keepalive pauses while any bytes are unacknowledged, for all calls of the connection. So an end that
 * has sent something and heard nothing for this long sends a ping, and closes after as long again.
 */
const UNHEARD_MS = 30_000;
const ID_MAX = 0xffff_fff0;
/** The acceptor answers an opening within this time, unless a frame of the call does so earlier. */
export const ANSWER_DELAY_MS = 200;

/**
 * The flags of the window update that answers an opening. Any other frame of the stream says `taken`.
 *
 * - `received`: the opening has arrived, and another answer follows.
 * - `taken`: the call may have reached the service.
 * - `declined`: it has not, and never will. The caller may send it elsewhere.
 */
const ANSWERS = { received: FLAG.syn, taken: FLAG.ack, declined: FLAG.syn | FLAG.rst } as const;
export type Answer = keyof typeof ANSWERS;

export interface CallListener {
  message(message: CallMessage): void;
  /** Only of the acceptor. */
  opened?(stream: TunnelStream): void;
  /** Called before each frame that this end sends, with the ID of its stream. */
  sending?(id: number): void;
  /** Only of the dialer. Called for each frame of a stream, before the stream gets it. */
  answered?(id: number, answer: Answer, isReset: boolean): void;
  /** Called after each chunk that has arrived. */
  heard?(): void;
  /** Called with the round trip of each ping of this end. */
  ponged?(roundTripMs: number): void;
  /** Sends the ping after `UNHEARD_MS`, if the owner wants to follow its answer. */
  probe?(): void;
  closed(error: Error): void;
}

export interface CallSessionOptions {
  readonly connection: ByteStream;
  readonly clock: Clock;
  /** The budget of the process, on which the windows of the streams draw. */
  readonly windows: WindowBudget;
  readonly listener: CallListener;
}

export class CallSession implements StreamCarrier {
  readonly readsAhead = true;
  readonly local: Endpoint;
  readonly remote: Endpoint;
  /** When bytes last arrived, by the monotonic clock. */
  heardAtMs: number;
  /** The ID of the newest stream. They count from 1. */
  lastId = 0;
  readonly #options: CallSessionOptions;
  readonly #parser: FrameParser;
  readonly #sender: FrameSender;
  readonly #windows: WindowBudget;
  readonly #streams = new Map<number, TunnelStream>();
  /** Where the payload of the current frame goes: to a stream, into a message, or nowhere. */
  #target: TunnelStream | { readonly text: Buffer; filled: number } | undefined;
  #timer: TimerId | undefined;
  /** When this end has sent its first frame since it has last heard the other. */
  #unheardSinceMs: number | undefined;
  #unheardTimer: TimerId | undefined;
  #life: 'open' | 'draining' | 'ended' | 'closed' = 'open';

  constructor(options: CallSessionOptions) {
    const { connection, clock, listener } = options;
    this.#options = options;
    this.local = connection.local;
    this.remote = connection.remote;
    this.heardAtMs = clock.monotonic();
    this.#windows = new WindowBudget(GATEWAY_WINDOW_BYTES, options.windows);
    this.#parser = new FrameParser({
      frame: (header) => this.#frame(header),
      payload: (part, last) => this.#payload(part, last),
    });
    this.#sender = new FrameSender(connection, clock, {
      layer: 'sidecars',
      gathers: true,
      sending: (id) => {
        this.#expectReply();
        listener.sending?.(id);
      },
      stalled: () => this.close(new Error('the other sidecar does not read')),
    });
    connection.lendChunks?.();
    connection.listen({
      data: (chunk) => this.#read(chunk),
      // A failed write must not discard the frames that have arrived.
      broken: () => {},
      end: () => this.close(new Error('the other sidecar has closed the connection'), 'lost'),
      closed: (error) => this.close(error ?? new Error('the connection was closed'), 'lost'),
    });
    // The pace needs the round trip of an empty line. A first ping among data would measure their queue too.
    this.#sender.ping();
  }

  get streamCount(): number {
    return this.#streams.size;
  }

  /** Whether a ping has not been answered yet. */
  get awaitsPong(): boolean {
    return this.#sender.pace.isWaiting;
  }

  /** Opens a stream, to which bytes may be written at once; `undefined` if none can be opened any more. */
  open(): TunnelStream | undefined {
    if (this.lastId >= ID_MAX) this.drain();
    if (this.#life !== 'open') return undefined;
    const stream = this.#addStream(this.lastId + 1);
    this.#sender.send(FRAME.windowUpdate, FLAG.syn, stream.id, 0);
    return stream;
  }

  answer(id: number, answer: Answer): void {
    this.#sender.send(FRAME.windowUpdate, ANSWERS[answer], id, 0);
    if (answer === 'declined') this.#streams.get(id)?.close();
  }

  send(message: CallMessage): void {
    this.#sender.send(FRAME.data, FLAG.none, 0, Buffer.from(JSON.stringify(message)));
  }

  /** As `Pace.roundTripMs`. */
  get roundTripMs(): number | undefined {
    return this.#sender.pace.roundTripMs;
  }

  /** As `Pace.slackMs`. */
  get slackMs(): number {
    return this.#sender.pace.slackMs;
  }

  noteRoundTrip(ms: number): void {
    this.#sender.noteRoundTrip(ms);
  }

  ping(): void {
    this.#expectReply();
    this.#sender.ping();
  }

  /** Ends the connection in good order after its last stream. */
  drain(): void {
    if (this.#life === 'open') this.#life = 'draining';
    if (this.#life !== 'draining' || this.#streams.size > 0) return;
    this.#life = 'ended';
    this.#sender.stop();
    this.#options.connection.end();
  }

  /** The calls of a `lost` connection still deliver the bytes that have arrived. */
  close(error: Error, how: 'cut' | 'lost' = 'cut'): void {
    if (this.#life === 'closed') return;
    const { connection, clock, listener } = this.#options;
    this.#life = 'closed';
    this.#parser.stop();
    this.#sender.stop();
    for (const timer of [this.#timer, this.#unheardTimer]) {
      if (timer !== undefined) clock.clearTimeout(timer);
    }
    // A stream that has sent and received all still has its last bytes to give to a slow reader.
    for (const stream of [...this.#streams.values()].filter(({ isComplete }) => !isComplete)) {
      if (how === 'lost') stream.lose(error);
      else stream.close(error);
    }
    connection.destroy();
    listener.closed(error);
  }

  // The methods below are called by the streams of this session.

  offer(stream: TunnelStream, bytes: Uint8Array): number {
    return this.#sender.offer(stream, bytes);
  }

  wait(stream: TunnelStream): void {
    this.#sender.wait(stream);
  }

  signal({ id }: TunnelStream, what: Signal, granted: number): void {
    this.#sender.send(FRAME.windowUpdate, SIGNAL_FLAGS[what], id, granted);
  }

  finished(stream: TunnelStream): void {
    this.#streams.delete(stream.id);
    this.#sender.forget(stream);
    if (this.#life === 'draining') this.drain();
  }

  // The methods below notice a dead connection.

  #expectReply(): void {
    if (this.#unheardSinceMs !== undefined || this.#life === 'closed') return;
    this.#unheardSinceMs = this.#options.clock.monotonic();
    if (this.#unheardTimer === undefined) this.#checkUnheardIn(UNHEARD_MS);
  }

  /** `pingedForMs` is the value of `#unheardSinceMs` for which a ping was sent. */
  #checkUnheardIn(ms: number, pingedForMs?: number): void {
    const { clock, listener } = this.#options;
    this.#unheardTimer = clock.setTimeout(() => {
      this.#unheardTimer = undefined;
      if (this.#streams.size === 0) this.#unheardSinceMs = undefined;
      const sinceMs = this.#unheardSinceMs;
      if (sinceMs === undefined) return;
      const leftMs = sinceMs + UNHEARD_MS - clock.monotonic();
      if (leftMs > 0) this.#checkUnheardIn(Math.ceil(leftMs));
      else if (sinceMs === pingedForMs) {
        this.close(cutError('the other sidecar has not answered for a minute'));
      } else {
        this.#checkUnheardIn(UNHEARD_MS, sinceMs);
        if (listener.probe) listener.probe();
        else this.ping();
      }
    }, ms);
  }

  // The methods below read the frames that arrive.

  #read(chunk: Uint8Array): void {
    this.heardAtMs = this.#options.clock.monotonic();
    this.#unheardSinceMs = undefined;
    this.#parser.feed(chunk);
    if (this.#life === 'closed') return;
    this.#options.listener.heard?.();
    if (this.#timer === undefined) this.#tickLater();
  }

  /** Only a pace that a transfer has raised needs a timer. */
  #tickLater(): void {
    if (this.#sender.pace.isSettled) return;
    this.#timer = this.#options.clock.setTimeout(() => {
      this.#timer = undefined;
      this.#sender.tick();
      this.#tickLater();
    }, TICK_MS);
  }

  #frame({ version, type, flags, streamId: id, length }: YamuxHeader): boolean {
    this.#target = undefined;
    if (version !== 0 || type > FRAME.ping) {
      this.#fail(`a frame of version ${version}, type ${type}`);
    } else if (type === FRAME.ping) {
      if (!this.#sender.pinged(flags, length)) this.#fail('a stray answer');
      else if (!(flags & FLAG.syn))
        this.#options.listener.ponged?.(this.#sender.pace.latestRoundTripMs ?? Infinity);
    } else if (id === 0) this.#expectMessage(type, length);
    else if (id > this.lastId) this.#takeOpening(type, flags, id);
    else {
      this.#options.listener.answered?.(id, answerOf(flags), (flags & FLAG.rst) !== 0);
      this.#pass(this.#streams.get(id), type, flags, length);
    }
    return this.#life !== 'closed';
  }

  /** Frames may still arrive for a stream that this side has reset. They are discarded. */
  #pass(stream: TunnelStream | undefined, type: number, flags: number, length: number): void {
    if (stream === undefined) return;
    if (type === FRAME.data) {
      if (stream.accepts(length)) this.#target = stream;
      else this.#fail(`more than stream ${stream.id} has allowed`);
    } else stream.signalled(flags, length);
  }

  #takeOpening(type: number, flags: number, id: number): void {
    const { listener } = this.#options;
    const isNext = type === FRAME.windowUpdate && flags === FLAG.syn && id === this.lastId + 1;
    if (!isNext || listener.opened === undefined) this.#fail(`a frame of the unknown stream ${id}`);
    else listener.opened(this.#addStream(id));
  }

  #addStream(id: number): TunnelStream {
    const stream = new TunnelStream(this, id, this.#windows);
    this.lastId = id;
    this.#streams.set(id, stream);
    return stream;
  }

  #expectMessage(type: number, length: number): void {
    if (type !== FRAME.data || length === 0 || length > CALL_MESSAGE_BYTES_MAX) {
      this.#fail(`a message of ${length} bytes`);
    } else this.#target = { text: Buffer.allocUnsafe(length), filled: 0 };
  }

  #payload(part: Buffer, last: boolean): void {
    const target = this.#target;
    if (target === undefined || target instanceof TunnelStream) {
      target?.receive(part);
      return;
    }
    target.filled += part.copy(target.text, target.filled);
    const message = last ? this.#decoded(target.text) : undefined;
    if (message !== undefined) this.#options.listener.message(message);
  }

  #decoded(text: Buffer): CallMessage | undefined {
    try {
      return decodeCallMessage(text);
    } catch (cause) {
      this.#fail('a malformed message', { cause });
      return undefined;
    }
  }

  #fail(what: string, options?: ErrorOptions): void {
    this.close(new Error(`the other sidecar has sent ${what}`, options));
  }
}

function answerOf(flags: number): Answer {
  if (flags === ANSWERS.declined) return 'declined';
  return flags === ANSWERS.received ? 'received' : 'taken';
}
