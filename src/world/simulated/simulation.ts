/**
 * A simulated world, determined by a seed: any number of hosts with their network, their disks and
 * a common time, in one process. The same seed and the same program give the same run, to the byte.
 *
 *     const simulation = createSimulation({ seed: 7 });
 *     const a = simulation.host({ name: 'a', addresses: ['10.0.0.1'] });
 *     const b = simulation.host({ name: 'b', addresses: ['10.0.0.2'] });
 *     start(a.world); start(b.world);
 *     await simulation.run(5000);
 *     simulation.network.partition('a', 'b');
 *     await simulation.runUntil(() => noticed(), 60_000);
 *     b.crash();
 *     start(b.world);
 *
 * Code in the simulation may use promises freely, but no asynchronous work of the operating system
 * (real files, sockets, timers, asynchronous crypto): its timing is not repeatable.
 */

import { systemError } from '../errors.ts';
import { Fabric } from './fabric.ts';
import { createHost, type HostOptions, type SimulatedHost } from './host.ts';
import type { HostSelection, LinkSettings } from './links.ts';
import { createSeededRandom, type SeededRandom } from './random.ts';
import type { Sent } from './tcp.ts';
import { Timeline } from './timeline.ts';
import { Trace } from './trace.ts';

export type { Placed } from './fabric.ts';
export type { SimulatedHost } from './host.ts';

/** Wall clock at the start: 2027-01-01T00:00:00Z. */
const EPOCH_MS = 1_798_761_600_000;

/** Simulated events between two turns of Node's event loop. Allows interrupting a long run. */
const TURN_EVERY = 4096;

/** Turns of the event loop to wait for real asynchronous work when no simulated event is due. */
const PATIENCE_TURNS = 50;

/** Default limit of `settle`, in simulated time. */
const SETTLE_LIMIT_MS = 600_000;

export interface SimulationOptions {
  readonly seed: number | string;
  /** Default properties of every link between two hosts. */
  readonly link?: Partial<LinkSettings>;
  /** Wall clock at the start, milliseconds since 1970. */
  readonly epochMs?: number;
  /** Number of trace lines to keep, the latest ones. Default none. */
  readonly traceLinesMax?: number;
}

export interface SimulatedNetwork {
  /**
   * Changes links between hosts, in both directions unless `direction` is `there`. Later calls
   * override earlier ones.
   */
  link(
    from: HostSelection,
    to: HostSelection,
    settings: Partial<LinkSettings>,
    direction?: 'both' | 'there',
  ): void;
  /** Drops everything from `from` to `to` and, with `both` (the default), everything back. */
  partition(from: HostSelection, to: HostSelection, direction?: 'both' | 'there'): void;
  /** Cuts a host off from all others. */
  isolate(host: string): void;
  /** Undoes every partition. */
  heal(): void;
  /**
   * Resets the open connections between two selections of hosts, and returns their number. With
   * `there` only the ends at `from` are closed: what they have sent still arrives, and peers that
   * answer are reset.
   */
  reset(from: HostSelection, to: HostSelection, direction?: 'both' | 'there'): number;
  /** Open connections between two selections. */
  connections(from: HostSelection, to: HostSelection): number;
  /** Shows `listener` all that any host sends from now on, write by write. */
  tap(listener: (sent: Sent) => void): void;
  /** Gives a DNS name its addresses. */
  name(host: string, addresses: readonly string[]): void;
}

export interface Simulation {
  /** Milliseconds since the start. */
  readonly nowMs: number;
  readonly seed: number | string;
  readonly network: SimulatedNetwork;
  readonly trace: Trace;
  /** For random choices of the scenario. */
  readonly random: SeededRandom;
  host(options: HostOptions): SimulatedHost;
  /** Runs for `ms` of simulated time. */
  run(ms: number): Promise<void>;
  /** Runs until the predicate is true. Throws when it is not within `limitMs`. */
  runUntil(predicate: () => boolean, limitMs: number): Promise<void>;
  /** Runs until `promise` has settled, and returns its result. */
  settle<T>(promise: Promise<T>, limitMs?: number): Promise<T>;
}

