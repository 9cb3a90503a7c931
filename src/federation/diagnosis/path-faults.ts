/**
 * Finds the fault that lies between a server and the server that it dials: a wrong address, a failed
 * TCP connection, or a gateway without a route.
 */

import { splitHostPort } from '../../base/text/host-port.ts';
import {
  addressTag,
  type ConnectResult,
  type GatewayNote,
  type GatewayTrouble,
} from '../../wire/wanfed/inquiry.ts';
import { pathFault } from '../paths/view.ts';
import { type Fault, fault } from '../problems/found.ts';
import type { Dialed } from './fault.types.ts';
import type { Trace } from './trace.ts';

/** The process that has dialed: a server of the calling datacenter, or its gateway. */
type Dialer = 'server' | 'gateway';

export function noGatewayFault({ from, to }: Dialed): Fault {
  return { ...fault('gateway.none', { datacenter: from, to }), hop: 'address' };
}

/** The fault when the server could not open a TCP connection to the gateway `via`. */
export function connectFault(result: ConnectResult, dialed: Dialed): Fault {
  const { from, to, via: address = '', local } = dialed;
  if (result === 'unresolved' || !local.includes(address)) {
    return wanFault(result, 'server', address, dialed);
  }
  const down = fault('gateway.down', { datacenter: from, seen: 'dialed', address, to, result });
  return { ...down, hop: 'tcp' };
}

/** The fault when no TCP connection to a gateway of the other datacenter could be opened. */
function wanFault(result: ConnectResult, by: Dialer, address: string, { from, to }: Dialed): Fault {
  if (result === 'unresolved') {
    const host = address && splitHostPort(address).host;
    return fault('name.unresolved', { datacenter: from, host, by });
  }
  const fields = { datacenter: to, from, to, address, by };
  if (result === 'refused') return fault('tcp.refused', fields);
  return fault(result === 'timeout' ? 'tcp.silent' : 'tcp.unreachable', fields);
}

/** The fault when a gateway of `datacenter` has no routes, or cannot keep them up to date. */
export function troubleFault(trouble: GatewayTrouble, datacenter: string): Fault | undefined {
  if (trouble === 'none') return undefined;
  const lacksRules = trouble === 'no-servers' || trouble === 'token-denied';
  return fault(lacksRules ? 'gateway.token-rules' : `gateway.${trouble}`, { datacenter });
}

/**
 * A gateway reports an address only as a one-byte hash, `tag`. Returns the known addresses that
 * have this hash.
 */
export function addressesOf(tag: number, known: readonly string[]): readonly string[] {
  return known.filter((address) => addressTag(address) === tag);
}

/** The fault when a handshake through `via` got no answer. `failure` is `closed` or `timeout`. */
export function traceFault(trace: Trace, failure: string, dialed: Dialed): Fault {
  const last = trace.notes.at(-1);
  if (last === undefined) return foreignFault(trace, failure, dialed);
  const ofWay = last.way && pathFault(last.way, dialed, dialed.way);
  if (ofWay) return ofWay;
  const isRelayed = trace.notes.some(({ way }) => way === 'relayed');
  if (last.way !== undefined || (isRelayed && last.place === 'other')) {
    return beyondTunnelFault(last, dialed);
  }
  if (last.place === 'other' || last.route === 'unknown') return routeFault(last, dialed);
  if (!last.attempts.some(({ result }) => result === 'connected'))
    return attemptFault(last, dialed);
  if (last.route === 'to-gateways') return foreignFault(trace, failure, dialed);
  return serverFault(failure, dialed);
}

/**
 * The fault when an inquiry has entered a tunnel, and has not arrived at a gateway of the wanted
 * datacenter.
 */
function beyondTunnelFault(note: GatewayNote, { from, to, way }: Dialed): Fault {
  const ends = { datacenter: to, from, to };
  if (note.way !== undefined) return fault('way.silent', ends);
  const result = note.attempts[0]?.result;
  return fault('way.beyond-relay', { ...ends, relays: way?.relays, result });
}

function routeFault(note: GatewayNote, { from, to, via = '', local, remote }: Dialed): Fault {
  const [named = '', ...labels] = note.similar.split('.');
  const direct = !local.includes(via);
  if (note.place === 'other' || (note.place === 'source' && direct)) {
    const owner = note.place === 'source' ? from : named;
    const dialed = direct
      ? { datacenter: from, address: via }
      : { datacenter: to, published: remote };
    return fault('route.other-datacenter', { ...dialed, from, to, owner, named });
  }
  if (note.place === 'target' && labels.length > 0) {
    return fault('agreement.domain', { datacenter: from, from, to, domain: labels.join('.') });
  }
  const trouble = troubleFault(note.trouble, note.place === 'source' ? from : to);
  const kind = note.place === 'target' ? 'route.unknown-server' : 'route.unknown-datacenter';
  return trouble ?? fault(kind, { datacenter: to, from, to });
}

/** The fault when a gateway has a route, and none of its addresses connects. */
function attemptFault(note: GatewayNote, dialed: Dialed): Fault {
  const { from, to, remote } = dialed;
  const [first] = note.attempts;
  if (note.route === 'to-servers') {
    return fault('server.down', { datacenter: to, result: first?.result });
  }
  if (first === undefined) return fault('address.no-wan', { datacenter: to, from });
  const addresses = note.attempts
    .filter(({ result }) => result === first.result)
    .flatMap(({ tag }) => addressesOf(tag, remote));
  const outdated = addresses.length === 0 ? troubleFault(note.trouble, from) : undefined;
  const at = [...new Set(addresses)].sort().join(' and ');
  return outdated ?? wanFault(first.result, 'gateway', at, dialed);
}

/** The fault when the small inquiry reaches the server, and a TLS handshake does not. */
function serverFault(failure: string, { from, to }: Dialed): Fault {
  return failure === 'timeout'
    ? fault('server.silent', { datacenter: to, from, to })
    : fault('server.closes', { datacenter: to });
}

/**
 * The fault when the last proxy that was reached answers no inquiries: an Envoy, a load balancer,
 * or an older gateway.
 */
function foreignFault(trace: Trace, failure: string, dialed: Dialed): Fault {
  const { from, to, via = '', local, remote } = dialed;
  if (trace.end === 'tls') return serverFault(failure, dialed);
  const [connected] = trace.notes.at(-1)?.attempts.filter((a) => a.result === 'connected') ?? [];
  const own = connected === undefined && local.includes(via);
  const address = connected === undefined ? via : addressesOf(connected.tag, remote).join(' or ');
  const fields = { datacenter: own ? from : to, to, via: address };
  return fault(failure === 'timeout' ? 'proxy.silent' : 'proxy.closes', fields);
}
