/**
 * What a forwarding worker does. It gets sockets from its parent, runs TLS and lanes over them as it
 * is told, forwards the bytes of joined pairs, and ends with the parent. It takes no decision.
 */

import type { Joined } from '../../join-types.ts';
import type { Lane, LaneListener } from '../../worker-types.ts';
import type { ByteStream, Network } from '../../world.ts';
import type { Handle } from './handles.ts';
import { type SteeredDeps, SteeredStream } from './steered-stream.ts';
import { DirectStream } from './stream.ts';
import {
  type Failure,
  failureOf,
  type LaneOrder,
  type Order,
  PERIOD_MS,
  type Report,
} from './worker-messages.ts';

/** Each lane has another number. */
export type StartLane = (number: number, listener: LaneListener) => Lane;

const LOST = failureOf(new Error('the connection was lost on its way to a forwarding worker'));

function send(report: Report): void {
  // A failure means that the parent has ended; `disconnect` follows.
  process.send?.(report, () => {});
}

export function serveParent(network: Network, startLane: StartLane): void {
  if (process.send === undefined) {
    process.stderr.write('A gateway starts this program by itself: run "connect gateway".\n');
    process.exitCode = 1;
    return;
  }
  const work = new Work(network, startLane);
  process.on('message', (order, handle) =>
    work.follow(order as Order, handle as Handle | undefined),
  );
  process.on('disconnect', () => {
    work.close();
    process.exit(0);
  });
  // Terminals and service managers signal all processes, and the parent still needs this one to drain.
  // Without a handler, SIGUSR1 opens Node's debugger.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGUSR1']) process.on(signal, () => {});
  send({ kind: 'ready' });
}

class Work {
  readonly #network: Network;
  readonly #startLane: StartLane;
  readonly #steering: SteeredDeps;
  readonly #streams = new Map<number, SteeredStream>();
  readonly #pairs = new Map<number, Joined>();
  readonly #lanes = new Map<number, Lane>();
  readonly #periods = new Periods();
  #lastArrived = 0;

  constructor(network: Network, startLane: StartLane) {
    this.#network = network;
    this.#startLane = startLane;
    this.#steering = { network, send, forget: (stream) => void this.#streams.delete(stream) };
  }

  follow(order: Order, handle: Handle | undefined): void {
    if ('lane' in order) this.#steerLane(order);
    else if (order.kind === 'ping') send({ kind: 'ready' });
    else if (order.kind === 'part') this.#pairs.get(order.pair)?.destroy();
    else if (order.kind === 'join') this.#join(order);
    else if (order.kind !== 'socket') this.#known(order.stream)?.follow(order);
    else if (handle) {
      send({ kind: 'taken', stream: order.stream });
      this.#add(order.stream, new DirectStream(handle));
    }
  }

  close(): void {
    for (const joined of this.#pairs.values()) joined.destroy();
  }

  #add(id: number, stream: ByteStream): void {
    this.#streams.set(id, new SteeredStream(this.#steering, id, stream));
  }

  /** If a worker has too many open files, Node drops a message with a handle, and says nothing. */
  #known(stream: number): SteeredStream | undefined {
    const steered = this.#streams.get(stream);
    if (steered !== undefined) return steered;
    send({ kind: 'taken', stream });
    send({ kind: 'closed', stream, failure: LOST });
    return undefined;
  }

  #take(id: number): ByteStream | undefined {
    const steered = this.#known(id);
    this.#streams.delete(id);
    return steered?.stream;
  }

  #join({ pair, ...ids }: Extract<Order, { kind: 'join' }>): void {
    const [near, far, periods] = [this.#take(ids.near), this.#take(ids.far), this.#periods];
    if (!near || !far) {
      (near ?? far)?.reset();
      periods.noteClosed(pair, LOST);
      return;
    }
    const joined = this.#network.join(near, far, {
      forward: (amount) => periods.count(pair, 1, amount),
      backward: (amount) => periods.count(pair, 2, amount),
      closed: (error) => {
        this.#pairs.delete(pair);
        periods.noteClosed(pair, error && failureOf(error));
      },
    });
    this.#pairs.set(pair, joined);
    periods.reportSoon();
  }

  #steerLane(order: LaneOrder): void {
    const lane = this.#lanes.get(order.lane) ?? this.#start(order.lane);
    if (order.kind === 'detach') lane.detach();
    else if (order.kind === 'ask-idle') lane.askIdle();
    else if (order.kind === 'close') {
      this.#lanes.delete(order.lane);
      lane.close(order.reason);
    } else if (order.kind === 'attach') {
      const connection = this.#take(order.stream);
      if (connection) lane.attach(connection, order.side);
      else send({ kind: 'lane', lane: order.lane, change: 'lost' });
    } else if (order.kind === 'open') {
      const opened = lane.open(order.visited);
      if (!(opened instanceof Error)) this.#add(order.stream, opened);
      else send({ kind: 'closed', stream: order.stream, failure: failureOf(opened) });
    }
  }

  #start(number: number): Lane {
    const lane = this.#startLane(number, {
      changed: (change) => send({ kind: 'lane', lane: number, change }),
      opened: (opened, visited) => {
        const [stream, { local, remote }] = [--this.#lastArrived, opened];
        this.#add(stream, opened);
        send({ kind: 'opened', lane: number, stream, ends: { local, remote }, visited });
      },
    });
    this.#lanes.set(number, lane);
    return lane;
  }
}

/** Collects the counts of the pairs, and reports them together. */
class Periods {
  #bytes = new Map<number, [pair: number, forward: number, backward: number]>();
  #closed: [pair: number, failure: Failure | undefined][] = [];
  #timer: NodeJS.Timeout | undefined;
  #before = performance.eventLoopUtilization();

  count(pair: number, direction: 1 | 2, amount: number): void {
    const counts = this.#bytes.get(pair) ?? [pair, 0, 0];
    counts[direction] += amount;
    this.#bytes.set(pair, counts);
    this.reportSoon();
  }

  noteClosed(pair: number, failure: Failure | undefined): void {
    this.#closed.push([pair, failure]);
    this.reportSoon();
  }

  reportSoon(): void {
    if (this.#timer !== undefined) return;
    this.#before = performance.eventLoopUtilization();
    this.#timer = setTimeout(() => this.#report(), PERIOD_MS);
  }

  /** The last report before a rest says that the worker is free. */
  #report(): void {
    const isResting = this.#bytes.size === 0 && this.#closed.length === 0;
    const busy = isResting ? 0 : performance.eventLoopUtilization(this.#before).utilization;
    send({ kind: 'period', busy, bytes: [...this.#bytes.values()], closed: this.#closed });
    this.#bytes = new Map();
    this.#closed = [];
    this.#timer = undefined;
    if (!isResting) this.reportSoon();
  }
}