export function createSimulation(options: SimulationOptions): Simulation {
  const random = createSeededRandom(options.seed);
  const timeline = new Timeline();
  const trace = new Trace(options.traceLinesMax ?? 0);
  const fabric = new Fabric(timeline, trace, random.fork('network'), options.link ?? {});
  const epochMs = options.epochMs ?? EPOCH_MS;
  /** Runs until `done` returns true, at most until `limitMs`. Returns whether it did. */
  const run = (limitMs: number, done: () => boolean, patienceTurns: number): Promise<boolean> =>
    new Promise((resolve, reject) => {
      let patience = patienceTurns;
      const next = (): void => {
        if (done()) {
          resolve(true);
        } else if (timeline.step(limitMs)) {
          patience = patienceTurns;
          if (timeline.fired % TURN_EVERY === 0) setImmediate(turn);
          else process.nextTick(turnWhenDrained);
        } else if (timeline.nextMs() === undefined && patience-- > 0) {
          setImmediate(turn);
        } else {
          timeline.nowMs = Math.max(timeline.nowMs, limitMs);
          resolve(done());
        }
      };
      const turn = (): void => {
        try {
          next();
        } catch (error) {
          reject(error);
        }
      };
      // The next event must wait for all effects of the last one. A tick runs after all pending
      // microtasks, and a microtask queued in that tick runs after all pending ticks: hence both.
      const turnWhenDrained = (): void => void MICROTASK.then(turn);
      process.nextTick(turnWhenDrained);
    });
  const late = (what: string, limitMs: number): Error =>
    new Error(`seed ${options.seed}: ${what} within ${limitMs} ms (now ${timeline.nowMs} ms)`);
  return {
    seed: options.seed,
    random: random.fork('scenario'),
    trace,
    network: createControls(fabric),
    get nowMs() {
      return timeline.nowMs;
    },
    host: (hostOptions) =>
      createHost({ timeline, fabric, epochMs, random: random.fork(hostOptions.name) }, hostOptions),
    run: async (ms) => {
      await run(timeline.nowMs + ms, () => false, 0);
    },
    runUntil: async (predicate, limitMs) => {
      if (!(await run(timeline.nowMs + limitMs, predicate, PATIENCE_TURNS))) {
        throw late('the condition did not come true', limitMs);
      }
    },
    settle: async (promise, limitMs = SETTLE_LIMIT_MS) => {
      let settled = false;
      const mark = (): void => {
        settled = true;
      };
      promise.then(mark, mark);
      if (!(await run(timeline.nowMs + limitMs, () => settled, PATIENCE_TURNS))) {
        throw late('the promise did not settle', limitMs);
      }
      return promise;
    },
  };
}

function createControls(fabric: Fabric): SimulatedNetwork {
  const { links } = fabric;
  return {
    link: (from, to, settings, direction = 'both') => {
      links.set(from, to, settings);
      if (direction === 'both') links.set(to, from, settings);
    },
    partition: (from, to, direction = 'both') => {
      links.cut(from, to);
      if (direction === 'both') links.cut(to, from);
      for (const end of [...fabric.streams(from, to), ...fabric.streams(to, from)])
        end.suspectPath();
    },
    isolate: (host) => {
      links.cut(host, '*');
      links.cut('*', host);
      for (const end of [...fabric.streams(host), ...fabric.streams('*', host)]) end.suspectPath();
    },
    heal: () => links.heal(),
    reset: (from, to, direction = 'both') => {
      const here = fabric.streams(from, to);
      const ends = direction === 'both' ? [...here, ...fabric.streams(to, from)] : here;
      for (const end of ends) end.fail(systemError('ECONNRESET', 'read tcp'));
      return direction === 'both' ? new Set(ends).size / 2 : ends.length;
    },
    connections: (from, to) =>
      new Set([...fabric.streams(from, to), ...fabric.streams(to, from)]).size / 2,
    tap: (listener) => void fabric.taps.add(listener),
    name: (host, addresses) => fabric.name(host, addresses),
  };
}

const MICROTASK = Promise.resolve();
