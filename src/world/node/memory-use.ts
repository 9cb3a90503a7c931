/** Adds up what an agent, its child processes and their workers take, from Linux's `/proc`. */

import type { MemoryUse } from '../memory.ts';

/** How the command lines of children begin, and how those of workers end. */
const CHILD = /^mobius-(gateway|sidecars|programs)\b/;
const WORKER = '\0forwarding-worker\0';

/** `read` returns the text of a file, or `undefined`, as for a process that has just ended. */
export function memoryUse(
  read: (path: string) => string | undefined,
  own: { readonly pid: number; readonly ppid: number },
  limitBytes: number,
): MemoryUse {
  const lineOf = (pid: number): string => read(`/proc/${pid}/cmdline`) ?? '';
  const startedBy = (pid: number): readonly number[] =>
    (read(`/proc/${pid}/task/${pid}/children`)?.match(/\d+/g) ?? []).map(Number);
  // Pages of files are left out: all these processes share the program, and the kernel can drop them.
  const privateBytes = (pid: number): number =>
    Number(/^RssAnon:\s+(\d+)/m.exec(read(`/proc/${pid}/status`) ?? '')?.[1] ?? 0) * 1024;
  const withWorkers = (pid: number): number =>
    startedBy(pid)
      .filter((started) => lineOf(started).endsWith(WORKER))
      .reduce((sum, worker) => sum + privateBytes(worker), privateBytes(pid));
  const agent = CHILD.test(lineOf(own.pid)) ? own.ppid : own.pid;
  const children = startedBy(agent)
    .filter((pid) => CHILD.test(lineOf(pid)))
    .map((pid) => ({ pid, bytes: withWorkers(pid) }));
  return { limitBytes, ownBytes: withWorkers(agent), children };
}
