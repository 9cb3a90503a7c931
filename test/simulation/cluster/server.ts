/**
 * A server on a simulated host: consensus, state machine, leader memory and endpoints, in the
 * supervisor tree that the agent uses. Gossip, listeners and ports are left out: this checks that
 * the cluster keeps its guarantees, in thousands of runs an hour.
 */

import { setMaxListeners } from 'node:events';
import type { InspectionEvent } from 'xstate';
import { agentTree } from '../../../actors/assembly/tree.ts';
import { type Bus, createBus } from '../../../actors/bus.ts';
import { createFsmActor } from '../../../actors/fsm.ts';
import { handleOf } from '../../../actors/handles.ts';
import { createLeaderDutiesActor } from '../../../actors/leader/leader-duties.ts';
import { createTombstoneGcActor } from '../../../actors/leader/tombstone-gc.ts';
import { DamageError } from '../../../actors/raft/damage.ts';
import { type CreatedRaft, createRaft } from '../../../actors/raft/raft.ts';
import { answer } from '../../../actors/replies.ts';
import { createSupervisorActor, type Root, startRoot } from '../../../actors/supervisor.ts';
import type { TombstoneGcInput } from '../../../machines/leader/tombstone-gc.ts';
import type { RaftSettings } from '../../../machines/raft/limits.ts';
import type { RaftNode } from '../../../machines/raft/node.ts';
import type { RoleChange } from '../../../machines/raft/role-changes.ts';
import type { ChildSpec } from '../../../machines/supervisor.types.ts';
import type { MembersView } from '../../../src/model/cluster/member.ts';
import type { RpcMethod, ServedMethod } from '../../../src/rpc/method.ts';
import type { Consensus } from '../../../src/state/consensus.ts';
import { Fsm } from '../../../src/state/fsm/fsm.ts';
import { createRaftApply } from '../../../src/state/fsm/raft-apply.ts';
import { sessions } from '../../../src/state/store/index.ts';
import { LockDelays } from '../../../src/state/store/lock-delays.ts';
import type { StoreSource } from '../../../src/state/store/store.ts';
import type { StoreView } from '../../../src/state/store/view.ts';
import { createMemoryLog, type LogLine, type MemoryLog } from '../../../src/world/log/log.ts';
import { tapLog } from '../../../src/world/log/tap.ts';
import type { SeededRandom } from '../../../src/world/simulated/random.ts';
import type { SimulatedHost, Simulation } from '../../../src/world/simulated/simulation.ts';
import type { World } from '../../../src/world/world.ts';
import { type Callee, serveAgents } from './access.ts';
import { DATACENTER } from './datacenter.ts';
import { methodsOf, sessionTimers } from './endpoints.ts';

const PORT = 8300;
const DIAL_TIMEOUT_MS = 10_000;
/** The end of a log: a little more than the last write. */
const LATEST_BYTES = 600;

/** For tombstones too: long enough for several leader changes. */
export const TOMBSTONE_TIMES: TombstoneGcInput = { ttlMs: 12_000, stepMs: 4_000 };

/** Observes events inside the servers. */
export interface ServerObserver {
  /** After each step of the raft node; `before` is absent for the first step after a start. */
  stepped(server: SimulatedServer, before: RaftNode | undefined, after: RaftNode): void;
  /** Its raft node has made a change of role for which the chart has no arrow. */
  strayed(server: SimulatedServer, change: RoleChange): void;
  /** It does not start, because it reports a damaged disk, though no fault has damaged it. */
  refused(server: SimulatedServer, damage: DamageError): void;
  /** It has started, and needs the states of the others. */
  joined(server: SimulatedServer): void;
  /** It has lost its disk, and will return under the same ID. */
  emptied(server: SimulatedServer): void;
  /** An event of the actor system. Absent without an observer: it costs a tenth of the run time. */
  readonly inspected: ((server: SimulatedServer, event: InspectionEvent) => void) | undefined;
  readonly logged?: ((server: SimulatedServer, line: LogLine) => void) | undefined;
  /** A message between actors is delivered. */
  delivered(
    server: SimulatedServer,
    letter: { readonly from: string; readonly to: string; readonly message: { type: string } },
  ): void;
}

/** The processes of a server from one start to the next stop. */
interface Life {
  readonly root: Root;
  readonly bus: Bus;
  readonly consensus: Consensus;
  readonly fsm: Fsm;
  readonly methods: ReadonlyMap<string, ServedMethod>;
  readonly gone: AbortController;
  node: RaftNode | undefined;
}

/** Options that are the same for all servers of a cluster. */
export interface ServerOptions {
  readonly settings: RaftSettings;
  /** Of the log on disk. */
  readonly segmentBytesMax: number;
  /** Whether it accepts calls of client agents. */
  readonly servesAgents: boolean;
  readonly observer: ServerObserver;
}

