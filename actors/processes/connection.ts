/** One child process as its parent has it, from its start to its end. */

import type { AnyActorRef } from 'xstate';
import type { ChildProcessEvent } from '../../machines/child-process.ts';
import type { Capture } from '../../src/agent/recording/capture.ts';
import type { ChildProcesses, ProcessLook, RunningChild } from '../../src/world/child-processes.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { GaugeValue } from '../../src/world/metrics/metrics.ts';
import type { World } from '../../src/world/world.ts';
import type { Bus } from '../bus.ts';
import { captureEvent } from '../captured-actors.ts';
import type { Envelope } from '../envelope.ts';
import type { Inspect } from './actor-list.ts';
import { Bridge, type Signal } from './bridge.ts';
import type { KindName } from './kinds.ts';
import { Mirror } from './mirror.ts';
import { childrenInThisProcess } from './same-process.ts';

export interface ConnectionDeps {
  readonly children: ChildProcesses;
  readonly bus: Bus;
  /** The log of the whole agent: the lines of the child name their actors themselves. */
  readonly log: Log;
  /** The actor that stands for the process in the supervisor tree. */
  readonly node: AnyActorRef;
  readonly generation: number;
  readonly heapBytesMax: number;
  readonly inspect: Inspect | undefined;
  readonly capture: Capture | undefined;
  readonly tell: (event: ChildProcessEvent) => void;
}

export async function childrenOf(world: World): Promise<ChildProcesses> {
  return (await world.children?.()) ?? childrenInThisProcess(world);
}

export class Connection {
  readonly pid: number;
  /** As of its last pong; `null` before the first. */
  memoryBytes: number | null = null;
  gauges: readonly GaugeValue[] = [];
  readonly #deps: ConnectionDeps;
  readonly #child: RunningChild;
  readonly #bridge: Bridge;
  readonly #mirrors: readonly Mirror[];
  #wasUsed = false;

  constructor(kind: KindName, deps: ConnectionDeps) {
    const { children, bus, log, node, generation, inspect, capture, tell } = deps;
    const ended = (reason: string): void => tell({ type: 'process.ended', reason });
    this.#deps = deps;
    this.#child = children.start({ kind, heapBytesMax: deps.heapBytesMax, ended });
    this.pid = this.#child.pid;
    const name = `${node.sessionId}/${generation}`;
    this.#mirrors = [
      inspect && new Mirror(node, name, inspect, 'charts'),
      capture && new Mirror(node, name, (event) => captureEvent(capture, event), 'names'),
    ].filter((mirror) => mirror !== undefined);
    this.#bridge = new Bridge({
      channel: this.#child.channel,
      bus,
      log,
      signalled: (signal) => this.#read(signal),
      broken: ({ message }) => ended(`sent something that is no message: ${message}`),
    });
  }

  carry(letter: Envelope, timeoutMs: number | undefined): void {
    this.#wasUsed = true;
    this.#bridge.carry(letter, timeoutMs);
  }

  ping(): void {
    this.#bridge.signal({ kind: 'ping', isInspected: this.#mirrors.length > 0 });
  }

  askToStop(): void {
    this.#bridge.signal({ kind: 'stop' });
  }

  look(): ProcessLook {
    return this.#child.look();
  }

  /** Kills the process, and refuses the questions that it has not answered with `error`. */
  close(error: Error): void {
    this.#child.kill();
    this.#bridge.close(error);
    for (const mirror of this.#mirrors) mirror.close();
  }

  #read(signal: Signal): void {
    const { log, bus, tell } = this.#deps;
    if (signal.kind === 'log') {
      const { level, actor, text, fields } = signal.line;
      (actor === '' ? log : log.child(actor))[level](text, fields);
    } else if (signal.kind === 'stopped') tell({ type: 'process.ended', reason: 'has stopped' });
    else if (signal.kind === 'delivered') bus.show(signal.letter);
    else if (signal.kind === 'changed') for (const one of this.#mirrors) one.show(signal.actors);
    else if (signal.kind === 'pong') {
      const isUnused = !this.#wasUsed && this.#bridge.openQuestions === 0;
      this.#wasUsed = false;
      this.memoryBytes = signal.memoryBytes;
      this.gauges = signal.gauges;
      for (const mirror of this.#mirrors) mirror.show(signal.actors);
      tell({ type: 'process.answered', memoryBytes: signal.memoryBytes, isUnused });
    }
  }
}
