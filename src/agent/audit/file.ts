/**
 * The audit stream in a file that a collector follows. The collector runs as another user, so each new
 * file, and the directory, get the group and the mode that the operator has given to the last ones.
 */

import { dirname } from 'node:path';
import type { Log } from '../../world/log/log.ts';
import type { Outputs, Permissions } from '../../world/output-types.ts';
import type { Clock, Disk } from '../../world/world.ts';
import type { Destination, Tail } from './stream.ts';

const TAIL_BYTES = 1_024;

export interface FileDeps {
  readonly path: string;
  readonly fileBytesMax: number;
  /** The rotated files that are kept besides the current one. */
  readonly filesMax: number;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Log;
  /** Absent, as in a simulation: there are only files, and they have no permissions. */
  readonly outputs?: Outputs | undefined;
}

export class AuditFile implements Destination {
  readonly #deps: FileDeps;
  /** Where a write began that may have been left half done. */
  #failedAt: number | undefined;
  /** The permissions of the file and of its directory when they were last seen, by path. */
  readonly #permissions = new Map<string, Permissions>();

  constructor(deps: FileDeps) {
    this.#deps = deps;
  }

  async open(): Promise<Tail> {
    const file = await this.#opened();
    try {
      const size = await file.size();
      return Buffer.from(await file.read(Math.max(0, size - TAIL_BYTES), TAIL_BYTES)).toString();
    } finally {
      await file.close();
    }
  }

  /** The file is opened for each write, so that another program may rotate it. */
  async append(lines: readonly string[], countMax: number): Promise<number> {
    const { fileBytesMax } = this.#deps;
    const file = await this.#opened();
    let count = 0;
    try {
      const size = await file.size();
      const at = Math.min(size, this.#failedAt ?? size);
      if (at < size) await file.truncate(at);
      for (let end = at; count < countMax && end < fileBytesMax; count++)
        end += lines[count]?.length ?? 0;
      this.#failedAt = at;
      await file.write(at, [Buffer.from(lines.slice(0, count).join(''))]);
      await file.sync();
      await file.close();
      this.#failedAt = undefined;
    } catch (error) {
      await file.close().catch(() => {});
      throw error;
    }
    // Not before there is a line for the next file: the end of this one shows how a run has ended.
    if (count === 0) await this.#rotate();
    return count;
  }

  async close(): Promise<void> {}

  /** Makes the file and its directory if they are missing. */
  async #opened() {
    const { disk, path } = this.#deps;
    const directory = dirname(path);
    if (!(await this.#exists(directory))) {
      await disk.makeDirectory(directory);
      await this.#permit(directory, directory);
    }
    if (!(await this.#exists(path)) && this.#permissions.has(path)) {
      // A collector opens the file as soon as it appears, and must then be allowed to.
      const unnamed = `${directory}/.${path.slice(path.lastIndexOf('/') + 1)}.new`;
      await (await disk.open(unnamed, 'create')).close();
      await this.#permit(unnamed, path);
      await disk.rename(unnamed, path);
    }
    return disk.open(path, 'create');
  }

  /** Also notes its permissions. */
  async #exists(path: string): Promise<boolean> {
    const { outputs, disk } = this.#deps;
    if (outputs === undefined) return disk.exists(path);
    const found = await outputs.inspect(path);
    if (found !== undefined) this.#permissions.set(path, found);
    return found !== undefined;
  }

  /** If that fails, the new one stays private, and the stream goes on. */
  async #permit(path: string, like: string): Promise<void> {
    const { outputs, log } = this.#deps;
    const wanted = this.#permissions.get(like);
    if (wanted === undefined) return;
    await outputs?.permit(path, wanted).catch((error: unknown) => {
      const text =
        'only the agent can read its new audit file: add its user to the group of the last file, or set the setgid bit of the directory';
      log.warn(text, { path: like, group: wanted.group, error });
    });
  }

  async #rotate(): Promise<void> {
    const { disk, path, filesMax } = this.#deps;
    const nameOf = (age: number): string => (age === 0 ? path : `${path}.${age}`);
    // Only up to the first free name, or each attempt after a failed one would push out another file.
    let free = 0;
    while (free < filesMax && (await disk.exists(nameOf(free)))) free += 1;
    for (let age = free; age > 0; age--) await disk.rename(nameOf(age - 1), nameOf(age));
  }
}
