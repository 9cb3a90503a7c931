/**
 * Spreads joined streams over several cores. Connections are accepted, routed and counted in one
 * process. While that is busy, those that carry many bytes move to worker processes, and stay
 * there. Threads would not do: Node cannot pass a socket to one.
 */

import { toError } from '../../../base/errors/text.ts';
import { JoinedStreams } from '../../join.ts';
import type { JoinCores, Joined, JoinListener } from '../../join-types.ts';
import type { DirectStream } from './stream.ts';
import { ForwardingWorker, type WorkerProgram } from './worker.ts';
import { PERIOD_MS } from './worker-messages.ts';

/** A pair is considered each time that it has carried this much. */
const HEAVY_BYTES = 256 * 1024;
/** After a worker has failed, none is started for this long. */
const RETRY_MS = 60_000;

export interface WorkerSettings extends WorkerProgram {
  /** This process gives pairs away from this share of working time on; by default `BUSY`. */
  readonly busyFrom?: number;
}

/** A process that works for this share of its time delays connections. */
const BUSY = 0.7;

export class Spreading {
  readonly #cores: JoinCores;
  readonly #settings: WorkerSettings;
  readonly #workers = new Set<ForwardingWorker>();
  /** The heavy pairs of this period. */
  readonly #heavy = new Set<MovablePair>();
  #failedAtMs = Number.NEGATIVE_INFINITY;

  constructor(cores: JoinCores, settings: WorkerSettings) {
    this.#cores = cores;
    this.#settings = settings;
  }

  join(near: DirectStream, far: DirectStream, listener: JoinListener): Joined {
    return new MovablePair(this, near, far, listener);
  }

  noteHeavy(pair: MovablePair): void {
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
    const free = [...this.#workers].find((worker) => worker.busy < BUSY);
    if (free === undefined) {
      this.#startWorker();
      return;
    }
    const share = Math.ceil(heavy.length / this.#cores.count);
    const moved = heavy.filter((pair) => pair.isAtRest).slice(0, share);
    for (const pair of moved) pair.moveTo(free);
    // Until its next report says otherwise.
    if (moved.length > 0) free.busy = 1;
  }

  #startWorker(): void {
    if (this.#workers.size >= this.#cores.count - 1) return;
    if ([...this.#workers].some((worker) => !worker.isReady)) return;
    if (performance.now() - this.#failedAtMs < RETRY_MS) return;
    try {
      const worker: ForwardingWorker = new ForwardingWorker(this.#settings, (problem) => {
        this.#workers.delete(worker);
        this.#changed(problem);
      });
      this.#workers.add(worker);
      this.#changed(undefined);
    } catch (error) {
      this.#changed(toError(error));
    }
  }

  #changed(problem: Error | undefined): void {
    if (problem !== undefined) this.#failedAtMs = performance.now();
    this.#cores.changed(this.#workers.size, problem);
  }
}

class MovablePair implements Joined, JoinListener {
  readonly #spreading: Spreading;
  readonly #near: DirectStream;
  readonly #far: DirectStream;
  readonly #listener: JoinListener;
  #joined: Joined;
  #bytes = 0;

  constructor(spreading: Spreading, near: DirectStream, far: DirectStream, listener: JoinListener) {
    this.#spreading = spreading;
    this.#near = near;
    this.#far = far;
    this.#listener = listener;
    this.#joined = new JoinedStreams(near, far, this);
  }

  get isAtRest(): boolean {
    return this.#near.isAtRest && this.#far.isAtRest;
  }

  moveTo(worker: ForwardingWorker): void {
    const destroy = worker.take({ near: this.#near, far: this.#far, listener: this.#listener });
    this.#joined = { destroy };
  }

  destroy(error?: Error): void {
    this.#joined.destroy(error);
  }

  forward(bytes: number): void {
    this.#listener.forward(bytes);
    this.#count(bytes);
  }

  backward(bytes: number): void {
    this.#listener.backward(bytes);
    this.#count(bytes);
  }

  closed(error?: Error): void {
    this.#listener.closed(error);
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes < HEAVY_BYTES) return;
    this.#bytes = 0;
    this.#spreading.noteHeavy(this);
  }
}
