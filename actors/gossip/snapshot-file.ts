/** serf's snapshot file. Lines are appended, and the file is rewritten when it is too long. */

import { posix } from 'node:path';
import {
  EMPTY_SNAPSHOT,
  parseSnapshot,
  renderSnapshot,
  renderSnapshotLine,
  SnapshotContent,
  type SnapshotLine,
  type SnapshotState,
} from '../../src/wire/gossip/snapshot.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { DiskFile, TimerId, World } from '../../src/world/world.ts';

const FLUSH_MS = 500;
/** The file is rewritten beyond this size, or beyond `BYTES_A_NODE` for each alive member. */
const COMPACT_BYTES_MIN = 128 * 1024;
const BYTES_A_NODE = 2 * 128;
/** Lines that wait for the disk. Beyond this, the oldest are dropped, and the file is rewritten. */
const WAITING_MAX = 10_000;
/**
 * A node that comes back from a power failure and knows no member stays alone for minutes: the others
 * still get answers from it, and so see no reason to call. The first members are therefore synced.
 * A few are enough to rejoin, and the changes of a large pool must not keep raft's disk busy.
 */
const SYNCED_MEMBERS = 8;

/** The content of a snapshot file; empty when there is no file. Rejects with the disk's error. */
export async function loadSnapshot(
  world: World,
  path: string,
  afterLeave: 'forget' | 'rejoin',
): Promise<SnapshotState> {
  if (!(await world.disk.exists(path))) return EMPTY_SNAPSHOT;
  const content = await world.disk.readFile(path);
  return parseSnapshot(Buffer.from(content).toString('utf8'), afterLeave);
}

export interface SnapshotFileOptions {
  readonly world: World;
  readonly log: Log;
  readonly path: string;
  readonly afterLeave: 'forget' | 'rejoin';
  readonly facts: SnapshotState;
}

export class SnapshotFile {
  readonly #options: SnapshotFileOptions;
  readonly #content: SnapshotContent;
  #waiting: string[] = [];
  #timer: TimerId | null = null;
  #file: DiskFile | null = null;
  #bytes = 0;
  #writing: Promise<void> = Promise.resolve();
  #needsCompaction = false;
  #needsSync = false;

  constructor(options: SnapshotFileOptions) {
    this.#options = options;
    this.#content = new SnapshotContent(options.facts, options.afterLeave);
  }

  /** The content of the file, with the lines that are not written yet. */
  get facts(): SnapshotState {
    return this.#content.facts();
  }

  append(lines: readonly SnapshotLine[]): void {
    for (const line of lines) {
      this.#content.apply(line);
      this.#needsSync ||= line.kind === 'alive' && this.#content.aliveCount <= SYNCED_MEMBERS;
      this.#waiting.push(`${renderSnapshotLine(line)}\n`);
    }
    if (this.#waiting.length > WAITING_MAX) {
      this.#waiting.splice(0, this.#waiting.length - WAITING_MAX);
      this.#needsCompaction = true;
    }
    this.#timer ??= this.#options.world.clock.setTimeout(() => this.#flushSoon(), FLUSH_MS);
  }

  #flushSoon(): void {
    this.#timer = null;
    this.#writing = this.#writing.then(() => this.#write());
  }

  async #write(): Promise<void> {
    const [text, needsSync] = [this.#waiting.join(''), this.#needsSync];
    this.#waiting = [];
    this.#needsSync = false;
    try {
      const limit = Math.max(COMPACT_BYTES_MIN, BYTES_A_NODE * this.#content.aliveCount);
      if (this.#needsCompaction || this.#bytes + text.length > limit) await this.#compact();
      else await this.#extend(Buffer.from(text), needsSync);
    } catch (error) {
      this.#needsCompaction = true;
      this.#options.log.error('writing the gossip snapshot failed', { error });
    }
  }

  async #extend(bytes: Buffer, needsSync: boolean): Promise<void> {
    const { world, path } = this.#options;
    if (bytes.length === 0) return;
    if (this.#file === null) {
      this.#file = await world.disk.open(path, 'create');
      this.#bytes = await this.#file.size();
    }
    await this.#file.write(this.#bytes, [bytes]);
    this.#bytes += bytes.length;
    if (!needsSync) return;
    await this.#file.sync();
    await world.disk.syncDirectory(posix.dirname(path));
  }

  async #compact(): Promise<void> {
    await this.#file?.close();
    this.#file = null;
    const content = Buffer.from(renderSnapshot(this.facts));
    await this.#options.world.disk.writeFileAtomic(this.#options.path, content);
    this.#bytes = content.length;
    this.#needsCompaction = false;
  }

  /** Writes the waiting lines and closes the file; `append` opens it again. Never rejects. */
  async close(): Promise<void> {
    if (this.#timer !== null) this.#options.world.clock.clearTimeout(this.#timer);
    this.#flushSoon();
    await this.#writing;
    const file = this.#file;
    this.#file = null;
    try {
      await file?.sync();
      await file?.close();
    } catch (error) {
      this.#options.log.error('closing the gossip snapshot failed', { error });
    }
  }
}
