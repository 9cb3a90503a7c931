/** A host with a whole server agent: the process can be killed, the power can fail. */

import { setMaxListeners } from 'node:events';
import type { RunningAgent } from '../../../actors/assembly/start.ts';
import type { Message } from '../../../machines/messages.ts';
import type { GatewayChoices } from '../../../src/federation/gateway-choices.ts';
import type { RaftView } from '../../../src/state/consensus.ts';
import { createMemoryLog, type MemoryLog, silentLog } from '../../../src/world/log/log.ts';
import type { SimulatedAuthority } from '../../../src/world/simulated/certificates.ts';
import type { SimulatedHost, Simulation } from '../../../src/world/simulated/simulation.ts';
import { startSimulatedAgent } from '../agents/simulated-agent.ts';
import type { AgentAtWork } from './agent-client.ts';
import { type Dc, nodeName, type ServerSettings, serverPlaces, serverPlan } from './plan.ts';

/** Actors that are restarted together. */
const TOGETHER = ['fsm', 'raft'];

/** Requests and writes in progress at one agent. */
const LISTENERS_MAX = 1_000;

export interface WholeServerOptions extends ServerSettings {
  readonly simulation: Simulation;
  readonly authority: SimulatedAuthority;
}

/** The messages between actors that the tests read. */
type Watched = Message<'raft.changed' | 'lan-members.changed' | 'wan-members.changed'>;

/** A member was declared dead. */
export interface Death {
  readonly atMs: number;
  /** `server1` in the LAN, `server1.dc1` in the WAN. */
  readonly member: string;
}

interface Running extends AgentAtWork {
  readonly agent: RunningAgent;
  raft: RaftView | undefined;
}

export class WholeServer {
  readonly dc: Dc;
  readonly node: string;
  /** `server1.dc1`, its name in the WAN pool. */
  readonly name: string;
  readonly host: SimulatedHost;
  /** Logs of all its processes, the current one last. */
  readonly logs: MemoryLog[] = [];
  /** Reasons why agents ended without being killed. */
  readonly surrenders: string[] = [];
  /** Members that any of its processes has declared dead. */
  readonly deaths: Death[] = [];
  /** Actors that a fault made to fail. */
  readonly expectedFailures = new Set<string>();
  /** The gateways that its locator has published last. */
  choices: GatewayChoices | undefined;
  readonly #options: WholeServerOptions;
  #run = 0;
  #starting = false;
  #running: Running | undefined;
  #gone = new AbortController();

  constructor(options: WholeServerOptions) {
    const { dc, number, simulation } = options;
    this.#options = options;
    this.dc = dc;
    this.node = nodeName(dc, number);
    this.name = `${this.node}.${dc}`;
    this.host = simulation.host({ name: this.name, addresses: serverPlaces(dc, number) });
  }

  get up(): boolean {
    return this.#running !== undefined;
  }

  get agent(): RunningAgent | undefined {
    return this.#running?.agent;
  }

  /** The term in which it considers itself the leader. */
  get leadingTerm(): number | undefined {
    const raft = this.#running?.raft;
    return raft?.role === 'leader' ? raft.term : undefined;
  }

  get atWork(): AgentAtWork | undefined {
    return this.#running;
  }

  start(): void {
    if (this.#starting || this.up) return;
    this.#starting = true;
    this.#run += 1;
    this.logs.push(createMemoryLog());
    void this.#begin(this.#run);
  }

  expectFailure(actor: string): void {
    const group = TOGETHER.includes(actor) ? TOGETHER : [actor];
    for (const name of group) this.expectedFailures.add(name);
  }

  /** Ends the process, as `kill -9` does. */
  kill(): void {
    this.#end();
    this.host.kill();
  }

  /** Power fails. */
  crash(): void {
    this.#end();
    this.host.crash();
  }

  async #begin(run: number): Promise<void> {
    const { dc, authority } = this.#options;
    const names = [`${this.node}.server.${dc}.consul`, `server.${dc}.consul`];
    const identity = authority.issue({ commonName: `server.${dc}.consul`, names });
    const gone = new AbortController();
    setMaxListeners(LISTENERS_MAX, gone.signal);
    this.#gone = gone;
    try {
      const agent = await startSimulatedAgent(this.host.world, this.logs.at(-1) ?? silentLog, {
        plan: serverPlan(this.#options),
        material: { caPem: [authority.pem], identity },
      });
      if (run !== this.#run) return;
      this.#starting = false;
      const running: Running = {
        agent,
        context: agent.context,
        gone: gone.signal,
        raft: undefined,
      };
      agent.bus.observe(({ to, message }) => {
        if (message.type === 'gateways.changed')
          this.choices = (message as Message<'gateways.changed'>).choices;
        // Member changes are sent to many actors, always including the agent: count them once.
        if (to === 'agent' || message.type === 'raft.changed') {
          this.#watch(running, message as Watched);
        }
      });
      this.#running = running;
      const ending = await agent.ended.then(
        ({ kind }) => kind,
        (error: unknown) => String(error),
      );
      if (run === this.#run) this.#surrendered(ending);
    } catch (error) {
      if (run === this.#run) this.#surrendered(String(error));
    }
  }

  #watch(running: Running, message: Watched): void {
    if (message.type === 'raft.changed') running.raft = message.view;
    else if (message.type === 'lan-members.changed' || message.type === 'wan-members.changed') {
      const atMs = this.#options.simulation.nowMs;
      for (const { kind, member } of message.view.changes) {
        if (kind === 'failed') this.deaths.push({ atMs, member: member.name });
      }
    }
  }

  #surrendered(why: string): void {
    if (!this.expectedFailures.has('raft')) this.surrenders.push(`${this.name}: ${why}`);
    this.kill();
  }

  #end(): void {
    this.#run += 1;
    this.#starting = false;
    this.#running = undefined;
    this.choices = undefined;
    this.#gone.abort();
  }
}
