/** A cluster of servers in one simulated time, checked at every step. */

import { SEGMENT_BYTES_MAX } from '../../../actors/raft/log-store.ts';
import { consulSettings, type RaftSettings } from '../../../machines/raft/limits.ts';
import type { RaftNode } from '../../../machines/raft/node.ts';
import type { MembersView } from '../../../src/model/cluster/member.ts';
import { type RaftConfiguration, votersOf } from '../../../src/wire/raft/servers.ts';
import { DEFAULT_DISK, type DiskSettings } from '../../../src/world/simulated/disk.ts';
import { DEFAULT_LINK, type LinkSettings } from '../../../src/world/simulated/links.ts';
import type { SeededRandom } from '../../../src/world/simulated/random.ts';
import { createSimulation, type Simulation } from '../../../src/world/simulated/simulation.ts';
import type { Clock } from '../../../src/world/world.ts';
import { membersOf, type Said, SimulatedAgent } from './access.ts';
import { Invariants } from './invariants.ts';
import type { Questioner } from './questioner.ts';
import { type ServerObserver, SimulatedServer } from './server.ts';
import { MessageTrace } from './trace.ts';

/** Snapshots, segments and compaction are frequent, so that runs of seconds include them. */
const SMALL_SEGMENT_BYTES = 16_384;
const SMALL: Partial<RaftSettings> = {
  snapshotThreshold: 60,
  trailingLogs: 20,
  snapshotIntervalMs: 1_500,
};

export interface ClusterOptions {
  readonly seed: number;
  readonly servers: number;
  /** `performance.raft_multiplier`; default 1. */
  readonly multiplier?: number;
  /** Of logs and snapshots: small by default, so that runs of seconds include compaction. */
  readonly sizes?: 'small' | 'default';
  /** Client agents in front of the servers; default none. */
  readonly agents?: number;
  /** Settings of disks and links while no fault affects them. */
  readonly disk?: Partial<DiskSettings>;
  readonly link?: Partial<LinkSettings>;
  /** Called with a line for each fault, as it happens. */
  readonly told?: (line: string) => void;
  /** An observer that sees all events and decides when simulated time may continue. */
  readonly onlooker?: Onlooker;
}

export interface Onlooker extends Pick<ServerObserver, 'inspected' | 'delivered' | 'logged'> {
  /** Resolves when `ms` of simulated time may pass. Absent: at full speed. */
  pace?(ms: number): Promise<void>;
}

/** Called after each step of a server; returns true when the moment it waits for has come. */
export type StepObserver = (server: SimulatedServer, before: RaftNode, after: RaftNode) => boolean;

/** From the first configuration to a leader, with the slowest timers. */
const FOUNDED_MS_MAX = 60_000;
/** Simulated time that passes at a time while an observer is attached. */
const PACE_MS = 20;

export class Cluster {
  readonly simulation: Simulation;
  readonly servers: readonly SimulatedServer[];
  readonly agents: readonly SimulatedAgent[];
  readonly invariants = new Invariants();
  readonly messages: MessageTrace;
  readonly disk: DiskSettings;
  readonly link: LinkSettings;
  readonly multiplier: number;
  /** Belongs to no server, and is always right. */
  readonly clock: Clock;
  /** All faults, in order. */
  readonly story: string[] = [];
  /** The first violation of safety. */
  violation: Error | undefined;
  /** Faults use it to call a server, once it is set. */
  questioner: Questioner | undefined;
  readonly #onlooker: Onlooker | undefined;
  readonly #told: ((line: string) => void) | undefined;
  readonly #lurkers = new Set<StepObserver>();
  /** Servers that gossip reports as failed, rightly or not. */
  readonly #failed = new Set<SimulatedServer>();
  #healed = false;
  #gossips = 0;

