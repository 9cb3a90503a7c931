/**
 * The audit stream of an agent: one JSON line for each request, in a file or a pipe that a log collector reads.
 * No request waits for it. Lines are numbered, and wherever some are missing a line of the type `gap`
 * says so: when the destination did not keep up, and when the process ended without writing its last ones.
 */

import { isRefusal } from '../../acl/errors.ts';
import { printable } from '../../base/text/printable.ts';
import type { Clock } from '../../world/world.ts';

const MEBIBYTE = 1024 * 1024;
/** Of the lines that may wait, and from which on they do not wait for the next second. */
const PENDING = { lengthMax: 16 * MEBIBYTE, urgentLength: MEBIBYTE };
const TEXT_LENGTH_MAX = 1_024;
/** `Name` lists the objects of a transaction. A line stays below the 8 KiB that rsyslog takes. */
const NAME_LENGTH_MAX = 4_096;

/** The last lines that a destination has from earlier runs; empty if it has none, or cannot tell. */
export type Tail = string;

export interface Destination {
  open(): Promise<Tail>;
  /**
   * Writes up to `countMax` of the first lines, and resolves with their number. After a failure it is
   * called again with the same first lines, and writes none twice.
   */
  append(lines: readonly string[], countMax: number): Promise<number>;
  /** Why lines that it had accepted may be lost, if the last `append` has found that. */
  takeLoss?(): string | undefined;
  close(): Promise<void>;
}

export interface AuditDeps {
  readonly destination: Destination;
  /** Whether reads that succeed are listed too. */
  readonly reads: boolean;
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
  #isStopped = false;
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
    this.#isStopped = true;
  }

  /** Looks at how the last run has ended. */
  async open(): Promise<void> {
    if (this.#isOpen) return;
    const tail = await this.#deps.destination.open();
    if (tail !== '' && !/"Type":"stop"[^\n]*\n$/.test(tail)) {
      const Reason = 'the previous run did not stop in order, so its last lines may be missing';
      this.#putFirst(`${tail.endsWith('\n') ? '' : '\n'}${this.#lineOf(0, 'gap', { Reason })}`);
    }
    this.#isOpen = true;
  }

  /** After a failure it can be called again, and writes no line twice. */
  async write(): Promise<void> {
    const { destination } = this.#deps;
    for (let left = this.#lines.length; left > 0;) {
      const count = await destination.append(this.#lines, left);
      for (const line of this.#lines.splice(0, count)) this.#length -= line.length;
      left -= count;
      const Reason = destination.takeLoss?.();
      if (Reason !== undefined) {
        this.#putFirst(this.#lineOf(0, 'gap', { Reason }));
        left += 1;
      }
      if (this.#length < PENDING.lengthMax) this.#markLoss();
    }
    if (this.#isStopped && this.#lines.length === 0) await destination.close();
  }

  #putFirst(line: string): void {
    this.#lines.unshift(line);
    this.#length += line.length;
  }

  #markLoss(): void {
    if (this.#lost === undefined) return;
    const { count: Lost, sinceMs } = this.#lost;
    this.#lost = undefined;
    const Since = new Date(sinceMs).toISOString();
    this.#push('gap', { Lost, Since, Reason: 'the stream could not be written fast enough' });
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
    return `${printable(JSON.stringify(line))}\n`;
  }
}
