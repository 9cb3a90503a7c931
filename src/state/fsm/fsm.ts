/**
 * The replicated state machine: applies committed entries to the store, in order, and returns a
 * response for each. The same entries give the same state on every server: the state never depends
 * on time or randomness.
 */

import type { ConfigEntryRequest, ConfigEntryRow } from '../../model/config-entry/config-entry.ts';
import { laterSettings } from '../../model/config-entry/kinds.ts';
import { type UnknownFieldLog, unknownFieldLog } from '../../model/unknown-fields.ts';
import { IncompleteError, MalformedError, MsgpackReader } from '../../wire/msgpack/reader.ts';
import type { Log } from '../../world/log/log.ts';
import { type StoreSize, sumOf } from '../store/size.ts';
import { Store } from '../store/store.ts';
import { configEntriesTable } from '../store/tables.ts';
import type { Effects, StoreError, Transaction } from '../store/transaction.ts';
import type { StoreReader } from '../store/view.ts';
import { TxnFailure } from '../store/write/txn.ts';
import { ChunkAssembler, decodeChunkInfo, isVerifierCheckpoint } from './chunking.ts';
import { COMMAND_TYPES, FEATURE_GATE_TYPES, IGNORE_UNKNOWN_FLAG } from './command-types.ts';
import { ChunkedResponse, type CommandResult, commandOf, type FsmResponse } from './commands.ts';
import { FatalCommandError } from './errors.ts';
import { RecentStates } from './recent-states.ts';
import { restoreState } from './restore.ts';
import { writeState } from './snapshot.ts';

/** A committed command. */
export interface LogCommand {
  readonly index: number;
  readonly term: number;
  /** Type byte and body. */
  readonly data: Uint8Array;
  /** Identifies a piece of a split command; null for a whole command. */
  readonly extensions: Uint8Array | null;
  /** By the leader's clock. Consul before 1.10 does not record it. */
  readonly appendedAtMs?: number | undefined;
}

/** A command that has succeeded. */
export interface AppliedCommand {
  readonly entry: LogCommand;
  readonly type: number;
  readonly body: unknown;
  /** What follows the body: see `trailer.ts`. */
  readonly trailer: Uint8Array;
  readonly tx: Transaction;
}

/** The history of changes. It must neither throw nor write to the store. */
export interface FsmObserver {
  applied(command: AppliedCommand): void;
  /** All entries above the index `after`, up to `through`, are applied. `entries` are their commands. */
  advanced(after: number, through: number, entries: readonly LogCommand[]): void;
  /** The state is that of a snapshot now, or empty. */
  replaced(index: number, stored: StoreReader): void;
  /** A snapshot of the state is being taken. */
  frozen(): void;
}

export interface AppliedBatch {
  /** One for each entry that was applied, in order. */
  readonly responses: readonly FsmResponse[];
  readonly effects: Effects;
}

export type RecentLog = RecentStates<LogCommand>;

/** The state of another server, and the commands that bring it up to date. */
export interface Replacement {
  readonly other: Fsm;
  readonly recent: RecentLog;
}

interface FsmDeps {
  readonly log: Log;
  readonly store?: Store;
  readonly observer?: FsmObserver | undefined;
  /**
   * Throws if the process has no memory for data of this size. That stops this server, and never
   * changes the result of a command.
   */
  readonly requireFit?: ((size: StoreSize) => void) | undefined;
}

export class Fsm {
  readonly store: Store;
  readonly #log: Log;
  readonly #requireFit: FsmDeps['requireFit'];
  readonly #unknownField: UnknownFieldLog;
  /** The unknown fields that have been decoded and not yet logged. */
  readonly #unknown = new Set<string>();
  readonly #chunks = new ChunkAssembler();
  /** Number of calls of `reset`. */
  #resets = 0;
  readonly #observer: FsmObserver | undefined;
  /** The index through which the observer knows the log. */
  #observed = 0;
  /** The index of the last command or snapshot. The state has been the same since. */
  #changedAt = 0;
  readonly #recent = new Set<RecentLog>();

