/**
 * `log_file` and its rotation, with Consul's file names: `agent.log` is written as
 * `agent-<time>.log`, and a new file is started after some time or size. A symbolic link with the
 * plain name points to the newest file.
 */

import {
  createWriteStream,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  type WriteStream,
} from 'node:fs';
import { basename, dirname, extname, join } from 'node:path';
import { fileErrorText } from '../../base/errors/file.ts';
import type { Clock } from '../world.ts';

export interface LogFileSettings {
  /** If it ends with `/` it is a folder, and the file in it is `mobius.log`. */
  readonly path: string;
  readonly rotateAfterMs: number;
  /** 0 = no size limit. */
  readonly rotateBytes: number;
  /** Number of older files to keep; 0 = all, negative = none. */
  readonly filesMax: number;
}

/** Readable by the group, for log shippers, as in Consul. */
const FILE_MODE = 0o640;
/** Limit of bytes that are buffered while the disk stalls; further lines are dropped. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024;

export class LogFile {
  readonly #settings: LogFileSettings;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #folder: string;
  /** `agent` and `.log` of `agent.log`. */
  readonly #stem: string;
  readonly #ending: string;
  #stream: WriteStream;
  #openedMs = 0;
  #bytes = 0;

  /** Throws when the file cannot be created. */
  constructor(settings: LogFileSettings, clock: Pick<Clock, 'now'>) {
    const { path } = settings;
    const name = path.endsWith('/') ? 'mobius.log' : basename(path);
    this.#settings = settings;
    this.#clock = clock;
    this.#folder = path.endsWith('/') ? path : dirname(path);
    this.#ending = extname(name) || '.log';
    this.#stem = name.endsWith(this.#ending) ? name.slice(0, -this.#ending.length) : name;
    try {
      mkdirSync(this.#folder, { recursive: true });
      this.#prune();
      this.#stream = this.#open();
    } catch (error) {
      throw new Error(`Failed to setup logging: ${fileErrorText('open', path, error)}`, {
        cause: error,
      });
    }
  }

  /** Writes whole lines. Lines that cannot be written are lost: a log must not end its agent. */
  write(line: string): void {
    if (this.#isDue()) this.#rotate();
    if (this.#stream.writableLength > WAITING_BYTES_MAX) return;
    this.#bytes += Buffer.byteLength(line);
    this.#stream.write(line);
  }

  /** Resolves when everything is written. */
  close(): Promise<void> {
    const stream = this.#stream;
    return new Promise((resolve) => {
      if (stream.destroyed) resolve();
      stream.once('close', resolve);
      stream.end();
    });
  }

  #isDue(): boolean {
    const { rotateAfterMs, rotateBytes } = this.#settings;
    if (this.#stream.destroyed) return true;
    if (rotateBytes > 0 && this.#bytes >= rotateBytes) return true;
    return this.#clock.now() - this.#openedMs >= rotateAfterMs;
  }

  #rotate(): void {
    try {
      this.#prune();
      const next = this.#open();
      this.#stream.end();
      this.#stream = next;
    } catch {
      // If no new file can be created, the old one stays in use and the next line tries again.
    }
  }

  #open(): WriteStream {
    const nowMs = this.#clock.now();
    // The names contain nanoseconds, as in Consul. The counter makes them unique.
    let name = '';
    let file: number | undefined;
    for (let count = 0; file === undefined; count += 1) {
      name = `${this.#stem}-${Math.trunc(nowMs)}${String(count).padStart(6, '0')}${this.#ending}`;
      file = openNew(join(this.#folder, name));
    }
    this.#link(name);
    this.#openedMs = nowMs;
    this.#bytes = 0;
    const stream = createWriteStream('', { fd: file });
    stream.on('error', () => stream.destroy());
    return stream;
  }

  #link(name: string): void {
    const link = join(this.#folder, `${this.#stem}${this.#ending}`);
    const made = `${link}.new`;
    try {
      rmSync(made, { force: true });
      symlinkSync(name, made);
      renameSync(made, link);
    } catch {
      // The link is optional, because not every file system supports it.
    }
  }

  #prune(): void {
    const { filesMax } = this.#settings;
    if (filesMax === 0) return;
    const old = readdirSync(this.#folder)
      .filter((name) => name.startsWith(`${this.#stem}-`) && name.endsWith(this.#ending))
      .filter((name) => /^\d+$/.test(name.slice(this.#stem.length + 1, -this.#ending.length)))
      .sort();
    const kept = Math.max(filesMax, 0);
    for (const name of old.slice(0, Math.max(old.length - kept, 0))) {
      rmSync(join(this.#folder, name), { force: true });
    }
  }
}

/** `undefined` when the file already exists. */
function openNew(path: string): number | undefined {
  try {
    return openSync(path, 'wx', FILE_MODE);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return undefined;
    throw error;
  }
}