export class SimulatedServer implements Callee {
  /** Changes when a server returns without its disk: to the cluster it is a new server. */
  id: string;
  readonly number: number;
  readonly ip: string;
  readonly address: string;
  readonly host: SimulatedHost;
  readonly log: MemoryLog = createMemoryLog();
  readonly #settings: RaftSettings;
  readonly #segmentBytesMax: number;
  readonly #servesAgents: boolean;
  readonly #observer: ServerObserver;
  #life: Life | undefined;
  #lives = 0;
  /** Number of external snapshots that it has restored. */
  #restored = 0;
  #disks = 1;
  #rotten = false;

  constructor(simulation: Simulation, number: number, options: ServerOptions) {
    this.number = number;
    this.id = `s${number}`;
    this.ip = `10.0.0.${number}`;
    this.address = `${this.ip}:${PORT}`;
    this.host = simulation.host({ name: `s${number}`, addresses: [this.ip] });
    this.#settings = options.settings;
    this.#segmentBytesMax = options.segmentBytesMax;
    this.#servesAgents = options.servesAgents;
    this.#observer = options.observer;
  }

  get up(): boolean {
    return this.#life !== undefined;
  }

  /** Number of starts. */
  get lives(): number {
    return this.#lives;
  }

  /** Changes when it loses what is only in memory, in no log and no snapshot. */
  get memory(): string {
    return `${this.#lives}.${this.#restored}`;
  }

  get node(): RaftNode | undefined {
    return this.#life?.node;
  }

  get consensus(): Consensus | undefined {
    return this.#life?.consensus;
  }

  get store(): StoreView | undefined {
    return this.stores?.view();
  }

  /** Its store as it changes. */
  get stores(): StoreSource | undefined {
    return this.#life?.fsm.store;
  }

