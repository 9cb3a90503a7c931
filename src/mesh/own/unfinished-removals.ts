/**
 * Remembers the names whose sidecar a host has removed, until their callers and their permit are gone too.
 * That needs the primary, which may be away for longer than the agent runs. Each is an empty file, `NAME.BY`.
 */

import { textOf } from '../../base/errors/text.ts';
import type { Log } from '../../world/log/log.ts';
import type { Disk } from '../../world/world.ts';

/** The agent repeats the removal of a block by itself. That of a command needs the rights of its user. */
export type Remover = 'block' | 'command';

const FILE_NAME = /^([\w-]{1,255})\.(block|command)$/;

export class UnfinishedRemovals {
  readonly #disk: Disk;
  readonly #log: Log;
  /** Empty for an agent without a data directory. */
  readonly #folder: string;
  readonly #names = new Map<string, Remover>();
  #isLoaded = false;

  constructor(disk: Disk, log: Log, dataDir: string) {
    this.#disk = disk;
    this.#log = log;
    this.#folder = dataDir && `${dataDir}/unfinished-removals`;
  }

  /** The names that are known, which are not all while the folder cannot be read. */
  async read(): Promise<ReadonlyMap<string, Remover>> {
    await this.#tryDisk(() => this.#load());
    return new Map(this.#names);
  }

  /** Unlike `read`, this rejects if the folder cannot be read, and may have the name. */
  async find(name: string): Promise<Remover | undefined> {
    if (this.#folder !== '' && !this.#names.has(name)) {
      await this.#load().catch((cause: unknown) => {
        throw new Error(
          `An earlier removal of ${name} may be unfinished, but ${this.#folder} cannot be read: ${textOf(cause)}. Let the agent read it, and try again.`,
          { cause },
        );
      });
    }
    return this.#names.get(name);
  }

  async add(name: string, by: Remover): Promise<void> {
    if ((await this.read()).has(name)) return;
    this.#names.set(name, by);
    await this.save(name);
  }

  /** Writes the file of a noted name, if it is missing. False if the disk refuses that. */
  async save(name: string): Promise<boolean> {
    const by = this.#names.get(name);
    if (by === undefined) return true;
    const path = `${this.#folder}/${name}.${by}`;
    return this.#tryDisk(async () => {
      if (await this.#disk.exists(path)) return;
      await this.#disk.makeDirectory(this.#folder);
      await this.#disk.writeFileAtomic(path, Buffer.alloc(0));
    });
  }

  async delete(name: string): Promise<void> {
    const by = this.#names.get(name);
    if (this.#names.delete(name))
      await this.#tryDisk(() => this.#disk.remove(`${this.#folder}/${name}.${by}`));
  }

  async #load(): Promise<void> {
    if (this.#isLoaded) return;
    const exists = await this.#disk.exists(this.#folder);
    for (const file of exists ? await this.#disk.list(this.#folder) : []) {
      const [, name, by] = FILE_NAME.exec(file) ?? [];
      if (name !== undefined) this.#names.set(name, by as Remover);
    }
    this.#isLoaded = true;
  }

  /** A port must close on a full or hung disk too. The names in memory then last until the agent stops. */
  async #tryDisk(work: () => Promise<void>): Promise<boolean> {
    try {
      if (this.#folder !== '') await work();
      return true;
    } catch (error) {
      this.#log.warn('the list of unfinished removals is kept only in memory', {
        path: this.#folder,
        error: textOf(error),
      });
      return false;
    }
  }
}
