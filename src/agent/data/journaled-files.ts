/**
 * Changes several checked files as one, such as those of a service and of its checks. The whole change
 * is first written to a journal, then to the files, and then the journal is removed. A start that finds a
 * journal completes it.
 */

import { dirname } from 'node:path';
import * as z from 'zod/mini';
import type { Disk } from '../../world/world.ts';
import type { CheckedFiles, FileKind } from './checked-files.ts';
import { checkedJson, readCheckedJson } from './checked-json.ts';
import { type RepairLog, textIn } from './spare.ts';

/** The name of a file, and its new content; `null` removes it. */
export type FileEdit = readonly [name: string, content: object | null];

const JOURNAL_FILE = 'unfinished-change.json';

const FileName = z.string().check(z.regex(/^\w+\/\w+\.json$/));
const Journal = z.object({
  edits: z.array(z.tuple([FileName, z.nullable(z.record(z.string(), z.unknown()))])),
});

export class JournaledFiles {
  readonly #disk: Disk;
  readonly #log: RepairLog;
  readonly #files: CheckedFiles;
  readonly #journal: string;
  /** The edits that may not have reached their files. Reads see them all the same. */
  readonly #unfinished = new Map<string, object | null>();
  #mayHaveJournal = false;

  constructor(disk: Disk, log: RepairLog, files: CheckedFiles) {
    this.#disk = disk;
    this.#log = log;
    this.#files = files;
    this.#journal = files.path(JOURNAL_FILE);
  }

  /** Completes the change that the last run has left. If the disk is still full, the next change does. */
  async recover(): Promise<void> {
    const path = this.#journal;
    const text = await textIn(this.#disk, path);
    if (text === undefined) return;
    const { data } = Journal.safeParse(readCheckedJson(text));
    if (data === undefined) {
      const remedy = 'Repeat the last registration or deregistration, which may be incomplete.';
      this.#log.warn('a damaged file cannot be repaired', { path, remedy });
    }
    this.#mayHaveJournal = true;
    for (const [name, content] of data?.edits ?? []) this.#unfinished.set(name, content);
    await this.#finish().catch((error: unknown) =>
      this.#log.warn('a file cannot be written', { path, error }),
    );
  }

  /** Makes the edits in their order. If it rejects, the next call makes them together with its own. */
  async change(edits: readonly FileEdit[]): Promise<void> {
    for (const [name, content] of edits) {
      this.#unfinished.delete(name);
      this.#unfinished.set(name, content);
    }
    if (this.#unfinished.size > 1) await this.#writeJournal();
    await this.#finish();
  }

  path(name: string): string {
    return this.#files.path(name);
  }

  async namesIn(directory: string): Promise<readonly string[]> {
    const edited = [...this.#unfinished.keys()].filter((name) => dirname(name) === directory);
    return [...new Set([...(await this.#files.namesIn(directory)), ...edited])].sort();
  }

  async read<Content>(name: string, kind: FileKind<Content>): Promise<Content | undefined> {
    const content = this.#unfinished.get(name);
    if (content === undefined) return this.#files.read(name, kind);
    return content === null ? undefined : kind.read({ ...content });
  }

  async #writeJournal(): Promise<void> {
    const edits = [...this.#unfinished];
    this.#mayHaveJournal = true;
    try {
      await this.#disk.makeDirectory(dirname(this.#journal));
      await this.#disk.writeFileAtomic(this.#journal, Buffer.from(checkedJson({ edits })));
    } catch (error) {
      // Removals need no room, and must work on a full disk. They then rely on their order alone.
      if (edits.some(([, content]) => content !== null)) throw error;
    }
  }

  async #finish(): Promise<void> {
    for (const [name, content] of this.#unfinished) {
      await (content === null ? this.#files.remove(name) : this.#files.write(name, content));
    }
    if (this.#mayHaveJournal) {
      // A journal that returned after a power failure would undo later changes.
      await this.#disk.remove(this.#journal);
      await this.#disk.syncDirectory(dirname(this.#journal));
    }
    this.#mayHaveJournal = false;
    this.#unfinished.clear();
  }
}
