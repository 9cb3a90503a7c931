/**
 * Connections opened by peers. Answers are sent in the order of the requests. Requests that arrive
 * in one chunk go to the node as one batch.
 */

import type { RaftRequest, RaftResponse } from '../../src/wire/raft/messages.ts';
import { encodeResponse, RequestParser } from '../../src/wire/raft/transport.ts';
import { TURN_MS } from '../../src/world/turns.ts';
import type { ByteStream, Clock } from '../../src/world/world.ts';

/** Unanswered requests of one connection. Above this, the connection is not read. */
const UNANSWERED_MAX = 256;
/** Concurrent connections. One more replaces the one that has been silent for the longest time. */
export const CONNECTIONS_MAX = 512;
/** Bytes of a snapshot that wait to be written. Above this, the connection is not read. */
const STATE_BYTES_MAX = 1024 * 1024;
/** Bytes that are parsed without checking the clock: 80 entries of 200 bytes, in 1 to 2 ms. */
const PIECE_BYTES = 16_384;
/**
 * Longest silence within a snapshot before its connection is closed. A sender that has lost power
 * does not close it. A leader allows the same time for each part of a snapshot.
 */
const STATE_SILENCE_MS = 10_000;

export interface TicketedRequest {
  readonly ticket: number;
  readonly request: RaftRequest;
}

export interface InboundListener {
  requests(requests: readonly TicketedRequest[]): void;
  /** A connection was ended by invalid data, or by an error. */
  lost(stream: ByteStream, reason: string): void;
  /** A connection has ended on which the server at `address` sent requests as leader. */
  leaderHungUp(address: string): void;
}

export class Inbound {
  readonly #clock: Clock;
  readonly #listener: InboundListener;
  readonly #connections = new Set<Connection>();
  readonly #byTicket = new Map<number, Connection>();
  #tickets = 0;

  constructor(clock: Clock, listener: InboundListener) {
    this.#clock = clock;
    this.#listener = listener;
  }

  accept(stream: ByteStream): void {
    // The connection of a peer that lost power stays open. It must not block a peer that is alive.
    if (this.#connections.size >= CONNECTIONS_MAX) this.#quietest()?.giveWay();
    const connection = new Connection(stream, this.#clock, {
      ticket: () => ++this.#tickets,
      requests: (requests) => {
        for (const { ticket } of requests) this.#byTicket.set(ticket, connection);
        this.#listener.requests(requests);
      },
      ended: (tickets, reason, leader) => {
        this.#connections.delete(connection);
        for (const ticket of tickets) this.#byTicket.delete(ticket);
        if (reason !== undefined) this.#listener.lost(stream, reason);
        if (leader !== '') this.#listener.leaderHungUp(leader);
      },
    });
    this.#connections.add(connection);
    connection.start();
  }

