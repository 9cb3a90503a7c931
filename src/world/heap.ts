/** The heap is the process's own, also in a simulation. */

const MIB = 2 ** 20;
/** V8 gives young objects up to 48 MiB of its limit, and less on a small host. */
const YOUNG_BYTES_MAX = 48 * MIB;
const YOUNG_SHARE_MAX = 1 / 32;

/** What `--max-old-space-size` and the young generation allow together. */
export function heapBytesMax(): number {
  // Importing the module would make the start of every command longer.
  return process.getBuiltinModule('node:v8').getHeapStatistics().heap_size_limit;
}

/**
 * What V8 allows for objects that live long. It tells only the sum of its two generations. The command
 * line overrides `NODE_OPTIONS`.
 */
export function oldSpaceBytes(): number {
  const bothBytes = heapBytesMax();
  const flags = [process.env['NODE_OPTIONS'] ?? '', ...process.execArgv].join(' ');
  const given = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1];
  if (Number(given) > 0) return Math.min(bothBytes, Number(given) * MIB);
  return Math.floor(bothBytes - Math.min(YOUNG_BYTES_MAX, YOUNG_SHARE_MAX * bothBytes));
}
