/** A state machine with a history, on a disk in memory. Its time passes only when a test says so. */

import { DAY_MS } from '../../../src/base/time.ts';
import { ConfigEntryRequest } from '../../../src/model/config-entry/config-entry.ts';
import { HistoryQuery } from '../../../src/model/history/change.ts';
import { RuleRequest } from '../../../src/model/history/undo.ts';
import { DirEntry } from '../../../src/model/kv/kv.ts';
import { TxnOp, TxnRequest } from '../../../src/model/kv/txn.ts';
import { copyFrom, serveCopy } from '../../../src/server/history/copy.ts';
import { ServerHistory } from '../../../src/server/history/history.ts';
import { ownPage } from '../../../src/server/history/own-page.ts';
import { writeRule } from '../../../src/server/history/rules.ts';
import { COMMAND_TYPES, type CommandType } from '../../../src/state/fsm/command-types.ts';
import type { FsmResponse } from '../../../src/state/fsm/commands.ts';
import { Fsm, type LogCommand } from '../../../src/state/fsm/fsm.ts';
import { encodeCommand } from '../../../src/state/fsm/raft-apply.ts';
import type { Codec } from '../../../src/wire/msgpack/codec.ts';
import { createMemoryLog, silentLog } from '../../../src/world/log/log.ts';
import { createMemoryDisk } from '../../../src/world/memory-disk.ts';
import type { Disk } from '../../../src/world/world.ts';
import { committingTo } from '../../support/store/simulated-server.ts';
import { StoreHarness } from '../../support/store/store-harness.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';
import { ANYBODY, entryRow, MIB, NEVER, recordsIn, T0 } from './builders.ts';

class TestClock extends ManualClock {
  /** By how much its date is wrong. */
  skewMs = 0;
  #passedMs = 0;

  constructor() {
    super(T0);
  }

  override now(): number {
    return super.now() + this.#passedMs + this.skewMs;
  }

  override monotonic(): number {
    return super.monotonic() + this.#passedMs;
  }

  /** Lets time pass, but fires no timer. */
  pass(ms: number): void {
    this.#passedMs += ms;
  }
}

export interface ServerSetup {
  readonly node?: string;
  readonly bytesMax?: number;
  readonly ageMaxMs?: number;
  readonly clock?: TestClock;
  /** A test may replace its methods, to make them fail. */
  readonly disk?: Disk;
}

export class TestServer extends StoreHarness {
  override readonly fsm: Fsm;
  readonly history: ServerHistory;
  readonly clock: TestClock;
  readonly disk: Disk;
  readonly log = createMemoryLog();
  readonly entries: LogCommand[] = [];
  readonly raftApply = committingTo(this);
  /** How the next entries differ from those that a leader with this server's clock appends. */
  entry: Partial<LogCommand> = {};
  readonly #setup: ServerSetup;

