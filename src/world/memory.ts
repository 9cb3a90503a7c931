/** How much memory a process may use, and how much it needs. A server derives its quota from this. */

export interface MemoryLimits {
  /** What V8 allows for objects that live long: the value of `--max-old-space-size`. */
  readonly heapBytes: number;
  /** The memory of the host, or the lower limit of the process's container. */
  readonly totalBytes: number;
}

/** The private memory of an agent's processes, each with its workers. */
export interface MemoryUse {
  /** The limit of their container. */
  readonly limitBytes: number;
  readonly ownBytes: number;
  readonly children: readonly { readonly pid: number; readonly bytes: number }[];
}

export interface ProcessMemory {
  readonly limits: MemoryLimits;
  /** Cheap, and at most a moment old. `undefined` without a container's limit, since a host is shared. */
  readonly use?: () => MemoryUse | undefined;
  /**
   * Whether the process is about to reach one of its limits even without garbage. If it looks so,
   * this collects the garbage first, which stops the process for a moment.
   */
  isNearlyExhausted(): boolean;
}
