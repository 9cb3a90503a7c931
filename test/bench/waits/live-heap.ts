/** The heap of a server that is left after a full collection. */

import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { until } from '../../interop/program.ts';

const HEAP = fileURLToPath(new URL('heap.cjs', import.meta.url));
const LIMIT_MS = 60_000;

/** The environment of a process that `readLiveHeapMib` can measure. */
export function heapVariables(folder: string, nodeOptions = ''): Readonly<Record<string, string>> {
  return { NODE_OPTIONS: `${nodeOptions} --require "${HEAP}"`, MOBIUS_BENCH_FOLDER: folder };
}

export async function readLiveHeapMib(folder: string, pid: number): Promise<number> {
  const file = join(folder, `heap-${pid}`);
  const size = (): number => (existsSync(file) ? Number(readFileSync(file, 'utf8')) : 0);
  rmSync(file, { force: true });
  process.kill(pid, 'SIGURG');
  await until('the size of the heap', LIMIT_MS, () => size() > 0);
  return size() / 2 ** 20;
}

/** Call it before the servers start. Returns the function that measures one of them, in MiB. */
export function watchHeaps(folder: string, nodeOptions = ''): (pid: number) => Promise<number> {
  Object.assign(process.env, heapVariables(folder, nodeOptions));
  return (pid) => readLiveHeapMib(folder, pid);
}