  /** Its history is not loaded yet. */
  constructor(setup: ServerSetup = {}) {
    super();
    const { node = 'one', bytesMax = 256 * MIB, ageMaxMs = 30 * DAY_MS } = setup;
    const { clock = new TestClock(), disk = createMemoryDisk() } = setup;
    [this.clock, this.disk, this.#setup] = [clock, disk, { ...setup, clock, disk }];
    this.history = new ServerHistory({
      ...{ node, bytesMax, ageMaxMs, clock, log: this.log, directory: '/history' },
      ...{ disks: { writing: disk, reading: disk }, stored: () => this.view },
    });
    this.fsm = new Fsm({ log: silentLog, observer: this.history.capture });
  }

  get capture() {
    return this.history.capture;
  }

  override apply<T>(type: CommandType, codec: Codec<T>, request: T): FsmResponse {
    const data = encodeCommand(type, codec, request);
    const stamp = { index: this.index + 1, term: 1, appendedAtMs: this.clock.now() };
    return this.replay({ ...stamp, data, extensions: null, ...this.entry });
  }

  replay(entry: LogCommand): FsmResponse {
    this.index = entry.index;
    this.entries.push(entry);
    return this.fsm.apply([entry]).responses[0] as FsmResponse;
  }

  /** Goes on after `index`, as from a snapshot. */
  async skipTo(index: number): Promise<void> {
    const { chunks } = this.fsm.freeze();
    await this.fsm.restore(ReadableStream.from(chunks), index);
    this.index = index;
  }

  /** Writes a key a second later. */
  put(key: string, text = 'value'): void {
    this.clock.pass(1_000);
    this.kv('set', key, { text });
  }

  txn(...steps: readonly (readonly [verb: string, key: string, text?: string])[]): FsmResponse {
    const Ops = steps.map(([Verb, Key, text = 'value']) =>
      TxnOp.of({ KV: { Verb, DirEnt: DirEntry.of({ Key, Value: Buffer.from(text) }) } }),
    );
    return this.apply(COMMAND_TYPES.Txn, TxnRequest, TxnRequest.of({ Ops }));
  }

  config(Op: 'upsert' | 'delete', Kind: string, name: string, fields: object = {}): void {
    const request = { Kind, Op, Datacenter: 'dc1', Token: '', Entry: entryRow(Kind, name, fields) };
    const response = this.apply(COMMAND_TYPES.ConfigEntry, ConfigEntryRequest, request);
    if (response instanceof Error) throw response;
  }

  rule(Op: string, Name: string, more: Partial<RuleRequest> = {}): Promise<void> {
    const present = { reader: this.view, index: this.index, nowMs: this.clock.now() };
    const request = RuleRequest.of({ Op, Name, Kind: 'key', IsPrefix: Op !== 'erase', ...more });
    return writeRule(this.raftApply, present, request);
  }

  /** The records that wait for the disk. */
  pending() {
    this.capture.finishBlocks();
    return this.capture.blocks.flatMap(({ bytes }) => recordsIn(bytes));
  }

  read(asked: Partial<HistoryQuery> = {}, reader = ANYBODY) {
    const query = HistoryQuery.of({ Limit: 10_000, Values: true, ...asked });
    return ownPage(this.history, query, reader, NEVER);
  }

  /** The names that a search finds, the oldest first. */
  async names(asked: Partial<HistoryQuery> = {}): Promise<readonly string[]> {
    return (await this.read(asked)).Changes.map(({ Name }) => Name).reverse();
  }

  files(): Promise<readonly string[]> {
    return this.disk.list('/history');
  }

  async contentOf(file: string): Promise<Buffer> {
    return Buffer.from(await this.disk.readFile(`/history/${file}`));
  }

  async change(file: string, edit: (bytes: Buffer) => Buffer): Promise<void> {
    await this.disk.writeFileAtomic(`/history/${file}`, edit(await this.contentOf(file)));
  }

  copyOf({ history }: TestServer) {
    const source = { node: history.deps.node, ask: serveCopy.bind(null, history) };
    return copyFrom(this.history, source, NEVER);
  }

  /** Copies what it lacks from the source, and stores it. */
  async adopt(source: TestServer): Promise<void> {
    const copy = await this.copyOf(source);
    if (copy !== undefined) this.capture.offer(copy);
    await this.history.write();
  }

  /** Another run on the same disk, which applies these entries again. */
  async restarted(entries: readonly LogCommand[] = this.entries): Promise<TestServer> {
    const next = new TestServer(this.#setup);
    for (const entry of entries) next.replay(entry);
    await next.history.load();
    return next;
  }
}

export async function started(setup: ServerSetup = {}): Promise<TestServer> {
  const server = new TestServer(setup);
  await server.history.load();
  return server;
}

/** For `TestServer.change`: damages the last block of a file. */
export function flipLastByte(bytes: Buffer): Buffer {
  bytes.writeUInt8(bytes.readUInt8(bytes.length - 1) ^ 1, bytes.length - 1);
  return bytes;
}

export const failing = (error: Error) => () => Promise.reject(error);
