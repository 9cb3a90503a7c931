/** Simulated TCP: two ends, a window, half-close, resets, retransmission while a path is cut. */

import { endpointText, systemError } from '../errors.ts';
import { soon } from '../microtask.ts';
import type { ByteStream, Endpoint, StreamListener } from '../world.ts';
import type { Links } from './links.ts';
import type { SeededRandom } from './random.ts';
import type { Timeline } from './timeline.ts';
import type { Trace } from './trace.ts';

/** Limit of bytes in flight or unread by the receiver; further bytes wait at the sender. */
const WINDOW_BYTES = 256 * 1024;

/** `write` returns false above this many unsent bytes (Node's high-water mark). */
const HIGH_WATER_BYTES = 16 * 1024;

/** Delay before a lost segment is sent again: first and maximum; it doubles (RFC 6298, Linux). */
const REPEAT_MS = 200;
const REPEAT_MAX_MS = 10_000;

/** A sender whose segments are not acknowledged gives up after this time. */
const TCP_GIVE_UP_MS = 60_000;

/** The keepalive of a proxy's sockets, as in `node/direct/handles.ts`. */
const KEEPALIVE = { idleMs: 15_000, probeMs: 5_000, probes: 9 } as const;

/** The host and address of one end of a connection. */
export interface TcpEndAddress {
  /** Host name, for links and cuts. */
  readonly host: string;
  readonly endpoint: Endpoint;
}

/** What a host hands to the network. `connection` is the same object for both ends, and absent for UDP. */
export interface Sent {
  readonly from: string;
  readonly to: string;
  readonly connection: Pick<SimulatedStream, 'hasHeartbeat'> | undefined;
  readonly content: Uint8Array | 'open' | 'end' | 'reset';
}

/** The part of the network that a stream uses. */
interface TcpFabric {
  readonly timeline: Timeline;
  readonly trace: Trace;
  readonly random: SeededRandom;
  readonly links: Links;
  readonly taps: ReadonlySet<(sent: Sent) => void>;
  opened(stream: SimulatedStream): void;
  closed(stream: SimulatedStream): void;
  /** When the process of a host resumes; in the past if it is not frozen. */
  thawMs(host: string): number;
}

/** What is sent: bytes, the end of the bytes, or a reset. */
type Segment = Uint8Array | 'end' | 'reset';

/** Creates the two ends of an established connection. */
export function createTcpPair(
  fabric: TcpFabric,
  client: TcpEndAddress,
  server: TcpEndAddress,
): { client: SimulatedStream; server: SimulatedStream } {
  const a = new SimulatedStream(fabric, client, server);
  const b = new SimulatedStream(fabric, server, client);
  b.connect(a, a);
  a.connect(b, a);
  return { client: a, server: b };
}

export class SimulatedStream implements ByteStream {
  readonly local: Endpoint;
  readonly remote: Endpoint;
  readonly here: TcpEndAddress;
  readonly there: TcpEndAddress;
  /** Whether it was dialed with that option. The probes of TCP are not simulated, but a tap may count them. */
  hasHeartbeat = false;
  readonly #fabric: TcpFabric;
  readonly #localText: string;
  readonly #remoteText: string;
  #peer!: SimulatedStream;
  #client!: SimulatedStream;
  #listener: StreamListener | undefined;
  #paused = false;
  /** The process is frozen, and a call of `#thaw` is scheduled for when it resumes. */
  #frozen = false;

  /** Received, but not yet delivered to the listener. */
  #inbox: Uint8Array[] = [];
  #unreadBytes = 0;
  #endReceived = false;
  #endTold = false;

  /** Accepted by `write`, but not yet sent. */
  #outbox: Uint8Array[] = [];
  #waitingBytes = 0;
  #flyingBytes = 0;
  #endAsked = false;
  #endSent = false;
  #endArrived = false;
  #drainOwed = false;
  /** Segments keep their order: none arrives before this time. */
  #lastArrivalMs = 0;
  /** Segments that wait because the path is cut, the oldest first. */
  #held: Segment[] = [];
  #unacknowledgedSinceMs: number | undefined;

  #error: Error | undefined;
  /** A reset has arrived behind bytes that the listener still gets. */
  #break: Error | undefined;
  #lastWrites: { readonly error: Error | undefined } | undefined;
  #gone = false;
  #vanished = false;
  #isSilenced = false;
  #keepalive: 'off' | 'on' | 'probing' = 'off';
  #heardAtMs = 0;
  #closedTold = false;
  #turnScheduled = false;

