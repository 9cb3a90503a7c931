/**
 * Words the faults that can lie between a server and the server that it dials, each with its
 * remedy: wrong addresses, failed TCP connections, and gateways without a route.
 */

import {
  blank,
  mobius,
  programCommand,
  runAt,
  type ShellCommand,
} from '../../base/shell/command.ts';
import { advice, type Remedy } from '../../base/shell/remedy.ts';
import { quotedInSentence } from '../../base/shell/words.ts';
import { splitHostPort } from '../../base/text/host-port.ts';
import {
  addressTag,
  type ConnectResult,
  type GatewayNote,
  type GatewayTrouble,
} from '../../wire/wanfed/inquiry.ts';
import { wanLeave } from '../links/faults.ts';
import { pathFault } from '../paths/view.ts';
import type { Dialed, Fault } from './fault.types.ts';
import type { Trace } from './trace.ts';

export const GATEWAY_RULES =
  'service_prefix "" { policy = "read" } node_prefix "" { policy = "read" } ' +
  'agent_prefix "" { policy = "read" } service "mesh-gateway" { policy = "write" }';

export function startGatewayRemedy(datacenter: string): Remedy {
  const start = mobius('connect gateway', {
    gateway: 'mesh',
    register: true,
    'expose-servers': true,
    address: blank('IP:PORT'),
    'wan-address': blank('IP:PORT'),
  });
  return advice`Start a gateway in ${datacenter}: ${runAt({ datacenter }, start)}.`;
}

/**
 * Whether this is one of the nodes without an agent on which Consul's Helm chart registers pods.
 */
export function isKubernetesNode(node: string): boolean {
  return node.endsWith('-virtual');
}

export function gatewayPodRemedy(datacenter: string): Remedy {
  const selected = ['--all-namespaces', '--selector=component=mesh-gateway'];
  const pods = programCommand('kubectl', 'describe', 'pods', ...selected);
  return advice`In the cluster of ${datacenter}, ${pods} says why its pod is not ready. The controller deregisters a pod that is gone.`;
}

/** The way out for a datacenter without a leader, if starting its servers is none. */
export const LOST_MAJORITY =
  'Only if most are lost for ever: stop the remaining servers, name just those in raft/peers.json of their data directories, and start them. The file raft/peers.info there explains that.';

export function setAddressCommand({ from, to }: Pick<Dialed, 'from' | 'to'>): ShellCommand {
  return runAt({ datacenter: from }, mobius('federation set-address', {}, to, blank('HOST:PORT')));
}

export function noGatewayFault({ from, to }: Dialed): Fault {
  return {
    id: 'gateway.none',
    hop: 'address',
    datacenter: from,
    cause: `${from} has no running gateway that leads to ${to}.`,
    remedy: startGatewayRemedy(from),
  };
}

/** The fault when the server could not open a TCP connection to the gateway `via`. */
export function connectFault(result: ConnectResult, dialed: Dialed): Fault {
  const { from, to, via = '', local } = dialed;
  if (!local.includes(via)) return wanFault(result, `a server of ${from}`, via, dialed);
  if (result === 'unresolved') return unresolvedFault(`a server of ${from}`, via, from);
  return {
    id: 'gateway.down',
    hop: 'tcp',
    datacenter: from,
    address: via,
    cause: `The gateway of ${from} at ${via} ${PREDICATES[result]}, so no call to ${to} passes through it.`,
    remedy: advice`Start that gateway. If it runs, allow TCP from the servers of ${from} to ${via}.`,
  };
}

const PREDICATES: Readonly<Record<ConnectResult, string>> = {
  connected: 'accepts connections',
  refused: 'refuses connections',
  timeout: 'does not answer',
  unreachable: 'is not reachable (no route to host)',
  unresolved: 'has a name that does not resolve',
  failed: 'cannot be dialed',
};

/** The fault when `who` could not open a TCP connection to a gateway of the other datacenter. */
function wanFault(result: ConnectResult, who: string, address: string, dialed: Dialed): Fault {
  const { from, to } = dialed;
  const at = address === '' ? `the gateway of ${to}` : `${address}, the gateway of ${to}`;
  const open = `TCP from ${from} to ${address || `the gateways of ${to}`}`;
  const fault = (id: string, cause: string, remedy: Remedy): Fault => ({
    id,
    hop: 'tcp',
    datacenter: to,
    cause: `${cause[0]?.toUpperCase()}${cause.slice(1)}`,
    remedy: advice`${remedy} If ${to} has a new address, run ${setAddressCommand(dialed)} in ${from}.`,
  });
  if (result === 'unresolved') return unresolvedFault(who, address, from);
  if (result === 'refused') {
    return fault(
      'tcp.refused',
      `${who} is refused at ${at}: the port is closed, or no gateway listens there.`,
      advice`Check that the gateway of ${to} runs, and open the port: allow ${open}.`,
    );
  }
  if (result === 'timeout') {
    return fault(
      'tcp.silent',
      `${who} gets no answer from ${at}: a firewall drops the packets, or the host is down.`,
      advice`Check that the host runs, and allow ${open}.`,
    );
  }
  return fault(
    'tcp.unreachable',
    `${who} has no route to ${at}.`,
    advice`Restart the gateway of ${to} with a -wan-address that ${from} can reach, or add a route.`,
  );
}

