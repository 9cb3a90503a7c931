/**
 * Requests that arrive on several connections in one turn of the event loop are handled together,
 * and then their responses are sent together. Handlers that alternate with system calls take 1.5 to
 * 2 times the CPU time, and the calls that they forward to another server would each be a packet.
 * A batch does not pace its requests: each of them passes the fair queue.
 */

/** A larger batch saves no more time, and its first client would wait longer. */
export const BATCH_MAX = 32;

export interface BatchedConnection {
  /** Handles the requests that have arrived, and holds back their responses. */
  readBatched(): void;
  sendHeld(): void;
}

export class RequestBatch {
  readonly #afterTurn: (run: () => void) => void;
  /** In the order of their arrival. */
  readonly #waiting = new Set<BatchedConnection>();
  #isOpen = false;
  #latest: BatchedConnection | undefined;

  /** `afterTurn` calls back when all sockets with data have been read. */
  constructor(afterTurn: (run: () => void) => void) {
    this.#afterTurn = afterTurn;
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
    if (this.#waiting.size >= BATCH_MAX) this.#run();
    this.#waiting.add(connection);
    return true;
  }

  readonly #close = (): void => {
    while (this.#waiting.size > 0) this.#run();
    this.#isOpen = false;
  };

  #run(): void {
    const connections = [...this.#waiting];
    this.#waiting.clear();
    for (const connection of connections) connection.readBatched();
    for (const connection of connections) connection.sendHeld();
  }
}
