// Namespaces for Nomad: a network with only loopback, no control groups, and its own processes.

import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { killProgram, type Program, startCommand, until } from '../program.ts';

const UNSHARE = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
/** Without control groups in sight, Nomad leaves those of the host alone. */
const PREPARE = 'ip link set lo up && mount -t tmpfs tmpfs /run && umount -l /sys/fs/cgroup';
const START_LIMIT_MS = 30_000;

export const HAS_SANDBOX =
  spawnSync('unshare', [...UNSHARE, 'sh', '-c', `${PREPARE} && nsenter -V`]).status === 0;

export interface Sandbox {
  start(...command: readonly string[]): Program;
  /** Resolves to the output of the command, whatever its exit code. */
  run(...command: readonly string[]): Promise<string>;
  /** Ends all processes in it, also the tasks that Nomad has started. */
  close(): Promise<void>;
}

export async function openSandbox(environment: NodeJS.ProcessEnv): Promise<Sandbox> {
  const script = `${PREPARE} && echo ready && exec sleep infinity`;
  const holder = startCommand('unshare', [...UNSHARE, 'sh', '-c', script]);
  await until('the namespaces', START_LIMIT_MS, () => holder.lines.includes('ready'));
  const { pid } = holder.child;
  const first = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim();
  const enter = [`--target=${first}`, '--net', '--mount', '--pid'];
  const start = (...command: readonly string[]) =>
    startCommand('nsenter', [...enter, ...command], environment);
  return {
    start,
    async run(...command) {
      const { lines, ended } = start(...command);
      await ended;
      return lines.join('\n');
    },
    close: () => killProgram(holder),
  };
}
