/**
 * Turns each applied command into records of the history, and holds them in memory until they are on
 * disk. It runs within the state machine, so it never waits and never throws: when the disk does not
 * keep up, it stops recording, and the missing writes are a gap in its spans.
 *
 * Every server applies the same commands to the same rows, so every server records the same changes
 * with the same old values, whoever leads. A command that is applied again after a restart lies within
 * the spans, and is skipped.
 */

import { crc32 } from 'node:zlib';
import { namesOfToken } from '../../acl/token-names.ts';
import { SECOND_MS } from '../../base/time.ts';
import type { Span, StoredChange, Version } from '../../model/history/change.ts';
import type { DirEntry } from '../../model/kv/kv.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import type { AppliedCommand, FsmObserver, LogCommand } from '../../state/fsm/fsm.ts';
import {
  NO_AUTHOR,
  namesAuthor,
  noteIn,
  RECORDED_COMMANDS,
  trailerOf,
} from '../../state/fsm/trailer.ts';
import { aclTokensTable, kvsTable } from '../../state/store/tables.ts';
import type { RowChange, TreeDeletion, Written } from '../../state/store/transaction.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { Clock } from '../../world/world.ts';
import { type AppliedRange, appliedAfter, isOfOtherLog } from './applied.ts';
import { type Block, BlockWriter, type Extent, type Stamp } from './blocks.ts';
import { DESCRIBERS, type Draft, keyDraft } from './describe.ts';
import { type Lane, laneOf } from './lanes.ts';
import { erasedThrough, isExcluded, type Rule, rulesIn, unlessErased } from './rules.ts';
import { covers, joined, overlapOf } from './spans.ts';
import { LARGE_BYTES, valueBytesOf, withoutValue } from './thinning.ts';
import { NO_TIMES, timesAfter, type WriteTimes } from './write-times.ts';

const MEBIBYTE = 1024 * 1024;
/** What may wait for the disk. */
const PENDING_BYTES_MAX = 32 * MEBIBYTE;
/** From this size on, the writer does not wait for the next second. */
const URGENT_BYTES = 2 * MEBIBYTE;
const BLOCK_BYTES = 60 * 1024;
/** A block that follows a full one gets this room at once. */
const FULL_BLOCK_BYTES = 64 * 1024;
/** What a finished block takes in memory beyond its records, however few they are. */
const BLOCK_COST_BYTES = 2 * 1024;
/** A deletion of more keys is described later, in turns, from the frozen rows. */
const KEYS_AT_ONCE_MAX = 256;
const DELETIONS_MAX = 64;
/** So is a transaction of more rows, such as the first one of a replica, unless so many writes wait. */
const ROWS_AT_ONCE_MAX = 2_048;
const TRANSACTIONS_MAX = 4;
/** Commands that wait until the spans have been read from the disk, which may never succeed. */
const EARLY_MAX = 50_000;
const SPANS_MAX = 128;
/**
 * Large values would double what the disk must write, and what waits for it would become a gap for all
 * writers. So each lane keeps them only up to this rate.
 */
const LARGE = { bytesPerSecond: 2 * MEBIBYTE, burstBytes: 24 * MEBIBYTE };

export interface PendingBlock extends Block {
  readonly lane: Lane;
}

/** The changes of a large deletion or transaction that have no records yet. */
export interface LargeWrite {
  readonly stamp: Stamp;
  readonly drafts: Iterator<Draft | null>;
  part: number;
}

/** What must be stored with the records, so that a restart continues where they end. */
export interface Progress {
  readonly covered: readonly Span[];
  /** The latest time that a leader gave to any of the covered commands. */
  readonly newestMs: number;
  /** Counts the Raft logs whose changes this directory has recorded. */
  readonly log: number;
  readonly times: WriteTimes;
  /** The times of the commands of this log that were applied here, by which it is recognized. */
  readonly applied: readonly AppliedRange[];
}

export const NO_PROGRESS: Progress = {
  covered: [],
  newestMs: 0,
  log: 0,
  times: NO_TIMES,
  applied: [],
};

