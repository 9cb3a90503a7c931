/** One forwarding worker, as its parent sees it. `worker-main.ts` is its program. */

import { type ChildProcess, type SendHandle, spawn } from 'node:child_process';
import type { JoinListener } from '../../join-types.ts';
import { runningExecutable } from '../own-program.ts';
import type { DirectStream } from './stream.ts';
import type { Order, Report } from './worker-messages.ts';

/** A worker takes 45 MB, so it ends when it has had no connection for this long. */
const UNUSED_MS = 60_000;

/** How `worker-main.ts` is run. */
export interface WorkerProgram {
  /** By default the executable of this process. */
  readonly file?: string;
  readonly args: readonly string[];
  /** For its standard input. */
  readonly input?: string;
}

export interface MovedPair {
  readonly near: DirectStream;
  readonly far: DirectStream;
  readonly listener: JoinListener;
}

export class ForwardingWorker {
  /** The share of its last period in which it was working; 1 until it is ready. */
  busy = 1;
  isReady = false;
  readonly #child: ChildProcess;
  readonly #pairs = new Map<number, MovedPair>();
  readonly #ended: (problem?: Error) => void;
  #lastPair = 0;
  #unused: NodeJS.Timeout | undefined;
  #isOver = false;

  /** `ended` is called once. */
  constructor({ file, args, input }: WorkerProgram, ended: (problem?: Error) => void) {
    this.#ended = ended;
    // It needs no token or other secret of the environment.
    this.#child = spawn(file ?? runningExecutable(), args, {
      argv0: process.execPath,
      stdio: [input ? 'pipe' : 'ignore', 'ignore', 'pipe', 'ipc'],
      env: {},
    });
    this.#child.stdin?.on('error', () => {}).end(input);
    // An inherited pipe would become blocking, also for the log of this process.
    this.#child.stderr?.on('data', (text: Buffer) => process.stderr.write(text));
    this.#child.on('message', (report) => this.#read(report as Report));
    this.#child.on('error', (error) => this.#end(error));
    this.#child.on('exit', (code, signal) =>
      this.#end(new Error(`the worker has ended with ${signal ?? `code ${code}`}`)),
    );
    this.#endIfUnused();
  }

  /** Both streams must be at rest. Returns the function that closes them. */
  take(moved: MovedPair): () => void {
    this.#lastPair += 1;
    const pair = this.#lastPair;
    this.#pairs.set(pair, moved);
    clearTimeout(this.#unused);
    this.#send({ kind: 'near', pair }, moved.near);
    this.#send({ kind: 'far', pair }, moved.far);
    return () => this.#send({ kind: 'destroy', pair });
  }

  #send(order: Order, stream?: DirectStream): void {
    if (this.#isOver) return;
    // Node sends handles as it sends the sockets around them.
    this.#child.send(order, stream?.surrender() as SendHandle);
  }

  #read(report: Report): void {
    if (report.kind === 'ready') {
      this.isReady = true;
      this.busy = 0;
    } else if (report.kind === 'taken') closeHere(this.#pairs.get(report.pair));
    else {
      this.busy = report.busy;
      for (const [pair, forward, backward] of report.bytes) {
        this.#pairs.get(pair)?.listener.forward(forward);
        this.#pairs.get(pair)?.listener.backward(backward);
      }
      for (const [pair, text] of report.closed) {
        this.#closed(pair, text === null ? undefined : new Error(text));
      }
    }
  }

  #closed(pair: number, error: Error | undefined): void {
    const moved = this.#pairs.get(pair);
    this.#pairs.delete(pair);
    if (error === undefined) closeHere(moved);
    else for (const stream of [moved?.near, moved?.far]) stream?.reset();
    moved?.listener.closed(error);
    this.#endIfUnused();
  }

  #endIfUnused(): void {
    if (this.#pairs.size > 0 || this.#isOver) return;
    clearTimeout(this.#unused);
    this.#unused = setTimeout(() => this.#end(undefined), UNUSED_MS).unref();
  }

  #end(problem: Error | undefined): void {
    if (this.#isOver) return;
    this.#isOver = true;
    clearTimeout(this.#unused);
    this.#child.kill('SIGKILL');
    for (const pair of [...this.#pairs.keys()]) this.#closed(pair, problem);
    this.#ended(problem);
  }
}

/** The connections stay open while the worker has its own descriptors. */
function closeHere(moved: MovedPair | undefined): void {
  moved?.near.destroy();
  moved?.far.destroy();
}
