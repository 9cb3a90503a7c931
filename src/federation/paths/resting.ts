/**
 * Lets the tunnels of spokes rest, since their lines may be metered. A resting tunnel learns late that its
 * line is dead, so this file also says which signs make it look: a tunnel beside it fails, another gateway
 * offers a new path to the same datacenter, or a rival dials.
 */

import { MINUTE_MS, SECOND_MS } from '../../base/time.ts';
import type { PathTable } from './table.ts';
import type { Tunnel } from './tunnel.ts';

/** The pause between the pings of a resting tunnel, and of a link through one. Yamux pings after 30 s. */
export const SPOKE_HEARTBEAT_MS = 25 * SECOND_MS;
/** A line that has just begun to work often fails again, so it is watched closely for this long. */
export const SETTLING_MS = 2 * MINUTE_MS;

export class RestingTunnels {
  readonly #table: () => PathTable;
  readonly #open: () => readonly Tunnel[];

  constructor(table: () => PathTable, open: () => readonly Tunnel[]) {
    this.#table = table;
    this.#open = open;
  }

  /** Whether the tunnel crosses the line of a spoke. */
  isMetered({ datacenter, peer }: Tunnel): boolean {
    const { dialsOut, topology } = this.#table();
    if (peer.role !== 'gateway' || datacenter === topology.datacenter) return false;
    return dialsOut || topology.sites.get(datacenter)?.dialsOut === true;
  }

  /** Whether a path to `datacenter` may seem to work only because nothing was sent on it. */
  mayHideOutage(datacenter: string): boolean {
    return this.#sharingLineTo([datacenter]).some(({ session }) => session.mayRest);
  }

  probe(datacenters: readonly string[]): void {
    for (const { session } of this.#sharingLineTo(datacenters)) session.probe();
  }

  /** All tunnels of a spoke have the same line. */
  #sharingLineTo(datacenters: readonly string[]): readonly Tunnel[] {
    const [{ dialsOut }, names] = [this.#table(), new Set(datacenters)];
    return this.#open().filter(({ datacenter }) => dialsOut || names.has(datacenter));
  }
}
