/**
 * Plays seeds in a child process, from a bundle of the sources. A loader would read a module in real
 * time when it is first needed, and two plays of a seed would differ.
 */

import { type ChildProcess, fork } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Bundle, bundleChanged, COLLECTION, ROOT } from '../../../support/bundle.ts';
import { plantedBugs, withBug } from '../../mutants/bugs.ts';
import type { Order, Result } from './worker.ts';

/** `bugName` names a file of `../../mutants`, whose bug is planted in the bundle. */
export function bundleWorker(bugName: string | undefined): Promise<Bundle> {
  const bug = plantedBugs().find(({ name }) => name === bugName);
  if (bugName && !bug) throw new Error(`no planted bug is named ${bugName}`);
  const changed = new Map<string, string>();
  for (const { file } of bug?.edits ?? []) {
    if (bug) changed.set(file, withBug(bug, file, readFileSync(join(ROOT, file), 'utf8')));
  }
  return bundleChanged('test/simulation/everything/simulated/worker.ts', changed);
}

export class Player {
  readonly #child: ChildProcess;
  #idle: Promise<unknown> = Promise.resolve();

  constructor({ path }: Bundle) {
    this.#child = fork(path, { execArgv: [...COLLECTION] });
  }

  /** Waits for the play before it, whose test may have timed out, and whose result it would get. */
  play(order: Order): Promise<Result> {
    const result = this.#idle.then(() => this.#send(order));
    this.#idle = result.catch(() => {});
    return result;
  }

  #send(order: Order): Promise<Result> {
    const child = this.#child;
    return new Promise((resolve, reject) => {
      const ended = (code: unknown) =>
        reject(new Error(`seed ${order.seed} ended its process: ${code}`));
      child.once('exit', ended);
      child.once('message', (result: Result) => {
        child.off('exit', ended);
        resolve(result);
      });
      child.send(order);
    });
  }

  close(): void {
    this.#child.kill();
  }
}
