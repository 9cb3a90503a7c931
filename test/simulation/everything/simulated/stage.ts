/** The stage in the simulator. */

import { pause } from '../../../../src/world/pause.ts';
import { createSimulation, type Simulation } from '../../../../src/world/simulated/simulation.ts';
import type { Clock } from '../../../../src/world/world.ts';
import type { Host, Stage, Undo } from '../stage.ts';
import { HostInSimulator } from './host.ts';

const namesOf = (hosts: readonly Host[]) => hosts.map(({ name }) => name);

export class SimulatedStage implements Stage {
  /** Idle gossip and the flight recorder are most of the cost of a simulation. */
  readonly settings = {
    gossip_lan: { gossip_interval: '1s' },
    gossip_wan: { gossip_interval: '2s' },
    recorder: { max_mb: 0 },
  };
  readonly simulation: Simulation;
  readonly hosts: HostInSimulator[] = [];
  /** That of a host which never fails. */
  readonly #clock: Clock;
  readonly #cuts = new Set<readonly [readonly string[], readonly string[]]>();

  constructor(seed: number) {
    this.simulation = createSimulation({ seed });
    this.#clock = this.simulation.host({ name: 'stage', addresses: [] }).world.clock;
  }

  nowMs(): number {
    return this.simulation.nowMs;
  }

  async pause(ms: number): Promise<void> {
    await pause(this.#clock, ms);
  }

  host(name: string): Host {
    const address = `10.1.0.${11 + this.hosts.length}`;
    const machine = this.simulation.host({ name, addresses: [address] });
    const host = new HostInSimulator(machine, address, this.#clock);
    this.hosts.push(host);
    return host;
  }

  name(name: string, { address }: Host): void {
    this.simulation.network.name(name, [address]);
  }

  cut(from: readonly Host[], to: readonly Host[]): Undo {
    const { network } = this.simulation;
    const cut = [namesOf(from), namesOf(to)] as const;
    this.#cuts.add(cut);
    network.partition(...cut, 'there');
    return () => {
      this.#cuts.delete(cut);
      network.heal();
      for (const other of this.#cuts) network.partition(...other, 'there');
    };
  }

  delay(one: readonly Host[], other: readonly Host[], ms: number): void {
    this.simulation.network.link(namesOf(one), namesOf(other), { latencyMs: [0.9 * ms, 1.1 * ms] });
  }

  reset(one: readonly Host[], other: readonly Host[]): void {
    this.simulation.network.reset(namesOf(one), namesOf(other));
  }
}
