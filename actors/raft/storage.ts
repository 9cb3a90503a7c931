/**
 * Everything that a raft node keeps on disk, and the only writer of log, term and vote.
 *
 * What arrives during a write is written together by the next one, with one fsync. A write that
 * fails is retried until it succeeds, in order. Nothing is reported as durable before it is.
 */

import { posix } from 'node:path';
import { TRAILING_LOGS } from '../../machines/raft/limits.ts';
import { type LogPoint, LogView } from '../../machines/raft/log-view.ts';
import type { Effect, FoundOnDisk, HardState, StoredState } from '../../machines/raft/node.ts';
import { isFatal } from '../../src/base/errors/fatal.ts';
import { textOf, toError } from '../../src/base/errors/text.ts';
import { doubledPauseMs } from '../../src/base/time.ts';
import type { StoredSnapshot } from '../../src/state/consensus.ts';
import { entryBytes, type LogEntry } from '../../src/wire/raft/log-entry.ts';
import { EMPTY_CONFIGURATION } from '../../src/wire/raft/servers.ts';
import type { Log } from '../../src/world/log/log.ts';
import { pause } from '../../src/world/pause.ts';
import type { World } from '../../src/world/world.ts';
import { UnansweredError } from '../bus.ts';
import { DamageError } from './damage.ts';
import { LogEndFile } from './log-end.ts';
import type { LogRecord } from './log-frame.ts';
import { LogStore, type OpenedLog, resetRecord } from './log-store.ts';
import { type FoundState, newestConfiguration } from './recovery.ts';
import { SnapshotStore } from './snapshot-store.ts';
import { StableStore } from './stable-store.ts';

/** Limits of a frame, so that it is encoded and decoded within a few milliseconds. */
const FRAME_RECORDS_MAX = 1024;
const FRAME_BYTES_MAX = 4 * 1024 * 1024;
/** Pause between attempts to write to a disk that rejects writes. */
const RETRY_MIN_MS = 100;
const RETRY_MAX_MS = 5000;

type Persist = Extract<Effect, { type: 'persist' }>;

export interface StorageListener {
  persisted(sequence: number): void;
  failed(error: Error): void;
  recovered(): void;
}

export interface StorageOptions {
  readonly world: World;
  readonly log: Log;
  /** `<data-dir>/raft`. */
  readonly directory: string;
  readonly listener: StorageListener;
  /** The ID of this server. The only server of a group can do without a vote that is lost. */
  readonly selfId?: string;
  readonly segmentBytesMax?: number;
}

export interface OpenedStorage {
  readonly storage: RaftStorage;
  readonly stored: StoredState;
}

export class RaftStorage {
  readonly snapshots: SnapshotStore;
  readonly #options: StorageOptions;
  readonly #stable: StableStore;
  readonly #logStore: LogStore;
  readonly #logEnd: LogEndFile;
  #queue: Persist[] = [];
  #compactThrough = 0;
  #running = false;
  #closed = false;
  #idle: (() => void)[] = [];

  private constructor(
    options: StorageOptions,
    snapshots: SnapshotStore,
    stable: StableStore,
    logStore: LogStore,
    logEnd: LogEndFile,
  ) {
    this.#options = options;
    this.snapshots = snapshots;
    this.#stable = stable;
    this.#logStore = logStore;
    this.#logEnd = logEnd;
  }

