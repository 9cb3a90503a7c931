/**
 * The flight recorder: it takes what `capture.ts` has queued, has it encoded, and appends it to the
 * ring. Nothing ever waits for it. What the disk does not take is dropped, and a `gap` entry says so
 * once the disk works again.
 *
 * It is not an actor: it would record itself, and it must outlive the supervisor tree whose end it
 * records.
 */

import { textOf } from '../../base/errors/text.ts';
import { MINUTE_MS } from '../../base/time.ts';
import { guardedDisk } from '../../world/guarded-disk.ts';
import type { Log } from '../../world/log/log.ts';
import { untilNextBeat } from '../../world/pause.ts';
import type { Clock, Disk, TimerId, World } from '../../world/world.ts';
import { Capture } from './capture.ts';
import { type Declarations, Encoder, lineOf } from './encoder.ts';
import type { Origin } from './format.ts';
import { compressed, Ring, readRingFile, ringFiles } from './ring.ts';
import type { Routine } from './routine.ts';
import { scrubbed } from './scrub.ts';

/** The longest time from news to its write, which is what a killed process loses. */
const WRITE_AFTER_MS = 400;
/** How often contexts and counts are sampled, and a disk that has failed is tried again. */
export const SAMPLE_EVERY_MS = 5_000;
/** The routine rounds of this time before news are written with it. */
const LEAD_IN_MS = 5_000;
/**
 * Without news, what is left of the rounds is written this often. It shows that the node was alive.
 * However short it is, each write costs a file system up to three blocks.
 */
const SUMMARY_EVERY_MS = 5 * MINUTE_MS;
/** Entries that are encoded in one pass of the event loop: a millisecond or two. */
const SLICE_MAX = 100;
/** Text that may wait for a slow disk, in characters. More makes a gap. */
const WAITING_MAX = 2 * 1024 * 1024;
/** How long a stop, or a reader, waits for the disk. */
const SETTLE_MS = 2_000;

export interface FlightRecorderOptions {
  readonly world: Pick<World, 'clock' | 'disk'>;
  readonly directory: string;
  readonly bytesMax: number;
  readonly origin: Origin;
  readonly declarations: Declarations;
  readonly routine: Routine;
  readonly log: Log;
}

/** What a node can say about its recording. */
export interface RecordingIndex {
  readonly files: readonly { readonly number: number; readonly beginMs: number }[];
  /** Why the ring cannot be written or listed; empty if it can. */
  readonly problem: string;
}

/** The reading end, for the HTTP API and the RPC method. */
export interface Recordings {
  index(): Promise<RecordingIndex>;
  /** The file, compressed; `undefined` if the ring has no such file. */
  read(number: number): Promise<Uint8Array | undefined>;
}

/** The number of a file that is on no disk. It has the present states while the ring is stuck. */
const PRESENT = 999_999_999;

/** Lines that wait for the disk. With `beginMs`, they are the beginning of a file. */
interface Batch {
  readonly beginMs?: number;
  readonly sinceMs: number;
  text: string;
  count: number;
}

interface Gap {
  readonly since: number;
  readonly reason: string;
  count: number;
}

export class FlightRecorder implements Recordings {
  readonly capture: Capture;
  readonly #options: FlightRecorderOptions;
  readonly #clock: Clock;
  readonly #disk: Disk;
  readonly #encoder: Encoder;
  readonly #ring: Ring;
  #waiting: Batch[] = [];
  /** Characters for the open file, written or waiting; infinite while a file must be begun. */
  #fileLength = Infinity;
  #writing: Promise<void> | undefined;
  /** From a failure until its `gap` entry is written. */
  #gap: Gap | undefined;
  /** While it is true, lines are only counted. */
  #isDropping = false;
  #isStarted = false;
  /** When entries were last taken from the queue, on the monotonic clock. */
  #takenAtMs = 0;
  #soon: TimerId | undefined;
  #beat: TimerId | undefined;

