/**
 * Spreads traffic over several cores. Connections are accepted, routed and counted in one process.
 * While that is busy, pairs of plain sockets that carry many bytes move to worker processes, and stay
 * there. A pair with TLS cannot move, so for some minutes the later ones begin in workers. Threads
 * would not do: Node cannot pass a socket to one.
 */

import { toError } from '../../../base/errors/text.ts';
import { JoinedStreams } from '../../join.ts';
import type { JoinCores, Joined, JoinListener } from '../../join-types.ts';
import { hasRoomForWorker } from '../../memory-budget.ts';
import type { Worker, Workers } from '../../worker-types.ts';
import type { ByteStream } from '../../world.ts';
import { nodeClock } from '../clock.ts';
import { containerUse } from '../memory.ts';
import { DirectStream } from './stream.ts';
import { TURNS } from './turns.ts';
import { ForwardingWorker, type WorkerProgram } from './worker.ts';
import { PERIOD_MS } from './worker-messages.ts';

/** A pair is considered each time that it has carried this much. */
const HEAVY_BYTES = 256 * 1024;
/** After a worker has failed, or has found no memory, none is started for this long. */
const RETRY_MS = 60_000;
/** New connections with TLS go to workers for this long after the last overload. */
const SPREAD_MS = 5 * 60_000;

export interface WorkerSettings extends WorkerProgram {
  /** This process gives pairs away from this share of working time on; by default `BUSY`. */
  readonly busyFrom?: number;
}

/** A process that works for this share of its time delays connections. */
const BUSY = 0.7;

export class Spreading implements Workers {
  readonly #cores: JoinCores;
  readonly #settings: WorkerSettings;
  /** By their number, from 1 on. This process has the number 0. */
  readonly #workers = new Map<number, ForwardingWorker>();
  /** The heavy pairs of this period. */
  readonly #heavy = new Set<WatchedPair>();
  #failedAtMs = Number.NEGATIVE_INFINITY;
  #overloadedAtMs = Number.NEGATIVE_INFINITY;
  #turn = 0;

  constructor(cores: JoinCores, settings: WorkerSettings) {
    this.#cores = cores;
    this.#settings = settings;
  }

  join(near: ByteStream, far: ByteStream, listener: JoinListener): Joined {
    return new WatchedPair(this, near, far, listener);
  }

  spare(): Worker | undefined {
    if (performance.now() - this.#overloadedAtMs > SPREAD_MS) return undefined;
    this.#turn = (this.#turn + 1) % this.#cores.count;
    const worker = this.#workers.get(this.#turn);
    if (worker === undefined && this.#turn > 0) this.#startNext();
    return worker?.hasRoom ? worker : undefined;
  }

  numbered(number: number, stream: ByteStream): Worker | undefined {
    const place = number % this.#cores.count;
    if (place === 0 || !(stream instanceof DirectStream)) return undefined;
    return this.#workers.get(place) ?? this.#start(place);
  }

  noteHeavy(pair: WatchedPair): void {
    if (this.#heavy.size === 0) {
      const before = performance.eventLoopUtilization();
      const balance = (): void =>
        this.#balance(performance.eventLoopUtilization(before).utilization);
      setTimeout(balance, PERIOD_MS).unref();
    }
    this.#heavy.add(pair);
  }

  #balance(busy: number): void {
    const heavy = [...this.#heavy];
    this.#heavy.clear();
    // A single pair would be no faster elsewhere.
    if (busy < (this.#settings.busyFrom ?? BUSY) || heavy.length < 2) return;
    for (const pair of heavy.filter(({ isPlain }) => !isPlain)) {
      this.#overloadedAtMs = performance.now();
      pair.listener.overloaded?.(this.#cores.count);
    }
    const plain = heavy.filter(({ isPlain }) => isPlain);
    if (plain.length > 0) this.#move(plain, Math.ceil(heavy.length / this.#cores.count));
  }

  #move(pairs: readonly WatchedPair[], share: number): void {
    const free = [...this.#workers.values()].find((worker) => worker.busy < BUSY);
    if (free === undefined) {
      this.#startNext();
      return;
    }
    let moved = 0;
    for (const pair of pairs) if (moved < share && pair.moveTo(free)) moved += 1;
    // Until its next report says otherwise.
    if (moved > 0) free.busy = 1;
  }

  /** One at a time, since each start takes a core. */
  #startNext(): void {
    if ([...this.#workers.values()].some((worker) => !worker.isReady)) return;
    let place = 1;
    while (this.#workers.has(place)) place += 1;
    if (place < this.#cores.count) this.#start(place);
  }

  #start(place: number): ForwardingWorker | undefined {
    if (performance.now() - this.#failedAtMs < RETRY_MS) return undefined;
    if (!hasRoomForWorker(containerUse())) {
      this.#failedAtMs = performance.now();
      this.#cores.lacksMemory?.();
      return undefined;
    }
    try {
      const worker = new ForwardingWorker(this.#settings, (problem) => {
        this.#workers.delete(place);
        this.#changed(problem);
      });
      this.#workers.set(place, worker);
      this.#changed(undefined);
      return worker;
    } catch (error) {
      this.#changed(toError(error));
      return undefined;
    }
  }

  #changed(problem: Error | undefined): void {
    if (problem !== undefined) this.#failedAtMs = performance.now();
    this.#cores.changed(this.#workers.size, problem);
  }
}

/** A pair that is joined in this process, and tells when it has carried many bytes. */
class WatchedPair implements Joined, JoinListener {
  readonly listener: JoinListener;
  readonly #spreading: Spreading;
  readonly #near: ByteStream;
  readonly #far: ByteStream;
  #joined: Joined;
  #bytes = 0;

  constructor(spreading: Spreading, near: ByteStream, far: ByteStream, listener: JoinListener) {
    this.#spreading = spreading;
    this.#near = near;
    this.#far = far;
    this.listener = listener;
    this.#joined = new JoinedStreams(nodeClock, near, far, this, TURNS);
  }

  get isPlain(): boolean {
    return this.#near instanceof DirectStream && this.#far instanceof DirectStream;
  }

  /** Returns false if bytes of the pair still wait to be written. */
  moveTo(worker: ForwardingWorker): boolean {
    const [near, far] = [this.#near, this.#far];
    if (!worker.canJoin(near) || !worker.canJoin(far)) return false;
    this.#joined = worker.join(near, far, this.listener);
    return true;
  }

  destroy(error?: Error): void {
    this.#joined.destroy(error);
  }

  forward(bytes: number): void {
    this.listener.forward(bytes);
    this.#count(bytes);
  }

  backward(bytes: number): void {
    this.listener.backward(bytes);
    this.#count(bytes);
  }

  broken(): void {
    this.listener.broken?.();
  }

  closed(error?: Error): void {
    this.listener.closed(error);
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes < HEAVY_BYTES) return;
    this.#bytes = 0;
    this.#spreading.noteHeavy(this);
  }
}
