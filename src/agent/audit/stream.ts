/**
 * The audit stream of an agent: one JSON line for each request, in a file that a log collector follows.
 * No request waits for it. Lines are numbered, and wherever some are missing a line of the type `gap`
 * says so: when the disk did not keep up, and when the process ended without writing its last ones.
 */

import { dirname } from 'node:path';
import { isRefusal } from '../../acl/errors.ts';
import type { Clock, Disk } from '../../world/world.ts';

const MEBIBYTE = 1024 * 1024;
/** Of the lines that may wait for the disk, and from which on they do not wait for the next second. */
const PENDING = { lengthMax: 16 * MEBIBYTE, urgentLength: MEBIBYTE };
const TAIL_BYTES = 1_024;
const TEXT_LENGTH_MAX = 1_024;
/** `Name` lists the objects of a transaction. A line stays below the 8 KiB that rsyslog takes. */
const NAME_LENGTH_MAX = 4_096;

interface AuditSettings {
  readonly path: string;
  /** Whether reads that succeed are listed too. */
  readonly reads: boolean;
  readonly fileBytesMax: number;
  /** The rotated files that are kept besides the current one. */
  readonly filesMax: number;
}

export interface AuditDeps extends AuditSettings {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly node: string;
  readonly datacenter: string;
}

/** Fields without a value are left out. Texts are cut to a limit. */
export type AuditFields = Readonly<Record<string, string | number | undefined>>;

export type Outcome = 'done' | 'refused' | 'failed';

export function outcomeOf(error: string | undefined): Outcome {
  if (error === undefined) return 'done';
  return isRefusal(error) ? 'refused' : 'failed';
}

export class AuditStream {
  readonly reads: boolean;
  readonly #deps: AuditDeps;
  #lines: string[] = [];
  #length = 0;
  #sequence = 0;
  #lost: { count: number; readonly sinceMs: number } | undefined;
  /** Where a write began that may have been left half done. */
  #failedAt: number | undefined;
  #isOpen = false;
  #wake: (() => void) | undefined;

  constructor(deps: AuditDeps) {
    this.#deps = deps;
    this.reads = deps.reads;
    this.add('start');
  }

  add(Type: string, fields: AuditFields = {}): void {
    if (this.#length >= PENDING.lengthMax) {
      this.#lost ??= { count: 0, sinceMs: this.#deps.clock.now() };
      this.#lost.count += 1;
      this.#sequence += 1;
      return;
    }
    this.#push(Type, fields);
    if (this.#length >= PENDING.urgentLength) this.#wake?.();
  }

  hasWork(): boolean {
    return this.#lines.length > 0;
  }

  watch(wake: () => void): () => void {
    this.#wake = wake;
    return () => {
      this.#wake = undefined;
    };
  }

  noteStop(): void {
    this.#markLoss();
    this.#push('stop', {});
  }

  /** Looks at how the last run has left the file. */
  async open(): Promise<void> {
    if (this.#isOpen) return;
    const { disk, path } = this.#deps;
    await disk.makeDirectory(dirname(path));
    const file = await disk.open(path, 'create');
    try {
      const size = await file.size();
      const tail = Buffer.from(
        await file.read(Math.max(0, size - TAIL_BYTES), TAIL_BYTES),
      ).toString();
      if (size > 0 && !/"Type":"stop"[^\n]*\n$/.test(tail)) {
        const Reason = 'the previous run did not stop in order, so its last lines may be missing';
        const line = `${tail.endsWith('\n') ? '' : '\n'}${this.#lineOf(0, 'gap', { Reason })}`;
        this.#lines.unshift(line);
        this.#length += line.length;
      }
    } finally {
      await file.close();
    }
    this.#isOpen = true;
  }

  /** After a failure it can be called again, and writes no line twice. */
  async write(): Promise<void> {
    for (let left = this.#lines.length; left > 0; ) {
      const { count, isFull } = await this.#append(left);
      for (const line of this.#lines.splice(0, count)) this.#length -= line.length;
      left -= count;
      if (this.#length < PENDING.lengthMax) this.#markLoss();
      if (isFull) await this.#rotate();
    }
  }

  /** The file is opened for each write, so that another program may rotate it. */
  async #append(countMax: number): Promise<{ readonly count: number; readonly isFull: boolean }> {
    const { disk, path, fileBytesMax } = this.#deps;
    const file = await disk.open(path, 'create');
    try {
      const size = await file.size();
      const at = Math.min(size, this.#failedAt ?? size);
      if (at < size) await file.truncate(at);
      let [count, end] = [0, at];
      for (; count < countMax && end < fileBytesMax; count++)
        end += this.#lines[count]?.length ?? 0;
      this.#failedAt = at;
      await file.write(at, [Buffer.from(this.#lines.slice(0, count).join(''))]);
      await file.sync();
      await file.close();
      this.#failedAt = undefined;
      // Not before there is a line for the next file: the end of this one shows how a run has ended.
      return { count, isFull: count < countMax };
    } catch (error) {
      await file.close().catch(() => {});
      throw error;
    }
  }

  async #rotate(): Promise<void> {
    const { disk, path, filesMax } = this.#deps;
    const nameOf = (age: number): string => (age === 0 ? path : `${path}.${age}`);
    // Only up to the first free name, or each attempt after a failed one would push out another file.
    let free = 0;
    while (free < filesMax && (await disk.exists(nameOf(free)))) free += 1;
    for (let age = free; age > 0; age--) await disk.rename(nameOf(age - 1), nameOf(age));
  }

  #markLoss(): void {
    if (this.#lost === undefined) return;
    const { count: Lost, sinceMs } = this.#lost;
    this.#lost = undefined;
    const Since = new Date(sinceMs).toISOString();
    this.#push('gap', { Lost, Since, Reason: 'the file could not be written fast enough' });
  }

  #push(Type: string, fields: AuditFields): void {
    this.#sequence += 1;
    const line = this.#lineOf(this.#sequence, Type, fields);
    this.#lines.push(line);
    this.#length += line.length;
  }

  #lineOf(Seq: number, Type: string, fields: AuditFields): string {
    const { clock, node: Node, datacenter: Datacenter } = this.#deps;
    const Time = new Date(clock.now()).toISOString();
    const line: Record<string, string | number> = { Time, Seq, Datacenter, Node, Type };
    for (const name in fields) {
      const value = fields[name];
      if (value === undefined || value === '') continue;
      const lengthMax = name === 'Name' ? NAME_LENGTH_MAX : TEXT_LENGTH_MAX;
      const isLong = typeof value === 'string' && value.length > lengthMax;
      line[name] = isLong ? `${value.slice(0, lengthMax)}…` : value;
    }
    return `${JSON.stringify(line)}\n`;
  }
}
