/** The faults that a link notices by itself, without the error of a dial. */

import { blank, mobius, runAt, type ShellCommand } from '../../base/shell/command.ts';
import { advice, type Remedy } from '../../base/shell/remedy.ts';
import type { Dialed, Fault } from '../diagnosis/fault.types.ts';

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

export function explainRemedy({ from, to }: Ends): Remedy {
  return advice`Run ${mobius('federation explain', {}, from, to)}.`;
}

/** Takes a server of `datacenter` out of the WAN pool. */
export function wanLeave(datacenter: string): ShellCommand {
  return mobius('force-leave', { wan: true, prune: true }, blank(`NODE.${datacenter}`));
}

/** Neither the connection in use nor a new one answers, and no dial has failed yet. */
export function silenceFault(ends: Ends): Fault {
  return {
    id: 'link.silent',
    hop: 'tcp',
    datacenter: ends.to,
    cause: `No answer from ${ends.to} reaches ${ends.from}: a firewall drops packets, or a host is down.`,
    remedy: explainRemedy(ends),
  };
}

export function lostServersFault(ends: Ends, nodes: readonly string[]): Fault {
  const lost = nodes.join(', ');
  return {
    id: 'gossip.servers-lost',
    hop: 'gossip',
    datacenter: ends.to,
    cause: `${ends.to} answers calls, but gossip has lost its servers ${lost}.`,
    remedy: advice`${explainRemedy(ends)} Remove a server that is gone with ${wanLeave(ends.to)}.`,
  };
}

export function notJoinedFault(ends: Ends): Fault {
  return {
    id: 'gossip.not-joined',
    hop: 'gossip',
    datacenter: ends.to,
    cause: `${ends.to} answers calls, but none of its servers is in the WAN pool of ${ends.from}.`,
    remedy: advice`Use the same gossip key in both. ${explainRemedy(ends)}`,
  };
}

/** Without gateways, only gossip has the addresses of servers. */
export function noServersFault({ from, to }: Ends): Fault {
  return {
    id: 'gossip.no-servers',
    hop: 'address',
    datacenter: from,
    cause: `${from} knows no server of ${to}.`,
    remedy: advice`Run ${runAt({ datacenter: from }, mobius('join', { wan: true }, blank('ADDRESS')))} with a server of ${to}, and add it to retry_join_wan.`,
  };
}

/** Without gateways, a fault of the path is one of the server port at `address`. */
export function withoutGateways(fault: Fault, ends: Ends, address: string): Fault {
  if (fault.hop === 'tls' || fault.hop === 'call') return fault;
  const refused = fault.id === 'tcp.refused';
  const what = refused ? 'is refused at' : 'gets no answer from';
  return {
    id: refused ? fault.id : 'tcp.silent',
    hop: 'tcp',
    datacenter: ends.to,
    cause: `${ends.from} ${what} ${address}, a server of ${ends.to}.`,
    remedy: advice`Check that the servers of ${ends.to} run, and allow TCP from ${ends.from} to their server port.`,
  };
}

/** `first` has the name; `second` uses it too. Both are node names or addresses. */
export function sameNameFault(
  datacenter: string,
  first: readonly string[],
  second: readonly string[],
): Fault {
  return {
    id: 'datacenter.name-taken',
    hop: 'agreement',
    datacenter,
    cause: `Two groups of servers call themselves ${datacenter}: ${first.join(', ')} and ${second.join(', ')}.`,
    remedy: advice`Give the new group another "datacenter" and an empty data directory. If its servers belong to ${datacenter}, join them to it with retry_join.`,
  };
}
