/**
 * The node of the supervisor tree that stands for a child process. It takes the messages for the
 * actors of that process from the bus, keeps them while there is no process, and carries out what
 * the chart decides.
 */

import { type AnyActorRef, fromCallback } from 'xstate';
import {
  type ChildProcessEvent,
  type ChildProcessInput,
  childProcessMachine,
} from '../../machines/child-process.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import type { Capture } from '../../src/agent/recording/capture.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { ProcessLosses } from '../../src/federation/status/processes.ts';
import type { Warnings } from '../../src/federation/status/warnings.ts';
import { UNKNOWN_LOOK } from '../../src/world/child-processes.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { MemoryLimits, ProcessMemory } from '../../src/world/memory.ts';
import { mustGiveWay } from '../../src/world/memory-budget.ts';
import type { GaugeValue, Metrics } from '../../src/world/metrics/metrics.ts';
import type { World } from '../../src/world/world.ts';
import { child } from '../assembly/child.ts';
import { UndeliveredError } from '../bus.ts';
import type { Envelope } from '../envelope.ts';
import { refuse } from '../replies.ts';
import type { Inspect } from './actor-list.ts';
import { Connection, childrenOf } from './connection.ts';
import { CHILD_KINDS, type ChildDeps, type KindName, limitsOf, runsIn } from './kinds.ts';
import { ProcessLostError } from './process-lost.ts';

/** Messages that may wait for a process to be started; further ones are refused. */
const WAITING_MAX = 16_384;
const PING_MS = 1_000;
/** Actors in this process cannot freeze alone, and a simulation of days would mostly ping. */
const SAME_PROCESS_PING_MS = 60_000;

export interface ChildProcessDeps extends ChildDeps {
  readonly world: World;
  readonly metrics: Pick<Metrics, 'gauge' | 'gauges' | 'count'>;
  /** Returns `undefined` if no inspector runs. */
  readonly inspect: () => Inspect | undefined;
  readonly capture?: Capture | undefined;
  /** The memory limits of the agent's own process; `undefined` if they are not known. */
  readonly memoryLimits: MemoryLimits | undefined;
  readonly memoryUse?: ProcessMemory['use'] | undefined;
  readonly warnings: Pick<Warnings, 'derive'>;
  readonly plan: { readonly datacenter: string; readonly node: { readonly name: string } };
}

export function childProcessSpec(kind: KindName, deps: ChildProcessDeps): ChildSpec {
  const id = `process.${kind}`;
  const keeper = new ProcessKeeper(kind, deps, deps.log.child(id));
  deps.metrics.gauge('child_process.memory_bytes', () => keeper.memoryBytes(), { kind });
  deps.metrics.gauges(() => keeper.gauges());
  const place = { kind, datacenter: deps.plan.datacenter, node: deps.plan.node.name };
  deps.warnings.derive(id, () => keeper.losses.warnings(place));
  const logic = childProcessMachine.provide({
    actors: { upkeep: fromCallback(({ self }) => keeper.serve(self._parent as AnyActorRef)) },
    actions: {
      launch: () => keeper.launch(),
      ping: () => keeper.ping(),
      askToStop: () => keeper.askToStop(),
      look: () => keeper.look(),
      discard: (_, { reason }) => keeper.discard(reason),
      reportLoss: (_, { reason }) => keeper.reportLoss(reason),
    },
  });
  const { unusedPingsMax, stopLimitMs } = CHILD_KINDS[kind];
  const { memoryBytesMax } = limitsOf(kind, deps.memoryLimits);
  const pingMs = deps.world.children === undefined ? SAME_PROCESS_PING_MS : PING_MS;
  const input: ChildProcessInput = { memoryBytesMax, unusedPingsMax, stopLimitMs, pingMs };
  return child(id, logic, { input, shutdownMs: 2 * stopLimitMs });
}

class ProcessKeeper {
  readonly losses: ProcessLosses;
  readonly #kind: KindName;
  readonly #deps: ChildProcessDeps;
  readonly #log: Log;
  #node: AnyActorRef | undefined;
  #connection: Connection | undefined;
  #waiting: (readonly [Envelope, timeoutMs: number | undefined])[] = [];
  /** Changes with each process, so that a start that was given up meanwhile does nothing. */
  #generation = 0;

