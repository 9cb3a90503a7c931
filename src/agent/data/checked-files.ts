/**
 * The JSON files in which an agent keeps what its API was given: services, checks and tokens. Each
 * has a checksum, and a spare copy under `spare/` from which a damaged one is repaired.
 *
 * A missing file is not brought back, because deleting it is how operators remove a registration. Its content
 * is put beside it, and the log says how to use that.
 */

import { dirname } from 'node:path';
import { programCommand } from '../../base/shell/command.ts';
import { advice, remedyText } from '../../base/shell/remedy.ts';
import type { Disk } from '../../world/world.ts';
import { checkedJson, hasChecksum, readCheckedJson } from './checked-json.ts';
import { hasLostChecksum, type RepairLog, readSpare, spareBytes, textIn } from './spare.ts';

type Fields = Readonly<Record<string, unknown>>;

export interface FileKind<Content> {
  /**
   * Converts the fields of a file; returns `undefined` if they are not those of this kind of file.
   */
  read(fields: Fields): Content | undefined;
  /** Names the content for the log, such as `the service web`. */
  describe(content: Content): string;
  /** What to do when a file is damaged, and has no spare. */
  readonly remedy: string;
}

/** Reads and writes such files. Their names are relative to the data directory. */
export class CheckedFiles {
  readonly #disk: Disk;
  readonly #log: RepairLog;
  readonly #folder: string;

  constructor(disk: Disk, log: RepairLog, folder: string) {
    this.#disk = disk;
    this.#log = log;
    this.#folder = folder;
  }

  /** Lists the files in `directory`, including those of which only the spare copy is left. */
  async namesIn(directory: string): Promise<readonly string[]> {
    const names = new Set<string>();
    for (const path of [this.path(directory), this.#spare(directory)]) {
      if (!(await this.#disk.exists(path))) continue;
      for (const name of await this.#disk.list(path)) names.add(`${directory}/${name}`);
    }
    return [...names].filter((name) => name.endsWith('.json')).sort();
  }

  path(name: string): string {
    return `${this.#folder}/${name}`;
  }

  /**
   * Reads a file, and logs every fault. Resolves with `undefined` if it is missing or damaged
   * beyond repair.
   */
  async read<Content>(name: string, kind: FileKind<Content>): Promise<Content | undefined> {
    const path = this.path(name);
    const text = await textIn(this.#disk, path);
    const spare = await readSpare(this.#disk, this.#spare(name));
    const [own, kept] = [text, spare].map((one) => {
      const fields = one === undefined ? undefined : readCheckedJson(one);
      const content = fields && kind.read(fields);
      return fields && content !== undefined ? { fields, content } : undefined;
    });
    if (text !== undefined && own !== undefined && !hasLostChecksum(text, spare)) {
      if (text === spare) return own.content;
      if (hasChecksum(text)) {
        this.#log.info('a spare copy was missing or damaged', { path: this.#spare(name) });
      }
      await this.#tried(path, this.write(name, own.fields));
      return own.content;
    }
    if (text !== undefined && kept !== undefined) {
      this.#log.warn('a damaged file was repaired from its spare copy', { path });
      await this.#tried(path, this.write(name, kept.fields));
      return kept.content;
    }
    if (kept !== undefined) {
      const cause = `${path} is missing, so ${kind.describe(kept.content)} is gone`;
      await this.setAside(name, kept.fields, cause);
    } else if (text !== undefined) {
      this.#log.warn('a damaged file cannot be repaired', { path, remedy: kind.remedy });
      await this.#tried(path, this.#disk.rename(path, `${path}.damaged`));
    }
    return undefined;
  }

  /**
   * The file is on disk when this resolves. Its spare copy is not synced, because the next start
   * writes it again.
   */
  async write(name: string, value: object): Promise<void> {
    const [path, text] = [this.path(name), checkedJson(value)];
    await this.#disk.makeDirectory(dirname(path));
    await this.#disk.writeFileAtomic(path, Buffer.from(text));
    await this.#tried(this.#spare(name), this.#writeSpare(name, text));
  }

  /** The file and its spare copy stay gone when this resolves, also if the power fails. */
  async remove(name: string): Promise<void> {
    for (const path of [this.#spare(name), this.path(name)]) {
      if (!(await this.#disk.exists(path))) continue;
      await this.#disk.remove(path);
      await this.#disk.syncDirectory(dirname(path));
    }
  }

  /** Takes the file out of use, and logs how to bring it back. */
  async setAside(name: string, value: object, cause: string): Promise<void> {
    const [path, aside] = [this.path(name), `${this.path(name)}.removed`];
    const move = async () => {
      await this.#disk.makeDirectory(dirname(path));
      await this.#disk.writeFileAtomic(aside, Buffer.from(checkedJson(value)));
      await this.remove(name);
    };
    await this.#tried(path, move());
    const back = programCommand('mv', '--', aside, path);
    const remedy = advice`If that was not meant, run ${back}, and restart the agent.`;
    this.#log.warn('a file was set aside', { path, cause, remedy: remedyText(remedy) });
  }

  async #writeSpare(name: string, text: string): Promise<void> {
    await this.#disk.makeDirectory(dirname(this.#spare(name)));
    const file = await this.#disk.open(this.#spare(name), 'create');
    try {
      await file.truncate(0);
      await file.write(0, [spareBytes(text)]);
    } finally {
      await file.close();
    }
  }

  #spare(name: string): string {
    return `${this.#folder}/spare/${name}`;
  }

  /** A full disk must not keep the agent from using what it has read. */
  #tried(path: string, change: Promise<void>): Promise<void> {
    return change.catch((error: unknown) =>
      this.#log.warn('a file cannot be written', { path, error }),
    );
  }
}
