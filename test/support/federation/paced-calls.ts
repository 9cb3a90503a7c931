/**
 * Two sidecars that share a connection through a tunnel on a `LossyLine`: both layers of pace as in a
 * site and its hub, without agents. The far sidecar's service echoes, or answers "d" with bytes without end.
 */

import { CallSession } from '../../../src/wire/calls/session.ts';
import { ResumableStreams } from '../../../src/wire/tunnel/resumable.ts';
import { TunnelSession } from '../../../src/wire/tunnel/session.ts';
import { createWindowBudget } from '../../../src/wire/tunnel/window-budget.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import { type Due, Timeline } from '../../../src/world/simulated/timeline.ts';
import type { ByteStream, Clock, TimerId } from '../../../src/world/world.ts';
import { type LineShape, LossyLine } from '../world/lossy-line.ts';

const BLOCK = new Uint8Array(64 * 1024);
const RECORD = { bytes: 16_384, headBytes: 22 };
const ignore = (): void => {};

/** A clock for hundreds of thousands of timers. */
export class QuickClock implements Clock {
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
  readonly #streams: ResumableStreams;

  constructor(shape: LineShape, seed: number) {
    const { clock } = this;
    const world = { clock, random: createSeededRandom(seed) };
    const atHub = new ResumableStreams(world);
    this.#streams = new ResumableStreams(world);
    this.line = new LossyLine(clock, shape, seed);
    const [near, far] = this.line.connect();
    const start = (connection: ByteStream, side: 'dialer' | 'acceptor') => {
      const opened = (carrier: ByteStream): void =>
        atHub.accept('site', session, carrier, (stream) => void this.#startSidecar(stream));
      const listener = { opened, message: ignore, silenceChanged: ignore, closed: ignore };
      const session = new TunnelSession({ connection, side, clock, listener });
      return session;
    };
    this.tunnels = [start(near, 'dialer'), start(far, 'acceptor')];
  }

  /** Opens a shared connection, and resolves when both ends know its round trip. */
  async connect(): Promise<CallSession> {
    await this.clock.advance(3_000);
    const stream = this.#streams.open('hub', this.tunnels[0], ['site/1']);
    if (stream instanceof Error) throw stream;
    const sidecar = this.#startSidecar(stream);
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
