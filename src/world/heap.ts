/** The heap is the process's own, also in a simulation. */

/** What `--max-old-space-size` and the young generation allow together. */
export function heapBytesMax(): number {
  // Importing the module would make the start of every command longer.
  return process.getBuiltinModule('node:v8').getHeapStatistics().heap_size_limit;
}
