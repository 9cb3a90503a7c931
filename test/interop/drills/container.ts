/** Lets a program find a limit of memory in its control group. The files are mocks, so the kernel enforces nothing. */

import type { Command } from '../real-agent.ts';

const MIB = 2 ** 20;

const STATE_LIMIT = `mount -t tmpfs none /sys/fs/cgroup; mkdir /sys/fs/cgroup/memory
  for name in memory.max memory.high memory/memory.limit_in_bytes memory/memory.soft_limit_in_bytes
  do echo "$0" >/sys/fs/cgroup/$name; done; exec "$@"`;

export function inContainer(limitMib: number, ...words: readonly string[]): Command {
  return [
    'unshare',
    '--mount',
    '--cgroup',
    'sh',
    '-ec',
    STATE_LIMIT,
    `${limitMib * MIB}`,
    ...words,
  ];
}