/** A temporary file with records of another server. */
export interface CopiedFile extends Extent {
  readonly path: string;
  readonly lane: Lane;
  readonly bytes: number;
  readonly isFormer: boolean;
  /** For how long the other server has kept it. */
  readonly ageMs: number;
}

/** What was copied from one server. */
export interface Copy {
  /** `Progress.log` when the copy began. */
  readonly log: number;
  readonly files: readonly CopiedFile[];
  readonly spans: readonly Span[];
  readonly newestMs: number;
  /** The records up to these points are within the spans, and yet not in the files. */
  readonly removed: readonly {
    readonly lane: string;
    readonly index: number;
    readonly timeMs: number;
  }[];
  /** All servers have been asked for the events from before the first start. */
  readonly isLast: boolean;
}

interface CaptureDeps {
  readonly clock: Clock;
  readonly node: string;
  /** A command could not be described. It is a gap. */
  readonly failed: (error: unknown) => void;
  /** The command with this index is taken for one of a new log. */
  readonly beganLog: (index: number) => void;
}

export class Capture implements FsmObserver {
  /** Finished blocks, large writes and copies, the oldest first. The writer removes what it has stored. */
  readonly blocks: PendingBlock[] = [];
  readonly large: LargeWrite[] = [];
  readonly copies: Copy[] = [];
  /** Older writes were recorded after newer ones, so an erasure that was done may concern them. */
  hasFilledGap = false;
  /** The term of the latest command, and the time of the first one in that term. */
  latestTerm = { term: 0, beganMs: 0 };
  readonly #deps: CaptureDeps;
  readonly #open = new Map<Lane, BlockWriter>();
  readonly #busy = new Set<Lane>();
  #bytes = 0;
  #progress = NO_PROGRESS;
  /** What has happened before `begin`; `undefined` afterwards. */
  #early: (() => void)[] | undefined = [];
  #earlyBytes = 0;
  #rules: readonly Rule[] = [];
  /** Whether a change of the running batch was lost, and whether nothing is recorded for now. */
  #isBatchLost = false;
  #isFull = false;
  /** Whether a command of the running batch was taken for a recorded one. */
  #hasSkipped = false;
  readonly #allowances = new Map<Lane, { bytes: number; atMs: number }>();
  #notes: number;
  #wake: (() => void) | undefined;

  constructor(deps: CaptureDeps) {
    this.#deps = deps;
    // Notes of different servers in the same millisecond then have different positions.
    this.#notes = crc32(deps.node);
  }

  get progress(): Progress {
    return this.#progress;
  }

  get hasPending(): boolean {
    return this.#bytes > 0 || this.large.length > 0;
  }

  /** `wake` is called when the records should be written without delay. */
  watch(wake: () => void): () => void {
    this.#wake = wake;
    return () => {
      this.#wake = undefined;
    };
  }

  /** Goes on from what the files have. */
  begin(progress: Progress): void {
    const early = this.#early ?? [];
    this.#early = undefined;
    this.#progress = progress;
    for (const step of early) step();
  }

  applied(command: AppliedCommand): void {
    if (command.type === COMMAND_TYPES.SystemMetadata) this.#rules = rulesIn(command.tx);
    if (!RECORDED_COMMANDS.has(command.type)) return;
    const rules = this.#rules;
    const outcome = command.tx.outcome();
    if (this.#early === undefined) this.#record(command, outcome, rules);
    else this.#postpone(() => this.#record(command, outcome, rules));
  }

  advanced(after: number, through: number, entries: readonly LogCommand[]): void {
    for (const { term, appendedAtMs = 0 } of entries) {
      if (term !== this.latestTerm.term) this.latestTerm = { term, beganMs: appendedAtMs };
    }
    if (this.#early === undefined) {
      this.#cover(after, through, entries);
      return;
    }
    this.#postpone(() => this.#cover(after, through, entries));
    for (const { data } of entries) this.#earlyBytes += data.length;
  }

  replaced(index: number, stored: StoreReader): void {
    this.#rules = rulesIn(stored);
    // An empty span marks where the recording goes on.
    if (index > 0) this.advanced(index, index, []);
  }

  /** After a snapshot, a restart no longer applies the commands before it again. */
  frozen(): void {
    this.#wake?.();
  }

  /** Queues a copy for the writer. */
  offer(copy: Copy): void {
    this.copies.push(copy);
    this.#wake?.();
  }

  /** Adds the spans of a copy. False if the log has brought some of its writes in the meantime. */
  include({ spans, ...copy }: Copy): boolean {
    const { covered, newestMs, log } = this.#progress;
    const isKnown = spans.some((span) => covered.some((own) => overlapOf(own, span)));
    if (isKnown || copy.log !== log) return false;
    const all = joined([...covered, ...spans]).slice(-SPANS_MAX);
    this.#progress = {
      ...this.#progress,
      covered: all,
      newestMs: Math.max(newestMs, copy.newestMs),
    };
    return true;
  }

