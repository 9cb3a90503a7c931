/** The stage of real processes. It needs the namespaces in which `player.ts` starts `worker.ts`. */

import { execFileSync } from 'node:child_process';
import { networkInterfaces } from 'node:os';
import { BUNDLE, pause } from '../../../interop/program.ts';
import { bundleProgram } from '../../../support/bundle.ts';
import type { Host, Stage, Undo } from '../stage.ts';
import { RealHost, type Surroundings } from './host.ts';
import { Network } from './network.ts';

const addressesOf = (hosts: readonly Host[]) => hosts.map(({ address }) => address);

type Given = Pick<Surroundings, 'folder' | 'clockLibrary' | 'canHang' | 'fail'>;

export class RealStage implements Stage {
  /** The defaults of the product. */
  readonly settings = {};
  readonly hosts: RealHost[] = [];
  /** The release that new hosts get. */
  program = BUNDLE;
  readonly #around: Surroundings;
  readonly #beganMs = performance.now();

  constructor(given: Given) {
    if (process.pid !== 1 || Object.keys(networkInterfaces()).length > 0) {
      throw new Error('This stage needs namespaces of its own. Use "npm run drill:everything".');
    }
    // The files of the seed end with its namespaces, however that happens.
    execFileSync('mount', ['-n', '-t', 'tmpfs', '-o', 'mode=700', 'everything', given.folder]);
    process.env['TMPDIR'] = given.folder;
    this.#around = {
      ...given,
      network: new Network(),
      residentProgram: bundleProgram('test/simulation/everything/real/resident.ts').path,
      nowMs: () => this.nowMs(),
    };
  }

  nowMs(): number {
    return performance.now() - this.#beganMs;
  }

  pause(ms: number): Promise<void> {
    return pause(ms);
  }

  host(name: string): Host {
    const host = new RealHost(name, `10.1.0.${11 + this.hosts.length}`, this.program, this.#around);
    this.hosts.push(host);
    return host;
  }

  name(name: string, { address }: Host): void {
    this.#around.network.names.set(name, address);
  }

  cut(from: readonly Host[], to: readonly Host[]): Undo {
    return this.#around.network.cut(addressesOf(from), addressesOf(to));
  }

  reset(one: readonly Host[], other: readonly Host[]): void {
    for (const host of this.hosts)
      if (one.includes(host)) host.resetConnections(addressesOf(other));
  }
}
