/**
 * A thread that makes one blocking call of `node:fs` at a time, and so needs no thread of Node's pool.
 *
 *     main thread                                  disk thread
 *     puts the call into `order`, or on the port   sleeps on `order[KIND]`
 *     sets `order[KIND]`, and wakes it         →   makes the call, and clears `order[KIND]`
 *     gets the answer                          ←   sets `order[COUNT]`, or posts the result or the error
 *
 * Reads and writes pass their arguments, bytes and results through shared memory: a message would cost
 * more CPU time than the system call.
 */

import { MessageChannel, Worker } from 'node:worker_threads';

/** More than the largest frame of raft's log, which so takes one write. Untouched pages cost nothing. */
const SHARED_BYTES = 8 * 1024 * 1024;

/** The places in `order`, and the values of its `KIND`. */
const [KIND, DESCRIPTOR, LENGTH, COUNT] = [0, 1, 2, 3];
const [NONE, WRITE, READ, NAMED] = [0, 1, 2, 3];
/** The `COUNT` of a call whose answer comes on the port. */
const POSTED = -1;

/**
 * The program of the thread. As text it is the same in the sources, the bundle and the single
 * executable, which have no file in common.
 */
const PROGRAM = `
const fs = process.getBuiltinModule('node:fs');
const { workerData, receiveMessageOnPort } = process.getBuiltinModule('node:worker_threads');
const { order, position, bytes, port } = workerData;
function call(kind) {
  if (kind === ${WRITE}) return fs.writeSync(order[${DESCRIPTOR}], bytes, 0, order[${LENGTH}], position[0]);
  if (kind === ${READ}) return fs.readSync(order[${DESCRIPTOR}], bytes, 0, order[${LENGTH}], position[0]);
  const [name, ...given] = receiveMessageOnPort(port).message;
  return { value: fs[name + 'Sync'](...given) };
}
for (;;) {
  while (Atomics.load(order, ${KIND}) === ${NONE}) Atomics.wait(order, ${KIND}, ${NONE});
  let answer;
  try {
    answer = call(Atomics.load(order, ${KIND}));
  } catch ({ code, message }) {
    answer = { failure: { code, message } };
  }
  Atomics.store(order, ${KIND}, ${NONE});
  const isCount = typeof answer === 'number';
  Atomics.store(order, ${COUNT}, isCount ? answer : ${POSTED});
  Atomics.notify(order, ${COUNT});
  if (isCount) continue;
  const { value } = answer;
  const isLarge = value instanceof Uint8Array && value.length > 65536;
  port.postMessage(answer, isLarge ? [value.buffer] : []);
}`;

export type DiskCall = { readonly descriptor: number; readonly position: number } & (
  | { readonly kind: 'write'; readonly chunks: readonly Uint8Array[] }
  | { readonly kind: 'read'; readonly into: Uint8Array }
);

/** A function of `node:fs` without its ending `Sync`, and its arguments. */
export type NamedCall = readonly [name: string, ...given: unknown[]];

export interface DiskJob {
  readonly call: DiskCall | NamedCall;
  resolve(result: unknown): void;
  reject(error: Error): void;
}

type Answer =
  number | { readonly value?: unknown; readonly failure?: { code?: string; message: string } };

export interface DiskThreadListener {
  idle(): void;
  ended(): void;
}

export class DiskThread {
  readonly #order = new Int32Array(new SharedArrayBuffer(16));
  readonly #position = new Float64Array(new SharedArrayBuffer(8));
  readonly #bytes = Buffer.from(new SharedArrayBuffer(SHARED_BYTES));
  readonly #port;
  readonly #worker: Worker;
  readonly #listener: DiskThreadListener;
  #job: DiskJob | undefined;
  #isOnline = false;

  /** Throws if the system gives no thread. It keeps the process alive only during a job. */
  constructor(listener: DiskThreadListener) {
    const { port1, port2: port } = new MessageChannel();
    this.#port = port1;
    this.#listener = listener;
    const worker = new Worker(PROGRAM, {
      eval: true,
      workerData: { order: this.#order, position: this.#position, bytes: this.#bytes, port },
      transferList: [port],
      // It loads nothing that the options of this process name, and has no outputs.
      execArgv: [],
      env: {},
      stdout: true,
      stderr: true,
      // Another thread may close a file that this one has opened.
      trackUnmanagedFds: false,
      resourceLimits: { maxYoungGenerationSizeMb: 3 },
    });
    let cause: unknown;
    worker.once('online', () => {
      this.#isOnline = true;
    });
    worker.on('error', (error) => {
      cause = error;
    });
    worker.once('exit', () => {
      port1.close();
      this.#job?.reject(new Error(`the thread for the disk has ended: ${cause}`, { cause }));
      listener.ended();
    });
    port1.on('message', (answer: Answer) => this.#settle(answer));
    port1.unref();
    worker.unref();
    this.#worker = worker;
  }

  get isIdle(): boolean {
    return this.#job === undefined;
  }

  /** Whether the system has its call now. An answer that waits for the main thread does not count. */
  get isInCall(): boolean {
    return this.#isOnline && Atomics.load(this.#order, KIND) !== NONE;
  }

  /** Only while it is idle. A read or a write may be short, as the system call may be. */
  begin(job: DiskJob): void {
    const { call } = job;
    this.#job = job;
    this.#port.ref();
    if ('kind' in call) {
      const isWrite = call.kind === 'write';
      this.#order[DESCRIPTOR] = call.descriptor;
      this.#order[LENGTH] = isWrite
        ? this.#share(call.chunks)
        : Math.min(call.into.length, SHARED_BYTES);
      this.#position[0] = call.position;
      void this.#awaitCount(job);
      Atomics.store(this.#order, KIND, isWrite ? WRITE : READ);
    } else {
      this.#port.postMessage(call);
      Atomics.store(this.#order, KIND, NAMED);
    }
    Atomics.notify(this.#order, KIND);
  }

  /** Only while it is idle. The files that it has opened stay open. */
  end(): void {
    void this.#worker.terminate();
  }

  /** It must begin before the call does, or it could miss its end. */
  async #awaitCount(job: DiskJob): Promise<void> {
    await Atomics.waitAsync(this.#order, COUNT, Atomics.load(this.#order, COUNT)).value;
    const count = Atomics.load(this.#order, COUNT);
    if (this.#job === job && count !== POSTED) this.#settle(count);
  }

  /** Copies as much as fits, and returns its length. */
  #share(chunks: readonly Uint8Array[]): number {
    let length = 0;
    for (const chunk of chunks) {
      const end = Math.min(length + chunk.length, SHARED_BYTES);
      // Into shared memory, `set` copies byte by byte unless both places are aligned. `fill` does not.
      if (end > length) this.#bytes.fill(chunk, length, end);
      length = end;
    }
    return length;
  }

  #settle(answer: Answer): void {
    const job = this.#job;
    this.#job = undefined;
    this.#port.unref();
    if (job === undefined) return;
    if (typeof answer === 'number') {
      if ('into' in job.call) job.call.into.set(this.#bytes.subarray(0, answer));
      job.resolve(answer);
    } else if (answer.failure === undefined) job.resolve(answer.value);
    else job.reject(Object.assign(new Error(answer.failure.message), answer.failure));
    this.#listener.idle();
  }
}
