/**
 * Counts what wears the flash disk of one host, by cause: written bytes, syncs and raft entries. Bytes are
 * counted as Linux does in `write_bytes` of `/proc/PID/io`: a whole page each time that a clean one is
 * changed. A page is clean again after a sync, or when the kernel has written it back. The blocks in which
 * ext4 keeps inodes, directories and bitmaps count too, since they outweigh the data of a small write.
 */

import { basename, dirname } from 'node:path';
import {
  decodeFrame,
  decodeSegmentHeader,
  SEGMENT_HEADER_BYTES,
} from '../../../actors/raft/log-frame.ts';
import { DAY_MS, SECOND_MS } from '../../../src/base/time.ts';
import { SystemMetadataRequest } from '../../../src/model/cluster/system-metadata.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import { decode } from '../../../src/wire/msgpack/schema.ts';
import type { LogEntry } from '../../../src/wire/raft/log-entry.ts';
import type { DiskOperation } from '../../../src/world/simulated/disk.ts';
import type { SimulatedHost, Simulation } from '../../../src/world/simulated/simulation.ts';

const PAGE_BYTES = 4096;
/** The default of `vm.dirty_expire_centisecs`. */
const WRITE_BACK_MS = 30 * SECOND_MS;
/** Stands for the block with a file's inode, which each write changes. */
const INODE_PAGE = -1;
/** To make or remove a file changes its directory, and the bitmaps of inodes and of blocks. */
const NAME_PAGES = 3;
/** The first byte of a command may have this flag beside its type. */
const IGNORABLE = 128;

export interface Wear {
  readonly bytes: number;
  readonly syncs: number;
  /** A table by cause, for the message of a test that fails. */
  readonly text: string;
}

export class DiskMeter {
  readonly #simulation: Simulation;
  readonly #host: SimulatedHost;
  readonly #sinceMs: number;
  readonly #causes = new Map<string, { bytes: number; syncs: number }>();
  readonly #dirty = new Map<string, { readonly sinceMs: number; readonly pages: Set<number> }>();
  /** For each segment of the raft log, where the first counted write began. */
  readonly #segments = new Map<string, number>();

  /** It counts from now on. */
  constructor(simulation: Simulation, host: SimulatedHost) {
    this.#simulation = simulation;
    this.#host = host;
    this.#sinceMs = simulation.nowMs;
    host.disk.tap = (operation) => this.#count(operation);
  }

  /** What was counted, extrapolated to a day. */
  async readDaily(): Promise<Wear> {
    const factor = DAY_MS / (this.#simulation.nowMs - this.#sinceMs);
    const rows = [...this.#causes].map(([cause, { bytes, syncs }]) => ({
      cause,
      bytes: bytes * factor,
      syncs: syncs * factor,
    }));
    const bytes = rows.reduce((sum, row) => sum + row.bytes, 0);
    const syncs = rows.reduce((sum, row) => sum + row.syncs, 0);
    const column = (count: number, digits = 0) => count.toFixed(digits).padStart(8);
    const lines = [
      '      MB   syncs  a day',
      ...[{ cause: 'all', bytes, syncs }, ...rows].map(
        (row) => `${column(row.bytes / 1e6, 1)}${column(row.syncs)}  ${row.cause}`,
      ),
      ...[...(await this.#countEntries())].map(
        ([cause, count]) => `${column(count * factor)} raft entries: ${cause}`,
      ),
    ];
    return { bytes, syncs, text: `${lines.join('\n')}\n` };
  }

  #count({ kind, path, bytes, offset = 0 }: DiskOperation): void {
    if (kind === 'write') {
      if (path.endsWith('.wal') && !this.#segments.has(path)) this.#segments.set(path, offset);
      this.#add(path, this.#soil(path, offset, bytes) * PAGE_BYTES, 0);
    }
    // A file is replaced with a sync of the new one, and one of its directory.
    if (kind === 'replace')
      this.#add(path, (Math.ceil(bytes / PAGE_BYTES) + 1 + NAME_PAGES) * PAGE_BYTES, 2);
    // An idle node removes each file that it makes, so the pair is counted here.
    if (kind === 'remove') this.#add(path, NAME_PAGES * PAGE_BYTES, 0);
    if (kind === 'sync') this.#add(path, 0, 1);
    if (kind === 'sync' || kind === 'remove') this.#dirty.delete(path);
  }

  /** Returns how many of the written pages were clean. */
  #soil(path: string, offset: number, bytes: number): number {
    const { nowMs } = this.#simulation;
    const known = this.#dirty.get(path);
    const dirty =
      known && nowMs - known.sinceMs < WRITE_BACK_MS
        ? known
        : { sinceMs: nowMs, pages: new Set<number>() };
    this.#dirty.set(path, dirty);
    const before = dirty.pages.size;
    dirty.pages.add(INODE_PAGE);
    for (let page = Math.floor(offset / PAGE_BYTES); page * PAGE_BYTES < offset + bytes; page += 1)
      dirty.pages.add(page);
    return dirty.pages.size - before;
  }

  /** Files with a number in their name count for their directory. */
  #add(path: string, bytes: number, syncs: number): void {
    const cause = /\d/.test(basename(path)) ? dirname(path) : path;
    const before = this.#causes.get(cause) ?? { bytes: 0, syncs: 0 };
    this.#causes.set(cause, { bytes: before.bytes + bytes, syncs: before.syncs + syncs });
  }

  async #countEntries(): Promise<ReadonlyMap<string, number>> {
    const counts = new Map<string, number>();
    for (const [path, from] of this.#segments) {
      const segment = await this.#simulation.settle(this.#host.world.disk.readFile(path));
      for (const cause of readEntries(Buffer.from(segment), from).map(nameCause)) {
        counts.set(cause, (counts.get(cause) ?? 0) + 1);
      }
    }
    return counts;
  }
}

function readEntries(segment: Buffer, from: number): readonly LogEntry[] {
  const salt = decodeSegmentHeader(segment)?.salt ?? 0;
  const entries: LogEntry[] = [];
  for (let [offset, number] = [SEGMENT_HEADER_BYTES, 0]; offset < segment.length; number += 1) {
    const frame = decodeFrame(segment, { offset, number, salt });
    if (!frame.ok) throw new Error(`the raft log cannot be read: ${frame.reason}`);
    for (const record of offset < from ? [] : frame.records) {
      if (record.kind === 'entry') entries.push(record.entry);
    }
    offset = frame.next;
  }
  return entries;
}

/** The type of the command, or for a stored row its name. */
function nameCause({ Data }: LogEntry): string {
  if (!Data?.length) return 'of raft itself';
  const type = (Data[0] ?? 0) & ~IGNORABLE;
  if (type === COMMAND_TYPES.SystemMetadata) {
    return `the row ${decode(SystemMetadataRequest, Data, 1).Entry?.Key}`;
  }
  return Object.entries(COMMAND_TYPES).find(([, one]) => one === type)?.[0] ?? `type ${type}`;
}