  constructor(options: ClusterOptions) {
    const { seed, servers, multiplier = 1, agents = 0, disk, link, told, onlooker } = options;
    this.multiplier = multiplier;
    this.#onlooker = onlooker;
    this.#told = told;
    this.disk = { ...DEFAULT_DISK, ...disk };
    this.link = { ...DEFAULT_LINK, ...link };
    this.simulation = createSimulation({ seed, link: this.link });
    this.clock = this.simulation.host({ name: 'outside', addresses: [] }).world.clock;
    this.messages = new MessageTrace(() => this.simulation.nowMs);
    const small = options.sizes !== 'default';
    const settings = { ...consulSettings(multiplier), ...(small ? SMALL : {}) };
    const segmentBytesMax = small ? SMALL_SEGMENT_BYTES : SEGMENT_BYTES_MAX;
    const observer: ServerObserver = {
      stepped: (server, before, after) => {
        this.#guarded(() => this.invariants.stepped(server, before, after));
        if (before === undefined) return;
        for (const lurker of this.#lurkers) {
          if (lurker(server, before, after)) this.#lurkers.delete(lurker);
        }
      },
      strayed: (server, change) => this.#guarded(() => this.invariants.strayed(server, change)),
      refused: (server, damage) =>
        this.#guarded(() => this.invariants.refused(server, damage.message)),
      joined: (server) => server.gossip(this.#members()),
      emptied: ({ id }) => this.invariants.emptied(id),
      inspected: onlooker?.inspected,
      logged: onlooker?.logged,
      delivered: (server, letter) => {
        onlooker?.delivered(server, letter);
        this.messages.delivered(server.host.name, letter);
        this.#guarded(() => this.invariants.delivered(server, letter.message));
      },
    };
    this.servers = Array.from(
      { length: servers },
      (_, at) =>
        new SimulatedServer(this.simulation, at + 1, {
          settings,
          segmentBytesMax,
          servesAgents: agents > 0,
          observer,
        }),
    );
    this.agents = Array.from(
      { length: agents },
      (_, at) => new SimulatedAgent(this.simulation, `a${at + 1}`, `10.0.1.${at + 1}`),
    );
    for (const { host } of this.servers) host.disk.settings = this.disk;
  }

  note(text: string): void {
    const line = `${(this.simulation.nowMs / 1000).toFixed(3)} s  ${text}`;
    this.story.push(line);
    this.#told?.(line);
  }

  /** Calls `lurker` after each step until it returns true. Returns a function that cancels it. */
  lieInWait(lurker: StepObserver): () => void {
    this.#lurkers.add(lurker);
    return () => void this.#lurkers.delete(lurker);
  }

  /** Runs `harm` in `ms`, unless the cluster is healed by then. */
  strikeIn(ms: number, harm: () => void): void {
    this.clock.setTimeout(() => {
      if (!this.#healed) harm();
    }, ms);
  }

  /** A random time that relates to elections: given for multiplier 1, longer with others. */
  spanMs(random: SeededRandom, leastMs: number, mostMs: number): number {
    return this.multiplier * random.between(leastMs, mostMs);
  }

  /** Ends all faults of servers, disks, clocks and links. */
  heal(): void {
    this.note('healed');
    this.#healed = true;
    this.#lurkers.clear();
    const { network } = this.simulation;
    network.heal();
    network.link('*', '*', this.link);
    for (const { host } of this.servers) {
      host.disk.settings = this.disk;
      host.disk.fault = undefined;
      host.clockSkewMs = 0;
      host.clockRate = 1;
    }
    this.#failed.clear();
    this.startAll();
    if (this.agents.length > 0) this.gossip();
  }

  /** Gossip reports this status to all servers and agents. */
  say(server: SimulatedServer, status: 'alive' | 'failed'): void {
    if (status === 'failed') this.#failed.add(server);
    else this.#failed.delete(server);
    this.gossip();
  }

  /** Sends the member states to all servers that are up. */
  gossip(): void {
    const view = this.#members();
    for (const one of [...this.servers, ...this.agents]) one.gossip(view);
  }

  #members(): MembersView {
    this.#gossips += 1;
    const said = this.servers.map((server) => {
      const status: Said['status'] = this.#failed.has(server) ? 'failed' : 'alive';
      return { id: server.id, name: server.host.name, ip: server.ip, status };
    });
    return membersOf(said, this.#gossips);
  }

  get random(): SeededRandom {
    return this.simulation.random;
  }

  /** The server that considers itself the leader; of several the one with the highest term. */
  get leader(): SimulatedServer | undefined {
    return this.servers
      .filter(({ node }) => node?.role === 'leader')
      .sort((a, b) => (b.node?.term ?? 0) - (a.node?.term ?? 0))[0];
  }

  /** Starts all servers, and bootstraps the cluster with them. */
  async found(): Promise<void> {
    for (const server of this.servers) server.start();
    if (this.agents.length > 0) this.gossip();
    await this.until(() => this.servers.every(({ node }) => node !== undefined), 5_000);
    const configuration: RaftConfiguration = {
      servers: this.servers.map(({ id, address }) => ({ suffrage: 'voter', id, address })),
    };
    const founded = this.servers.map(({ consensus }) => consensus?.bootstrap(configuration));
    await this.simulation.settle(Promise.all(founded));
    await this.until(() => this.leader !== undefined, FOUNDED_MS_MAX);
  }

  startAll(): void {
    for (const server of this.servers) server.start();
  }

  /** Lets time pass until `holds` returns true. Returns whether it did; throws on a violation. */
  async until(holds: () => boolean, limitMs: number): Promise<boolean> {
    const done = (): boolean => this.violation !== undefined || holds();
    const endMs = this.simulation.nowMs + limitMs;
    while (!done() && this.simulation.nowMs < endMs) {
      const leftMs = endMs - this.simulation.nowMs;
      const sliceMs = this.#onlooker?.pace === undefined ? leftMs : Math.min(leftMs, PACE_MS);
      await this.#onlooker?.pace?.(sliceMs);
      await this.#slice(sliceMs, done);
    }
    if (this.violation !== undefined) throw this.violation;
    return holds();
  }

  async #slice(ms: number, done: () => boolean): Promise<void> {
    const endMs = this.simulation.nowMs + ms;
    await this.simulation.runUntil(() => done() || this.simulation.nowMs >= endMs, ms + 1);
  }

  /** There is a leader, and every server in the configuration has applied everything. */
  get settled(): boolean {
    const leader = this.leader?.node;
    if (leader === undefined || leader.commitIndex < leader.log.lastIndex) return false;
    const { members } = this;
    if (members.length < (latest(leader)?.servers.length ?? 0)) return false;
    return members.every(
      ({ node }) =>
        node !== undefined &&
        node.appliedIndex === leader.log.lastIndex &&
        node.log.lastIndex === leader.log.lastIndex,
    );
  }

  /** Servers of the leader's configuration. */
  get members(): readonly SimulatedServer[] {
    const ids = new Set(latest(this.leader?.node)?.servers.map(({ id }) => id));
    return this.servers.filter(({ id }) => ids.has(id));
  }

  /** Whether a server has lost its disk, or will find that out when it reads it. */
  get replaced(): boolean {
    return this.servers.some(({ replaced }) => replaced);
  }

  /**
   * Whether a disk may be lost: once in a run, while all servers vote and no membership change is
   * in progress. The entries of a majority must not be lost.
   */
  get mayLoseOne(): boolean {
    return !this.replaced && this.allVote;
  }

  /** Whether every server is up and has a vote in the configuration of every server. */
  get allVote(): boolean {
    return this.areTheVoters(this.servers);
  }

  /** Whether these servers are up, and each has committed a configuration with that many voters. */
  areTheVoters(servers: readonly SimulatedServer[]): boolean {
    return servers.every(({ node }) => {
      const [committed, ...open] = node?.configurations ?? [];
      if (committed === undefined || open.length > 0) return false;
      return votersOf(committed.configuration).length === servers.length;
    });
  }

  /**
   * Replaces servers that lost their disks, as operators do: removes the old ID, adds the new one.
   */
  readmit(): void {
    const consensus = this.leader?.consensus;
    const known = latest(this.leader?.node)?.servers ?? [];
    for (const { id, address } of this.servers) {
      const former = known.find((one) => one.address === address && one.id !== id);
      if (former === undefined || consensus === undefined) continue;
      const options = { prevIndex: 0 };
      const exchanged = consensus
        .removeServer(former.id, options)
        .then(() => consensus.addVoter(id, address, options));
      // A server that no longer leads rejects this; it is retried with the next leader.
      exchanged.catch(() => {});
    }
  }

  /** The state of each server, one line each. */
  describe(): readonly string[] {
    return this.servers.map((server) => `${server.host.name}: ${standing(server.node)}`);
  }

  end(): void {
    for (const server of this.servers) server.end('kill');
  }

  #guarded(check: () => void): void {
    if (this.violation !== undefined) return;
    try {
      check();
    } catch (error) {
      this.violation = error as Error;
    }
  }
}

function latest(node: RaftNode | undefined): RaftConfiguration | undefined {
  return node?.configurations.at(-1)?.configuration;
}

function standing(node: RaftNode | undefined): string {
  if (node === undefined) return 'down';
  const { role, term, log, commitIndex, appliedIndex } = node;
  const servers = node.configurations.at(-1)?.configuration.servers ?? [];
  const members = servers.map(({ id, suffrage }) => (suffrage === 'voter' ? id : `(${id})`));
  return (
    `${role}, term ${term}, log ${log.firstIndex}..${log.lastIndex}, ` +
    `commit ${commitIndex}, applied ${appliedIndex}, members ${members.join(' ')}`
  );
}
