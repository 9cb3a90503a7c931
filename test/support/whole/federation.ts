/**
 * A whole federation in one process: the agents and gateways of the product, in one simulated time
 * and network, with simulated disks.
 */

import { simulatedAuthority } from '../../../src/world/simulated/certificates.ts';
import { createSimulation, type Simulation } from '../../../src/world/simulated/simulation.ts';
import { WholeGateway } from './gateway.ts';
import { DATACENTERS, type Dc, type Pace, PRIMARY_DOOR } from './plan.ts';
import { WholeServer } from './server.ts';

export interface WholeFederationOptions {
  readonly seed: number | string;
  readonly servers: number;
  readonly gateways: number;
  readonly pace: Pace;
  readonly traceLinesMax?: number;
  /** The first is the primary. */
  readonly datacenters?: readonly Dc[];
}

export class WholeFederation {
  readonly simulation: Simulation;
  readonly datacenters: readonly Dc[];
  servers: readonly WholeServer[] = [];
  readonly gateways: readonly WholeGateway[];

  readonly #addServer: (dc: Dc) => WholeServer;

  constructor({
    seed,
    servers,
    gateways,
    pace,
    traceLinesMax,
    datacenters = DATACENTERS,
  }: WholeFederationOptions) {
    const simulation = createSimulation({
      seed,
      ...(traceLinesMax === undefined ? {} : { traceLinesMax }),
    });
    this.simulation = simulation;
    this.datacenters = datacenters;
    const authority = simulatedAuthority('federation');
    this.#addServer = (dc) => {
      const number = this.serversOf(dc).length + 1;
      const server = new WholeServer({ simulation, authority, dc, number, servers, pace });
      this.servers = [...this.servers, server];
      return server;
    };
    for (const dc of datacenters) for (const _ of numbers(servers)) this.#addServer(dc);
    this.gateways = datacenters.flatMap((dc) =>
      numbers(gateways).map((slot) => {
        const agent = this.serversOf(dc)[(slot - 1) % servers] as WholeServer;
        return new WholeGateway({ simulation, dc, slot, agent });
      }),
    );
    this.wanLoss(0);
  }

  /** Adds a server to the datacenter; it still has to be started. */
  addServer(dc: Dc): WholeServer {
    const server = this.#addServer(dc);
    this.wanLoss(0);
    return server;
  }

  serversOf(dc: Dc): readonly WholeServer[] {
    return this.servers.filter((server) => server.dc === dc);
  }

  gatewaysOf(dc: Dc): readonly WholeGateway[] {
    return this.gateways.filter((gateway) => gateway.dc === dc);
  }

  /** The server that considers itself the leader; of several the one with the highest term. */
  leaderOf(dc: Dc): WholeServer | undefined {
    return this.serversOf(dc)
      .filter(({ leadingTerm }) => leadingTerm !== undefined)
      .sort((a, b) => (b.leadingTerm ?? 0) - (a.leadingTerm ?? 0))[0];
  }

  /** Starts what is down, and updates the DNS records of the primary's gateways. */
  startAll(): void {
    for (const server of this.servers) server.start();
    for (const gateway of this.gateways) gateway.start();
    this.nameDoor();
  }

  nameDoor(): void {
    const doors = this.gatewaysOf('dc1').map(({ addresses }) => addresses.wan);
    this.simulation.network.name(PRIMARY_DOOR, doors);
  }

  /** Host names of a datacenter, including all places of its gateways. */
  readonly hostsOf = (dc: Dc): readonly string[] => [
    ...this.serversOf(dc).map(({ host }) => host.name),
    ...this.gatewaysOf(dc).flatMap(({ hosts }) => hosts.map(({ name }) => name)),
  ];

  wanLoss(loss: number): void {
    this.simulation.network.link(this.hostsOf('dc1'), this.hostsOf('dc2'), {
      latencyMs: [8, 14],
      loss,
    });
  }
}

function numbers(count: number): readonly number[] {
  return Array.from({ length: count }, (_, index) => index + 1);
}
