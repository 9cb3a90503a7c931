/**
 * Runs the demo's child processes: keeps their output, and stops them with SIGTERM, then SIGKILL
 * after a timeout. All processes of the demo are started here.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { INSPECT_SECRET_VARIABLE, inspectorSecret } from '../../world/inspector-secret.ts';
import type { Clock } from '../../world/world.ts';

/** Number of output lines kept for a crash report. */
const KEPT_LINES_MAX = 20;
const STOP_TIMEOUT_MS = 8_000;
/** Prefix of the line with which a child reports a fatal error. */
const REFUSAL_MARK = '==> ';

export interface ChildSpec {
  readonly id: string;
  readonly args: readonly string[];
  /** Called with every line that the child writes. */
  line(text: string): void;
  /** Called if the child ends without being stopped. `text` is the reason. */
  exited(text: string): void;
}

/** The child processes of one demo. */
export class Children {
  readonly #script: readonly string[];
  readonly #clock: Clock;
  readonly #running = new Map<string, ChildProcess>();
  readonly #killed = new WeakSet<ChildProcess>();
  #stopping = false;

  /** `script`: the arguments with which the executable of this process runs mobius. */
  constructor(script: readonly string[], clock: Clock) {
    this.#script = script;
    this.#clock = clock;
  }

  start(spec: ChildSpec): void {
    if (this.#stopping) return;
    const child = spawn(process.execPath, [...this.#script, ...spec.args], {
      env: { ...process.env, [INSPECT_SECRET_VARIABLE]: inspectorSecret() },
      // Children detect by the closed channel that the demo has ended, for whatever reason.
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      // Children must not receive the terminal's Ctrl-C: the demo stops them in its own order.
      detached: true,
    });
    this.#running.set(spec.id, child);
    const kept: string[] = [];
    let lastError = '';
    const hear = (text: string): void => {
      kept.push(text);
      if (kept.length > KEPT_LINES_MAX) kept.shift();
      spec.line(text);
    };
    const hearError = (text: string): void => {
      lastError = text;
      hear(text);
    };
    readLines(child.stdout, hear);
    readLines(child.stderr, hearError);
    child.on('error', (error) => hearError(error.message));
    child.on('close', (code, signal) => {
      this.#running.delete(spec.id);
      if (this.#stopping || this.#killed.has(child)) return;
      spec.exited(lastWords(code, signal, { kept, lastError }));
    });
  }

  /** Process ids by child id. */
  pids(): ReadonlyMap<string, number> {
    return new Map(
      [...this.#running].flatMap(([id, child]) =>
        child.pid === undefined ? [] : [[id, child.pid] as const],
      ),
    );
  }

  /** Ends one child on purpose. Resolves when its ports are free. */
  async stopOne(id: string, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    const child = this.#running.get(id);
    if (child === undefined) return;
    this.#killed.add(child);
    await this.#end(child, signal);
  }

  /** Stops all children and resolves when all have ended. */
  async stop(): Promise<void> {
    this.#stopping = true;
    await Promise.all([...this.#running.values()].map((child) => this.#end(child, 'SIGTERM')));
  }

  /** Kills all remaining children immediately; called when this process exits. */
  kill(): void {
    for (const child of this.#running.values()) child.kill('SIGKILL');
  }

  #end(child: ChildProcess, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#clock.setTimeout(() => child.kill('SIGKILL'), STOP_TIMEOUT_MS);
      child.once('close', () => {
        this.#clock.clearTimeout(timer);
        resolve();
      });
      if (child.exitCode !== null || child.signalCode !== null) {
        this.#clock.clearTimeout(timer);
        resolve();
      } else child.kill(signal);
    });
  }
}

function readLines(stream: NodeJS.ReadableStream | null, hear: (text: string) => void): void {
  let rest = '';
  stream?.on('data', (chunk: Buffer) => {
    const lines = (rest + chunk.toString('utf8')).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) hear(line);
  });
  stream?.on('end', () => {
    if (rest !== '') hear(rest);
  });
}

/** The fatal error that the child printed, if any; else its exit code and last output. */
function lastWords(
  code: number | null,
  signal: string | null,
  said: { readonly kept: readonly string[]; readonly lastError: string },
): string {
  if (signal !== null) return `killed by ${signal}`;
  if (said.lastError.startsWith(REFUSAL_MARK)) return said.lastError.slice(REFUSAL_MARK.length);
  return [`exit code ${code}`, ...said.kept.map((line) => `    ${line}`)].join('\n');
}
