/**
 * Remembers the names whose block a host has closed, until their callers are ended too. That needs the
 * primary, which may be away for longer than the agent runs. Each name is an empty file.
 */

import { textOf } from '../../base/errors/text.ts';
import { ownNameViolation } from '../../model/acl/host-access.ts';
import type { Log } from '../../world/log/log.ts';
import type { Disk } from '../../world/world.ts';

export class UnfinishedRemovals {
  readonly #disk: Disk;
  readonly #log: Log;
  /** Empty for an agent without a data directory. */
  readonly #folder: string;
  readonly #names = new Set<string>();
  #isLoaded = false;

  constructor(disk: Disk, log: Log, dataDir: string) {
    this.#disk = disk;
    this.#log = log;
    this.#folder = dataDir && `${dataDir}/unfinished-removals`;
  }

  async list(): Promise<readonly string[]> {
    if (!this.#isLoaded) {
      await this.#tryDisk(async () => {
        const has = await this.#disk.exists(this.#folder);
        for (const name of has ? await this.#disk.list(this.#folder) : [])
          if (ownNameViolation(name) === undefined) this.#names.add(name);
        this.#isLoaded = true;
      });
    }
    return [...this.#names];
  }

  async add(name: string): Promise<void> {
    if (this.#names.has(name)) return;
    this.#names.add(name);
    await this.#tryDisk(async () => {
      await this.#disk.makeDirectory(this.#folder);
      await this.#disk.writeFileAtomic(`${this.#folder}/${name}`, Buffer.alloc(0));
    });
  }

  async delete(name: string): Promise<void> {
    if (this.#names.delete(name))
      await this.#tryDisk(() => this.#disk.remove(`${this.#folder}/${name}`));
  }

  /** A port must close on a full disk too. The names in memory then last until the agent stops. */
  async #tryDisk(work: () => Promise<void>): Promise<void> {
    if (this.#folder === '') return;
    await work().catch((error: unknown) => {
      this.#log.warn('the list of unfinished removals is kept only in memory', {
        path: this.#folder,
        error: textOf(error),
      });
    });
  }
}