function unresolvedFault(who: string, address: string, datacenter: string): Fault {
  const name = address === '' ? 'of the gateway' : splitHostPort(address).host;
  return {
    id: 'name.unresolved',
    hop: 'resolve',
    datacenter,
    cause: `The name ${name} does not resolve on the host of ${who}: its DNS resolver does not know the name, or does not answer.`,
    remedy: advice`Make the name ${name} resolve there (/etc/resolv.conf names the resolver), or use an IP address instead.`,
  };
}

/** The fault when a gateway of `datacenter` has no routes, or cannot keep them up to date. */
export function troubleFault(trouble: GatewayTrouble, datacenter: string): Fault | undefined {
  const fault = (cause: string, remedy: Remedy): Fault => ({
    id: `gateway.${trouble}`,
    hop: 'gateway',
    datacenter,
    cause,
    remedy,
  });
  switch (trouble) {
    case 'none':
      return undefined;
    case 'not-exposing':
      return fault(
        `The gateway of ${datacenter} forwards to no server.`,
        advice`Restart it with -expose-servers.`,
      );
    case 'no-servers':
    case 'token-denied':
      return {
        ...fault(
          `The gateway of ${datacenter} sees no servers: its token may not read nodes and services.`,
          advice`Give its token these rules: ${GATEWAY_RULES}`,
        ),
        id: 'gateway.token-rules',
      };
    case 'token-unknown':
      return fault(
        `The token of the gateway of ${datacenter} is unknown, so its routes are frozen.`,
        advice`Restart it with -token and a new token with these rules: ${GATEWAY_RULES}`,
      );
    case 'agent-away':
      return fault(
        `The gateway of ${datacenter} cannot read its agent, so its routes are frozen.`,
        advice`Start the agent that its -http-addr names.`,
      );
    case 'proxy-header':
      return fault(
        `The gateway of ${datacenter} gets a PROXY protocol header from a load balancer that it does not list.`,
        advice`Restart it with -proxy-protocol-from=ADDRESS, with the address that its log names, or turn the PROXY protocol off in the load balancer.`,
      );
    default:
      return trouble satisfies never;
  }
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
  const relay = way?.relays.join(' and ') || 'The relay';
  const [attempt] = note.attempts;
  const predicate = attempt === undefined ? 'is not known there' : PREDICATES[attempt.result];
  const status = runAt({ datacenter: to }, mobius('federation status'));
  return {
    id: note.way === undefined ? 'way.beyond-relay' : 'way.silent',
    hop: 'route',
    datacenter: to,
    cause:
      note.way === undefined
        ? `${relay} passes nothing on from ${from}: the gateway of ${to} ${attempt?.result === 'connected' ? 'gives no answer' : predicate}.`
        : `A tunnel on the way from ${from} to ${to} is open, but nothing comes back through it.`,
    remedy: advice`Check that a gateway of ${to} runs, and run ${status} there.`,
  };
}

