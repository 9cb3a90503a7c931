/**
 * The history of one server: what it has captured, and its files. The actor `history` decides when
 * `load` and `write` run, and never runs two of them at once.
 */

import { SECOND_MS } from '../../base/time.ts';
import { StoredChange } from '../../model/history/change.ts';
import { systemMetadataTable } from '../../state/store/tables.ts';
import type { StoreView } from '../../state/store/view.ts';
import { guardedDisk } from '../../world/guarded-disk.ts';
import type { Log } from '../../world/log/log.ts';
import { pause } from '../../world/pause.ts';
import { Turns } from '../../world/turns.ts';
import type { Clock, Disk } from '../../world/world.ts';
import { Capture, type Copy, type PendingBlock } from './capture.ts';
import { HistoryFiles, type HistoryLimits, INDEX_FILE } from './files.ts';
import { digestOf, rulesIn } from './rules.ts';

/** Changes of a large write between two looks at the clock, and blocks between two writes. */
const KEYS_PER_STEP = 128;
const BLOCKS_PER_WRITE = 32;
const SETTLING = { limitMs: 5 * SECOND_MS, stepMs: 20 };

export interface HistoryDeps extends HistoryLimits {
  readonly node: string;
  readonly directory: string;
  /** For writes, and for reads, which give up sooner when the disk hangs. */
  readonly disks: { readonly writing: Disk; readonly reading: Disk };
  readonly clock: Clock;
  readonly log: Log;
  readonly stored: () => StoreView;
}

/**
 * Reads have a place of their own. Behind the writer they would wait for its syncs, which take seconds
 * on a busy disk, and would then give up files that are in the system's cache.
 */
export function historyDisks(world: Parameters<typeof guardedDisk>[0]): HistoryDeps['disks'] {
  return {
    writing: guardedDisk(world, 'history'),
    reading: guardedDisk(world, 'reads of the history', 'brief'),
  };
}

export class ServerHistory {
  readonly deps: HistoryDeps;
  readonly capture: Capture;
  readonly files: HistoryFiles;
  #isLoaded = false;
  #hasFailed = false;
  /** The digest of the rules, and the rows of system metadata that it was made from. */
  #rules: { readonly rows: unknown; readonly digest: string } = { rows: null, digest: '' };

  constructor(deps: HistoryDeps) {
    this.deps = deps;
    this.files = new HistoryFiles(deps.disks.writing, deps.clock, deps.directory, deps);
    this.capture = new Capture({
      clock: deps.clock,
      node: deps.node,
      failed: (error) => {
        if (!this.#hasFailed)
          deps.log.error('a change could not be recorded, and is a gap', { error });
        this.#hasFailed = true;
      },
      beganLog: (index) =>
        deps.log.warn(
          'the history does not recognize the Raft log, and begins again; earlier changes stay, without IDs',
          { index },
        ),
    });
  }

  get isLoaded(): boolean {
    return this.#isLoaded;
  }

  /** Whether the datacenter was there before this directory, and not all servers have been asked yet. */
  get lacksEarlierEvents(): boolean {
    const { createdMs, segments } = this.files.index;
    if (createdMs === undefined) return false;
    const hasSnapshot = (this.capture.progress.covered.at(-1)?.After ?? 0) > 0;
    return hasSnapshot || segments.some((one) => one.indexMax > 0 && one.oldest.TimeMs < createdMs);
  }

  /** Records an event that this server has observed. */
  note(fields: Partial<StoredChange>): void {
    this.capture.addNote(StoredChange.of(this.capture.noteOf(fields)));
  }

  async load(): Promise<void> {
    if (this.#isLoaded) return;
    if ((await this.files.load()) === 'rebuilt') {
      this.deps.log.warn(
        'the index of the history was missing or damaged, and is rebuilt from its files',
        { file: `${this.deps.directory}/${INDEX_FILE}` },
      );
    }
    const { covered, newestMs, log, times, applied } = this.files.index;
    this.capture.begin({ covered, newestMs, log, times, applied });
    this.#isLoaded = true;
  }

  /** An idle server has nothing to write: its spans grow, but a restart would apply the log again. */
  hasWork(): boolean {
    const { capture, files } = this;
    if (capture.hasPending || capture.copies.length > 0) return true;
    return this.#mustErase() || files.hasAged();
  }

  /** Stores all that has been captured so far. After a failure it can be called again. */
  async write(): Promise<void> {
    const { capture, files } = this;
    for (const copy of [...capture.copies]) {
      await this.#adopt(copy);
      capture.copies.shift();
    }
    const { progress } = capture;
    const mustErase = this.#mustErase();
    const [rules, digest] = [mustErase ? rulesIn(this.deps.stored()) : [], this.#digest];
    const turns = new Turns(this.deps.clock);
    for (const write of [...capture.large]) {
      while (!capture.describeMore(write, KEYS_PER_STEP)) {
        if (capture.blocks.length >= BLOCKS_PER_WRITE) await this.#storeBlocks();
        if (turns.over) await turns.next();
      }
      capture.large.shift();
    }
    await this.#storeBlocks();
    await files.trim(capture.progress);
    if (mustErase) await files.erase(rules, digest, progress.log);
    await files.commit(progress);
  }

  /** Waits, for a limited time, until the files are known and large writes are described. */
  async settled(): Promise<void> {
    // The steps are counted, so that a stall of the process does not use up the time.
    for (let waitedMs = 0; waitedMs < SETTLING.limitMs; waitedMs += SETTLING.stepMs) {
      if (this.#isLoaded && this.capture.large.length === 0) return;
      await pause(this.deps.clock, SETTLING.stepMs);
    }
  }

  /** Files and spans are added in one step, so that no reader and no commit has only one of them. */
  async #adopt(copy: Copy): Promise<void> {
    const { capture, files } = this;
    const segments = await files.named(copy);
    if (capture.include(copy)) files.include(copy, segments);
    else await files.discard(segments);
  }

  async #storeBlocks(): Promise<void> {
    const { capture, files } = this;
    capture.finishBlocks();
    const left = new Set(capture.blocks);
    const stored = (blocks: readonly PendingBlock[]): void => {
      for (const block of blocks) left.delete(block);
      capture.release(blocks);
    };
    for (const first of left) {
      const others = [...left].filter((block) => block !== first && block.lane === first.lane);
      try {
        await files.append([first, ...others], capture.progress.log, stored);
      } catch (error) {
        // If the disk is full, the history gives up its own oldest files first.
        await files.makeRoom(capture.progress).catch(() => {});
        throw error;
      }
      await files.trim(capture.progress);
    }
  }

  /** While the log is applied again after a restart, the store has the rules of an earlier time. */
  #mustErase(): boolean {
    const view = this.deps.stored();
    const rows = view.trees[systemMetadataTable.slot];
    if (rows !== this.#rules.rows) this.#rules = { rows, digest: digestOf(rulesIn(view)) };
    return this.#rules.digest !== '' && this.#digest !== this.files.index.erased;
  }

  get #digest(): string {
    return `${this.#rules.digest}${this.capture.hasFilledGap ? ' and a gap' : ''}`;
  }
}
