/**
 * Encodes and decodes the tables of a large pool in turns, one table at a time: decoded, each takes
 * megabytes.
 */

import { encodeTable } from '../../machines/gossip/own-table.ts';
import type { OwnTable } from '../../machines/gossip/state.ts';
import { compress } from '../../src/wire/gossip/packet.ts';
import {
  STREAM_BYTES_MAX,
  type StreamParser,
  type StreamProgress,
} from '../../src/wire/gossip/stream.ts';
import { type Steps, Turns } from '../../src/world/turns.ts';
import type { ByteStream, Clock } from '../../src/world/world.ts';

export interface MessageListener {
  /** Called once. */
  read(outcome: Exclude<StreamProgress, { readonly state: 'incomplete' }>): void;
  /** Called with the bytes that have arrived so far, until the message is complete. */
  holds?(bytes: number): void;
  /** The peer sends no more, and its message is incomplete. */
  cutShort(): void;
  closed(error: Error | undefined): void;
}

/** An exchange that waits for the local table. */
export interface TableWanted {
  isOpen(): boolean;
  /** `body` is compressed if the pool compresses. */
  send(body: Buffer): void;
}

export class TableWork {
  readonly #clock: Clock;
  readonly #compression: 'on' | 'off';
  readonly #crashed: (error: unknown) => void;
  #last: Promise<void> = Promise.resolve();
  /** Exchanges that wait share one encoding, of the newest table. */
  readonly #next = new Map<OwnTable['join'], { table: OwnTable; wanted: TableWanted[] }>();

  constructor(clock: Clock, compression: 'on' | 'off', crashed: (error: unknown) => void) {
    this.#clock = clock;
    this.#compression = compression;
    this.#crashed = crashed;
  }

  encode(table: OwnTable, wanted: TableWanted): void {
    const waiting = this.#next.get(table.join)?.wanted;
    this.#next.set(table.join, { table, wanted: [...(waiting ?? []), wanted] });
    if (waiting === undefined) this.#queue(this.#encoding(table.join));
  }

  *#encoding(join: OwnTable['join']): Steps<void> {
    const next = this.#next.get(join);
    this.#next.delete(join);
    if (!next?.wanted.some((wanted) => wanted.isOpen())) return;
    const plain = yield* encodeTable(next.table);
    yield;
    const body = this.#compression === 'on' ? compress(plain) : plain;
    for (const wanted of next.wanted) {
      yield;
      if (wanted.isOpen()) wanted.send(body);
    }
  }

  /** Reads one message. What the stream reports during a long decoding is handled after it. */
  listen(
    stream: ByteStream,
    parser: StreamParser,
    isOpen: () => boolean,
    to: MessageListener,
  ): void {
    let isRead = false;
    /** Events in the queue. */
    let waiting = 0;
    const later = function* (steps: Steps<void>): Steps<void> {
      while (isOpen() && steps.next().done !== true) yield;
      waiting -= 1;
    };
    const handle = (steps: Steps<void>): void => {
      if (waiting === 0 && steps.next().done === true) return;
      waiting += 1;
      this.#queue(later(steps));
    };
    function* feed(chunk: Uint8Array): Steps<void> {
      if (isRead || !isOpen()) return;
      const progress = yield* parser.read(chunk);
      if (progress.state === 'incomplete') return;
      isRead = true;
      to.read(progress);
    }
    const afterData = (report: () => void): void => {
      if (waiting === 0) report();
      else this.#last = this.#last.then(report).catch(this.#crashed);
    };
    let bytes = 0;
    stream.listen({
      data: (chunk) => {
        // The parser has refused the stream by then.
        if (bytes > 2 * STREAM_BYTES_MAX) return;
        bytes += chunk.length;
        if (!isRead) to.holds?.(bytes);
        handle(feed(chunk));
      },
      end: () => afterData(() => isRead || to.cutShort()),
      closed: (error) => afterData(() => to.closed(error)),
    });
  }

  #queue(steps: Steps<void>): void {
    const run = async (): Promise<void> => {
      const turns = new Turns(this.#clock, 'raft or gossip');
      await turns.next();
      while (steps.next().done !== true) if (turns.over) await turns.next();
    };
    this.#last = this.#last.then(run).catch(this.#crashed);
  }
}
