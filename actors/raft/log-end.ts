/**
 * Records how far the raft log was durable. A log that was cut short or removed looks like one whose
 * last write a crash has interrupted, and only this record tells the two apart.
 *
 * It is written a second after a write and at a stop, and no write waits for its result. It is synced,
 * because a power failure is the likeliest cause of a damaged log, and must not take the record too.
 * It may lag by any number of entries, but is never ahead of the log.
 */

import { posix } from 'node:path';
import { SECOND_MS } from '../../src/base/time.ts';
import { decodeOwnFile, encodeOwnFile } from '../../src/wire/own-file.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { Clock, World } from '../../src/world/world.ts';

export interface LogEnd {
  /** Of the newest segment. */
  readonly sequence: number;
  readonly bytes: number;
}

export class LogEndFile {
  readonly path: string;
  readonly #world: Pick<World, 'disk' | 'clock'>;
  readonly #log: Log;
  #timer: ReturnType<Clock['setTimeout']> | undefined;
  #hasSaved = false;
  #isNameDurable = false;
  #writing: Promise<void> = Promise.resolve();
  /** The position that waits for its turn. A newer one replaces it, so a slow disk has no backlog. */
  #next: LogEnd | undefined;

  constructor(world: Pick<World, 'disk' | 'clock'>, log: Log, path: string) {
    this.#world = world;
    this.#log = log;
    this.path = path;
  }

  /** `undefined` if the file is missing or damaged, as after a power failure during its write. */
  async load(): Promise<LogEnd | undefined> {
    const { disk } = this.#world;
    if (!(await disk.exists(this.path))) return undefined;
    const held = decodeOwnFile(await disk.readFile(this.path))?.value;
    const [sequence, bytes]: readonly unknown[] = Array.isArray(held) ? held : [];
    return typeof sequence === 'number' && typeof bytes === 'number'
      ? { sequence, bytes }
      : undefined;
  }

  saveSoon(log: { readonly end: LogEnd | undefined }): void {
    // Without a first record, even a log that is gone would go unnoticed.
    if (!this.#hasSaved) void this.save(log.end);
    else this.#timer ??= this.#world.clock.setTimeout(() => void this.save(log.end), SECOND_MS);
  }

  /** Never rejects: raft itself reports a disk that takes no writes. */
  save(end: LogEnd | undefined): Promise<void> {
    if (this.#timer !== undefined) this.#world.clock.clearTimeout(this.#timer);
    this.#timer = undefined;
    if (end === undefined) return this.#writing;
    this.#hasSaved = true;
    const isQueued = this.#next !== undefined;
    this.#next = end;
    if (isQueued) return this.#writing;
    this.#writing = this.#writing
      .then(() => {
        const newest = this.#next ?? end;
        this.#next = undefined;
        return this.#write(newest);
      })
      .catch((error: unknown) => this.#log.debug('the end of the log is not recorded', { error }));
    return this.#writing;
  }

  async #write({ sequence, bytes }: LogEnd): Promise<void> {
    const content = encodeOwnFile([sequence, bytes]);
    const { disk } = this.#world;
    const file = await disk.open(this.path, 'create');
    try {
      await file.write(0, [content]);
      await file.truncate(content.length);
      await file.sync();
    } finally {
      await file.close();
    }
    if (this.#isNameDurable) return;
    await disk.syncDirectory(posix.dirname(this.path));
    this.#isNameDurable = true;
  }
}