function routeFault(note: GatewayNote, dialed: Dialed): Fault {
  const { from, to, via = '', local, remote } = dialed;
  const fault = (id: string, datacenter: string, cause: string, remedy: Remedy): Fault => ({
    id,
    hop: 'route',
    datacenter,
    cause,
    remedy,
  });
  const [name, ...labels] = note.similar.split('.');
  const direct = !local.includes(via);
  if (note.place === 'other' || (note.place === 'source' && direct)) {
    const address = direct ? via : remote.join(' or ') || `The address that ${from} has for ${to}`;
    const owner = note.place === 'source' ? from : name || 'another datacenter';
    const found = fault(
      'route.other-datacenter',
      direct ? from : to,
      `${address} is a gateway of ${owner}, not of ${to}.`,
      direct
        ? advice`In ${from}, ${name ? `set primary_datacenter = "${name}"` : 'correct primary_datacenter'} or correct primary_gateways, and restart the servers.`
        : advice`Restart the gateway of ${to} with its own -wan-address.`,
    );
    return direct ? { ...found, address } : found;
  }
  if (note.place === 'target' && labels.length > 0) {
    const domain = labels.join('.');
    return fault(
      'agreement.domain',
      from,
      `${to} has the domain "${domain}", and ${from} has another.`,
      advice`Set domain = "${domain}" in ${from}, create its certificates with -domain ${quotedInSentence(domain)}, and restart its agents.`,
    );
  }
  const trouble = troubleFault(note.trouble, note.place === 'source' ? from : to);
  if (trouble !== undefined) return trouble;
  if (note.place === 'target') {
    return fault(
      'route.unknown-server',
      to,
      `The gateway of ${to} does not know the server that ${from} asks for: it is not in the catalog.`,
      advice`Start that server. If it is gone for good, run ${wanLeave(to)}.`,
    );
  }
  return fault(
    'route.unknown-datacenter',
    to,
    `The gateway of ${from} knows no gateway of ${to}.`,
    advice`Run ${runAt({ datacenter: to }, mobius('federation explain', {}, from, to))} in ${to}: it has no gateway, or cannot publish it.`,
  );
}

/** The fault when a gateway has a route, and none of its addresses connects. */
function attemptFault(note: GatewayNote, dialed: Dialed): Fault {
  const { from, to, remote } = dialed;
  const [first] = note.attempts;
  if (note.route === 'to-servers') {
    return {
      id: 'server.down',
      hop: 'route',
      datacenter: to,
      cause: `The gateway of ${to} runs, but the server behind it ${PREDICATES[first?.result ?? 'failed']}.`,
      remedy: advice`Start the servers of ${to}. If they run, allow TCP from their gateway to their server port.`,
    };
  }
  if (first === undefined) return noWanAddressFault(dialed);
  const addresses = note.attempts
    .filter(({ result }) => result === first.result)
    .flatMap(({ tag }) => addressesOf(tag, remote));
  const outdated = addresses.length === 0 ? troubleFault(note.trouble, from) : undefined;
  const at = [...new Set(addresses)].sort().join(' and ');
  return outdated ?? wanFault(first.result, `the gateway of ${from}`, at, dialed);
}

export function noWanAddressFault({ from, to }: Pick<Dialed, 'from' | 'to'>): Fault {
  return {
    id: 'address.no-wan',
    hop: 'address',
    datacenter: to,
    cause: `The gateway of ${to} publishes no address that ${from} can use.`,
    remedy: advice`Restart it with -wan-address=IP:PORT, the address at which ${from} reaches it.`,
  };
}

/** The fault when the small inquiry reaches the server, and a TLS handshake does not. */
function serverFault(failure: string, { from, to }: Dialed): Fault {
  if (failure === 'timeout') {
    return {
      id: 'server.silent',
      hop: 'tls',
      datacenter: to,
      cause: `The gateways reach a server of ${to}, but its TLS handshake does not arrive: the server hangs or is overloaded, or large packets get lost.`,
      remedy: advice`Run ${runAt({ datacenter: to }, mobius('info'))} on the servers of ${to}. If one does not answer, restart it. If all do: ${mtuRemedy({ from, to })}`,
    };
  }
  return {
    id: 'server.closes',
    hop: 'tls',
    datacenter: to,
    cause: `The gateways reach a server of ${to}, which closes the connection without a TLS handshake.`,
    remedy: advice`Set ca_file, cert_file, key_file and connect.enable_mesh_gateway_wan_federation = true on the servers of ${to}, and restart them.`,
  };
}

export function mtuRemedy({ from, to }: Pick<Dialed, 'from' | 'to'>): Remedy {
  const lower = programCommand('ip', 'link', 'set', blank('DEVICE'), 'mtu', '1280');
  return advice`Check the MTU between ${from} and ${to}: lower it on the hosts of the gateways (${lower}), or let ICMP "fragmentation needed" pass.`;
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
  const gateway = `The gateway of ${own ? from : to}${address && ` at ${address}`}`;
  const beyond = own ? `the gateway of ${to}` : `a server of ${to}`;
  const silent = failure === 'timeout';
  return {
    id: silent ? 'proxy.silent' : 'proxy.closes',
    hop: 'route',
    datacenter: own ? from : to,
    cause: silent
      ? `${gateway} accepts the connection, and then nothing answers: it hangs, or gets no answer from ${beyond}.`
      : `${gateway} accepts the connection and closes it without a reason: it has no route to ${beyond}, or is refused there.`,
    remedy: advice`Check that it runs with -expose-servers and can reach ${beyond}.${silent ? ' If so, it hangs: restart it.' : ''} An Envoy lists its destinations at /clusters of its admin port.`,
  };
}
