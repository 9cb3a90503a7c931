/**
 * Two sidecars that share a connection through a tunnel on a `LossyLine`: both layers of pace as in a
 * site and its hub, without agents. The far sidecar's service echoes, or answers "d" with bytes without end.
 */

import { createActor, fromCallback } from 'xstate';
import { type SpreadTunnel, Subflows } from '../../../actors/gateway/subflows.ts';
import { CallSession } from '../../../src/wire/calls/session.ts';
import type { TunnelMessage } from '../../../src/wire/tunnel/messages.ts';
import { ResumableStreams } from '../../../src/wire/tunnel/resumable.ts';
import { TunnelSession } from '../../../src/wire/tunnel/session.ts';
import { createWindowBudget } from '../../../src/wire/tunnel/window-budget.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import { type Due, Timeline } from '../../../src/world/simulated/timeline.ts';
import type { ByteStream, Clock, TimerId } from '../../../src/world/world.ts';
import { type LineEnd, type LineShape, LossyLine } from '../world/lossy-line.ts';

const BLOCK = new Uint8Array(64 * 1024);
const RECORD = { bytes: 16_384, headBytes: 22 };
const HUB = {
  ...{ datacenter: 'hub', text: 'hub:8443', takesTunnels: true },
  address: { host: 'hub', port: 8443 },
};
const ignore = (): void => {};

/** A clock for hundreds of thousands of timers. */
class QuickClock implements Clock {
  readonly #timeline = new Timeline();
  readonly #timers = new Map<TimerId, Due>();
  #lastId = 0;

  now = (): number => this.#timeline.nowMs;
  monotonic = this.now;

  setTimeout(fn: () => void, ms: number): TimerId {
    const id = ++this.#lastId;
    this.#timers.set(
      id,
      this.#timeline.after(ms, () => this.#timers.delete(id) && fn()),
    );
    return id;
  }

  clearTimeout(id: TimerId): void {
    this.#timers.delete(id);
  }

  async advance(ms: number): Promise<void> {
    const untilMs = this.now() + ms;
    this.#timeline.at(untilMs, ignore);
    // Each event leads to at most a few microtasks in a row.
    do for (let turn = 0; turn < 4; turn += 1) await undefined;
    while (this.#timeline.step(untilMs));
  }
}

/** As the sidecars' own TLS: a record can be read only when all of it has arrived. */
function inRecords(clock: Clock, stream: ByteStream): ByteStream {
  const [write, listen] = [stream.write.bind(stream), stream.listen.bind(stream)];
  stream.write = (chunk) => {
    const parts: Uint8Array[] = [];
    for (let at = 0; at < chunk.length; at += RECORD.bytes) {
      const [head, part] = [Buffer.alloc(RECORD.headBytes), chunk.subarray(at, at + RECORD.bytes)];
      head.writeUInt16BE(part.length);
      parts.push(head, part);
    }
    const records = Buffer.concat(parts);
    // All sessions of a process share one buffer for output, so one must not write within another's write.
    clock.setTimeout(() => write(records), 0);
    return true;
  };
  let held = Buffer.alloc(0);
  stream.listen = (listener) =>
    listen({
      ...listener,
      data: (chunk) => {
        held = Buffer.concat([held, chunk]);
        while (held.length >= 2 && held.length >= RECORD.headBytes + held.readUInt16BE()) {
          const record = held.subarray(RECORD.headBytes, RECORD.headBytes + held.readUInt16BE());
          held = held.subarray(RECORD.headBytes + record.length);
          listener.data(record);
        }
      },
    });
  return stream;
}

function serve(stream: ByteStream): void {
  const flood = (): void => {
    while (stream.write(BLOCK));
  };
  let isDownload = false;
  stream.listen({
    data: (chunk) => {
      isDownload = chunk[0] === 'd'.charCodeAt(0);
      if (isDownload) flood();
      else stream.write(chunk);
    },
    drain: () => isDownload && flood(),
  });
}

export class PacedCalls {
  readonly clock = new QuickClock();
  readonly line: LossyLine;
  readonly tunnels: readonly [site: TunnelSession, hub: TunnelSession];
  /** The site's end of each subflow that was dialed. */
  readonly subflows: LineEnd[] = [];
  /** The budget of the hub's end of the tunnel. */
  readonly windows = createWindowBudget();
  /** The last ticket that the site has got. */
  ticket = new Uint8Array(0);
  #accept: (connection: ByteStream) => void = ignore;
  #opened: (stream: ByteStream) => void = ignore;
  readonly #streams: ResumableStreams;
  readonly #takeMessage = new Map<TunnelSession, (message: TunnelMessage) => void>();

