/** One forwarding worker, as its parent sees it. `worker-program.ts` runs in it. */

import { type ChildProcess, type SendHandle, spawn } from 'node:child_process';
import { handshakeTimeout } from '../../errors.ts';
import type { Joined, JoinListener } from '../../join-types.ts';
import type { Lane, LaneListener, Worker } from '../../worker-types.ts';
import type { ByteStream, TlsClientOptions, TlsServerOptions } from '../../world.ts';
import { runningExecutable } from '../own-program.ts';
import type { Handle } from './handles.ts';
import { DirectStream } from './stream.ts';
import {
  type Ends,
  errorFrom,
  type Handshake,
  type Order,
  type Report,
} from './worker-messages.ts';
import { type StreamHome, WorkerStream } from './worker-stream.ts';

/** Ticks are counted, and not time, so that a stall of this process is not taken for the worker's. */
const TICK_MS = 1_000;
/** A worker takes about 50 MB, so it ends when it has had no connection for this long. */
const UNUSED_TICKS = 60;
const PING_TICKS = 2;
const FROZEN_TICKS = 20;
/** Node sends one handle at a time, and waits until the worker has it. */
const HANDLES_WAITING_MAX = 16;

const NOWHERE = { address: '', port: 0 };

/** How the program of a worker is run. */
export interface WorkerProgram {
  /** By default the executable of this process. */
  readonly file?: string;
  readonly args: readonly string[];
  /** For its standard input. */
  readonly input?: string;
}

export class ForwardingWorker implements Worker, StreamHome {
  /** The share of its last period in which it was working; 1 until it is ready. */
  busy = 1;
  isReady = false;
  readonly #child: ChildProcess;
  /** This process keeps its own descriptor of a socket until the worker has one. */
  readonly #handles = new Map<number, Handle>();
  readonly #streams = new Map<number, WorkerStream>();
  readonly #pairs = new Map<number, JoinListener>();
  readonly #lanes = new Map<number, LaneListener>();
  readonly #ended: (problem?: Error) => void;
  readonly #ticks: NodeJS.Timeout;
  #lastId = 0;
  #quietTicks = 0;
  #unusedTicks = 0;
  #isOver = false;

