// Runs the bundle as a process, and collects its output, its exit code and what it leaves behind.

import { type ChildProcess, spawn } from 'node:child_process';
import { EventEmitter } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** First two bytes of all addresses: they separate several runs on one machine, and a demo. */
export const NETWORK = process.env['MOBIUS_INTEROP_NETWORK'] ?? `127.${101 + (process.pid % 150)}`;

/** `npm run bench -- NAME --beside COMMIT` measures another build in place of this one. */
export const BUNDLE =
  process.env['MOBIUS_BENCH_PROGRAM'] ??
  fileURLToPath(new URL('../../dist/main.js', import.meta.url));
const LINES_MAX = 50_000;
const CHILDREN_END_MS = 30_000;
const POLL_MS = 50;

export interface Ending {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export interface Program {
  readonly child: ChildProcess;
  /** Lines of both outputs, the oldest dropped beyond a limit. */
  readonly lines: string[];
  readonly ended: Promise<Ending>;
}

/** Announces each program that is started, so that its log can be shown after a failure. */
export const programEvents = new EventEmitter<{ started: [Program] }>();

const running = new Set<ChildProcess>();
process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

/** Runs the bundle with `args`; `temporary` replaces the system's temporary folder. */
export function startProgram(args: readonly string[], temporary?: string): Program {
  const env = temporary === undefined ? process.env : { ...process.env, TMPDIR: temporary };
  return startCommand(process.execPath, [BUNDLE, ...args], env);
}

/** Runs any program, at most until the test run ends; `cwd` is its working directory. */
export function startCommand(
  command: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv = process.env,
  cwd: string = process.cwd(),
): Program {
  const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'], env, cwd });
  running.add(child);
  const lines: string[] = [];
  for (const stream of [child.stdout, child.stderr]) {
    let rest = '';
    stream.on('data', (chunk: Buffer) => {
      const parts = (rest + chunk.toString('utf8')).split('\n');
      rest = parts.pop() ?? '';
      lines.push(...parts);
      if (lines.length > LINES_MAX) lines.splice(0, lines.length - LINES_MAX);
    });
    stream.on('end', () => {
      if (rest !== '') lines.push(rest);
    });
  }
  const ended = new Promise<Ending>((resolve) => {
    child.on('close', (code, signal) => {
      running.delete(child);
      resolve({ code, signal });
    });
  });
  const program = { child, lines, ended };
  programEvents.emit('started', program);
  return program;
}

/** Runs the bundle until it ends. */
export async function runProgram(
  args: readonly string[],
  temporary?: string,
): Promise<Ending & { readonly lines: readonly string[] }> {
  const { lines, ended } = startProgram(args, temporary);
  return { ...(await ended), lines };
}

/**
 * Kills the program and waits until its ports are free. A node's gateway and workers are processes
 * of their own, which end a moment after it.
 */
export async function killProgram({ child, ended }: Program): Promise<void> {
  const isRunning = child.exitCode === null && child.signalCode === null;
  const own = isRunning && child.pid !== undefined ? nodeProcessesBelow(child.pid) : [];
  child.kill('SIGKILL');
  await ended;
  await until(`the end of the child processes ${own.join(', ')}`, CHILDREN_END_MS, () =>
    own.every(hasEnded),
  );
}

/** The descendants that run in the same Node as this test, and were started by such a process. */
function nodeProcessesBelow(pid: number): readonly number[] {
  const runsNode = (one: number): boolean =>
    ofProcess(() => readlinkSync(`/proc/${one}/exe`)) === process.execPath;
  if (!runsNode(pid)) return [];
  const listed = ofProcess(() => readFileSync(`/proc/${pid}/task/${pid}/children`, 'latin1'));
  const children = (listed?.match(/\d+/g) ?? []).map(Number).filter(runsNode);
  return children.flatMap((one) => [one, ...nodeProcessesBelow(one)]);
}

/** A process that nobody has reaped yet counts as ended once its other threads are gone. */
export function hasEnded(pid: number): boolean {
  const status = ofProcess(() => readFileSync(`/proc/${pid}/status`, 'latin1'));
  return (
    status === undefined || (/^State:\s+[ZX]/m.test(status) && /^Threads:\s+[01]$/m.test(status))
  );
}

/** Returns `undefined` if the process is gone. */
function ofProcess<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

export function temporaryFolder(): { readonly path: string; remove(): void } {
  const path = mkdtempSync(join(tmpdir(), 'mobius-interop-'));
  return { path, remove: () => rmSync(path, { recursive: true, force: true }) };
}

/** Command lines of live processes that mention `text`. */
export function processesNaming(text: string): readonly string[] {
  return readdirSync('/proc').flatMap((pid) => {
    if (!/^\d+$/.test(pid)) return [];
    try {
      const line = readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ');
      return line.includes(text) ? [`${pid}: ${line}`] : [];
    } catch {
      return [];
    }
  });
}

/** Repeats `done` until it returns true; rejects after `limitMs` with `what` it waited for. */
export async function until(
  what: string,
  limitMs: number,
  done: () => boolean | Promise<boolean>,
): Promise<void> {
  const end = Date.now() + limitMs;
  while (!(await done())) {
    if (Date.now() > end) throw new Error(`${what} did not happen within ${limitMs} ms`);
    await pause(POLL_MS);
  }
}

export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Occupies a TCP port; the returned function releases it. */
export function occupy(host: string, port: number): Promise<() => Promise<void>> {
  const server = createServer((socket) => socket.destroy());
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen({ host, port }, () =>
      resolve(() => new Promise((closed) => server.close(() => closed()))),
    );
  });
}

/** Prints a measured figure. */
export function figure(text: string): void {
  process.stdout.write(`  figure: ${text}\n`);
}

/** Prints what was not tested, and why. */
export function skipLoudly(what: string, why: string): void {
  process.stderr.write(`SKIPPED: ${what}: ${why}\n`);
}