  constructor(fabric: TcpFabric, here: TcpEndAddress, there: TcpEndAddress) {
    this.#fabric = fabric;
    this.here = here;
    this.there = there;
    this.local = here.endpoint;
    this.remote = there.endpoint;
    this.#localText = endpointText(here.endpoint);
    this.#remoteText = endpointText(there.endpoint);
    fabric.opened(this);
  }

  connect(peer: SimulatedStream, client: SimulatedStream): void {
    this.#peer = peer;
    this.#client = client;
    if (client === this) this.#tap('open');
  }

  #tap(content: Sent['content']): void {
    for (const tap of this.#fabric.taps)
      tap({ from: this.here.host, to: this.there.host, connection: this.#client, content });
  }

  /** Nothing that this end sends arrives before `atMs`, when the handshake is complete. */
  notBefore(atMs: number): void {
    this.#lastArrivalMs = Math.max(this.#lastArrivalMs, atMs);
  }

  get bufferedBytes(): number {
    return this.#waitingBytes;
  }

  listen(listener: StreamListener): void {
    this.#listener = listener;
    this.#paused = false;
    this.#scheduleTurn();
  }

  unshift(chunk: Uint8Array): void {
    if (chunk.length === 0) return;
    this.#inbox.unshift(chunk);
    this.#unreadBytes += chunk.length;
    this.#scheduleTurn();
  }

  write(chunk: Uint8Array): boolean {
    if (this.#gone || this.#endAsked || this.#break || this.#lastWrites) return false;
    this.#tap(chunk);
    this.#outbox.push(chunk);
    this.#waitingBytes += chunk.length;
    this.#flush();
    if (this.#waitingBytes <= HIGH_WATER_BYTES) return true;
    this.#drainOwed = true;
    return false;
  }

  end(): void {
    if (this.#gone || this.#endAsked || this.#break || this.#lastWrites) return;
    this.#endAsked = true;
    this.#flush();
  }

  destroy(error?: Error): void {
    if (this.#gone) return;
    // Like close(2): a reset when received bytes are unread, otherwise a normal end.
    if (this.#unreadBytes > 0) this.#send('reset');
    else if (!this.#endSent) this.#send('end');
    this.#leave(error);
  }

  reset(error?: Error): void {
    if (this.#gone) return;
    this.#send('reset');
    this.#leave(error);
  }

  resetAfterWrites(error?: Error): void {
    if (this.#gone) return;
    this.#lastWrites = { error };
    this.#flush();
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    this.#scheduleTurn();
  }

  /** The host lost power: this end disappears without notifying the peer or the listener. */
  vanish(): void {
    this.#vanished = true;
    this.#peer.suspectPath();
    this.#forget();
  }

  /** One end has lost its address: from now on nothing passes in either direction. */
  silence(): void {
    this.#isSilenced = true;
    this.#peer.#isSilenced = true;
    this.suspectPath();
    this.#peer.suspectPath();
  }

  /** Turns keepalive on at both ends. */
  keepAlive(): void {
    for (const end of [this, this.#peer]) {
      end.#keepalive = 'on';
      end.#heardAtMs = this.#fabric.timeline.nowMs;
    }
  }

  /** The path may have broken. Probes are simulated only from now on, and until one is answered. */
  suspectPath(): void {
    if (this.#keepalive !== 'on') return;
    this.#keepalive = 'probing';
    const { timeline } = this.#fabric;
    const idleMs = (timeline.nowMs - this.#heardAtMs) % KEEPALIVE.idleMs;
    timeline.after(KEEPALIVE.idleMs - idleMs, () => this.#probe(0));
  }

  #probe(failed: number): void {
    const { timeline, links } = this.#fabric;
    if (this.#gone) return;
    if (!this.#cut() && !links.isCut(this.there.host, this.here.host)) {
      this.#keepalive = 'on';
      this.#heardAtMs = timeline.nowMs;
      // An end that has closed in good order has its last segments still on their way.
      const isLost = this.#peer.#vanished || this.#peer.#error !== undefined;
      if (isLost) this.fail(systemError('ECONNRESET', `read tcp ${this.#path()}`));
    } else if (failed < KEEPALIVE.probes || this.#unacknowledgedSinceMs !== undefined) {
      timeline.after(KEEPALIVE.probeMs, () => this.#probe(failed + 1));
    } else this.fail(systemError('ETIMEDOUT', `read tcp ${this.#path()}`));
  }

  /** The process was killed: the system closes the stream, and the listener is not called. */
  abandon(): void {
    if (this.#gone) return;
    this.#send(this.#unreadBytes > 0 ? 'reset' : 'end');
    this.#forget();
  }

  #forget(): void {
    this.#gone = true;
    this.#closedTold = true;
    this.#listener = undefined;
    this.#fabric.closed(this);
  }

  /** Closes this end with an error. Nothing is sent to the peer. */
  fail(error: Error): void {
    if (!this.#gone) this.#leave(error);
  }

  #leave(error: Error | undefined): void {
    this.#gone = true;
    this.#error = error;
    this.#inbox = [];
    this.#outbox = [];
    this.#unreadBytes = 0;
    this.#waitingBytes = 0;
    this.#fabric.closed(this);
    this.#scheduleTurn();
  }

  #flush(): void {
    while (this.#outbox.length > 0) {
      const room = WINDOW_BYTES - this.#flyingBytes - this.#peer.#unreadBytes;
      const first = this.#outbox[0] as Uint8Array;
      if (room <= 0) return;
      const chunk = this.#cutToSend(first, room);
      if (chunk.length === first.length) this.#outbox.shift();
      else this.#outbox[0] = first.subarray(chunk.length);
      this.#waitingBytes -= chunk.length;
      this.#flyingBytes += chunk.length;
      this.#send(chunk);
    }
    if (this.#endAsked && !this.#endSent) {
      this.#endSent = true;
      this.#send('end');
    }
    // Segments keep their order, so the reset need not wait for acknowledgements.
    if (this.#lastWrites) this.reset(this.#lastWrites.error);
  }

  #cutToSend(chunk: Uint8Array, room: number): Uint8Array {
    const { random, links } = this.#fabric;
    const { split } = links.between(this.here.host, this.there.host);
    const whole = chunk.length <= room ? chunk : chunk.subarray(0, room);
    if (whole.length < 2 || !random.chance(split)) return whole;
    return whole.subarray(0, 1 + (random.uint32() % (whole.length - 1)));
  }

  #send(segment: Segment): void {
    const { timeline, links, random } = this.#fabric;
    const { latencyMs, loss } = links.between(this.here.host, this.there.host);
    let delayMs = random.between(latencyMs[0], latencyMs[1]);
    for (let repeatMs = REPEAT_MS; repeatMs < REPEAT_MAX_MS && random.chance(loss); repeatMs *= 2) {
      delayMs += repeatMs;
    }
    if (typeof segment === 'string') this.#tap(segment);
    const bytes = typeof segment === 'string' ? 0 : segment.length;
    const leftMs = links.leftMs(this.here.host, this.there.host, bytes, timeline.nowMs);
    this.#lastArrivalMs = Math.max(this.#lastArrivalMs, leftMs + delayMs);
    timeline.at(this.#lastArrivalMs, () => this.#arrive(segment));
  }

  /** Delivers a segment to the other host. It waits if the path is cut or earlier segments wait. */
  #arrive(segment: Segment): void {
    if (this.#held.length === 0 && !this.#cut()) {
      this.#delivered(segment);
      return;
    }
    this.#held.push(segment);
    if (this.#held.length === 1) this.#deliver(REPEAT_MS);
  }

  #cut(): boolean {
    if (this.#isSilenced) return true;
    return this.#fabric.links.isCut(this.here.host, this.there.host);
  }

  /** Delivers the waiting segments in order, or tries again later while the path is cut. */
  #deliver(repeatMs: number): void {
    const { timeline } = this.#fabric;
    if (this.#cut()) {
      if (this.#gaveUp()) return;
      const againMs = timeline.nowMs + repeatMs;
      this.#lastArrivalMs = Math.max(this.#lastArrivalMs, againMs);
      timeline.at(againMs, () => this.#deliver(Math.min(2 * repeatMs, REPEAT_MAX_MS)));
      return;
    }
    for (const segment of this.#held.splice(0)) this.#delivered(segment);
  }

  #delivered(segment: Segment): void {
    const { timeline, trace } = this.#fabric;
    const kind = typeof segment === 'string' ? `tcp ${segment}` : 'tcp data';
    const content = typeof segment === 'string' ? undefined : segment;
    trace.note(timeline.nowMs, kind, this.#localText, this.#remoteText, content);
    this.#peer.#receive(segment);
    this.#acknowledged(segment, REPEAT_MS);
  }

  /** Acknowledgements have no delay of their own, but cannot pass a path that is cut. */
  #acknowledged(segment: Segment, repeatMs: number): void {
    const { timeline, links } = this.#fabric;
    if (links.isCut(this.there.host, this.here.host)) {
      if (this.#gaveUp()) return;
      const next = Math.min(2 * repeatMs, REPEAT_MAX_MS);
      timeline.after(repeatMs, () => this.#acknowledged(segment, next));
      return;
    }
    this.#unacknowledgedSinceMs = undefined;
    if (segment === 'end') this.#endArrived = true;
    if (typeof segment !== 'string') this.#flyingBytes -= segment.length;
    this.#windowMoved();
  }

  #gaveUp(): boolean {
    if (this.#vanished) return true;
    const { nowMs } = this.#fabric.timeline;
    this.#unacknowledgedSinceMs ??= nowMs;
    if (nowMs - this.#unacknowledgedSinceMs < TCP_GIVE_UP_MS) return false;
    this.fail(systemError('ETIMEDOUT', `read tcp ${this.#path()}`));
    return true;
  }

  #windowMoved(): void {
    if (this.#gone) return;
    this.#flush();
    if (this.#drainOwed && this.#waitingBytes === 0) {
      this.#drainOwed = false;
      this.#listener?.drain?.();
    }
    this.#closeWhenDone();
  }

  #receive(segment: Segment): void {
    this.#heardAtMs = this.#fabric.timeline.nowMs;
    if (this.#gone) {
      // This end is closed: the host answers data with a reset.
      if (typeof segment !== 'string') this.#send('reset');
    } else if (segment === 'reset') {
      this.#broke(systemError('ECONNRESET', `read tcp ${this.#path()}`));
    } else if (this.#break) return;
    else if (segment === 'end') {
      this.#endReceived = true;
      this.#turn();
    } else {
      this.#inbox.push(segment);
      this.#unreadBytes += segment.length;
      this.#turn();
    }
  }

  #broke(error: Error): void {
    if (this.#break) return;
    if (!this.#listener?.broken || this.#inbox.length === 0 || this.#lastWrites) {
      this.#leave(error);
      return;
    }
    this.#break = error;
    this.#outbox = [];
    this.#waitingBytes = 0;
    this.#listener.broken();
  }

  #path(): string {
    return `${this.#localText}->${this.#remoteText}`;
  }

  /** Delivers later, in a microtask: a caller of `listen` may not be ready for data yet. */
  #scheduleTurn(): void {
    if (this.#turnScheduled) return;
    this.#turnScheduled = true;
    soon(() => {
      this.#turnScheduled = false;
      this.#turn();
    });
  }

  /** Passes everything that is due to the listener, at once or when the frozen process resumes. */
  #turn(): void {
    const { timeline } = this.#fabric;
    const thawMs = this.#fabric.thawMs(this.here.host);
    if (thawMs > timeline.nowMs) {
      if (!this.#frozen) timeline.at(thawMs, () => this.#thaw());
      this.#frozen = true;
      return;
    }
    let read = 0;
    while (this.#listener && !this.#paused && !this.#gone) {
      const chunk = this.#inbox.shift();
      if (!chunk) break;
      this.#unreadBytes -= chunk.length;
      read += chunk.length;
      this.#listener.data(chunk);
    }
    if (read > 0) this.#peer.#windowMoved();
    if (this.#gone) this.#tellClosed();
    else this.#tellEnd();
    if (this.#break && this.#inbox.length === 0) this.fail(this.#break);
  }

  #thaw(): void {
    this.#frozen = false;
    this.#turn();
  }

  #tellEnd(): void {
    if (!this.#endReceived || this.#endTold) return;
    if (!this.#listener || this.#paused || this.#inbox.length > 0) return;
    this.#endTold = true;
    this.#listener.end?.();
    this.#closeWhenDone();
  }

  #closeWhenDone(): void {
    if (this.#endTold && this.#endArrived && !this.#gone) this.#leave(undefined);
  }

  #tellClosed(): void {
    if (this.#closedTold || !this.#listener) return;
    this.#closedTold = true;
    this.#listener.closed?.(this.#error);
  }
}