  constructor(deps: FsmDeps) {
    this.#requireFit = deps.requireFit;
    this.store = deps.store ?? new Store();
    this.#log = deps.log;
    this.#observer = deps.observer;
    this.#unknownField = unknownFieldLog(deps.log);
  }

  /**
   * Applies a batch and publishes one view of the result, the state of `throughIndex`. Throws a
   * `FatalCommandError` for a command that cannot be decoded, and for one of an unknown type that
   * must not be skipped.
   *
   * If `shouldPause` says so between two entries, the batch ends there. The view is then the exact state
   * of the last entry that was applied, and has its index.
   */
  apply(
    entries: readonly LogCommand[],
    throughIndex = 0,
    shouldPause?: () => boolean,
  ): AppliedBatch {
    const responses: FsmResponse[] = [];
    for (const entry of entries) {
      responses.push(this.#applyEntry(entry));
      this.#changedAt = entry.index;
      if (this.#recent.size > 0) this.#keepRecent(entry);
      if (responses.length < entries.length && shouldPause?.()) {
        return this.#publish(entries.slice(0, responses.length), entry.index, responses);
      }
    }
    return this.#publish(entries, throughIndex, responses);
  }

  #publish(
    entries: readonly LogCommand[],
    throughIndex: number,
    responses: readonly FsmResponse[],
  ): AppliedBatch {
    if (this.#unknown.size > 0) this.#logUnknown('the Raft log');
    const through = Math.max(throughIndex, entries.at(-1)?.index ?? 0);
    if (through > this.#observed) {
      this.#observer?.advanced(this.#observed, through, entries);
      this.#observed = through;
    }
    const effects = this.store.publish(throughIndex);
    this.#requireFit?.(this.store.view().size);
    return { responses, effects };
  }

  /**
   * Empties the state before the log, or a snapshot, is applied from its beginning. Readers keep
   * the current view until as much has been applied again.
   */
  reset(): void {
    this.#resets += 1;
    this.#chunks.restore(new Map());
    this.store.startOver();
    this.#replaced(0);
  }

  /** All that has been applied, as slices of state.bin. Later commands do not change them. */
  freeze(): { readonly index: number; readonly chunks: Generator<Uint8Array> } {
    const view = this.store.applied();
    if (view.appliedIndex > 0) this.#observer?.frozen();
    return { index: view.appliedIndex, chunks: writeState(view, this.#chunks.pending()) };
  }

  /**
   * Replaces the state with the one in `chunks`. If that is invalid, rejects with a `DecodeError`
   * and changes nothing. The same holds after a `reset` in the meantime: the state begins again.
   */
  async restore(chunks: AsyncIterable<Uint8Array>, index: number): Promise<void> {
    const resets = this.#resets;
    const restored = await restoreState(chunks, (size) =>
      this.#requireFit?.(sumOf(size, this.store.view().size)),
    );
    if (resets !== this.#resets) throw new Error('the state was reset during the restore');
    this.#chunks.restore(restored.pendingChunks);
    this.store.replace(restored.store, index);
    this.#replaced(index);
    for (const name of restored.unknownFields) this.#unknown.add(name);
    for (const row of this.store.view().rows(configEntriesTable)) this.#noteSettings(row);
    this.#logUnknown('a snapshot');
    if (restored.skippedTypes.size > 0) {
      this.#log.warn('snapshot holds records of a later version, which are left out', {
        types: Object.fromEntries(restored.skippedTypes),
      });
    }
  }

  /** Runs `work`, and keeps for it what is applied until it ends. */
  async keepingRecent<T>(work: (recent: RecentLog) => Promise<T>): Promise<T> {
    const recent: RecentLog = new RecentStates(this.#changedAt, this.store.applied());
    this.#recent.add(recent);
    try {
      return await work(recent);
    } finally {
      this.#recent.delete(recent);
    }
  }

  /**
   * Takes over the state of `other`, whose index this server must have applied. Throws, and changes
   * nothing, if the commands since then are not all known.
   */
  adopt({ other, recent }: Replacement): void {
    if (!this.#recent.has(recent)) throw new Error('the repair has ended meanwhile');
    other.apply(recent.commandsAfter(other.store.view().appliedIndex));
    const { appliedIndex } = this.store.applied();
    this.#chunks.restore(other.#chunks.pending());
    this.store.replace(other.store, appliedIndex);
    this.#replaced(appliedIndex, this.#changedAt);
  }

  #keepRecent(entry: LogCommand): void {
    for (const recent of this.#recent) recent.add(entry, () => this.store.unpublished());
  }

  #replaced(index: number, changedAt = index): void {
    for (const recent of this.#recent) recent.invalidate();
    this.#changedAt = changedAt;
    this.#observed = index;
    this.#observer?.replaced(index, this.store.applied());
  }

  #applyEntry(entry: LogCommand): FsmResponse {
    const { extensions } = entry;
    if (extensions === null || extensions.length === 0 || isVerifierCheckpoint(extensions)) {
      return this.#applyCommand(entry, entry.data);
    }
    const info = decodeChunkInfo(extensions);
    const whole = this.#chunks.add(entry.term, entry.data, info);
    return whole === null ? null : new ChunkedResponse(this.#applyCommand(entry, whole));
  }

  #applyCommand(entry: LogCommand, data: Uint8Array): CommandResult | StoreError {
    const { index } = entry;
    const typeByte = data[0];
    if (typeByte === undefined) throw new FatalCommandError(`entry ${index} is an empty command`);
    const command = commandOf(typeByte & ~IGNORE_UNKNOWN_FLAG);
    if (command === undefined) return this.#skipUnknown(index, typeByte);
    const outcome = decodable(index, typeByte, () => {
      const reader = new MsgpackReader(data, 1, this.#unknown);
      const body = command.body.decode(reader);
      if (typeByte === COMMAND_TYPES.ConfigEntry)
        this.#noteSettings((body as ConfigEntryRequest).Entry);
      return this.store.apply(index, (tx) => {
        tx.mayBeOfConsul = reader.offset === data.length;
        const result = command.apply(tx, body);
        const { type } = command;
        this.#observer?.applied({ entry, type, body, trailer: data.subarray(reader.offset), tx });
        return result;
      });
    });
    return outcome instanceof TxnFailure ? { Results: null, Errors: outcome.errors } : outcome;
  }

  /** Config entries are stored as bytes, so decoding them reports nothing. */
  #noteSettings(row: ConfigEntryRow): void {
    try {
      for (const path of laterSettings(row)) {
        this.#unknown.add(`${row.Kind}.${path.replace(/\[\d+\]/g, '')}`);
      }
    } catch (error) {
      // A field of another type. The entry is stored anyway, as on all other servers.
      if (!(error instanceof MalformedError)) throw error;
      this.#unknown.add(row.Kind);
    }
  }

  #logUnknown(from: string): void {
    for (const name of this.#unknown) this.#unknownField(name, 'kept', from);
    this.#unknown.clear();
  }

  #skipUnknown(index: number, typeByte: number): null {
    const type = typeByte & ~IGNORE_UNKNOWN_FLAG;
    if (type === typeByte && !FEATURE_GATE_TYPES.includes(type)) {
      throw new FatalCommandError(
        `entry ${index}: failed to apply request of unknown type ${type}. A server of a later version wrote it: install a version of this program that knows the type, then start again with the same data`,
      );
    }
    this.#log.warn('ignoring unknown command type, upgrade to a newer version', { type, index });
    return null;
  }
}

/** Commands with messages inside messages are decoded further while they are applied. */
function decodable<T>(index: number, type: number, apply: () => T): T {
  try {
    return apply();
  } catch (error) {
    if (!(error instanceof MalformedError) && !(error instanceof IncompleteError)) throw error;
    const text = `entry ${index}: failed to decode a command of type ${type}`;
    throw new FatalCommandError(`${text}: ${error.message}`, { cause: error });
  }
}
