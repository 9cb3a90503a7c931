/** Starts `worker.ts` in namespaces of its own, and finds out before what this machine permits. */

import { spawn, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { SECOND_MS } from '../../../../src/base/time.ts';
import { lacksHungMounts } from '../../../interop/hung-mount.ts';
import { skipLoudly } from '../../../interop/program.ts';
import { ROOT } from '../../../support/bundle.ts';
import type { Order, Report, Result } from './worker.ts';

const WORKER = fileURLToPath(new URL('worker.ts', import.meta.url));
const CLOCK_SOURCE = fileURLToPath(new URL('clock-shift.c', import.meta.url));
const NAMESPACES = ['--net', '--mount', '--uts', '--pid', '--kill-child', '--mount-proc'];
/** A worker that is asked to stop has so long to report. */
const STOP_MS = 10 * SECOND_MS;

const TOOLS = `for tool in ip nft ss nsenter hostname perl fallocate mkfs.ext4; do
    command -v $tool || { echo "$tool is not installed" >&2; exit 1; }
  done
  ip link add wan type bridge; ip link add port type veth; nft add table bridge wan
  mount -n -t tmpfs trial "$1"; mount -n -t overlay -o "lowerdir=$1:/etc" etc /etc`;
const DISK = `mount -n -t tmpfs trial "$1"; mkdir "$1/disk"; mkfs.ext4 -q "$1/image" 8M
  mount -n -o loop "$1/image" "$1/disk"`;

/** Returns why a program has failed, or `undefined`. */
function failureOf(program: string, args: readonly string[]): string | undefined {
  const { status, error, stderr } = spawnSync(program, args, { encoding: 'utf8' });
  return status === 0 ? undefined : `${error ?? stderr.trim()}`;
}

/** Throws if no seed can be played here. Each fault that is not possible is named on the terminal. */
export function examineMachine(folder: string): Pick<Order, 'without' | 'clockLibrary'> {
  const trial = (script: string) =>
    failureOf('unshare', [...NAMESPACES, 'sh', '-ec', script, 'sh', folder]);
  const refusal = trial(TOOLS) ?? trial(DISK);
  if (refusal !== undefined) {
    throw new Error(`This drill needs Linux, root, namespaces and loop devices: ${refusal}`);
  }
  const library = join(folder, 'clock-shift.so');
  const failure = failureOf('cc', ['-shared', '-fPIC', '-O2', '-o', library, CLOCK_SOURCE, '-ldl']);
  const without = lacksHungMounts('the fault hungDisk') ? ['hungDisk'] : [];
  if (failure === undefined) return { without, clockLibrary: library };
  skipLoudly('the fault clockJump', `its library needs a C compiler: ${failure}`);
  return { without: [...without, 'clockJump'], clockLibrary: undefined };
}

/** Resolves when no process of the seed is left. `told` gets each line of the story as it happens. */
export function playSeed(order: Order, told: (line: string) => void, stop: AbortSignal) {
  const words = [...NAMESPACES, process.execPath, '--import', 'tsx', WORKER, JSON.stringify(order)];
  // Ctrl-C must not reach the hosts, which would take it for a fault.
  const child = spawn('unshare', words, {
    cwd: ROOT,
    detached: true,
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  });
  const askToStop = (): void => {
    child.send('stop', () => {});
    setTimeout(() => child.kill('SIGKILL'), STOP_MS).unref();
  };
  stop.addEventListener('abort', askToStop);
  let result: Result | undefined;
  child.on('message', (report: Report) => {
    if ('lines' in report) for (const line of report.lines) told(line);
    else result = report;
  });
  return new Promise<Result>((resolve, reject) => {
    child.on('close', (code, signal) => {
      stop.removeEventListener('abort', askToStop);
      if (result !== undefined) resolve(result);
      else reject(new Error(`seed ${order.seed} ended its process: ${signal ?? code}`));
    });
  });
}
