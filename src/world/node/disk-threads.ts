/**
 * Raft's own way to the disk. Node has a few threads for all files of a process, and a call on a mount
 * that hangs keeps one of them for good. Raft's calls go to threads that nothing else can use.
 *
 * One thread is usually enough. If a call waits behind a long one, such as the sync of a large
 * snapshot, another thread is started. It ends when one has been enough for a while.
 */

import { toError } from '../../base/errors/text.ts';
import { systemError } from '../errors.ts';
import type { Disk } from '../world.ts';
import { diskOver } from './disk.ts';
import type { FileCalls, OpenFile } from './disk-calls.ts';
import { type DiskJob, DiskThread } from './disk-thread.ts';
import { flushAtExit } from './process-end.ts';

/**
 * For the log, the record of its end, a snapshot that is written, and one that is read or removed.
 * Each takes 10 MB.
 */
const THREADS_MAX = 4;
/** About the time that a thread takes to start. */
const PATIENCE_MS = 50;
/** How long further threads stay after the last call that one of them has taken. */
const SPARE_MS = 30_000;

/** Starts the first thread at once. */
export function startThreadDisk(spareMs = SPARE_MS): Disk {
  return diskOver(callsOf(new DiskThreads(spareMs)));
}

class DiskThreads {
  readonly #threads = new Set<DiskThread>();
  /** Each of raft's few writers and readers waits for its call, so this needs no limit. */
  readonly #waiting: DiskJob[] = [];
  #timer: NodeJS.Timeout | undefined;
  readonly #spareMs: number;
  #spareTimer: NodeJS.Timeout | undefined;

  constructor(spareMs: number) {
    this.#spareMs = spareMs;
    this.#start();
    flushAtExit(this);
  }

  /** The calls that the system has now. Node's exit would wait for them without a limit. */
  get writableLength(): number {
    return [...this.#threads].filter((thread) => thread.isInCall).length;
  }

  run<Result>(call: DiskJob['call']): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ call, resolve, reject });
      this.#dispatch();
    });
  }

  #dispatch(): void {
    if (this.#waiting.length === 0) return;
    if (this.#threads.size === 0) this.#start();
    let isSpare = false;
    for (const thread of this.#threads) {
      const job = thread.isIdle ? this.#waiting.shift() : undefined;
      if (job !== undefined) thread.begin(job);
      if (job !== undefined && isSpare) this.#keepSpares();
      isSpare = true;
    }
    const [first] = this.#waiting;
    if (first === undefined || this.#threads.size >= THREADS_MAX) return;
    this.#timer ??= setTimeout(() => this.#growFor(first), PATIENCE_MS).unref();
  }

  #growFor(job: DiskJob): void {
    this.#timer = undefined;
    const areAllHeld = [...this.#threads].every((thread) => thread.isInCall);
    if (this.#waiting[0] === job && areAllHeld) this.#start();
    this.#dispatch();
  }

  #keepSpares(): void {
    this.#spareTimer ??= setTimeout(() => this.#endSpares(), this.#spareMs).unref();
    this.#spareTimer.refresh();
  }

  #endSpares(): void {
    const threads = [...this.#threads];
    if (!threads.every((thread) => thread.isIdle)) {
      this.#keepSpares();
      return;
    }
    for (const spare of threads.slice(1)) {
      this.#threads.delete(spare);
      spare.end();
    }
  }

  #start(): void {
    try {
      const thread: DiskThread = new DiskThread({
        idle: () => this.#dispatch(),
        ended: () => {
          this.#threads.delete(thread);
          this.#dispatch();
        },
      });
      this.#threads.add(thread);
    } catch (error) {
      // Without any thread the calls fail, and the next one tries again.
      if (this.#threads.size > 0) return;
      for (const job of this.#waiting.splice(0)) job.reject(toError(error));
    }
  }
}

function callsOf(threads: DiskThreads): FileCalls {
  return {
    open: async (...given) => new ThreadFile(threads, await threads.run(['open', ...given])),
    readFile: async (path) => {
      const bytes = await threads.run<Uint8Array>(['readFile', path]);
      return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    },
    readdir: (path) => threads.run(['readdir', path]),
    mkdir: (...given) => threads.run(['mkdir', ...given]),
    rename: (...given) => threads.run(['rename', ...given]),
    rm: (...given) => threads.run(['rm', ...given]),
    realpath: (path) => threads.run(['realpath', path]),
    stat: (path) => threads.run(['stat', path]),
    statfs: (path) => threads.run(['statfs', path]),
  };
}

/** The system gives the number of a closed descriptor to the next file, so no call may outlive it. */
class ThreadFile implements OpenFile {
  readonly #threads: DiskThreads;
  readonly #descriptor: number;
  readonly #open = new Set<Promise<unknown>>();
  #closing: Promise<void> | undefined;

  constructor(threads: DiskThreads, descriptor: number) {
    this.#threads = threads;
    this.#descriptor = descriptor;
  }

  stat(): Promise<{ size: number }> {
    return this.#run(['fstat', this.#descriptor]);
  }

  async read(buffer: Uint8Array, at: number, length: number, position: number) {
    const into = buffer.subarray(at, at + length);
    const descriptor = this.#descriptor;
    return { bytesRead: await this.#run<number>({ kind: 'read', descriptor, position, into }) };
  }

  async writev(chunks: Uint8Array[], position: number) {
    const call = { kind: 'write', descriptor: this.#descriptor, position, chunks } as const;
    return { bytesWritten: await this.#run<number>(call) };
  }

  chmod(mode: number): Promise<void> {
    return this.#run(['fchmod', this.#descriptor, mode]);
  }

  truncate(size: number): Promise<void> {
    return this.#run(['ftruncate', this.#descriptor, size]);
  }

  datasync(): Promise<void> {
    return this.#run(['fdatasync', this.#descriptor]);
  }

  sync(): Promise<void> {
    return this.#run(['fsync', this.#descriptor]);
  }

  close(): Promise<void> {
    this.#closing ??= Promise.allSettled(this.#open).then(() =>
      this.#threads.run<void>(['close', this.#descriptor]),
    );
    return this.#closing;
  }

  async #run<Result>(call: DiskJob['call']): Promise<Result> {
    if (this.#closing !== undefined) throw systemError('EBADF', 'the file is closed');
    const running = this.#threads.run<Result>(call);
    this.#open.add(running);
    try {
      return await running;
    } finally {
      this.#open.delete(running);
    }
  }
}
