/** The heap of a server that is left after a full collection. */

import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { until } from '../../interop/program.ts';

const HEAP = fileURLToPath(new URL('heap.cjs', import.meta.url));
const LIMIT_MS = 60_000;

/** Call it before the servers start. Returns the function that measures one of them, in MiB. */
export function watchHeaps(folder: string, nodeOptions = ''): (pid: number) => Promise<number> {
  process.env['NODE_OPTIONS'] = `${nodeOptions} --require "${HEAP}"`;
  process.env['MOBIUS_BENCH_FOLDER'] = folder;
  return async (pid) => {
    const file = join(folder, `heap-${pid}`);
    const size = (): number => (existsSync(file) ? Number(readFileSync(file, 'utf8')) : 0);
    rmSync(file, { force: true });
    process.kill(pid, 'SIGURG');
    await until('the size of the heap', LIMIT_MS, () => size() > 0);
    return size() / 2 ** 20;
  };
}
