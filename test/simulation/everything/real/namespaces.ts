/** The namespaces of one host: its network, its mounts and its name. `resident.ts` holds them. */

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { promisify } from 'node:util';
import type { Services } from './resident.ts';

export class Namespaces {
  /** Resolves when they exist. Until then, `enter` would lead to those of this process. */
  readonly opened: Promise<unknown>;
  readonly pid: number;
  /** Put these words before a command that must run on the host. They start no further process. */
  readonly enter: readonly [program: string, ...args: string[]];
  readonly #resident: ChildProcess;
  readonly #waiting = new Map<number, (result: never) => void>();
  #asked = 0;

  constructor(residentProgram: string, fail: (error: Error) => void) {
    const words = ['--net', '--mount', '--uts', process.execPath, residentProgram];
    this.#resident = spawn('unshare', words, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
    this.pid = this.#resident.pid ?? 0;
    this.enter = [
      'nsenter',
      ...[`--target=${this.pid}`, '--net', '--mount', '--uts', `--wd=${process.cwd()}`],
    ];
    this.opened = new Promise((resolve) => this.#waiting.set(0, resolve));
    this.#resident.on('message', ({ id, result }: { id: number; result: never }) => {
      this.#waiting.get(id)?.(result);
      this.#waiting.delete(id);
    });
    this.#resident.on('exit', (code, signal) =>
      fail(new Error(`the resident of a host has ended with ${signal ?? code}`)),
    );
  }

  ask<Name extends keyof Services>(service: Name, argument: Parameters<Services[Name]>[0]) {
    this.#asked += 1;
    const id = this.#asked;
    this.#resident.send({ id, service, argument });
    return new Promise<Awaited<ReturnType<Services[Name]>>>((resolve) => {
      this.#waiting.set(id, resolve);
    });
  }

  /** Runs a script on the host, with `words` as `$1` and so on. Rejects if it fails. */
  async shell(script: string, ...words: readonly string[]): Promise<void> {
    const [program, ...args] = this.enter;
    await promisify(execFile)(program, [...args, 'sh', '-ec', script, 'sh', ...words]);
  }
}
