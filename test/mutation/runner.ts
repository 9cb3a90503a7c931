/** Starts the worker process when it is needed, passes it requests, and replaces it when it ends. */

import { type ChildProcess, fork } from 'node:child_process';
import { mkdirSync, rmSync } from 'node:fs';
import { COLLECTION, ROOT } from '../support/bundle.ts';
import type { Program } from './program.ts';
import { type Answer, type Outcome, OVER_LIMIT, type Request } from './protocol.ts';

/** Failed tests and fresh modules leave garbage that stays reachable, and slow the worker down. */
const WORKER_CPU_MAX_MS = 120_000;
const PRINTED_MAX = 2000;

export interface Runner {
  run(request: Request): Promise<Outcome>;
  /** Ends the worker. The next request starts a new one. */
  stop(): void;
}

export class WorkerRunner implements Runner {
  /** Processor time of all workers so far. */
  cpuMs = 0;
  #workerCpuMs = 0;
  #worker: ChildProcess | undefined;
  readonly #build: () => Promise<Program>;
  #program: Program | undefined;

  constructor(build: () => Promise<Program>) {
    this.#build = build;
  }

  async run(request: Request): Promise<Outcome> {
    this.#program ??= await this.#build();
    // A run without a mutant checks the process in which a test has just failed.
    if (this.#workerCpuMs > WORKER_CPU_MAX_MS && request.mutant !== 0) this.stop();
    this.#worker ??= start(this.#program);
    const answer = await ask(this.#worker, request);
    const { outcome } = answer;
    const lostMs = outcome.kind === 'endless' ? request.limits.cpuMs : 0;
    this.cpuMs += answer.cpuMs === undefined ? lostMs : answer.cpuMs - this.#workerCpuMs;
    this.#workerCpuMs = answer.cpuMs ?? 0;
    if (answer.cpuMs === undefined || outcome.kind === 'endless') this.stop();
    return outcome;
  }

  stop(): void {
    this.#worker?.kill('SIGKILL');
    this.#worker = undefined;
    this.#workerCpuMs = 0;
  }
}

function start({ worker, bundle, scratch, switches }: Program): ChildProcess {
  rmSync(scratch, { recursive: true, force: true });
  mkdirSync(scratch);
  const isStable = process.allowedNodeEnvironmentFlags.has('--permission');
  const permissions = [
    isStable ? '--permission' : '--experimental-permission',
    '--allow-fs-read=*',
    `--allow-fs-write=${scratch}/*`,
    '--allow-worker',
  ];
  return fork(worker, [bundle, String(switches)], {
    cwd: ROOT,
    env: { TMPDIR: scratch, HOME: scratch, NODE_ENV: 'test', NO_COLOR: '1' },
    execArgv: [...COLLECTION, '--max-old-space-size=3072', '--no-warnings', ...permissions],
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
  });
}

/** The answer has no processor time if the worker has ended. */
function ask(
  worker: ChildProcess,
  request: Request,
): Promise<Partial<Answer> & { outcome: Outcome }> {
  return new Promise((resolve) => {
    let printed = '';
    const print = (chunk: Buffer): void => {
      printed = `${printed}${chunk}`.slice(-PRINTED_MAX);
    };
    const finish = (answer: Partial<Answer> & { outcome: Outcome }): void => {
      worker.off('message', finish).off('close', ended).stderr?.off('data', print);
      resolve(answer);
    };
    const ended = (): void => {
      const message = `the process has ended: ${printed}`;
      const isOver = printed.includes(OVER_LIMIT);
      finish({ outcome: isOver ? { kind: 'endless' } : { kind: 'failed', message } });
    };
    worker.on('message', finish).on('close', ended).stderr?.on('data', print);
    worker.send(request, (error) => error && ended());
  });
}