  constructor(shape: LineShape, seed: number) {
    const { clock } = this;
    const world = { clock, random: createSeededRandom(seed) };
    const atHub = new ResumableStreams(world);
    this.#streams = new ResumableStreams(world);
    this.line = new LossyLine(clock, shape, seed);
    const [near, far] = this.line.connect();
    const start = (connection: ByteStream, side: 'dialer' | 'acceptor') => {
      const opened = (carrier: ByteStream): void =>
        atHub.accept('site', session, carrier, (stream) => this.#opened(stream));
      const message = (one: TunnelMessage): void => this.#takeMessage.get(session)?.(one);
      const listener = { opened, message, silenceChanged: ignore, closed: ignore };
      const windows = side === 'acceptor' ? this.windows : undefined;
      const session = new TunnelSession({ connection, side, clock, listener, windows });
      return session;
    };
    this.tunnels = [start(near, 'dialer'), start(far, 'acceptor')];
  }

  /** An end that is not named ignores all wishes for subflows, as an earlier release does. */
  allowSubflows(ends: readonly TunnelSession[] = this.tunnels): void {
    const { clock, line } = this;
    const dial = async (): Promise<ByteStream> => {
      // The handshakes of TCP and TLS, and the site's proof.
      await new Promise<void>((resolve) => clock.setTimeout(resolve, 4 * line.shape.roundTripMs));
      return this.dialSubflow();
    };
    const parent = createActor(fromCallback(ignore), { clock }).start();
    const world = { clock, random: createSeededRandom(1) };
    const subflows = new Subflows<SpreadTunnel>({ world, parent, log: { debug: ignore }, dial });
    this.#accept = (connection) => void subflows.accept(connection);
    for (const session of ends) {
      const endpoint = session === this.tunnels[0] ? HUB : undefined;
      const tunnel = { session, endpoint, datacenter: 'far' };
      this.#takeMessage.set(session, (message) => {
        if (message.type !== 'subflows') return;
        if (message.ticket) this.ticket = Buffer.from(message.ticket, 'hex');
        subflows.ask(tunnel, message);
      });
      subflows.changed(tunnel);
    }
  }

  /** A connection whose other end waits for a ticket. */
  dialSubflow(): LineEnd {
    const [near, far] = this.line.connect();
    this.subflows.push(near);
    this.#accept(far);
    return near;
  }

  /** Opens a connection through the tunnel, and resolves with its two ends. */
  async connectPlainly(): Promise<readonly [site: ByteStream, hub: ByteStream]> {
    const ends: ByteStream[] = [];
    this.#opened = (stream) => void ends.push(stream);
    const near = this.#streams.open('hub', this.tunnels[0], ['site/1']);
    if (near instanceof Error) throw near;
    await this.clock.advance(3_000);
    if (ends[0] === undefined) throw new Error('the connection has not arrived');
    return [near, ends[0]];
  }

  /** Opens a shared connection, and resolves when both ends know its round trip. */
  async connect(): Promise<CallSession> {
    const [near, far] = await this.connectPlainly();
    this.#startSidecar(far);
    const sidecar = this.#startSidecar(near);
    await this.clock.advance(3_000);
    return sidecar;
  }

  download(sidecar: CallSession) {
    const download = { bytes: 0, stream: open(sidecar) };
    download.stream.listen({
      data: ({ length }) => {
        download.bytes += length;
      },
    });
    download.stream.write(Buffer.from('d'));
    return download;
  }

  /** Sends a small request four times a second. Resolves with their times, and the rate of the download. */
  async askBeside(sidecar: CallSession, download: { bytes: number }, forMs: number) {
    const [stream, before] = [open(sidecar), download.bytes];
    const [sentAtMs, timesMs] = [[] as number[], [] as number[]];
    const data = (chunk: Uint8Array): void => {
      for (const atMs of sentAtMs.splice(0, chunk.length)) timesMs.push(this.clock.now() - atMs);
    };
    stream.listen({ data });
    for (let leftMs = forMs; leftMs > 0; leftMs -= 250) {
      sentAtMs.push(this.clock.now());
      stream.write(Buffer.from('e'));
      await this.clock.advance(250);
    }
    timesMs.push(...sentAtMs.map((atMs) => this.clock.now() - atMs));
    timesMs.sort((a, b) => a - b);
    const [medianMs = 0, worstMs = 0] = [timesMs[timesMs.length >> 1], timesMs.at(-1)];
    return { bytesPerMs: (download.bytes - before) / forMs, medianMs, worstMs };
  }

  #startSidecar(stream: ByteStream): CallSession {
    return new CallSession({
      ...{
        connection: inRecords(this.clock, stream),
        clock: this.clock,
        windows: createWindowBudget(),
      },
      listener: { message: ignore, opened: serve, closed: ignore },
    });
  }
}

function open(sidecar: CallSession): ByteStream {
  const stream = sidecar.open();
  if (stream === undefined) throw new Error('the shared connection is closed');
  return stream;
}