  #quietest(): Connection | undefined {
    let quietest: Connection | undefined;
    for (const connection of this.#connections) {
      if (quietest === undefined || connection.heardMs < quietest.heardMs) quietest = connection;
    }
    return quietest;
  }

  /** Answers a request. An answer to a connection that is gone is dropped. */
  answer(ticket: number, error: string, response: RaftResponse | null): void {
    const connection = this.#byTicket.get(ticket);
    this.#byTicket.delete(ticket);
    connection?.answer(ticket, encodeResponse(error, response));
  }

  /** The bytes that follow an install-snapshot request; rejects when they end too early. */
  state(ticket: number): AsyncIterable<Uint8Array> {
    const connection = this.#byTicket.get(ticket);
    return connection === undefined ? nothing() : connection.state(ticket);
  }

  close(): void {
    for (const connection of [...this.#connections]) connection.close();
  }
}

// biome-ignore lint/correctness/useYield: a stream that ends before it begins
async function* nothing(): AsyncIterable<Uint8Array> {
  throw new Error('the connection of the snapshot is gone');
}

interface ConnectionListener {
  ticket(): number;
  requests(requests: readonly TicketedRequest[]): void;
  ended(tickets: readonly number[], reason: string | undefined, leader: string): void;
}

interface Awaited {
  readonly ticket: number;
  bytes: Buffer | undefined;
}

/** Bytes of a snapshot between the connection and the reader, if there is one. */
interface StateFlow {
  readonly ticket: number;
  chunks: Uint8Array[];
  bytes: number;
  left: number;
  wake: (() => void) | undefined;
  /** The snapshot has been answered already: its remaining bytes are read and dropped. */
  ignored: boolean;
}

class Connection {
  /** When data last arrived, or else when the connection was accepted. */
  heardMs: number;
  readonly #stream: ByteStream;
  readonly #clock: Clock;
  readonly #listener: ConnectionListener;
  readonly #parser: RequestParser;
  #queue: Awaited[] = [];
  #batch: TicketedRequest[] = [];
  #flow: StateFlow | undefined;
  #paused = false;
  /** Time spent on incoming data since other work in the event loop last ran. */
  #workedMs = 0;
  #resting = false;
  #ended = false;
  /** Address of the server that sends requests as leader here; empty if none does. */
  #leader = '';

  constructor(stream: ByteStream, clock: Clock, listener: ConnectionListener) {
    this.#stream = stream;
    this.#clock = clock;
    this.heardMs = clock.monotonic();
    this.#listener = listener;
    this.#parser = new RequestParser({
      request: (request) => this.#request(request),
      state: (chunk, left) => this.#state(chunk, left),
      failed: (reason) => this.#end(reason),
    });
  }

  start(): void {
    this.#stream.listen({
      data: (chunk) => this.#data(chunk),
      end: () => this.#end(undefined),
      drain: () => this.#pace(),
      closed: (error) => this.#end(error?.message),
    });
  }

  close(): void {
    this.#end(undefined);
  }

  /** Closes the connection to make room for another one. This is no sign that a leader is gone. */
  giveWay(): void {
    this.#leader = '';
    this.#end('too many raft connections');
  }

  answer(ticket: number, bytes: Buffer): void {
    const awaited = this.#queue.find((one) => one.ticket === ticket);
    if (awaited !== undefined) awaited.bytes = bytes;
    const flow = this.#flow;
    if (flow?.ticket === ticket && flow.left > 0) {
      flow.ignored = true;
      flow.chunks = [];
      flow.bytes = 0;
    }
    this.#flush();
    this.#pace();
  }

  async *state(ticket: number): AsyncIterable<Uint8Array> {
    const flow = this.#flow;
    if (flow === undefined || flow.ticket !== ticket) return;
    for (;;) {
      const chunk = flow.chunks.shift();
      if (chunk !== undefined) {
        flow.bytes -= chunk.length;
        this.#pace();
        yield chunk;
      } else if (flow.left === 0) {
        return;
      } else if (this.#ended) {
        throw new Error('short read: the connection of the snapshot is gone');
      } else {
        await this.#more(flow);
      }
    }
  }

  /**
   * Resolves when more of the snapshot has arrived, or the connection has ended. Ends the
   * connection after `STATE_SILENCE_MS`.
   */
  #more(flow: StateFlow): Promise<void> {
    return new Promise((resolve) => {
      const silence = `no byte of a snapshot came for ${STATE_SILENCE_MS} ms: i/o timeout`;
      const timer = this.#clock.setTimeout(() => this.#end(silence), STATE_SILENCE_MS);
      flow.wake = () => {
        this.#clock.clearTimeout(timer);
        resolve();
      };
    });
  }

  #data(chunk: Uint8Array): void {
    if (this.#ended) return;
    this.heardMs = this.#clock.monotonic();
    const beganMs = this.heardMs - this.#workedMs;
    let read = 0;
    while (read < chunk.length && !this.#ended && this.#workedMs < TURN_MS) {
      this.#parser.feed(chunk.subarray(read, read + PIECE_BYTES));
      read += PIECE_BYTES;
      this.#workedMs = this.#clock.monotonic() - beganMs;
    }
    const batch = this.#batch;
    this.#batch = [];
    if (batch.length > 0 && !this.#ended) this.#listener.requests(batch);
    this.#workedMs = this.#clock.monotonic() - beganMs;
    if (this.#workedMs >= TURN_MS) this.#rest();
    this.#pace();
    if (read < chunk.length && !this.#ended) this.#stream.unshift(chunk.subarray(read));
  }

  /**
   * Pauses reading for a turn of the event loop. Node delivers up to 2 MB of a busy connection in
   * one turn, and other work must run in between.
   */
  #rest(): void {
    if (this.#resting) return;
    this.#resting = true;
    this.#clock.setTimeout(() => {
      this.#resting = false;
      this.#workedMs = 0;
      this.#pace();
    }, 0);
  }

  #request(request: RaftRequest): void {
    const ticket = this.#listener.ticket();
    this.#queue.push({ ticket, bytes: undefined });
    this.#batch.push({ ticket, request });
    if (request.rpc === 'append-entries') this.#leader = request.body.Addr || request.body.Leader;
    if (request.rpc !== 'install-snapshot') return;
    const left = request.body.Size;
    this.#flow = { ticket, chunks: [], bytes: 0, left, wake: undefined, ignored: false };
  }

  #state(chunk: Uint8Array, left: number): void {
    const flow = this.#flow as StateFlow;
    flow.left = left;
    if (!flow.ignored) {
      flow.chunks.push(chunk);
      flow.bytes += chunk.length;
    }
    flow.wake?.();
    flow.wake = undefined;
    if (left === 0) this.#flush();
  }

  /**
   * Writes the answers that are next in order. The answer to a snapshot waits until all of it is
   * read.
   */
  #flush(): void {
    while (!this.#ended) {
      const first = this.#queue[0];
      if (first?.bytes === undefined) return;
      if (this.#flow?.ticket === first.ticket && this.#flow.left > 0) return;
      this.#queue.shift();
      this.#stream.write(first.bytes);
    }
  }

  /** Pauses or resumes reading, depending on what is pending. */
  #pace(): void {
    if (this.#ended) return;
    const waiting =
      this.#resting ||
      this.#queue.length > UNANSWERED_MAX ||
      (this.#flow?.bytes ?? 0) > STATE_BYTES_MAX;
    if (waiting === this.#paused) return;
    this.#paused = waiting;
    if (waiting) this.#stream.pause();
    else this.#stream.resume();
  }

  #end(reason: string | undefined): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#stream.destroy();
    this.#flow?.wake?.();
    this.#listener.ended(
      this.#queue.map((one) => one.ticket),
      reason,
      this.#leader,
    );
  }
}
