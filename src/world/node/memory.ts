/** The memory of this process: the limits of its heap, its container and its host. */

import { oldSpaceBytes } from '../heap.ts';
import type { MemoryLimits, MemoryUse, ProcessMemory } from '../memory.ts';
import { controlGroupLimit } from './control-groups.ts';
import { memoryUse } from './memory-use.ts';

const MIB = 2 ** 20;
/** What a process takes besides its heap and its buffers: code, stacks and young objects. */
export const OTHER_BYTES = 64 * MIB;
/**
 * A little above these shares, the process may be ended: by V8, whose collections then free too
 * little, or by the kernel.
 */
const EXHAUSTED_SHARE = { heap: 0.75, total: 0.85 } as const;

/** Less than the interval at which children are pinged. */
const USE_VALID_MS = 500;

let known: MemoryLimits | undefined;
let lastUse: { readonly atMs: number; readonly use: MemoryUse | undefined } | undefined;

/** The first call reads files of the kernel, and belongs to the start of the process. */
export function memoryLimits(): MemoryLimits {
  const { totalmem } = process.getBuiltinModule('node:os');
  known ??= {
    heapBytes: oldSpaceBytes(),
    totalBytes: Math.min(totalmem(), controlGroupLimit(textOfFile)),
  };
  return known;
}

/** The same in an agent and in each of its children. */
export function containerUse(): MemoryUse | undefined {
  const atMs = performance.now();
  if (lastUse !== undefined && atMs - lastUse.atMs < USE_VALID_MS) return lastUse.use;
  const { totalBytes } = memoryLimits();
  const isLimited = totalBytes < process.getBuiltinModule('node:os').totalmem();
  lastUse = { atMs, use: isLimited ? memoryUse(textOfFile, process, totalBytes) : undefined };
  return lastUse.use;
}

export function nodeMemory(): ProcessMemory {
  const limits = memoryLimits();
  const looksExhausted = (): boolean => {
    const { getHeapStatistics } = process.getBuiltinModule('node:v8');
    const { used_heap_size: heapBytes, external_memory: bufferBytes } = getHeapStatistics();
    return (
      heapBytes > EXHAUSTED_SHARE.heap * limits.heapBytes ||
      heapBytes + bufferBytes + OTHER_BYTES > EXHAUSTED_SHARE.total * limits.totalBytes
    );
  };
  return {
    limits,
    use: containerUse,
    isNearlyExhausted: () => {
      if (!looksExhausted()) return false;
      collector()();
      return looksExhausted();
    },
  };
}

function textOfFile(path: string): string | undefined {
  try {
    return process.getBuiltinModule('node:fs').readFileSync(path, 'utf8');
  } catch {
    // Other systems have no such file, and neither has a group without a limit.
    return undefined;
  }
}

type Collect = (options?: { type: 'minor' }) => void;

let collect: Collect | undefined;

/** V8's function that collects garbage at once. Node offers it only to a new context. */
export function collector(): Collect {
  if (collect === undefined) {
    const { setFlagsFromString } = process.getBuiltinModule('node:v8');
    setFlagsFromString('--expose-gc');
    collect = process.getBuiltinModule('node:vm').runInNewContext('gc') as Collect;
    setFlagsFromString('--no-expose-gc');
  }
  return collect;
}
