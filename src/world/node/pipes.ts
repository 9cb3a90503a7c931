/**
 * Makes real pipes for the input and output of programs.
 *
 * What Node calls a pipe is a unix socket, and Linux cannot open a socket by a name such as
 * `/dev/stderr`. Node has no `pipe(2)`, and a FIFO would not do: opening `/dev/stdin` on one waits for
 * ever once its writer has finished. So a shell makes the pipes, and holds them while this process
 * opens both of their ends through `/proc`. Other systems open these names for sockets too.
 */

import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { close, constants, open } from 'node:fs';
import { Socket } from 'node:net';
import type { Readable, Writable } from 'node:stream';
import { promisify } from 'node:util';
import { textOf } from '../../base/errors/text.ts';

/** For each line, a subshell holds two new pipes as 4 and 5, prints its ID, and waits for a second line. */
const MAKER = [
  'exec 3<&0',
  'while read -r _; do : | { exec 4<&0; : | { exec 5<&0',
  '  read -r id _ </proc/self/stat; echo "$id"; read -r _ <&3',
  '}; }; done',
].join('\n');

/** A shell that takes longer to answer has been stopped. */
const ANSWER_MS = 10_000;
/** The shell ends when it has had no work for this long. */
const IDLE_MS = 60_000;

export interface Pipe {
  /** The end of this process. */
  readonly near: Socket;
  /** The descriptor of the program's end. Close it once the program has its copy. */
  readonly far: number;
}

export interface Pipes {
  readonly input: Pipe;
  readonly output: Pipe;
}

type Shell = ChildProcessByStdio<Writable, Readable, null>;

let shell: Shell | undefined;
let idle: NodeJS.Timeout | undefined;
let turn: Promise<unknown> = Promise.resolve();

/** Calls `failed`, and resolves to `undefined`, on a host without a shell, `/proc` or free descriptors. */
export function newPipes(failed: (reason: string) => void): Promise<Pipes | undefined> {
  if (process.platform !== 'linux') return Promise.resolve(undefined);
  const made = turn.then(fromShell).catch((error: unknown) => {
    endShell();
    failed(textOf(error));
    return undefined;
  });
  turn = made;
  return made;
}

async function fromShell(): Promise<Pipes> {
  clearTimeout(idle);
  shell ??= startShell();
  const { stdin } = shell;
  const holder = `/proc/${await askForPipes(shell)}/fd`;
  const { O_RDONLY, O_WRONLY } = constants;
  const opened: number[] = [];
  const end = async (pipe: number, flags: number): Promise<number> => {
    const descriptor = await promisify(open)(`${holder}/${pipe}`, flags);
    opened.push(descriptor);
    return descriptor;
  };
  try {
    const [feeds, isFed] = [await end(5, O_WRONLY), await end(5, O_RDONLY)];
    const [reads, isRead] = [await end(4, O_RDONLY), await end(4, O_WRONLY)];
    stdin.write('\n');
    idle = setTimeout(endShell, IDLE_MS).unref();
    return {
      input: { near: new Socket({ fd: feeds, readable: false }), far: isFed },
      output: { near: new Socket({ fd: reads, writable: false }), far: isRead },
    };
  } catch (error) {
    for (const descriptor of opened) close(descriptor, () => {});
    throw error;
  }
}

function startShell(): Shell {
  const started = spawn('/bin/sh', ['-c', MAKER, 'mobius-pipes'], {
    detached: true,
    stdio: ['pipe', 'pipe', 'ignore'],
    env: {},
  });
  const forget = (): void => {
    if (shell === started) shell = undefined;
  };
  started.on('error', forget).on('exit', forget).unref();
  for (const stream of [started.stdin, started.stdout]) {
    if (stream instanceof Socket) stream.on('error', forget).unref();
  }
  return started;
}

/** Resolves to the ID of the process that holds the pipes. */
function askForPipes({ stdin, stdout }: Shell): Promise<string> {
  return new Promise((resolve, reject) => {
    const answered = (line: unknown): void => {
      clearTimeout(timer);
      stdout.off('data', answered).off('close', answered);
      const id = String(line).trim();
      if (/^\d+$/.test(id)) resolve(id);
      else reject(new Error('the shell has made no pipes'));
    };
    // An answer that has arrived while this process was not scheduled is read first.
    const timer = setTimeout(() => setImmediate(answered), ANSWER_MS);
    stdout.on('data', answered).on('close', answered);
    stdin.write('\n');
  });
}

function endShell(): void {
  shell?.stdin?.end();
  shell = undefined;
}

/**
 * Leaves an output to `cat`, which reads and discards it until its last writer has gone, also after
 * this process has ended. Without a reader, a program's background job would be killed when it prints.
 */
export function drain(output: Readable): void {
  try {
    spawn('/bin/cat', [], {
      stdio: [output, 'ignore', 'ignore'],
      detached: true,
      cwd: '/',
      env: {},
    })
      .on('error', () => {})
      .unref();
  } catch {
    // The output has just been closed, or no more processes can be started.
  }
}