  /** The recorder captures at once, but leaves the disk alone until `start`. */
  constructor(options: FlightRecorderOptions) {
    const { world, directory, bytesMax, declarations, origin, routine } = options;
    this.#options = options;
    this.#clock = world.clock;
    this.#disk = guardedDisk(world, directory, 'brief');
    this.#ring = new Ring(this.#disk, directory, bytesMax);
    this.#encoder = new Encoder(world.clock, declarations, origin);
    this.capture = new Capture(world.clock, routine, () => this.#encodeIn(WRITE_AFTER_MS));
  }

  start(): void {
    this.#isStarted = true;
    this.#encodeIn(WRITE_AFTER_MS);
    this.#awaitBeat();
  }

  /** Writes the rest. A process that has never started writes only to a ring that exists already. */
  async close(): Promise<void> {
    const mayWrite = this.#isStarted;
    this.#isStarted = false;
    for (const timer of [this.#soon, this.#beat]) {
      if (timer !== undefined) this.#clock.clearTimeout(timer);
    }
    const finish = async (): Promise<void> => {
      if (!mayWrite && !(await this.#disk.exists(this.#options.directory))) return;
      this.#isDropping = false;
      this.capture.sample();
      this.#encode(Infinity);
      this.#add([lineOf({ at: this.#encoder.atMs, kind: 'stop' })], this.#encoder.atMs);
      await this.#write();
      await this.#ring.close();
    };
    // The process is ending, and has no place left to report a failure of its recording.
    await this.#atMost(finish().catch(() => {}));
  }

  async index(): Promise<RecordingIndex> {
    if (this.#isStarted) {
      this.capture.sample();
      this.#encode(SLICE_MAX * 10);
    }
    await this.#atMost(this.#write());
    let problem = this.#gap?.reason ?? '';
    const files = await ringFiles(this.#disk, this.#options.directory).catch((error: unknown) => {
      problem ||= scrubbed(textOf(error));
      return [];
    });
    const present = problem === '' ? [] : [{ number: PRESENT, beginMs: this.#encoder.atMs }];
    return { files: [...files, ...present], problem };
  }

  async read(number: number): Promise<Uint8Array | undefined> {
    if (number === PRESENT) return compressed(Buffer.from(this.#beginning()));
    const { directory } = this.#options;
    const file = (await ringFiles(this.#disk, directory)).find((one) => one.number === number);
    return file && readRingFile(this.#disk, directory, file);
  }

  #encodeIn(ms: number): void {
    if (!this.#isStarted || this.#soon !== undefined) return;
    this.#soon = this.#clock.setTimeout(() => {
      this.#soon = undefined;
      this.#encode(SLICE_MAX);
      if (this.capture.queued > 0) this.#encodeIn(0);
      void this.#write();
    }, ms);
  }

  #awaitBeat(): void {
    const beat = (): void => {
      this.#awaitBeat();
      if (this.#writing === undefined) this.#isDropping = false;
      this.capture.sample();
      const nowMs = this.#clock.monotonic();
      const isDue = nowMs - this.#takenAtMs >= SUMMARY_EVERY_MS - SAMPLE_EVERY_MS / 2;
      this.capture.dropRounds(isDue ? Infinity : nowMs - LEAD_IN_MS);
      if (isDue || this.#gap !== undefined) this.#encodeIn(0);
    };
    this.#beat = this.#clock.setTimeout(beat, untilNextBeat(this.#clock, SAMPLE_EVERY_MS));
  }

  #encode(max: number): void {
    const sinceMs = this.#encoder.atMs;
    this.#takenAtMs = this.#clock.monotonic();
    if (!this.#isDropping && this.#fileLength >= this.#ring.fileBytes) {
      this.#waiting.push({ beginMs: sinceMs, sinceMs, text: this.#beginning(), count: 0 });
      this.#fileLength = 0;
    }
    this.#add(this.#encoder.lines(this.capture.take(max)), sinceMs);
  }

  #beginning(): string {
    const gap = this.#gap && lineOf({ at: this.#encoder.atMs, kind: 'gap', ...this.#gap });
    return this.#encoder.beginning() + (gap ?? '');
  }

  #add(lines: readonly string[], sinceMs: number): void {
    if (this.#isDropping && this.#gap !== undefined) this.#gap.count += lines.length;
    if (this.#isDropping || lines.length === 0) return;
    const text = lines.join('');
    const batch = this.#waiting.at(-1) ?? { sinceMs, text: '', count: 0 };
    if (this.#waiting.length === 0) this.#waiting.push(batch);
    batch.text += text;
    batch.count += lines.length;
    this.#fileLength += text.length;
    const length = this.#waiting.reduce((sum, one) => sum + one.text.length, 0);
    const isStuck = this.#writing !== undefined && length > WAITING_MAX;
    if (isStuck) this.#lose([], 'the disk is too slow');
  }

  /** Resolves when nothing waits any more. Never rejects. */
  #write(): Promise<void> {
    if (this.#waiting.length > 0) this.#writing ??= this.#writeAll();
    return this.#writing ?? Promise.resolve();
  }

  async #writeAll(): Promise<void> {
    for (let batch = this.#waiting.shift(); batch; batch = this.#waiting.shift()) {
      try {
        const found = batch.beginMs === undefined ? 0 : await this.#ring.begin(batch.beginMs);
        this.#fileLength += found;
        await this.#ring.append(batch.text);
        if (batch.beginMs !== undefined && !this.#isDropping) this.#endGap();
      } catch (error) {
        this.#lose([batch], scrubbed(textOf(error)));
      }
    }
    this.#writing = undefined;
  }

  #endGap(): void {
    if (this.#gap === undefined) return;
    this.#options.log.info('the flight recorder writes again', { lost: this.#gap.count });
    this.#gap = undefined;
  }

  #lose(failed: readonly Batch[], reason: string): void {
    const lost = [...failed, ...this.#waiting.splice(0)];
    const isNew = this.#gap === undefined;
    this.#gap ??= { since: lost[0]?.sinceMs ?? this.#encoder.atMs, reason, count: 0 };
    this.#gap.count += lost.reduce((sum, { count }) => sum + count, 0);
    this.#isDropping = true;
    this.#fileLength = Infinity;
    if (!isNew) return;
    this.#options.log.warn('the flight recorder cannot write, and leaves a gap until it can', {
      reason,
    });
  }

  #atMost(work: Promise<void>): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#clock.setTimeout(() => resolve(), SETTLE_MS);
      void work.then(() => {
        this.#clock.clearTimeout(timer);
        resolve();
      });
    });
  }
}
