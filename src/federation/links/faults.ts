/** The faults that a link notices by itself, without the error of a dial. */

import type { Dialed } from '../diagnosis/fault.types.ts';
import type { Fault } from '../problems/found.ts';
import { fault } from '../problems/found.ts';

type Ends = Pick<Dialed, 'from' | 'to'>;

/** `2027-01-01T00:00:00Z`, from Unix milliseconds. */
export function timeText(unixMs: number): string {
  const known = TIME_TEXTS.get(unixMs);
  if (known !== undefined) return known;
  if (TIME_TEXTS.size >= TIME_TEXTS_MAX) TIME_TEXTS.clear();
  const text = new Date(unixMs).toISOString().replace(/\.\d+Z$/, 'Z');
  TIME_TEXTS.set(unixMs, text);
  return text;
}

/** The leader's report has the same times every second. At the limit, all are forgotten. */
const TIME_TEXTS = new Map<number, string>();
const TIME_TEXTS_MAX = 1_024;

/** Neither the connection in use nor a new one answers, and no dial has failed yet. */
export function silenceFault({ from, to }: Ends): Fault {
  return fault('link.silent', { datacenter: to, from, to });
}

export function lostServersFault({ from, to }: Ends, lost: readonly string[]): Fault {
  return fault('gossip.servers-lost', { datacenter: to, from, to, lost });
}

export function notJoinedFault({ from, to }: Ends): Fault {
  return fault('gossip.not-joined', { datacenter: to, from, to });
}

/** Without gateways, only gossip has the addresses of servers. */
export function noServersFault({ from, to }: Ends): Fault {
  return fault('gossip.no-servers', { datacenter: from, from, to });
}

/** Without gateways, a fault of the path is one of the server port at `address`. */
export function withoutGateways(found: Fault, { from, to }: Ends, address: string): Fault {
  if (found.hop === 'tls' || found.hop === 'call') return found;
  const kind = found.id === 'tcp.refused' ? found.id : 'tcp.silent';
  return fault(kind, { datacenter: to, from, to, address, by: 'no-gateways' });
}

/** `first` has the name; `second` uses it too. Both are node names or addresses. */
export function sameNameFault(
  datacenter: string,
  first: readonly string[],
  second: readonly string[],
): Fault {
  return fault('datacenter.name-taken', { datacenter, first, second });
}
