/**
 * Finds the writes of config entries that would change nothing. Tools apply their whole configuration
 * again and again, and each such write would pass raft, be checked on every server, and wake the watchers
 * of all chains that have the entry. Only the leader may skip one: the state machine must give a command
 * the same result in every release.
 */

import {
  type ConfigEntryRequest,
  type ConfigEntryRow,
  configEntryFields,
} from '../../model/config-entry/config-entry.ts';
import { configEntry } from '../../state/store/index.ts';
import { same } from '../../state/store/same.ts';
import { assignForEntry } from '../../state/store/write/virtual-assignment.ts';
import type { WriteDeps } from './deps.ts';
import { leadingCurrent } from './read.ts';

/** Compares all but the indexes. */
export function equalsStoredEntry(entry: ConfigEntryRow, stored: ConfigEntryRow | null): boolean {
  if (stored === null) return false;
  const { CreateIndex, ModifyIndex } = stored;
  return same(configEntryFields({ ...entry, CreateIndex, ModifyIndex }), configEntryFields(stored));
}

export class UnchangedEntries {
  readonly #deps: WriteDeps;
  /** The writes and deletions that are on their way through the log. */
  readonly #underWay = new Set<Promise<unknown>>();

  constructor(deps: WriteDeps) {
    this.#deps = deps;
  }

  /** Returns the write, and remembers it until it is done. */
  track<T>(write: Promise<T>): Promise<T> {
    const forget = (): void => void this.#underWay.delete(write);
    this.#underWay.add(write);
    write.then(forget, forget);
    return write;
  }

  /** A check-and-set is never skipped: of several with the same index, only one may succeed. */
  looksUnchanged({ Op, Entry }: ConfigEntryRequest): boolean {
    if (Op !== 'upsert') return false;
    const stored = configEntry(this.#deps.store.view(), Entry.Kind, Entry.Name).result;
    return equalsStoredEntry(Entry, stored) && !this.#assignsAddress(Entry);
  }

  /** Looks again when the store has all earlier writes. Rejects if this server no longer leads. */
  async isUnchanged(command: ConfigEntryRequest): Promise<boolean> {
    await Promise.allSettled([...this.#underWay]);
    await leadingCurrent(this.#deps);
    return this.looksUnchanged(command);
  }

  /** An entry that is older than the virtual addresses gets its address by being written again. */
  #assignsAddress(entry: ConfigEntryRow): boolean {
    const rows = this.#deps.store.dryRun?.((tx) => {
      assignForEntry(tx, entry);
      return tx.outcome().rows.length;
    });
    return rows !== 0;
  }
}