  constructor(kind: KindName, deps: ChildProcessDeps, log: Log) {
    this.losses = new ProcessLosses(deps.world.clock);
    this.#kind = kind;
    this.#deps = deps;
    this.#log = log;
  }

  /** Takes messages from the bus, until the returned function is called. */
  serve(node: AnyActorRef): () => void {
    this.#node = node;
    const disconnect = this.#deps.bus.connect({
      serves: (name) => runsIn(this.#kind, name),
      carry: (letter, timeoutMs) => this.#carry(letter, timeoutMs),
    });
    // This node was restarted. Its process has ended with it, and the users still need one.
    if (this.#generation > 0) this.#tellUsers('was stopped with its supervisor');
    return () => {
      disconnect();
      this.#node = undefined;
      this.discard('was stopped with the agent');
    };
  }

  launch(): void {
    const generation = ++this.#generation;
    const isCurrent = (): boolean => generation === this.#generation;
    this.#connect(isCurrent).catch((error) => {
      const reason = `could not be started: ${textOf(error)}`;
      if (isCurrent()) this.#tell({ type: 'process.ended', reason });
    });
  }

  ping(): void {
    const connection = this.#connection;
    if (connection === undefined) return;
    connection.ping();
    if (mustGiveWay(this.#deps.memoryUse?.(), connection.pid))
      this.#tell({ type: 'budget.exceeded' });
  }

  askToStop(): void {
    this.#connection?.askToStop();
  }

  look(): void {
    this.#tell({ type: 'process.seen', look: this.#connection?.look() ?? UNKNOWN_LOOK });
  }

  /** `null` while there is no process. */
  memoryBytes(): number | null {
    return this.#connection?.memoryBytes ?? null;
  }

  gauges(): readonly GaugeValue[] {
    return this.#connection?.gauges ?? [];
  }

  reportLoss(reason: string): void {
    this.#deps.metrics.count('child_process.lost', { kind: this.#kind });
    this.losses.note(reason);
    this.#tellUsers(reason);
    const child = this.#connection?.pid;
    this.#log.error('a child process is replaced', { child, reason: `it ${reason}` });
  }

  discard(reason: string): void {
    this.#generation += 1;
    const error = new ProcessLostError(this.#kind, reason);
    this.#connection?.close(error);
    this.#connection = undefined;
    for (const [{ message }] of this.#waiting.splice(0)) {
      if (message.reply) refuse(message.reply, error);
    }
    for (const name of CHILD_KINDS[this.#kind].actors) this.#deps.bus.ended(name);
  }

  async #connect(isCurrent: () => boolean): Promise<void> {
    const { world, bus, inspect } = this.#deps;
    const children = await childrenOf(world);
    if (!isCurrent() || this.#node === undefined) return;
    const connection = new Connection(this.#kind, {
      ...{ children, bus, log: this.#deps.log, node: this.#node, inspect: inspect() },
      capture: this.#deps.capture,
      generation: this.#generation,
      heapBytesMax: limitsOf(this.#kind, this.#deps.memoryLimits).heapBytesMax,
      tell: (event) => this.#tell(event),
    });
    this.#connection = connection;
    this.#log.info('a child process is started', { child: connection.pid });
    connection.ping();
    for (const [letter, timeoutMs] of this.#waiting.splice(0)) connection.carry(letter, timeoutMs);
    for (const name of CHILD_KINDS[this.#kind].actors) bus.starting(name);
  }

  #carry(letter: Envelope, timeoutMs: number | undefined): void {
    const { reply } = letter.message;
    if (this.#connection !== undefined) this.#connection.carry(letter, timeoutMs);
    else if (this.#waiting.length < WAITING_MAX) {
      this.#waiting.push([letter, timeoutMs]);
      this.#tell({ type: 'process.needed' });
    } else if (reply) refuse(reply, new UndeliveredError(letter, 'queue full'));
    else this.#log.warn('dead letter', { message: letter.message.type, reason: 'queue full' });
  }

  #tellUsers(reason: string): void {
    CHILD_KINDS[this.#kind].lost(this.#deps.bus.postFor('child-process'), reason);
  }

  #tell(event: ChildProcessEvent): void {
    this.#node?.send(event);
  }
}
