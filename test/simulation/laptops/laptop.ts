/** A person's laptop in a simulation: a host without an agent, on which commands run. */

import { expect } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { loginCommands } from '../../../src/cli/commands/acl/login.ts';
import { runCommandLine } from '../../../src/cli/run.ts';
import { LaptopFiles } from '../../../src/federation/laptops/files.ts';
import type { SimulatedHost } from '../../../src/world/simulated/host.ts';
import { createMemoryTerminal, type MemoryTerminal } from '../../support/agents/terminal.ts';
import { commandsIn } from '../everything/simulated/commands.ts';
import type { SiteScene } from '../sites/scene.ts';

const DIRECTORY = '/home/mobius';

export interface Running {
  /** `undefined` while the command runs. */
  exit: number | undefined;
  readonly ended: Promise<number>;
  text(): string;
  interrupt(): void;
}

export class SimulatedLaptop {
  readonly host: SimulatedHost;
  readonly #scene: Pick<SiteScene, 'simulation'>;
  /** Each laptop moves within a network of its own. */
  readonly #network: string;
  readonly #segment: string;
  #moves = 1;

  constructor(scene: Pick<SiteScene, 'simulation'>, number: number, segment = 'all') {
    this.#segment = segment;
    this.#scene = scene;
    this.#network = `10.9.${number}`;
    this.host = scene.simulation.host({ name: `laptop-${number}`, addresses: this.#addresses });
  }

  get files(): LaptopFiles {
    return new LaptopFiles(this.host.world.disk, DIRECTORY);
  }

  get #addresses() {
    return [{ address: `${this.#network}.${this.#moves}`, segment: this.#segment }];
  }

  start(line: string, adapt = (terminal: MemoryTerminal) => terminal): Running {
    const { world } = this.host;
    let interrupt = (): void => {};
    const onInterrupt = (interrupted: () => void): void => {
      interrupt = interrupted;
    };
    const laptop = { world, directory: DIRECTORY, onInterrupt };
    const terminal = adapt({ ...createMemoryTerminal(), laptop });
    const commands = [...commandsIn(world), ...loginCommands(world, async () => false)];
    const running: Running = {
      exit: undefined,
      ended: runCommandLine('mobius', commands, line.split(' '), terminal).then((exit) => {
        running.exit = exit;
        return exit;
      }),
      text: () => terminal.stdout() + terminal.stderr(),
      interrupt: () => interrupt(),
    };
    return running;
  }

  async run(line: string, adapt?: (terminal: MemoryTerminal) => MemoryTerminal) {
    const { ended, text } = this.start(line, adapt);
    return { exit: await this.#scene.simulation.settle(ended, 5 * MINUTE_MS), text: text() };
  }

  async succeed(line: string): Promise<string> {
    const { exit, text } = await this.run(line);
    expect(exit, text).toBe(0);
    return text;
  }

  /** Starts `reach` with these arguments, and waits until its port is open. */
  async reach(words: string): Promise<Running> {
    const running = this.start(`reach ${words}`);
    await this.#scene.simulation.run(SECOND_MS);
    expect(running.text()).toContain('leads to');
    return running;
  }

  /** Its open connections go silent. */
  changeNetwork(): void {
    this.#moves += 1;
    this.host.readdress(this.#addresses);
  }

  /** Its timers stand still and its connections die. Only the wall clock shows afterwards that time has passed. */
  async sleep(ms: number): Promise<void> {
    this.host.readdress([]);
    this.host.clockRate = 1e-9;
    await this.#scene.simulation.run(ms);
    this.host.clockRate = 1;
    this.host.clockSkewMs += ms;
    this.changeNetwork();
  }
}

/** The argument of `mobius login` in the output of a command. */
export function findLine(text: string): string {
  const [, line] = /mobius login (\S+)/.exec(text) ?? [];
  expect(line, text).toBeDefined();
  return line ?? '';
}
