/**
 * Counts at a gateway what crosses a spoke's line beside its tunnels. That is the calls in lanes, and the
 * connections that a spoke's server dials itself while its own gateway has no path, as at its first start. These
 * then stay in use. The gateway cannot read them, so it goes by the address from which the tunnels come.
 */

import { estimateLineBytes, estimatePacketBytes } from '../../wire/tunnel/line-meter.ts';
import type { Tunnel } from '../paths/tunnel.ts';
import { type LineCounts, SHARED_ADDRESS } from './counts.ts';

/** Takes the size of each chunk that a connection forwards. */
export type LineCounter = (bytes: number) => void;

export function createLaneCounter(lines: LineCounts, place: string): LineCounter {
  return (bytes) => lines.countBeside(place, 'calls', estimateLineBytes(bytes));
}

/** By address, the datacenter whose tunnels come from there. */
export function listSenders(tunnels: readonly Tunnel[], own: string): ReadonlyMap<string, string> {
  const senders = new Map<string, string>();
  for (const { from, datacenter, endpoint } of tunnels) {
    if (endpoint !== undefined || datacenter === own) continue;
    const isShared = (senders.get(from) ?? datacenter) !== datacenter;
    senders.set(from, isShared ? SHARED_ADDRESS : datacenter);
  }
  return senders;
}

/** A connection may be older than the first tunnel, so its bytes wait until `findSender` names a place. */
export function createDirectCounter(
  lines: LineCounts,
  findSender: () => string | undefined,
): LineCounter {
  let place: string | undefined;
  let waitingBytes = 0;
  return (bytes) => {
    waitingBytes += estimatePacketBytes(bytes);
    place = findSender() ?? place;
    if (place === undefined) return;
    lines.countBeside(place, 'servers', waitingBytes);
    waitingBytes = 0;
  };
}