  /** `ended` is called once. */
  constructor({ file, args, input }: WorkerProgram, ended: (problem?: Error) => void) {
    this.#ended = ended;
    // It needs no token or other secret of the environment.
    this.#child = spawn(file ?? runningExecutable(), args, {
      argv0: process.execPath,
      stdio: [input ? 'pipe' : 'ignore', 'ignore', 'pipe', 'ipc'],
      serialization: 'advanced',
      env: libraryVariables(),
    });
    this.#child.stdin?.on('error', () => {}).end(input);
    // An inherited pipe would become blocking, also for the log of this process.
    this.#child.stderr?.on('data', (text: Buffer) => process.stderr.write(text));
    this.#child.on('message', (report) => this.#read(report as Report));
    this.#child.on('error', (error) => this.#end(error));
    this.#child.on('exit', (code, signal) =>
      this.#end(new Error(`the worker has ended with ${signal ?? `code ${code}`}`)),
    );
    this.#ticks = setInterval(() => this.#tick(), TICK_MS).unref();
  }

  /** Whether a new connection would be served without a long wait. */
  get hasRoom(): boolean {
    const answers = this.isReady && !this.#isOver && this.#quietTicks <= PING_TICKS;
    return answers && this.#handles.size < HANDLES_WAITING_MAX;
  }

  tlsClient(stream: ByteStream, options: TlsClientOptions): Promise<ByteStream> {
    return this.#secure(stream, { kind: 'tls-client', options });
  }

  tlsServer(stream: ByteStream, options: TlsServerOptions): Promise<ByteStream> {
    return this.#secure(stream, { kind: 'tls-server', options });
  }

  /** Whether `join` can take this stream. */
  canJoin(stream: ByteStream): stream is DirectStream | WorkerStream {
    if (this.#isOver) return false;
    if (stream instanceof WorkerStream) return stream.home === this && stream.isMovable;
    return stream instanceof DirectStream && stream.isMovable;
  }

  join(
    near: DirectStream | WorkerStream,
    far: DirectStream | WorkerStream,
    listener: JoinListener,
  ): Joined {
    const pair = ++this.#lastId;
    const idOf = (one: typeof near): number =>
      (one instanceof DirectStream ? this.#adopt(one) : one).surrender();
    this.#pairs.set(pair, listener);
    this.send({ kind: 'join', pair, near: idOf(near), far: idOf(far) });
    return { destroy: () => this.send({ kind: 'part', pair }) };
  }

  startLane(listener: LaneListener): Lane {
    const lane = ++this.#lastId;
    this.#lanes.set(lane, listener);
    return {
      attach: (connection, side) => {
        if (!(connection instanceof WorkerStream && connection.home === this)) {
          throw new TypeError('the connection of a lane must be one of its own worker');
        }
        this.send({ kind: 'attach', lane, stream: connection.surrender(), side });
      },
      detach: () => this.send({ kind: 'detach', lane }),
      open: (visited) => {
        if (!this.hasRoom) return new Error('the worker of the lane is behind');
        const stream = this.#add(++this.#lastId, { local: NOWHERE, remote: NOWHERE });
        this.send({ kind: 'open', lane, stream: stream.id, visited });
        return stream;
      },
      askIdle: () => this.send({ kind: 'ask-idle', lane }),
      close: (reason) => {
        this.#lanes.delete(lane);
        this.send({ kind: 'close', lane, reason });
      },
    };
  }

  send(order: Order, handle?: Handle): void {
    // Node sends handles as it sends the sockets around them.
    if (!this.#isOver) this.#child.send(order, handle as SendHandle | undefined);
  }

  forget(stream: number): void {
    this.#streams.delete(stream);
  }

  async #secure(plain: ByteStream, handshake: Handshake): Promise<ByteStream> {
    if (!(plain instanceof DirectStream && this.canJoin(plain))) {
      plain.destroy();
      throw new Error('the connection has ended before its handshake');
    }
    const stream = this.#adopt(plain);
    this.send({ stream: stream.id, ...handshake });
    // The worker has the same limit, but may be frozen.
    const limitMs = handshake.options.handshakeTimeoutMs;
    const timer = setTimeout(() => stream.reset(handshakeTimeout(limitMs)), limitMs + TICK_MS);
    return stream.untilSecured().finally(() => clearTimeout(timer));
  }

  #adopt(direct: DirectStream): WorkerStream {
    const adopted = this.#add(++this.#lastId, direct);
    const stream = adopted.id;
    const { handle, unread } = direct.surrender(adopted);
    this.#handles.set(stream, handle);
    this.send({ kind: 'socket', stream }, handle);
    for (const bytes of unread.toReversed()) this.send({ kind: 'unshift', stream, bytes });
    return adopted;
  }

  #add(id: number, ends: Ends): WorkerStream {
    const stream = new WorkerStream(this, id, ends);
    this.#streams.set(id, stream);
    this.#unusedTicks = 0;
    return stream;
  }

  #read(report: Report): void {
    if (this.#isOver) return;
    this.#quietTicks = 0;
    switch (report.kind) {
      case 'ready':
        if (!this.isReady) this.busy = 0;
        this.isReady = true;
        break;
      case 'taken':
        this.#handles.get(report.stream)?.close();
        this.#handles.delete(report.stream);
        break;
      case 'lane':
        this.#lanes.get(report.lane)?.changed(report.change);
        break;
      case 'opened': {
        const [stream, lane] = [
          this.#add(report.stream, report.ends),
          this.#lanes.get(report.lane),
        ];
        if (lane === undefined) stream.reset();
        else lane.opened(stream, report.visited);
        break;
      }
      case 'period':
        this.#count(report);
        break;
      default:
        this.#streams.get(report.stream)?.take(report);
    }
  }

  #count({ busy, bytes, closed }: Extract<Report, { kind: 'period' }>): void {
    this.busy = busy;
    for (const [pair, forward, backward] of bytes) {
      this.#pairs.get(pair)?.forward(forward);
      this.#pairs.get(pair)?.backward(backward);
    }
    for (const [pair, failure] of closed) this.#closed(pair, failure && errorFrom(failure));
  }

  #closed(pair: number, error: Error | undefined): void {
    const listener = this.#pairs.get(pair);
    this.#pairs.delete(pair);
    listener?.closed(error);
  }

  #tick(): void {
    const isUsed = this.#streams.size + this.#pairs.size + this.#lanes.size > 0;
    this.#unusedTicks = isUsed ? 0 : this.#unusedTicks + 1;
    this.#quietTicks += 1;
    if (this.#unusedTicks >= UNUSED_TICKS) this.#end(undefined);
    else if (this.#quietTicks === PING_TICKS) this.send({ kind: 'ping' });
    else if (this.#quietTicks >= FROZEN_TICKS) {
      this.#end(new Error(`the worker has not answered for ${FROZEN_TICKS} s`));
    }
  }

  #end(problem: Error | undefined): void {
    if (this.#isOver) return;
    this.#isOver = true;
    clearInterval(this.#ticks);
    this.#child.kill('SIGKILL');
    for (const handle of this.#handles.values()) handle.reset(() => {});
    this.#ended(problem);
    for (const stream of [...this.#streams.values()]) stream.close(problem);
    for (const pair of [...this.#pairs.keys()]) this.#closed(pair, problem);
    for (const lane of this.#lanes.values()) lane.changed('failed');
  }
}

/** A worker's TLS must follow the same policy as that of its parent. */
function libraryVariables(): Readonly<Record<string, string | undefined>> {
  return Object.fromEntries(
    Object.entries(process.env).filter(([name]) => /^(OPENSSL_|LD_LIBRARY_PATH$)/.test(name)),
  );
}
