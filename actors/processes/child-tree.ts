/**
 * The inside of a child process: a bus that is bridged to the parent's, and a supervisor with the
 * actors of one kind. When that supervisor gives up, the process ends, and the parent replaces it.
 */

import type { SupervisorInput } from '../../machines/supervisor.types.ts';
import { textOf } from '../../src/base/errors/text.ts';
import type { Channel } from '../../src/world/child-processes.ts';
import { createLog, type LogLine } from '../../src/world/log/log.ts';
import type { GaugeValue } from '../../src/world/metrics/metrics.ts';
import { createBus } from '../bus.ts';
import { createSupervisorActor, startRoot } from '../supervisor.ts';
import { ActorList, recordedLetter } from './actor-list.ts';
import { Bridge } from './bridge.ts';
import {
  type ChildSpecs,
  type ChildWorld,
  type InsideDeps,
  type KindName,
  runsIn,
} from './kinds.ts';

export interface ChildSurroundings {
  readonly world: ChildWorld;
  readonly specs: ChildSpecs;
  readonly channel: Channel;
  readonly memoryBytes: () => number;
  /** The process must end. */
  readonly failed: (error: unknown) => void;
}

/** Returns a function that stops the actors. */
export function startChildTree(kind: KindName, around: ChildSurroundings): () => void {
  const { world, channel, failed } = around;
  const log = createLog((line) => sendLine(bridge, line));
  const bus = createBus({ clock: world.clock, log: log.child('bus') });
  const all = new ActorList((actors) => bridge.signal({ kind: 'changed', actors }));
  const families: (() => readonly GaugeValue[])[] = [];
  const reports: InsideDeps['reports'] = {
    gauges: (read) => void families.push(read),
    below: (parent) => all.inspectorBelow(parent),
    delivered: (letter) => {
      if (all.isWatched) bridge.signal({ kind: 'delivered', letter: recordedLetter(letter) });
    },
  };
  const bridge: Bridge = new Bridge({
    channel,
    bus,
    log,
    broken: failed,
    signalled: (signal) => {
      if (signal.kind === 'ping') {
        all.isWatched = signal.isInspected;
        const [memoryBytes, actors] = [around.memoryBytes(), all.sweep()];
        const gauges = families.flatMap((read) => read());
        bridge.signal({ kind: 'pong', memoryBytes, gauges, actors });
      } else if (signal.kind === 'stop') {
        // The actors close their connections in the next turn of the event loop.
        const stopped = () => world.clock.setTimeout(() => bridge.signal({ kind: 'stopped' }), 1);
        root.shutdown().then(stopped, stopped);
      }
    },
  });
  bus.connect({
    serves: (name) => !runsIn(kind, name),
    carry: (letter, timeoutMs) => bridge.carry(letter, timeoutMs),
  });
  const input: SupervisorInput = {
    strategy: 'one-for-one',
    intensity: 5,
    periodMs: 10_000,
    backoffMs: [100, 2_000],
    children: around.specs({ world, bus, log, reports }),
  };
  const logic = createSupervisorActor({ log, bus });
  const root = startRoot({
    logic,
    input,
    name: `supervisor.${kind}`,
    clock: world.clock,
    bus,
    inspect: all.inspectorBelow(undefined),
  });
  root.ended.catch(failed);
  return () => {
    bridge.close(new Error('the parent process has ended'));
    root.actor.stop();
  };
}

/** A field of a line may be anything. If one is not data, all are sent as texts. */
function sendLine(bridge: Bridge, line: LogLine): void {
  try {
    bridge.signal({ kind: 'log', line });
  } catch {
    const texts = Object.entries(line.fields).map(([name, value]) => [
      name,
      textOf(value).slice(0, 4_096),
    ]);
    bridge.signal({ kind: 'log', line: { ...line, fields: Object.fromEntries(texts) } });
  }
}
