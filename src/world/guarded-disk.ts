/**
 * A disk for a place that may hang, such as a network share or a mounted secret.
 *
 * A call of a hung mount cannot be cancelled, and keeps one of the process's few threads for files.
 * So each place has at most one call outstanding. The others wait for it, and fail when it is
 * overdue; from then on, they fail at once until the place answers again.
 *
 * The time in which the process did not run is not held against the place. After a stall, timers fire
 * before the answers of the disk are seen, and a disk that works would look as if it hung.
 */

import { SECOND_MS } from '../base/time.ts';
import { codeOf, systemErrorFrom } from './errors.ts';
import type { Clock, Disk, DiskFile, TimerId } from './world.ts';

/** How long one call may take. A sleeping hard disk needs up to ten seconds. */
const ANSWER_MS = { patient: 15 * SECOND_MS, brief: 5 * SECOND_MS } as const;
/** A patient caller gives a call that writes this much longer, and a second for each unsynced MB. */
const WRITING_MS = 45 * SECOND_MS;
const BYTES_PER_MS_MIN = 1000;
/** The step in which the wait for a call is counted. Of a stall, at most one step counts. */
const STEP_MS = SECOND_MS;

/** `brief` is for a caller that would rather do without the place than wait. */
export type Patience = keyof typeof ANSWER_MS;

interface GuardedWorld {
  readonly disk: Disk;
  readonly clock: Pick<Clock, 'monotonic' | 'setTimeout' | 'clearTimeout'>;
}

interface Call<Result> {
  /** The operation and its path, for the error. */
  readonly what: string;
  run(): Promise<Result>;
  /** The time that it may take beyond `ANSWER_MS`. */
  readonly extraMs?: number;
  /** It runs even if its caller has given up before its turn. */
  readonly isCleanup?: true;
  /** Gets a result that comes after the caller has given up. */
  late?(result: Result): void;
}

interface Turn {
  readonly what: string;
  readonly extraMs: number;
  start(): Promise<void>;
}

/** The places of each disk, by name. They outlive the actors that use them, as a hung call does. */
const PLACES = new WeakMap<Disk, Map<string, Place>>();
/** The places of `guardedCall`, which belong to the process. */
const OTHER_PLACES = new Map<string, Place>();

/** All disks of the same `place` share its one outstanding call. */
export function guardedDisk(world: GuardedWorld, place: string, patience: Patience = 'patient') {
  const places = PLACES.get(world.disk) ?? new Map<string, Place>();
  const known = places.get(place) ?? new Place(world.clock);
  PLACES.set(world.disk, places.set(place, known));
  return diskOf(world.disk, (call) => known.run(call, patience));
}

/** Gives the brief limit to a call of the real file system that no `Disk` offers. */
export function guardedCall<Result>(
  clock: GuardedWorld['clock'],
  place: string,
  call: Pick<Call<Result>, 'what' | 'run'>,
): Promise<Result> {
  const known = OTHER_PLACES.get(place) ?? new Place(clock);
  OTHER_PLACES.set(place, known);
  return known.run(call, 'brief');
}

/** Whether a guarded disk has given up a call, as opposed to an answer of the file system. */
export function isDiskSilence(error: unknown): boolean {
  return codeOf(error) === 'EHUNG';
}

/** How long the oldest outstanding call of any place has been running; 0 if there is none. */
export function longestCallMs(disk: Disk): number {
  const places = [...(PLACES.get(disk)?.values() ?? []), ...OTHER_PLACES.values()];
  return Math.max(0, ...places.map((place) => place.runningMs));
}

/** Measures for how long the process has waited for a call while it was running itself. */
class Wait {
  readonly #clock: GuardedWorld['clock'];
  readonly #limitMs: number;
  readonly sinceMs: number;
  #countedMs = 0;
  #stepBeganMs: number;
  #timer: TimerId;

  /** The count ends beyond `limitMs`, so a call that hangs for ever keeps no timer. */
  constructor(clock: GuardedWorld['clock'], limitMs: number) {
    this.#clock = clock;
    this.#limitMs = limitMs;
    this.sinceMs = clock.monotonic();
    this.#stepBeganMs = this.sinceMs;
    this.#timer = clock.setTimeout(() => this.#step(), STEP_MS);
  }

  get ms(): number {
    return this.#countedMs + Math.min(STEP_MS, this.#clock.monotonic() - this.#stepBeganMs);
  }

  end(): void {
    this.#clock.clearTimeout(this.#timer);
  }

  #step(): void {
    this.#countedMs = this.ms;
    this.#stepBeganMs = this.#clock.monotonic();
    if (this.#countedMs < this.#limitMs)
      this.#timer = this.#clock.setTimeout(() => this.#step(), STEP_MS);
  }
}

class Place {
  readonly #clock: GuardedWorld['clock'];
  readonly #waiting = new Set<Turn>();
  #running: (Turn & { readonly wait: Wait }) | undefined;