  /**
   * Reads log, term, vote and the newest snapshot that `restore` accepts. Older ones are tried when
   * a newer one is damaged. `recover` may replace the state that was found. Rejects with
   * `DamageError` when entries are missing.
   */
  static async open(
    options: StorageOptions,
    restore: (snapshot: StoredSnapshot) => Promise<void>,
    recover: (found: FoundState) => Promise<StoredState>,
  ): Promise<OpenedStorage> {
    const { world, log, directory } = options;
    const { disk, clock, random } = world;
    await disk.makeDirectory(directory);
    const snapshots = await SnapshotStore.open({
      disk,
      clock,
      log,
      directory: `${directory}/snapshots`,
    });
    const stable = new StableStore(disk, `${directory}/vote`);
    const vote = await stable
      .load()
      .catch((error: unknown) => (error instanceof DamageError ? error : Promise.reject(error)));
    const logEnd = new LogEndFile(world, log, `${directory}/log-end`);
    const durable = await logEnd.load();
    const oldest = (await snapshots.list()).at(-1)?.index ?? 0;
    const { segmentBytesMax } = options;
    const opened = await LogStore.open({
      disk,
      clock,
      random,
      log,
      directory: `${directory}/wal`,
      coveredThrough: oldest - TRAILING_LOGS,
      durable,
      ...(segmentBytesMax !== undefined && { segmentBytesMax }),
    });
    const { store } = opened;
    const storage = new RaftStorage(options, snapshots, stable, store, logEnd);
    try {
      await disk.syncDirectory(directory);
      await disk.syncDirectory(posix.dirname(directory));
      const read = await storage.#found(opened, restore);
      const found = { ...read, hardState: await storage.#hardState(vote, read) };
      if (durable === undefined && store.end !== undefined) {
        log.info('the record of the end of the raft log is written again', { path: logEnd.path });
        await logEnd.save(store.end);
      }
      return { storage, stored: await recover({ stored: found, store, snapshots, stable }) };
    } catch (error) {
      await store.close();
      throw error;
    }
  }

  /**
   * A term is on disk before its entries, so a log without a vote has lost it. The only server of a
   * group has voted for no other, and continues with the term of its last entry.
   */
  async #hardState(vote: HardState | DamageError, stored: StoredState): Promise<HardState> {
    const isMissing = !(vote instanceof DamageError) && vote.term === 0;
    if (!(vote instanceof DamageError) && (!isMissing || stored.log.entries().length === 0)) {
      return vote;
    }
    const { selfId, log, directory } = this.#options;
    const { servers } = newestConfiguration(stored);
    if (selfId === undefined || servers.length !== 1 || servers[0]?.id !== selfId) {
      throw this.#stable.lost(isMissing ? 'missing' : 'damaged');
    }
    const repaired = { term: stored.log.lastTerm, votedFor: selfId };
    await this.#stable.save(repaired);
    log.warn('the vote of the only server was lost, and is repaired from its log', {
      path: `${directory}/vote`,
    });
    return repaired;
  }

  /**
   * The state from the newest usable snapshot and the log, still without the vote. `joined` checks
   * that the log continues from the snapshot before the state machine is restored.
   */
  async #found(
    opened: OpenedLog,
    restore: (snapshot: StoredSnapshot) => Promise<void>,
  ): Promise<StoredState> {
    const { entries } = opened;
    const newest = await this.snapshots.newestPoint();
    const { directory, log } = this.#options;
    let refusal: unknown;
    for (const snapshot of await this.snapshots.list()) {
      const view = joined(snapshot, newest, entries, directory, refusal);
      try {
        await restore(snapshot);
      } catch (error) {
        // Without a working state machine, or the memory for the state, another snapshot does not help.
        if (error instanceof UnansweredError || isFatal(error)) throw error;
        log.error('a snapshot could not be restored', { snapshot: snapshot.id, error });
        refusal ??= error;
        continue;
      }
      return this.#behind(view, opened, snapshot);
    }
    const view = joined({ index: 0, term: 0 }, newest, entries, directory, refusal);
    return this.#behind(view, opened, undefined);
  }

  async #behind(
    view: LogView,
    { entries, next }: OpenedLog,
    snapshot: StoredSnapshot | undefined,
  ): Promise<StoredState> {
    // Entries that conflict with the snapshot must not be found by the next start. A log that ends
    // before the snapshot, or has no entries, needs a record that it continues after the snapshot.
    const follows = next === undefined || next === view.lastIndex + 1;
    if (!follows || view.entries().length !== entries.length) {
      await this.#logStore.append([resetRecord(view.snapshot)]);
    }
    const configuration = {
      index: snapshot?.configurationIndex ?? 0,
      configuration: snapshot?.configuration ?? EMPTY_CONFIGURATION,
    };
    return { hardState: { term: 0, votedFor: '' }, log: view.bounded(), configuration };
  }

  persist(effect: Persist): void {
    this.#queue.push(effect);
    this.#run();
  }

  /** Lets entries up to `through` be deleted. This is done when there is nothing to write. */
  compact(through: number): void {
    this.#compactThrough = Math.max(this.#compactThrough, through);
    this.#run();
  }

  /** Resolves when everything passed to `persist` is durable, or the disk rejects it. */
  async close(): Promise<void> {
    this.#closed = true;
    if (this.#running) await new Promise<void>((resolve) => this.#idle.push(resolve));
    await this.#logEnd.save(this.#logStore.end);
    await this.#logStore.close();
  }

  #run(): void {
    if (this.#running) return;
    this.#running = true;
    this.#writeAll().catch((error: unknown) => this.#options.listener.failed(toError(error)));
  }

  async #writeAll(): Promise<void> {
    for (;;) {
      const batch = this.#queue;
      const last = batch.at(-1);
      if (last !== undefined) {
        this.#queue = [];
        try {
          await this.#write(batch);
        } catch (error) {
          if (!(await this.#writeAgain(batch, error))) break;
        }
        this.#logEnd.saveSoon(this.#logStore);
        this.#options.listener.persisted(last.sequence);
      } else if (this.#compactThrough > 0) {
        await this.#compactNow();
      } else {
        break;
      }
    }
    this.#running = false;
    for (const resolve of this.#idle.splice(0)) resolve();
  }

  async #compactNow(): Promise<void> {
    const through = this.#compactThrough;
    this.#compactThrough = 0;
    try {
      // The log must reach back to the oldest snapshot kept, which may have to replace a newer one.
      const oldest = (await this.snapshots.list()).at(-1)?.index ?? 0;
      await this.#logStore.compact(Math.min(through, oldest));
    } catch (error) {
      // The files stay until this is tried again after the next snapshot.
      this.#options.log.warn('old log segments could not be removed', { error });
    }
  }

  /** Retries until the batch is written. Returns false when the storage is closed before that. */
  async #writeAgain(batch: readonly Persist[], refusal: unknown): Promise<boolean> {
    const { listener, world } = this.#options;
    listener.failed(toError(refusal));
    for (let failures = 1; !this.#closed; failures++) {
      await pause(world.clock, doubledPauseMs(failures, RETRY_MIN_MS, RETRY_MAX_MS));
      // On a full disk, this may free the space that is needed.
      if (this.#compactThrough > 0) await this.#compactNow();
      try {
        await this.#write(batch);
      } catch {
        // The listener has already been informed of the failure.
        continue;
      }
      listener.recovered();
      return true;
    }
    return false;
  }

  #write(batch: readonly Persist[]): Promise<void> {
    const hardState = batch.findLast((effect) => effect.hardState !== undefined)?.hardState;
    const frames = framesOf(batch);
    const first = frames[0];
    // The usual case: only a few entries, which need a single write.
    const plain = hardState === undefined && first !== undefined && frames.length === 1;
    return plain ? this.#logStore.append(first) : this.#writeInOrder(hardState, frames);
  }

  /** Writes term and vote first: entries of a term must not be on disk without that term. */
  async #writeInOrder(
    hardState: HardState | undefined,
    frames: readonly (readonly LogRecord[])[],
  ): Promise<void> {
    if (hardState !== undefined) await this.#stable.save(hardState);
    for (const frame of frames) await this.#logStore.append(frame);
  }
}