  /** A position for an event that is happening now. */
  noteOf(fields: Partial<StoredChange>): Partial<StoredChange> {
    this.#notes = (this.#notes + 1) % 2 ** 31;
    return { TimeMs: Math.floor(this.#deps.clock.now()), Part: this.#notes, ...fields };
  }

  /** Adds an event or a command, which is no change of the store. */
  addNote(note: StoredChange): void {
    const trailer = trailerOf(note.Author);
    const stamp = { timeMs: note.TimeMs, index: 0, isApproximate: false, trailer };
    if (!this.#isFull) this.add(stamp, note.Part % 2 ** 32, note);
  }

  add(stamp: Stamp, part: number, draft: Draft): void {
    const lane = laneOf(draft.Kind);
    let writer = this.#open.get(lane);
    const before = writer?.length ?? 0;
    if (writer === undefined) {
      writer = new BlockWriter(this.#busy.delete(lane) ? FULL_BLOCK_BYTES : undefined);
      this.#open.set(lane, writer);
    }
    writer.add(stamp, part, draft);
    this.#bytes += writer.length - before;
    if (this.#bytes >= PENDING_BYTES_MAX) this.#isFull = true;
    if (writer.length < BLOCK_BYTES) return;
    this.#finish(lane, writer);
    this.#busy.add(lane);
    if (this.#bytes >= URGENT_BYTES) this.#wake?.();
  }

  /** Moves all records into `blocks`. */
  finishBlocks(): void {
    for (const [lane, writer] of this.#open) this.#finish(lane, writer);
  }

  /** Removes blocks that are in the files now. */
  release(stored: readonly PendingBlock[]): void {
    const gone = new Set(stored);
    const left = this.blocks.filter((block) => !gone.has(block));
    this.blocks.splice(0, this.blocks.length, ...left);
    for (const { bytes } of stored) this.#bytes -= bytes.length + BLOCK_COST_BYTES;
    if (this.#bytes < PENDING_BYTES_MAX / 2) this.#isFull = false;
  }

  #finish(lane: Lane, writer: BlockWriter): void {
    this.#open.delete(lane);
    this.#bytes += BLOCK_COST_BYTES;
    this.blocks.push({ lane, ...writer.finish() });
  }

  /** From a limit on, all steps are dropped. No span then covers their commands, so they are a gap. */
  #postpone(step: () => void): void {
    const early = this.#early as (() => void)[];
    if (early.length < EARLY_MAX && this.#earlyBytes < PENDING_BYTES_MAX) early.push(step);
  }

  /**
   * Whether the command has been recorded before. One with a recorded index and a time that does not
   * fit is another command: the server was rebuilt from a backup, or has joined new servers.
   */
  #isKnown(entry: LogCommand): boolean {
    const { covered, newestMs, log, applied } = this.#progress;
    const isCovered = covers(covered, entry.index);
    const isLater = isCovered && newestMs > 0 && Math.floor(entry.appendedAtMs ?? 0) > newestMs;
    if (!isLater && !isOfOtherLog(applied, entry, isCovered)) return isCovered;
    this.#progress = { ...NO_PROGRESS, log: log + 1 };
    if (this.#hasSkipped) this.#isBatchLost = true;
    this.#deps.beganLog(entry.index);
    return false;
  }

  #cover(After: number, Through: number, entries: readonly LogCommand[]): void {
    const first = entries[0];
    const last = entries.at(-1);
    for (const entry of entries) this.#isKnown(entry);
    const isLost = this.#isBatchLost;
    this.#isBatchLost = false;
    this.#hasSkipped = false;
    const { covered, newestMs, log } = this.#progress;
    const times = timesAfter(this.#progress.times, entries);
    const applied = appliedAfter(this.#progress.applied, entries);
    this.#progress = { covered, newestMs, log, times, applied };
    const tail = covered.at(-1);
    if (covered.some((span) => span.After <= After && span.Through >= Through)) return;
    const ToMs = Math.floor(last?.appendedAtMs ?? this.#deps.clock.now());
    let newest = newestMs;
    // The clocks of two leaders may differ, so the last command need not have the latest time.
    for (const { appendedAtMs = 0 } of entries) newest = Math.max(newest, Math.floor(appendedAtMs));
    if (isLost) {
      this.#progress = { covered, newestMs: newest, log, times, applied };
      return;
    }
    const FromMs = Math.floor(first?.appendedAtMs ?? ToMs);
    // A span that is still empty has the time of a start, and older commands may be applied after it.
    const spans =
      tail?.Through === After && tail.After < After
        ? covered.with(-1, { After: tail.After, Through, FromMs: tail.FromMs, ToMs })
        : joined([...covered, { After, Through, FromMs, ToMs }]).slice(-SPANS_MAX);
    this.#progress = { covered: spans, newestMs: newest, log, times, applied };
  }

  #record(command: AppliedCommand, outcome: Written, rules: readonly Rule[]): void {
    if (this.#isKnown(command.entry)) {
      this.#hasSkipped = true;
      return;
    }
    if (command.entry.index < (this.#progress.covered.at(-1)?.Through ?? 0))
      this.hasFilledGap = true;
    try {
      if (this.#isFull) this.#isBatchLost = true;
      else this.#describe(command, outcome, rules);
    } catch (error) {
      this.#isBatchLost = true;
      this.#deps.failed(error);
    }
  }

  #describe(command: AppliedCommand, { rows, deletions }: Written, rules: readonly Rule[]): void {
    const { tx, type, body } = command;
    const note = noteIn(command.trailer);
    if (note !== undefined) this.addNote(note);
    const { Op } = (body ?? {}) as { readonly Op?: string };
    const isLocking =
      type === COMMAND_TYPES.KVS ? Op === 'lock' || Op === 'unlock' : type !== COMMAND_TYPES.Txn;
    if (rows.length > ROWS_AT_ONCE_MAX) {
      const stamp = this.#stampOf(command);
      const drafts = this.#allDrafts({ rows, deletions }, tx, isLocking, rules, stamp.timeMs);
      const write = { stamp, part: 1, drafts };
      if (this.large.length < TRANSACTIONS_MAX) this.#addLarge(write);
      else while (!this.describeMore(write, Infinity));
      return;
    }
    const drafts: Draft[] = [];
    for (const row of rows) {
      for (const draft of draftsOf(row, tx, isLocking)) drafts.push(draft);
    }
    if (drafts.length === 0 && deletions.length === 0) return;
    const stamp = this.#stampOf(command);
    let part = drafts.length === 1 && deletions.length === 0 ? 0 : 1;
    for (const draft of drafts) {
      const kept = byRules(draft, rules);
      if (kept !== null) this.add(stamp, part, this.#withinRate(kept, stamp.timeMs));
      part += 1;
    }
    if (deletions.length === 0) return;
    this.#addLarge({ stamp, part, drafts: deletedKeys(deletions, rows, tx, rules) });
  }

  /** The same changes in the same order as `#describe` finds for a smaller write. */
  *#allDrafts(
    { rows, deletions }: Written,
    stored: StoreReader,
    isLocking: boolean,
    rules: readonly Rule[],
    timeMs: number,
  ): Generator<Draft | null> {
    for (const row of rows) {
      for (const draft of draftsOf(row, stored, isLocking)) {
        const kept = byRules(draft, rules);
        yield kept && this.#withinRate(kept, timeMs);
      }
    }
    if (deletions.length > 0) yield* deletedKeys(deletions, rows, stored, rules);
  }

  #addLarge(write: LargeWrite): void {
    if (this.describeMore(write, KEYS_AT_ONCE_MAX)) return;
    if (this.large.length < DELETIONS_MAX) this.large.push(write);
    else this.#isBatchLost = true;
    this.#wake?.();
  }

  /** Records up to so many changes of a write, and no more than a block. True if none is left. */
  describeMore(write: LargeWrite, changesMax: number): boolean {
    const bytesMax = this.#bytes + BLOCK_BYTES;
    for (let changes = 0; changes < changesMax && this.#bytes < bytesMax; changes++) {
      const next = write.drafts.next();
      if (next.done === true) return true;
      if (next.value !== null) this.add(write.stamp, write.part, next.value);
      write.part += 1;
    }
    return false;
  }

  #stampOf({ entry, body, tx, trailer }: AppliedCommand): Stamp {
    const { index, appendedAtMs } = entry;
    const timeMs = Math.max(0, Math.floor(appendedAtMs ?? this.#deps.clock.now()));
    const isApproximate = appendedAtMs === undefined;
    if (namesAuthor(trailer)) return { timeMs, index, isApproximate, trailer };
    // Consul leaves the caller's token in some of its commands.
    const { Token: secret } = body as { readonly Token?: unknown };
    const token = typeof secret === 'string' ? tx.first(aclTokensTable, secret) : undefined;
    const author = { ...NO_AUTHOR, By: token ? 'caller' : 'unknown', ...namesOfToken(token) };
    return { timeMs, index, isApproximate, trailer: trailerOf(author) };
  }

  #withinRate(draft: Draft, nowMs: number): Draft {
    if (valueBytesOf(draft) < LARGE_BYTES) return draft;
    const lane = laneOf(draft.Kind);
    const allowance = this.#allowances.get(lane) ?? { bytes: LARGE.burstBytes, atMs: 0 };
    this.#allowances.set(lane, allowance);
    const earned = (Math.max(0, nowMs - allowance.atMs) / SECOND_MS) * LARGE.bytesPerSecond;
    allowance.bytes = Math.min(LARGE.burstBytes, allowance.bytes + earned);
    allowance.atMs = nowMs;
    const afforded = (version: Version | null): Version | null => {
      if (!version?.Bytes) return version;
      if (version.Bytes.length > allowance.bytes) return withoutValue(version);
      allowance.bytes -= version.Bytes.length;
      return version;
    };
    // The old value first: an undo needs it, and the new one is in the store.
    return { ...draft, Old: afforded(draft.Old), New: afforded(draft.New) };
  }
}

const NONE: readonly Draft[] = [];

function draftsOf({ table, before, after }: RowChange, stored: StoreReader, isLocking: boolean) {
  if (before === undefined && after === undefined) return NONE;
  if (table.slot !== kvsTable.slot)
    return DESCRIBERS.get(table.slot)?.(before, after, stored) ?? NONE;
  return [
    keyDraft(before as DirEntry | undefined, after as DirEntry | undefined, stored, isLocking),
  ];
}

/** `null` for a key that is excluded. */
function byRules(draft: Draft, rules: readonly Rule[]): Draft | null {
  if (rules.length === 0) return draft;
  const { Kind, Name } = draft;
  if ((Kind === 'key' || Kind === 'lock') && isExcluded(rules, Name)) return null;
  const through = erasedThrough(rules, Kind, Name);
  return through < 0 ? draft : { ...draft, Old: unlessErased(draft.Old, through) };
}

/** The keys that were deleted by their prefix, and not also written one by one. */
function* deletedKeys(
  deletions: readonly TreeDeletion[],
  rows: readonly RowChange[],
  stored: StoreReader,
  rules: readonly Rule[],
): Generator<Draft | null> {
  const written = new Set(
    rows.filter(({ table }) => table.slot === kvsTable.slot).map(({ key }) => key),
  );
  for (const { table, prefix, before } of deletions) {
    if (table.slot !== kvsTable.slot) continue;
    for (const row of before.rows(prefix) as Iterable<DirEntry>) {
      if (!written.has(row.Key)) yield byRules(keyDraft(row, undefined, stored, false), rules);
    }
  }
}
