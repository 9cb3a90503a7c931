/** Finds an Envoy on this host and runs it in the foreground. */

import { spawn } from 'node:child_process';
import { constants } from 'node:os';
import { delimiter, join } from 'node:path';
import type { Disk } from '../../world/world.ts';

/** Added to the signal's number in the exit code, as shells do. */
const SIGNAL_EXIT = 128;
/** Passed on. At SIGUSR1, Envoy opens its access logs again. */
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGUSR1'] as const;

/** Arguments that Envoy gets unless the caller has decided: it refuses a flag that is given twice. */
const DEFAULT_ARGS = [
  // Without this flag, two Envoys on one host take each other for a restart.
  { args: ['--disable-hot-restart'], unless: /^--(restart-epoch|disable-hot-restart)(=|$)/ },
  // An open HTTP connection keeps the intentions with which it began, by default for minutes.
  { args: ['--drain-strategy', 'immediate'], unless: /^--drain-strategy([= ]|$)/ },
  // So does an open TCP connection, by default for ten minutes.
  { args: ['--drain-time-s', '30'], unless: /^--drain-time-s([= ]|$)/ },
];

/** The first `envoy` in the folders of `path`; `undefined` if there is none. */
export async function findEnvoy(path: string, disk: Disk): Promise<string | undefined> {
  for (const folder of path.split(delimiter).filter((name) => name !== '')) {
    const file = join(folder, 'envoy');
    if (await disk.exists(file)) return file;
  }
  return undefined;
}

/** The version in `envoy --version`, such as `1.40.0`. Rejects when the program cannot be run. */
export function envoyVersion(binary: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = spawn(binary, ['--version'], { stdio: ['ignore', 'pipe', 'ignore'] });
    let text = '';
    child.stdout.on('data', (chunk) => {
      text += String(chunk);
    });
    child.once('error', reject);
    child.once('close', () => {
      const version = /\/(\d+\.\d+\.\d+)(?:[^/\d][^/]*)?\//.exec(text)?.[1];
      if (version === undefined) reject(new Error(`${binary} is no Envoy that tells its version`));
      else resolve(version);
    });
  });
}

export interface EnvoyRun {
  readonly binary: string;
  readonly bootstrap: string;
  /** Passed to Envoy unchanged. */
  readonly args: readonly string[];
}

/**
 * Creates a named pipe, prints its path, and copies standard input into it once a reader opens it.
 * The bootstrap may contain a token, which must not appear in a file or in the process list, and
 * Envoy cannot open an unnamed pipe.
 */
const FEED = `
folder=$(mktemp -d) && trap 'rm -r "$folder"' EXIT && trap 'exit 1' TERM
mkfifo -m 600 "$folder/bootstrap.json" && echo "$folder/bootstrap.json" &&
cat > "$folder/bootstrap.json"`;

interface Feeder {
  readonly path: string;
  end(): void;
}

function feed(bootstrap: string): Promise<Feeder> {
  return new Promise((resolve, reject) => {
    // A separate process group, so that `end` also stops the commands that the shell waits for.
    const shell = spawn('sh', ['-c', FEED], { stdio: ['pipe', 'pipe', 'inherit'], detached: true });
    const end = (): void => {
      if (shell.exitCode === null && shell.pid !== undefined) process.kill(-shell.pid, 'SIGTERM');
    };
    shell.once('error', reject);
    shell.stdout.once('data', (line) => resolve({ path: String(line).trim(), end }));
    shell.once('close', (code) =>
      reject(new Error(`no pipe for the bootstrap: exit code ${code}`)),
    );
    // If the shell exits early, its exit code is reported instead.
    shell.stdin.on('error', () => {});
    shell.stdin.end(bootstrap);
  });
}

/** Blocks until the process at the other end of the pipe has ended for any reason. */
const GUARD = 'read -r _; kill -TERM "$1"';

/** Ends Envoy when this process ends, even if it is killed and cannot do so itself. */
function guard(pid: number): () => void {
  const stdio = ['pipe', 'ignore', 'ignore'] as const;
  const shell = spawn('sh', ['-c', GUARD, 'guard', String(pid)], {
    stdio: [...stdio],
    detached: true,
  });
  // Cannot happen in practice: the bootstrap has just been sent through a shell.
  shell.on('error', () => {});
  return () => shell.kill('SIGKILL');
}

/** Runs Envoy until it ends, and resolves to its exit code. */
export async function runEnvoy({ binary, bootstrap, args }: EnvoyRun): Promise<number> {
  const feeder = await feed(bootstrap);
  const defaults = DEFAULT_ARGS.flatMap((one) =>
    args.some((arg) => one.unless.test(arg)) ? [] : one.args,
  );
  const child = spawn(binary, ['--config-path', feeder.path, ...defaults, ...args], {
    stdio: 'inherit',
  });
  const endGuard = child.pid === undefined ? () => {} : guard(child.pid);
  const pass = SIGNALS.map((signal) => [signal, (): void => void child.kill(signal)] as const);
  for (const [signal, kill] of pass) process.on(signal, kill);
  try {
    return await new Promise((resolve, reject) => {
      child.once('error', reject);
      child.once('close', (code, signal) =>
        resolve(code ?? SIGNAL_EXIT + (signal === null ? 0 : constants.signals[signal])),
      );
    });
  } finally {
    endGuard();
    for (const [signal, kill] of pass) process.off(signal, kill);
    feeder.end();
  }
}