  constructor(clock: GuardedWorld['clock']) {
    this.#clock = clock;
  }

  get runningMs(): number {
    return this.#running === undefined ? 0 : this.#clock.monotonic() - this.#running.wait.sinceMs;
  }

  run<Result>(call: Call<Result>, patience: Patience): Promise<Result> {
    return new Promise((resolve, reject) => {
      let timer: TimerId | undefined;
      let isGivenUp = false;
      const turn: Turn = {
        what: call.what,
        extraMs: call.extraMs ?? 0,
        start: async () => {
          try {
            const result = await call.run();
            if (isGivenUp) call.late?.(result);
            resolve(result);
          } catch (error) {
            reject(error);
          }
          if (timer !== undefined) this.#clock.clearTimeout(timer);
        },
      };
      // Only the age of the outstanding call counts, so a busy place that answers fails nobody.
      const watch = (): void => {
        const extraMs = patience === 'patient' ? (this.#running?.extraMs ?? 0) : 0;
        const leftMs = ANSWER_MS[patience] + extraMs - (this.#running?.wait.ms ?? 0);
        if (leftMs >= 1) {
          timer = this.#clock.setTimeout(watch, Math.min(leftMs, ANSWER_MS[patience]));
          return;
        }
        isGivenUp = true;
        if (!call.isCleanup) this.#waiting.delete(turn);
        const text = `the file system has not answered for ${Math.round(this.runningMs / SECOND_MS)} s`;
        // The file of this caller may be on another mount, which works.
        const what = this.#running?.what ?? call.what;
        reject(systemErrorFrom(Object.assign(new Error(text), { code: 'EHUNG' }), what));
      };
      this.#waiting.add(turn);
      watch();
      if (this.#running === undefined) void this.#work();
    });
  }

  async #work(): Promise<void> {
    for (const turn of this.#waiting) {
      this.#waiting.delete(turn);
      const wait = new Wait(this.#clock, ANSWER_MS.patient + turn.extraMs);
      this.#running = { wait, ...turn };
      await turn.start();
      wait.end();
    }
    this.#running = undefined;
  }
}

type Run = <Result>(call: Call<Result>) => Promise<Result>;

function diskOf(disk: Disk, run: Run): Disk {
  const reads = <T>(what: string, call: () => Promise<T>) => run({ what, run: call });
  const writes = <T>(what: string, call: () => Promise<T>) =>
    run({ what, run: call, extraMs: WRITING_MS });
  return {
    open: (path, mode) =>
      run({
        what: `open ${path}`,
        run: async () => fileOf(await disk.open(path, mode), run),
        late: (file) => void file.close().catch(() => {}),
      }),
    readFile: (path) => reads(`open ${path}`, () => disk.readFile(path)),
    list: (path) => reads(`open ${path}`, () => disk.list(path)),
    exists: (path) => reads(`stat ${path}`, () => disk.exists(path)),
    inspect: (path) => reads(`open ${path}`, () => disk.inspect(path)),
    space: (path) => reads(`statfs ${path}`, () => disk.space(path)),
    makeDirectory: (path) => reads(`mkdir ${path}`, () => disk.makeDirectory(path)),
    writeFileAtomic: (path, ...rest) =>
      writes(`write ${path}`, () => disk.writeFileAtomic(path, ...rest)),
    rename: (from, to) => writes(`rename ${from} ${to}`, () => disk.rename(from, to)),
    remove: (path) => writes(`remove ${path}`, () => disk.remove(path)),
    syncDirectory: (path) => writes(`sync ${path}`, () => disk.syncDirectory(path)),
  };
}

function fileOf(file: DiskFile, run: Run): DiskFile {
  const { path } = file;
  let writtenBytes = 0;
  const writing = (verb: string, call: () => Promise<void>, chunks: readonly Uint8Array[] = []) => {
    for (const chunk of chunks) writtenBytes += chunk.length;
    const extraMs = WRITING_MS + writtenBytes / BYTES_PER_MS_MIN;
    return { what: `${verb} ${path}`, run: call, extraMs };
  };
  return {
    path,
    size: () => run({ what: `stat ${path}`, run: () => file.size() }),
    read: (offset, length) =>
      run({
        what: `read ${path}`,
        run: () => file.read(offset, length),
        extraMs: length / BYTES_PER_MS_MIN,
      }),
    write: (offset, chunks) => run(writing('write', () => file.write(offset, chunks), chunks)),
    writeDurably: (offset, chunks) =>
      run(writing('write', () => file.writeDurably(offset, chunks), chunks)),
    truncate: (size) => run(writing('truncate', () => file.truncate(size))),
    sync: () => run(writing('sync', () => file.sync())),
    close: () => run({ isCleanup: true, ...writing('close', () => file.close()) }),
  };
}