/** The records of a batch, divided into frames. */
function framesOf(batch: readonly Persist[]): readonly (readonly LogRecord[])[] {
  const frames: LogRecord[][] = [];
  let frame: LogRecord[] = [];
  let bytes = 0;
  const add = (record: LogRecord, own: number): void => {
    if (frame.length === 0 || frame.length >= FRAME_RECORDS_MAX || bytes + own > FRAME_BYTES_MAX) {
      frame = [];
      frames.push(frame);
      bytes = 0;
    }
    frame.push(record);
    bytes += own;
  };
  for (const { entries, reset } of batch) {
    if (reset !== undefined) add(resetRecord(reset), 0);
    for (const entry of entries ?? []) add({ kind: 'entry', entry }, entryBytes(entry));
  }
  return frames;
}

/**
 * The log after the snapshot in use. Throws when confirmed entries are missing: between the
 * snapshot and the log, or those of a newer snapshot that cannot be used because of `cause`.
 */
function joined(
  { index, term }: LogPoint,
  newest: LogPoint | undefined,
  entries: readonly LogEntry[],
  directory: string,
  cause: unknown,
): LogView {
  const first = entries[0]?.Index ?? index + 1;
  if (first > index + 1) {
    const reach = index === 0 ? 'no snapshot can be used' : `the snapshot ends at ${index}`;
    const text = `The raft log ${directory}/wal begins at entry ${first}, but ${reach}`;
    throw new DamageError(`${text}${because(cause)}.`, { cause });
  }
  const view = LogView.from({ index, term }, entries);
  if (newest === undefined || view.termAt(newest.index) === newest.term) return view;
  throw new DamageError(
    `The snapshot of entry ${newest.index} of term ${newest.term} in ${directory}/snapshots cannot ` +
      `be used${because(cause)}, and the raft log ${directory}/wal does not hold what was in it.`,
    { cause },
  );
}

function because(cause: unknown): string {
  return cause === undefined ? '' : ` (${textOf(cause)})`;
}

/** The stored state in the form that an event can carry. */
export function asData({ hardState, configuration, log }: StoredState): FoundOnDisk {
  return { hardState, configuration, snapshot: log.snapshot, entries: log.entries() };
}
