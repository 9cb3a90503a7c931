/**
 * Writes to a terminal or a file from a thread of its own. Such a write blocks while the terminal is
 * on hold or the mount hangs, and then stops only this thread.
 *
 * Each text is passed on at once, so it gets out even if the main thread is busy or crashes. The
 * thread counts what it has finished in shared memory, by which the process can wait for it at an exit.
 */

import type { Worker } from 'node:worker_threads';
import type { LogStream } from '../log/output.ts';

/** The memory that a waiting text takes besides its characters. */
const MESSAGE_BYTES = 256;
/** The places in the shared memory: the size of the finished texts, and 1 once the thread runs. */
const [FINISHED, RUNS] = [0, 1];

/** Opens the next file of a log. Its source is run in the thread, so it must use no other code. */
export type NextFile<Place> = (place: Place, nowMs: number) => number;

export interface Rotation<Place> {
  readonly next: NextFile<Place>;
  readonly place: Place;
}

interface ThreadData {
  readonly descriptor: number;
  readonly counters: Int32Array;
  readonly place: unknown;
}

/** A text with its size and whether to confirm it; a new file, named by a time; or the end. */
type Order =
  | readonly [kind: 'write', content: string | Uint8Array, size: number, confirm: boolean]
  | readonly [kind: 'rotate', nowMs: number]
  | readonly [kind: 'close'];

/** `'confirmed'`, or how many texts were lost to errors before one could be written again. */
type Report = 'confirmed' | number;

export class OutputThread<Place = never> implements LogStream {
  readonly #counters = new Int32Array(new SharedArrayBuffer(8));
  readonly #confirmations: (() => void)[] = [];
  readonly #descriptor: number;
  readonly #rotation: Rotation<Place> | undefined;
  #worker: Worker | undefined;
  #sent = 0;
  #lost: (lines: number) => void = () => {};

  constructor(descriptor: number, rotation?: Rotation<Place>) {
    this.#descriptor = descriptor;
    this.#rotation = rotation;
  }

  /** The counters wrap around, and so does their difference. */
  get writableLength(): number {
    return (this.#sent - Atomics.load(this.#counters, FINISHED)) | 0;
  }

  /** Whether it has texts, but has not begun to run. That is slow on a busy host, but never hangs. */
  get isStarting(): boolean {
    return this.#worker !== undefined && Atomics.load(this.#counters, RUNS) === 0;
  }

  /** `written` is called when the text, and all before it, have been written or have failed. */
  write(content: string | Uint8Array, written?: () => void): void {
    const size = content.length + MESSAGE_BYTES;
    this.#sent = (this.#sent + size) | 0;
    if (written !== undefined) this.#confirmations.push(written);
    this.#send(['write', content, size, written !== undefined]);
  }

  /** Later texts go to a new file. */
  rotate(nowMs: number): void {
    this.#send(['rotate', nowMs]);
  }

  /** Closes the file and ends the thread, after what was written. */
  close(): void {
    this.#send(['close']);
  }

  on(event: 'error' | 'lost', handler: (lines: number) => void): void {
    if (event === 'lost') this.#lost = handler;
  }

  /** Starts the thread before the first text needs it. */
  start(): Worker {
    if (this.#worker !== undefined) return this.#worker;
    const { Worker } = process.getBuiltinModule('node:worker_threads');
    const workerData: ThreadData = {
      descriptor: this.#descriptor,
      counters: this.#counters,
      place: this.#rotation?.place,
    };
    // tsx wraps functions in calls of `__name`.
    const source = `const __name = (named) => named; (${threadMain})(${this.#rotation?.next})`;
    const worker = new Worker(source, {
      ...{ eval: true, workerData, env: {}, execArgv: [], trackUnmanagedFds: false },
      ...{ stdout: true, stderr: true, resourceLimits: { maxYoungGenerationSizeMb: 1 } },
    });
    worker.on('message', (report: Report) => {
      if (report === 'confirmed') this.#confirmations.shift()?.();
      else this.#lost(report);
    });
    // A thread that could not start, for lack of descriptors, is tried again with the next text.
    worker.on('error', () => this.#forget());
    worker.unref();
    this.#worker = worker;
    return worker;
  }

  #send(order: Order): void {
    try {
      this.start().postMessage(order);
    } catch {
      // The host allows no further thread. A log must not end its agent.
      this.#forget();
    }
  }

  #forget(): void {
    this.#worker = undefined;
    this.#sent = Atomics.load(this.#counters, FINISHED);
    for (const written of this.#confirmations.splice(0)) setImmediate(written);
  }
}

/** The program of the thread. It is run from its source, so it must use no other code of ours. */
function threadMain(next: NextFile<unknown> | undefined): void {
  const { closeSync, writeSync } = process.getBuiltinModule('node:fs');
  const { parentPort, workerData } = process.getBuiltinModule('node:worker_threads');
  const { counters, place, ...first }: ThreadData = workerData;
  const [finished, runs, againMs] = [0, 1, 1000];
  let { descriptor } = first;
  let lost = 0;
  /** The time for the name of a file that is due, and when one was last tried in vain. */
  let dueMs: number | undefined;
  let failedAtMs = Number.NEGATIVE_INFINITY;
  const rotate = (): void => {
    if (next === undefined || dueMs === undefined) return;
    if (performance.now() - failedAtMs < againMs) return;
    try {
      const old = descriptor;
      descriptor = next(place, dueMs);
      dueMs = undefined;
      closeSync(old);
    } catch {
      // If no new file can be created, the old one stays in use.
      failedAtMs = performance.now();
    }
  };
  const write = (bytes: Uint8Array): void => {
    for (let at = 0; at < bytes.length;) {
      try {
        at += writeSync(descriptor, bytes, at);
      } catch (error) {
        const { code } = error as NodeJS.ErrnoException;
        // Another program may have made the terminal non-blocking.
        if (code === 'EAGAIN') Atomics.wait(counters, runs, 1, 10);
        else {
          // A new file may work where the old one is stale, but not on a full disk.
          if (code !== 'ENOSPC' && code !== 'EDQUOT' && dueMs === undefined) {
            dueMs = Date.now();
            failedAtMs = performance.now();
          }
          lost += 1;
          return;
        }
      }
    }
    if (lost === 0 || bytes.length === 0) return;
    parentPort?.postMessage(lost);
    lost = 0;
  };
  parentPort?.on('message', (order: Order) => {
    if (order[0] === 'rotate') dueMs = order[1];
    else if (order[0] === 'close') {
      parentPort.close();
      closeSync(descriptor);
    } else {
      const [, content, size, confirm] = order;
      if (content.length > 0) rotate();
      write(typeof content === 'string' ? Buffer.from(content) : content);
      Atomics.add(counters, finished, size);
      if (confirm) parentPort.postMessage('confirmed');
    }
  });
  Atomics.store(counters, runs, 1);
}