  /** Its state, in the bytes of a snapshot. */
  state(): Buffer {
    return Buffer.concat([...(this.#life?.fsm.freeze().chunks ?? [])]);
  }

  start(): void {
    if (this.up) return;
    this.#lives += 1;
    const life = this.#begin();
    this.#life = life;
    if (this.#servesAgents) this.#observer.joined(this);
    life.root.ended.then(
      () => this.#over(life),
      (error: unknown) => {
        this.log.error('the server gave up', { error });
        if (this.#life !== life) return;
        this.#over(life);
        const damage = damageIn(error);
        if (damage !== undefined) this.#refused(damage);
      },
    );
  }

  /** `kill`: the process ends. `crash`: the power fails, and unsynced writes are lost. */
  end(how: 'kill' | 'crash'): void {
    this.#life?.gone.abort();
    this.#life = undefined;
    this.host[how]();
  }

  /**
   * Power fails, and the server restarts with a new disk. It gets a new ID, unless its operator has
   * kept the old one: then it returns as the same server.
   */
  loseDisk(id: 'new ID' | 'same ID' = 'new ID'): void {
    this.end('crash');
    this.host.disk.wipe();
    this.#rotten = false;
    this.#disks += 1;
    if (id === 'new ID') this.id = `${this.host.name}-${this.#disks}`;
    else this.#observer.emptied(this);
  }

  /**
   * Flips a bit of a file, half of the time in the latest part of the log: there damage must be
   * distinguished from the traces of a power failure. Returns the file.
   */
  rot(random: SeededRandom): string {
    this.#rotten = true;
    const { disk } = this.host;
    const newest = disk.files.findLast((path) => path.endsWith('.wal'));
    if (newest !== undefined && random.chance(0.5)) {
      const last = 8 * disk.sizeOf(newest) - 1;
      disk.flipBit(newest, Math.floor(Math.max(0, last - random.between(0, 8 * LATEST_BYTES))));
      return newest;
    }
    const path = disk.files[Math.floor(random.float() * disk.files.length)] as string;
    disk.flipBit(path, random.uint32());
    return path;
  }

  /** Whether this server has replaced one of the first servers, or is about to. */
  get replaced(): boolean {
    return this.#rotten || this.#disks > 1;
  }

  /** Calls an endpoint of this server, like a client that is connected to it. */
  async call<Request, Reply>(
    method: RpcMethod<Request, Reply>,
    request: Request,
    signal?: AbortSignal,
  ): Promise<Reply> {
    await this.host.thawed();
    const life = this.#life;
    const served = life?.methods.get(method.name);
    if (life === undefined || served === undefined) throw new Error('connection refused');
    const origin = { remote: null, signal: signal ?? life.gone.signal };
    return (await served.handle(request, origin)) as Reply;
  }

  /** A process that was frozen may have received news of another leader since the call. */
  async answersAsLeader(): Promise<boolean> {
    await this.host.thawed();
    return this.consensus?.view().role === 'leader';
  }

  /** Sends it the member states from gossip. */
  gossip(view: MembersView): void {
    this.#life?.bus.postFor('gossip.lan').send('rpc-router', { type: 'lan-members.changed', view });
  }

  /** A server that cannot read its disk stops: the process has ended. */
  #over(life: Life): void {
    if (this.#life === life) this.end('kill');
  }

  /** Does what the error message recommends: empties the disk and starts it as a new server. */
  #refused(damage: DamageError): void {
    if (!this.#rotten) {
      this.#observer.refused(this, damage);
      return;
    }
    this.loseDisk();
    this.start();
  }

  #begin(): Life {
    const { world } = this.host;
    const { log, listen: onLine } = tapLog(this.log);
    onLine((line) => this.#observer.logged?.(this, line));
    const bus = createBus({ clock: world.clock, log, houses: () => false });
    bus.observe((letter) => {
      if (letter.message.type === 'state.restore') this.#restored += 1;
      if (this.#life?.bus === bus) this.#observer.delivered(this, letter);
    });
    let life: Life | undefined;
    const fsm = new Fsm({ log });
    const lockDelays = new LockDelays(world.clock);
    const self = { id: this.id, address: this.address };
    const { logic, consensus } = createRaft({
      world,
      post: bus.postFor('raft'),
      consensusPost: bus.postFor('consensus'),
      log,
      directory: '/data/raft',
      self,
      dial: ({ address }) => dial(world, address),
      segmentBytesMax: this.#segmentBytesMax,
    });
    const raftApply = createRaftApply({ consensus, random: world.random, log });
    const timers = sessionTimers(world, raftApply, log);
    let ready = false;
    const state: ChildSpec[] = [
      permanent(
        'fsm',
        createFsmActor({ post: bus.postFor('fsm'), fsm, lockDelays, clock: world.clock }),
      ),
      permanent(
        'raft',
        this.#watched(logic, () => life),
        {
          self,
          settings: this.#settings,
          seed: world.random.uint32(),
        },
      ),
    ];
    const duties: ChildSpec[] = [
      permanent(
        'tombstone-gc',
        createTombstoneGcActor({ log, datacenter: DATACENTER, store: fsm.store, raftApply }),
        TOMBSTONE_TIMES,
      ),
    ];
    const server: ChildSpec[] = [
      permanent(
        'leader-duties',
        createLeaderDutiesActor({
          post: bus.postFor('leader-duties'),
          bus,
          log,
          node: this.host.name,
          consensus,
          readinessChanged: (is) => {
            ready = is;
          },
          sessionTimers: timers,
          sessions: () => sessions(fsm.store.view()).result,
          duties: () => duties,
        }),
      ),
    ];
    bus.receive<'user-event.fire'>('gossip.lan', ({ reply }) => answer(reply, 0n));
    const none = { agent: [], pools: [], local: [], listeners: [], joiners: [] };
    const parts = { world, fsm, consensus, raftApply, timers, lockDelays };
    const methods = methodsOf(parts, () => ready);
    if (this.#servesAgents) {
      const at = { node: this.host.name, address: this.ip };
      const access = serveAgents(world, at, methods, { consensus, store: fsm.store });
      server.push(permanent('rpc-router', access.router.machine, access.input));
    }
    const { inspected } = this.#observer;
    const root = startRoot({
      logic: createSupervisorActor({ log }),
      input: agentTree({ ...none, state, server }, { log, bus }),
      name: 'mobius',
      clock: world.clock,
      bus,
      ...(inspected === undefined
        ? {}
        : { inspect: (event: InspectionEvent) => inspected(this, event) }),
    });
    life = {
      root,
      bus,
      consensus,
      fsm,
      methods: new Map(methods.map((served) => [served.method.name, served])),
      gone: endOfLife(),
      node: undefined,
    };
    listen(world, this.address, bus);
    return life;
  }

  /** Reports the node after each of its steps, before any of its effects is executed. */
  #watched(logic: CreatedRaft['logic'], life: () => Life | undefined): CreatedRaft['logic'] {
    const { carryOut } = logic.implementations.actions;
    if (typeof carryOut !== 'function') throw new Error('raft effects are not carried out');
    return logic.provide({
      actions: {
        'report.unspecified': (_, change) => this.#observer.strayed(this, change),
        carryOut: (scope, params) => {
          const at = life();
          const after = scope.context.node;
          // Steps of a process that has just been killed have no effect and are not reported.
          if (at !== undefined && at === this.#life && after !== undefined) {
            const before = at.node;
            at.node = after;
            this.#observer.stepped(this, before, after);
          }
          carryOut(scope, params);
        },
      },
    });
  }
}

function damageIn(error: unknown): DamageError | undefined {
  if (error instanceof DamageError) return error;
  return error instanceof Error ? damageIn(error.cause) : undefined;
}

function permanent(id: string, logic: ChildSpec['logic'], input?: unknown): ChildSpec {
  return {
    id,
    logic,
    restart: 'permanent',
    shutdownMs: 0,
    ...(input === undefined ? {} : { input }),
  };
}

function dial(world: World, address: string) {
  const [host, port] = address.split(':') as [string, string];
  return world.network.connectTcp({ host, port: Number(port), timeoutMs: DIAL_TIMEOUT_MS });
}

function listen(world: World, address: string, bus: Bus): void {
  const post = bus.postFor('alpn-listener');
  const [host] = address.split(':') as [string];
  void world.network.listenTcp({ address: host, port: PORT }, (stream) =>
    post.send('raft', { type: 'raft.accepted', stream: handleOf(stream) }),
  );
}

/** Every waiting call of a process listens to this signal. */
function endOfLife(): AbortController {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  return controller;
}
