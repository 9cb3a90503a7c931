/**
 * Requests that arrive on several connections in one turn of the event loop are handled together,
 * and then their responses are sent together. Handlers that alternate with system calls take 1.5 to
 * 2 times the CPU time, and the calls that they forward to another server would each be a packet.
 */

/** A larger batch saves no more time, and its first client would wait longer. */
export const BATCH_MAX = 32;
/** Further requests wait for the next turn, so that a crowd of clients does not delay raft and gossip. */
export const BATCHES_PER_TURN = 3;

/**
 * Further requests also wait for the next turn once the others have taken this long, as lists do,
 * and code that is not compiled yet.
 */
export const BUSY_MS_MAX = 10;

export interface BatchedConnection {
  /** Handles the requests that have arrived, and holds back their responses. */
  readBatched(): void;
  sendHeld(): void;
}

export class RequestBatch {
  readonly #afterTurn: (run: () => void) => void;
  readonly #nowMs: () => number;
  /** In the order of their arrival. */
  readonly #waiting = new Set<BatchedConnection>();
  #batchesLeft = BATCHES_PER_TURN;
  #msLeft = BUSY_MS_MAX;
  #isOpen = false;
  #latest: BatchedConnection | undefined;

  /** `afterTurn` calls back when all sockets with data have been read. */
  constructor(afterTurn: (run: () => void) => void, nowMs: () => number) {
    this.#afterTurn = afterTurn;
    this.#nowMs = nowMs;
  }

  /**
   * Returns whether the connection must wait for its batch. The first one of a turn does not, so
   * that a single client is not delayed.
   */
  join(connection: BatchedConnection): boolean {
    const isAlone = connection === this.#latest;
    this.#latest = connection;
    if (!this.#isOpen) {
      // While only one client sends requests, the end of the turn is of no interest.
      if (isAlone) return false;
      this.#isOpen = true;
      this.#afterTurn(this.#close);
      return false;
    }
    if (this.#waiting.size >= BATCH_MAX && this.#hasRoom()) this.#run();
    this.#waiting.add(connection);
    return true;
  }

  readonly #close = (): void => {
    while (this.#waiting.size > 0 && this.#hasRoom()) this.#run();
    this.#batchesLeft = BATCHES_PER_TURN;
    this.#msLeft = BUSY_MS_MAX;
    this.#isOpen = this.#waiting.size > 0;
    if (this.#isOpen) this.#afterTurn(this.#close);
  };

  #hasRoom(): boolean {
    return this.#batchesLeft > 0 && this.#msLeft > 0;
  }

  #run(): void {
    this.#batchesLeft -= 1;
    const endMs = this.#nowMs() + this.#msLeft;
    const connections: BatchedConnection[] = [];
    for (const connection of this.#waiting) {
      this.#waiting.delete(connection);
      connection.readBatched();
      if (connections.push(connection) === BATCH_MAX || this.#nowMs() >= endMs) break;
    }
    for (const connection of connections) connection.sendHeld();
    this.#msLeft = endMs - this.#nowMs();
  }
}
