// A mount that works until a test makes it hang, as a network mount does whose server is gone. It
// is served by a FUSE daemon in a mount namespace of its own, so no other process can touch it.

import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { killProgram, skipLoudly, startCommand, until } from './program.ts';

const DAEMON = fileURLToPath(new URL('fuse-mirror.ts', import.meta.url));
const TRIAL =
  'nsenter -V && exec 3<>/dev/fuse && mount -i -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 trial "$0"';
const LIMIT_MS = 60_000;

export interface HangingMount {
  /** Put these words before a command that must see the mount. They start no further process. */
  readonly enter: readonly [program: string, ...args: string[]];
  /** The directory that really holds the files. The test can use it also while the mount hangs. */
  readonly files: string;
  /** When this resolves, every call on the mount waits. */
  hang(): Promise<void>;
  /** The calls that wait go on. */
  resume(): void;
  /** The calls that wait fail. Call it before you wait for the end of a process that uses the mount. */
  close(): Promise<void>;
}

/**
 * For `describe.skipIf`; says why `what` is skipped. Name the suite "… a hung mount …": `skips.ts`
 * allows that skip, because containers seldom have FUSE.
 */
export function lacksHungMounts(what: string): boolean {
  const trial = spawnSync('unshare', ['-m', 'sh', '-c', TRIAL, tmpdir()], { encoding: 'utf8' });
  if (trial.status === 0) return false;
  skipLoudly(what, `no FUSE in a mount namespace: ${trial.error ?? trial.stderr.trim()}`);
  return true;
}

/**
 * Mounts at `path`, which is created. With `within`, the new `enter` shows that mount too. Only a
 * `disk` passes syncs on to its files, and can hold sockets.
 */
export async function hangingMount(
  path: string,
  within?: Pick<HangingMount, 'enter'>,
  kind: 'share' | 'disk' = 'share',
): Promise<HangingMount> {
  const files = `${path}.files`;
  for (const directory of [path, files]) mkdirSync(directory, { recursive: true });
  const daemonWords = [process.execPath, '--import', 'tsx', DAEMON, files, path, kind];
  const [program = '', ...args] = [...(within?.enter ?? []), 'unshare', '-m', ...daemonWords];
  const daemon = startCommand(program, args);
  const { child, lines } = daemon;
  await until(`the mount at ${path}`, LIMIT_MS, () => {
    if (child.exitCode !== null) throw new Error(`${path} is not mounted: ${lines.join('\n')}`);
    return lines.includes('mounted');
  });
  void daemon.ended.then(({ code, signal }) => {
    if (signal === 'SIGKILL') return;
    process.stderr.write(
      `The daemon of ${path} has ended (${signal ?? code}): ${lines.join('\n')}\n`,
    );
  });
  const isStopped = () => /^State:\s+T/m.test(readFileSync(`/proc/${child.pid}/status`, 'utf8'));
  return {
    enter: ['nsenter', `--target=${child.pid}`, '--mount', `--wd=${process.cwd()}`],
    files,
    async hang() {
      child.kill('SIGSTOP');
      await until(`the stop of the daemon of ${path}`, LIMIT_MS, isStopped);
    },
    resume: () => void child.kill('SIGCONT'),
    close: () => killProgram(daemon),
  };
}
