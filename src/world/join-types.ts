/** The parts of `Network.join` beside its streams. */

export interface JoinListener {
  /** Called with the number of bytes from `near` to `far`, and back. */
  forward(bytes: number): void;
  backward(bytes: number): void;
  /** One stream has broken, and the bytes before that are still being delivered. */
  broken?(): void;
  /** Called once, when both streams are closed; `error` is set if one of them failed. */
  closed(error?: Error): void;
  /**
   * This pair carries many bytes in a busy process, and cannot be moved. Later connections like it
   * should begin in a worker. `cores` may carry traffic, this one included.
   */
  overloaded?(cores: number): void;
}

/** How many cores may carry the bytes of joined streams. Joins share the workers of one object. */
export interface JoinCores {
  readonly count: number;
  /** A further core is in use, or is not any more; `problem` is set if its worker has failed. */
  changed(workers: number, problem?: Error): void;
  /** A further worker is wanted, but the container has no memory left for it. */
  lacksMemory?(): void;
}

export interface Joined {
  /** Resets both streams at once, and drops the bytes that wait. Neither end takes what it has got for complete. */
  destroy(error?: Error): void;
}
