/**
 * Remembers on the leader which ports of `reach` do not listen. Only its agent knows that of a port, and
 * repeats it for as long as it is so. Nothing is stored or sent while all ports listen.
 */

import { shortName } from '../../base/text/short-name.ts';
import { SECOND_MS } from '../../base/time.ts';
import type { ClosedPort } from '../../model/federation/overview.ts';
import type { Clock } from '../../world/world.ts';

/** Agents repeat their report every ten seconds. */
const KEPT_MS = 35 * SECOND_MS;
/** Of one node. */
const PORTS_MAX = 32;
/** Beyond this, the node whose report is the oldest is forgotten. */
const NODES_MAX = 1_000;

export interface PortOfNode extends ClosedPort {
  readonly node: string;
}

export class ClosedPorts {
  readonly #clock: Pick<Clock, 'monotonic'>;
  /** By node, the oldest report first. */
  readonly #reports = new Map<string, { atMs: number; ports: readonly PortOfNode[] }>();

  constructor(clock: Pick<Clock, 'monotonic'>) {
    this.#clock = clock;
  }

  note(reporter: string, sent: readonly ClosedPort[]): void {
    const node = shortName(reporter);
    const ports = sent.slice(0, PORTS_MAX).map(({ Source, Service, Place, Port, IsTaken }) => ({
      ...{ Source: shortName(Source), Service: shortName(Service), Place: shortName(Place) },
      ...{ Port: shortName(Port), IsTaken, node },
    }));
    this.#reports.delete(node);
    if (ports.length > 0) this.#reports.set(node, { atMs: this.#clock.monotonic(), ports });
    const [oldest = node] = this.#reports.keys();
    if (this.#reports.size > NODES_MAX) this.#reports.delete(oldest);
  }

  all(): readonly PortOfNode[] {
    for (const [node, { atMs }] of this.#reports) {
      if (this.#clock.monotonic() - atMs >= KEPT_MS) this.#reports.delete(node);
    }
    return [...this.#reports.values()].flatMap(({ ports }) => ports);
  }
}
