/** Reads the output of a program, however long it is, and keeps its last bytes. */

import type { Readable } from 'node:stream';
import type { ProgramEnd, ProgramRequest } from '../world.ts';
import type { Complaint } from './program-start.ts';

/** Output up to this length is read as fast as it comes. */
const UNPACED_BYTES = 1024 * 1024;
/**
 * What is longer shares this rate, 64 MB a second, with the long outputs of all other programs. A
 * program that prints without end then mostly waits, instead of taking a core from the server.
 */
const PACED_BYTES_PER_MS = 64_000;
/** A shorter wait is not worth a timer. */
const PAUSE_MS_MIN = 5;

/** When the shared rate has paid for all that was read. */
let paidAtMs = 0;

export class ProgramOutput {
  /** Resolves when the last writer has gone, and all is read. */
  readonly ended: Promise<unknown>;
  readonly #last: LastBytes;
  readonly #onOutput: ProgramRequest['onOutput'];
  readonly #complaint: Complaint | undefined;
  #holds = 0;
  #isPaced = true;

  /** Reads no faster than `onOutput` takes the chunks. */
  constructor(pipes: readonly Readable[], request: ProgramRequest, complaint?: Complaint) {
    this.#last = new LastBytes(request.outputBytesMax);
    this.#onOutput = request.onOutput;
    this.#complaint = complaint;
    this.ended = Promise.all(pipes.map((pipe) => new Promise((end) => pipe.once('close', end))));
    for (const pipe of pipes) {
      pipe.on('error', () => {});
      pipe.on('data', (chunk: Buffer) => {
        const taken = this.#add(complaint?.pass(chunk) ?? chunk);
        if (taken === undefined) return;
        this.#holds += 1;
        pipe.pause();
        void taken.finally(() => {
          this.#holds -= 1;
          pipe.resume();
        });
      });
    }
  }

  /** Reads the rest at full speed, for when the program has exited. */
  hurry(): void {
    this.#isPaced = false;
  }

  /** Whether reading is paused, so that more output may wait in the pipes. */
  isHeld(): boolean {
    return this.#holds > 0;
  }

  close(): Pick<ProgramEnd, 'output' | 'outputBytes'> {
    if (this.#complaint !== undefined) void this.#add(this.#complaint.release());
    return { output: this.#last.kept(), outputBytes: this.#last.total };
  }

  /** If it returns a promise, no more is read until that resolves. */
  #add(chunk: Buffer): Promise<void> | undefined {
    if (chunk.length === 0) return undefined;
    this.#last.add(chunk);
    if (this.#onOutput !== undefined) return this.#onOutput(plainBytes(chunk));
    return this.#isPaced && this.#last.total > UNPACED_BYTES ? paced(chunk.length) : undefined;
  }
}

function paced(bytes: number): Promise<void> | undefined {
  const nowMs = performance.now();
  paidAtMs = Math.max(paidAtMs, nowMs) + bytes / PACED_BYTES_PER_MS;
  if (paidAtMs - nowMs < PAUSE_MS_MIN) return undefined;
  return new Promise((resolve) => setTimeout(resolve, paidAtMs - nowMs));
}

function plainBytes({ buffer, byteOffset, length }: Buffer): Uint8Array {
  return new Uint8Array(buffer, byteOffset, length);
}

/** Keeps the last bytes of an output of any length. */
class LastBytes {
  total = 0;
  readonly #max: number;
  #chunks: Buffer[] = [];
  #size = 0;

  constructor(max: number) {
    this.#max = max;
  }

  add(chunk: Buffer): void {
    this.total += chunk.length;
    this.#size += chunk.length;
    this.#chunks.push(chunk);
    // Chunks are joined rarely, so that many small ones cost no more than a few large ones.
    if (this.#size > 2 * this.#max + chunk.length) this.#join();
  }

  kept(): Uint8Array {
    this.#join();
    return plainBytes(this.#chunks[0] ?? Buffer.alloc(0));
  }

  #join(): void {
    const all = Buffer.concat(this.#chunks);
    const kept = Buffer.from(all.subarray(Math.max(all.length - this.#max, 0)));
    this.#chunks = [kept];
    this.#size = kept.length;
  }
}
